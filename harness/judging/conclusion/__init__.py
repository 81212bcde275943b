"""Combines the results of many runs into one verdict, for every command that makes more than one run.

    tally.py        `Tally` adds up the results of runs
    suspicions.py   the outages that no run has proved, and what settles them
    doubts.py       the reasons why runs without a violation prove nothing
    summary.py      `conclude_runs` turns a tally into a `Summary`: the verdict, its reason and the exit code
    stored.py       what is left of a failed command's verdict once its findings are known

A command chooses the words for a pass and for a violation, and may add doubts. It can remove none.
"""
