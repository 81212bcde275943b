"""Decides which further runs a verdict needs. Nothing here makes a run, or reads a file.

One run can't always tell an outage from slowness, a broken node from one that refuses by design, or a known
bug from a second one behind it. `decide` asks for the runs that can, one at a time, and then returns the run
whose verdict counts. A command supplies only how to make a run, and a `Budget`.

    decide.py            which run comes next, and which one counts
    requests.py          what `decide` and its caller hand each other
    controls.py          the same run without faults
    longer_timeouts.py   the same run with clients that wait for longer
    follow_up.py         the same run with enough time for a proof (`longer_faults.py`)
    known_faults.py      the same run without the faults that a known bug needs

A search on processes makes each run in another process, whose `decide` has the budget of one run. That search
queues its follow-ups, since they compete with new cases for the machine (`search/real/agenda.py`).
"""
