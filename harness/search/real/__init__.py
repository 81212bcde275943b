"""`explore` for systems that run as real processes: servers, Maelstrom programs, and nodes with `--on`."""
