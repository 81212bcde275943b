"""Near-linear algorithms for specific data types. Undecided keys fall back to the general searches."""
