"""A run as data: what was asked for, and what happened. The runner writes it, and the judge reads it.

options.py           the options of a run, each declared once; keywords.py checks those from Python
run_spec.py          `RunSpec`, the full description of a run
members.py           the cluster's sizes and settings, as users write them
resolve.py           from the names in a specification to their classes
message_samples.py   the messages of a system, for hostile clients
record.py            `run.json`, with the run's `Outcome`; its parts are in ending.py and reach.py
run_code.py          the copies of the user's code in a run's folder
"""
