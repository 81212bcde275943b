"""Mutation testing: which small mistakes in a system's own code a search would miss.

Only the methods of node classes are mutated, and only in memory. The outcomes of a mutant:

    detected   A run violated a guarantee. `--json` gives the seed and the kind of violation.
    survived   No violation within `--runs` (200). It is listed with its file, line and method.
    undecided  `--time-limit` ran out first, or most runs tested nothing. It is listed, and counts as missed.
    crashed    A node raised an exception or hung. Any test would notice that, so it is not counted.
"""
