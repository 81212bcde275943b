"""Near-linear algorithms for specific data types. Undecided keys fall back to the general searches.

A data type's module opens with its theory and proofs. Where it has compiled loops, they stand beside it:

    registers.py          zones.py; then observers.py and short_keys.py
    containers.py         what the next four share, with by_value.py, crashed_removals.py and placements.py
    queues.py             queue_order.py
    stacks.py             stack_segments.py
    priority_queues.py    priority_gaps.py
    unordered_queues.py
    banks.py              shortfalls.py; likely_transfers.py and transfer_sets.py, which guide read_by_read.py
    counters.py           counter_bounds.py; unequal_counters.py, which guides read_by_read.py too

The other modules are named after their data types, and can be read in any order.
"""
