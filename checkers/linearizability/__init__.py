"""Decides whether histories are linearizable, and proves the answer.

A history is linearizable if its operations have an order that respects real time, and in which the model
allows each of them. Keys are decided one by one. A *call* is an operation on one key, and a kind is what it
asked and was told, which many calls share. A call without an answer has *crashed*: it may take effect at any
later time, or never.

In reading order:

    outcome.py                     what an algorithm returns: an order, a refutation, or undecided
    calls.py                       a history as the calls and kinds of each key
    normalising.py, kinds.py       how a history is brought into that form
    search/configuration_graph.py  the search that decides any model, as Knossos does. It is the heart
    search/crashed_calls.py        how that search copes with crashed calls
    check.py                       the entry point: from a history to its verdict and certificate
    dispatch.py                    which algorithm gets a key: first those of `fast/`, then those of `search/`
    explain/minimize.py            from a refuted key to a few calls that show the violation

All else gives the same verdicts sooner, or serves another way of calling:

    fast/                          near-linear algorithms, one for each data type; begin with registers.py
    scheduler.py                   which key gets the time
    search/choose.py               the other searches, and when each gets its turn
    explain/                       witnesses of each data type, and their sentences
    online.py, growing.py          a history that is still being written
"""
