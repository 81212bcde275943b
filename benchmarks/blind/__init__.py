"""Eight small replicated key-value stores, each correct by default and with one bug to switch on.

A language model wrote the bugs without sight of splitbrain's search or of its default faults. It had only the
manual's pages on adapters, faults and plan files, and it ran the stores only with plans of its own.

`stores.py` has the adapters, and `--setting bug=true` switches a store's bug on. `stores.toml` describes each
bug, and gives the options of a run with a plan from `plans/` that was written for it. The search has
since been tuned on them, so a fair figure for a new search needs new bugs.

The servers are three processes that use only the standard library, and the plumbing of `textbook`.
"""
