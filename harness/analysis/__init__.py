"""The pipeline from a history to its verdict, used by every command and function that checks a history.

    options.py        what the caller can state, and how that is stored
    loading.py        a path or entries -> History
    deciding.py       choose the model, and run its checker once
    interpretations/  what else a file may mean, and the engine that withdraws a verdict
    observations.py   whether a valid history tested anything
    pipeline.py       all of these in order: `check`
    batch.py          many files, on all cores
    following.py      a file that is still growing
    verifying.py      a certificate against its history

This module imports none of them, so that a command loads only what it uses.
"""
