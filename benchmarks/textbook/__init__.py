"""Twelve small replicated key-value stores, each correct by default and with one well-known bug to switch on.

A language model wrote the stores without seeing splitbrain's workloads or plans. It had only the manual's
pages on adapters, faults and plan files, and it never searched the stores or ran them with default faults.

`stores.py` has the adapters, and `--setting bug=true` switches a store's bug on. `stores.toml` describes each
bug, and gives the options of a run that showed it to a client, with a plan from `plans/` written for it.
The servers are three processes that use only the standard library.
"""
