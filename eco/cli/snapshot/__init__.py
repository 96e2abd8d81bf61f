"""`eco snapshot`: backups, for people. They are read from the store itself, so that no agent need run.

`listing` shows them, `bars` shows how far something is, `restoring` and
`saving` are the two slow ones, and `commands` is what the command line knows of it all.
"""
