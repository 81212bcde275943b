"""Scenes: groups of faults that overlap on purpose, after each of which a run waits until the system serves.

Faults at independent times seldom meet, and the next one often cures what the last one broke. So a plain
`splitbrain run` plays scenes (`random_plan.py`), and a search on real processes begins with the same ones.

    scene.py     what a scene is, and how scenes become the entries of a plan
    planner.py   what they are drawn from: the kinds of fault, the nodes, and the time to recover
    basics.py    the scenes with which every run begins, and which a pass needs
    cuts.py      cuts of the leader, and what happens behind them
    crashes.py   restarts of all nodes, and crashes at chosen moments
    scripts.py   faults that follow what the cluster does
    plain.py     any one fault, and any two that meet

Each scene is a function of a `Planner`, which returns None if the scene can't be played.
"""
