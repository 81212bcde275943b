"""From the files of a run to its verdict. No other package makes a check or a sanity check of a run.

`judge.py` takes these steps:

    1. gather.py         reads the facts: each attempt of a client, each life of a process, each fault
    2. checks.py         runs the checkers on the history and on the nodes' notes
    3. rules/            judges the facts. A new rule goes there
    4. soundness.py, trials.py, programs.py
                         add the sanity checks of the run's files, of its trials, and of Maelstrom's replies
    5. measurements.py   measures, and evaluates `--require`
    6. signatures.py, context.py, remarks/
                         say more about what was found, and never change the verdict

`live_check.py` runs the checkers while a run is still going on.
"""
