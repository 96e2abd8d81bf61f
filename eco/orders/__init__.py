"""What a person sees of a cluster without quorum (`facts`), what would follow (`prospect`), and what he may order
(`wishes`). It knows ports, and no command line: `eco recover` and the person on the stage both go by it."""
