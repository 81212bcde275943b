"""Near-linear algorithms for specific data types. Undecided keys fall back to the general searches.

A data type's module opens with its theory and proofs. Where it has compiled loops, they stand beside it:

    registers.py          zones.py; then observers.py and short_keys.py
    containers.py         what the next four share, with by_value.py, crashed_removals.py and placements.py
    queues.py             queue_order.py
    stacks.py             stack_segments.py
    priority_queues.py    priority_gaps.py
    unordered_queues.py

The other modules are named after their data types, and can be read in any order.
"""
