"""Judges a run from its facts. Nothing here reads a file, a clock or a process.

Agents and the runner only record (`facts.py`): each attempt of a client, each start and exit of a node, and
each fault's span. `judgement.judge_facts` applies these rules to them:

    usual_refusals.py                 what a system refuses also without faults is set aside first
    timeline.py                       when service is claimed, and how certainly
    outages.py                        the table of the times for which clients asked in vain
    missed_claims.py, availability.py no outage of the whole system is longer than it claims
    service.py, keys.py, workers.py   what worked before the faults works after them
    rates.py, rises.py                and it fails no more often than it did, also under a tolerated fault
    counted_attempts.py               which failures count for that
    each_node.py                      no node goes untested, unless it is a spare or a standby
    unanswered.py                     a new connection reaches each node, and no lock is taken for good
    cut_off.py                        an outage is still told if the run was interrupted
    exits.py                          every exit is judged, and a node has to stay up
    of_checkers.py                    what a checker has found is judged with these facts too
    excuses.py                        an excuse turns a violation into a doubt, and never into a pass
    hits.py                           a fault counts only if it hit something that was working
    running/rules.py                  and the user's command only if a probe or the clients saw its effect
    sanity_checks.py                  the run could have found a violation, had there been one
    gaps.py                           and a pass names the kinds of operation that it has hardly tested

The runner asks the same rules whether to wait any longer (`waiting.py`), so it can't stop before the judge
has what it needs. Every number that a rule depends on is in `thresholds.py`.
"""
