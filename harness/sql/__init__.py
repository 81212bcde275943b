"""Finds out which anomalies each isolation level of a running SQL database allows: `splitbrain sql URL`.

A database that speaks the protocol of PostgreSQL or MySQL needs no code. For any other, subclass `Engine`,
and run `splitbrain sql mine://ann@host/db --engine ./mine.py:Mine`:

    class Mine(Engine):
        name = "mine"

        def connect(self, endpoint):
            return my_driver.connect(endpoint.host, endpoint.port)

For maintainers: a trial is, in this package, one `Schedule`: two or three small transactions and the order of
their turns. The steps:

1. `database` connects, looks for hazards, creates a scratch table, and learns which levels and statements the
   engine has. `calibration` measures how slow they are.
2. `trials` yields systematic trials, then random ones.
3. `stepper` sends a trial statement by statement, and records a script and a history.
4. `survey` names the anomaly of each history (`checkers/isolation/predicates`), and counts them by level.
5. `witnesses` shrinks the first trial of each anomaly, repeats it on a fresh table, and stores it.

`engines` holds the little that differs between databases, and `leftovers` cleans up after a SIGKILL.
"""

from .engines import Engine

__all__ = ["Engine"]
