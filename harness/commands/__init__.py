"""Each command as a function, with typed options and a typed result.

    run.py       one run: `splitbrain.run`; `run_series.py` has several in a row
    check.py     a recorded history: `splitbrain.check`
    explore.py   a search; `explore_real.py` and `explore_sweep.py` have it on processes
    shrink.py    the smallest run with the same failure
    replay.py    a stored run or a replay file, again

The command line only reads the options, calls one of these, and prints the result. Tests and campaigns call
the same functions. What a command has to say meanwhile goes to its `Console`.
"""
