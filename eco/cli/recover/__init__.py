"""`eco recover`: what is left of a cluster that lost its quorum, and the operator's word on it.

Every conclusion is the core's: `facts` asks whoever can be asked and makes an observation of it, as an
agent's look does; `eco.orders` asks the core what follows from that, and makes the order
that the command line means; `picture` shows it. `ordering` writes the order, `following`
watches what comes of it. Nothing here decides: the agents do, by the order and by their own eyes.
"""
