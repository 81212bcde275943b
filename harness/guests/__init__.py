"""How splitbrain behaves on a running system. `splitbrain sql` and `run --at` share all of it.

    hazards.py      the inspection before the first write, and the refusal that follows from it
    postgresql.py   what that inspection asks PostgreSQL, and how a URL becomes a connection
    mysql.py        the same for MySQL and MariaDB
    leftovers.py    which data is provably ours, and of no live run

URLs and the names of our data are in `support/guests.py`, and what a run has still to undo is in
`support/visits.py`.
"""
