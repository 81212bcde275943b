"""The search for failures: generates cases from seeds, simulates them, and tallies the results.

`real/` searches on processes, and `mutate/` searches mutants. What is found is made small by `shrink/`,
repeated by `replay/`, and traced to its cause or its commit by `diagnosis/`.

The search uses no feedback from earlier runs. Placing faults right after rare steps, and continuing from runs
that reach rare states, finds only one of the bugs of `benchmarks/planted_bugs/studied` that plain seeds miss
in the same time. Short cases of about 2 s, with a few power cuts each, are left out too: they show few bugs,
and would take time from the search for other bugs.

Every third seed has a second case, in which a partition keeps moving to the node that serves the clients
(`generate/chases.py`). That case is run in addition to the seed's usual case, because some bugs show only in
the usual cases that it would replace. A search's counts of runs, expected events and states come only from
the usual cases. Python programs get no such second case.

A search with a time limit of S seconds can take longer, because its preparations have limits of their own.
The pilot runs, which learn the system's messages, get S seconds, or at least 10 s for node classes. The check
of determinism and the first run each get S + 30 s.
"""
