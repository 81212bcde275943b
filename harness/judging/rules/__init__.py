"""Judges a run from its facts. Nothing here reads a file, a clock or a process.

Agents and the runner only record (`facts.py`): each attempt of a client, each start and exit of a node, and
each fault's span. `judgement.judge_facts` applies these rules to them:

    service.py, keys.py, workers.py   what worked before the faults works after them
    rates.py, counted_attempts.py     and it fails no more often than it did, also under a tolerated fault
    stalls.py                         an outage that ended, or was cut off, is still told
    exits.py                          every exit is judged, and a node has to stay up
    excuses.py                        an excuse belongs to one fault, and ends when the node has served again
    hits.py                           a fault counts only if it hit something that was working
    running/rules.py                  and the user's command only if a probe or the clients saw its effect
    sanity_checks.py, availability.py the run could have found a violation, had there been one
    during_faults.py, after_faults.py and the system served when it claims to, by the counts of `successes.py`
    gaps.py                           and a pass names what those checks put down to chance

The runner asks the same rules whether to wait any longer (`waiting.py`), so it can't stop before the judge
has what it needs. Every number that a rule depends on is in `thresholds.py`.
"""
