"""Small replicated key-value stores, each correct by default and with one well-known bug to switch on.

A language model wrote the first twelve of `stores.toml` without seeing splitbrain's workloads or plans. The
others were added for the plans that should find them. The search has been tuned on all of them, so only
`benchmarks/blind` shows what it does with a bug that it has not seen.

`stores.py` has the adapters, and `--setting bug=true` switches a store's bug on. `stores.toml` describes each
bug, and gives the options of a run that showed it to a client, with a plan from `plans/` written for it.
The servers are three processes that use only the standard library.
"""
