"""General linearizability searches, which work for any model.

A window begins at a call that fixes the state, such as a read of all balances, and every earlier timeout may
take effect in it. So a window fails where the timeouts can explain anything. In a bank they can: some subset
of fifty transfers has nearly any sum. There the argument spans the whole history, and counts the money that
timeouts must have moved (`fast/shortfalls.py`). A few cells with a few values can't be refuted that way, and
may stay undecided.

Valid histories have dead ends too, and windows cost too much to try at each. So when the search first seems
stuck, it tries only two cheap refutations: a long window with few states, and the count of a bank's money. A
user's model also gets a count of the timeouts (`by_number.py`).

Searches poll their budget, instead of being interrupted by a signal, so that tests can control the clock.
Only the order of keys depends on time: a slow one is put off until the others are decided.
"""
