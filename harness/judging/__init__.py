"""From the files of a run to its verdict.

`judge.py` takes these steps:

    1. gather.py         reads the facts: each attempt of a client, each process of a node, each fault
    2. checks.py         runs the checkers on the history and on the nodes' notes
    3. rules/            judges the facts. A new rule goes there
    4. measurements.py   measures, and evaluates `--require`
    5. draft.py          lets the optional parts add sanity checks and remarks: `sweep/trials/verdict.py`
                         and `maelstrom/measurements.py`, among others
    6. soundness.py      adds the sanity checks of the run's files
    7. symptoms.py, signatures.py, context.py, remarks/
                         say more about what was found, and never change the verdict

`live_check.py` runs the checkers while a run is still going on.

While a run goes on, the runner asks the rules whether to wait. Separate predicates for waiting were rejected:
where they disagree with the judge, a run stops just before the evidence would come.

The rules do no I/O, so they can be tested against a model. `tests/judging/model.py` produces the facts of
random clusters, with leaders, standbys, shards, slow nodes and at most one defect. Without a defect the
verdict must not be INVALID, and once one has shown it must not be VALID.

The judge counts nodes instead of asking the adapter who leads: most adapters can't say, and a broken node may
lie.

A run passes only if each failure was judged, or set aside for a stated reason. So service is compared by
rates of failure: the test "anything succeeded" would pass a cluster that serves a tenth of its requests.
"""
