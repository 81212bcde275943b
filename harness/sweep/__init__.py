"""`explore --sweep`: learns the steps of a system, and tries each fault at each of them.

Random faults seldom fall on the one step at which a bug shows, and when they do, nobody knows which of them
it was. ALICE (Pillai et al., OSDI 2014) tries the steps on a disk instead, and Filibuster (Meiklejohn et al.,
SoCC 2021) the calls between services. This package does both for unmodified programs.

Whose message is whose can't be told from the wire in general. So a pass counts only what was struck: a guess
may aim a trial or choose its turn, but a cell is credited after the run, by what its fault in fact met.

    sweep.py            which experiments share a run, and what its verdict says about each
    grid.py             the experiments and their results, which are kept so that a sweep can resume
    verdict.py          the verdict, with the bounds of a pass
    messages.py         the steps of an application: its requests
      calls.py            the operations of its workload; with declared.py
      baseline.py         the runs without faults; rest.py has what the cluster sends by itself
      survey.py           the states in which each operation is swept, and its rivals
      scenarios.py        the steps in each of those states; aims.py picks their messages out
      message_faults.py   the faults at each step, in tiers; with pace.py
      credit.py           whether a trial did what its cell asks for
      inventory.py        each kind of message that was seen, and whether it was struck
    crash_points.py     the steps of a store: its calls on the disk
    trials/             carries out the experiments that share one run, and records their messages
    report/             the text and the page

A plan stores its trials, so their format is in `faults/trials.py`.
The messages are stopped beside the nodes, by `agent/network/tap.py`.
"""
