"""Isolation of transactions that read by predicate, insert and delete: the model `closed-predicate`.

A predicate read also tells something about the rows that it did not return, but not which version of them it
saw. So dependencies can't be read off the history. Instead, transactions are executed again:

1. `statements` turns the operations on one group of rows into statements.
2. `rules` says which versions a statement may see at a level, and executes one transaction.
3. `search` looks for an order of commits in which every statement gets its result.
4. `names` names the anomaly of a group that has none, by the mildest rules that explain it.
5. `cores` decides a group, and finds few transactions that prove a violation.
6. `check` does so for each group of a history.

A level holds if the transactions can commit in some order, so that each action gets its result from what it
may see:

    serializable        the latest rows
    snapshot-isolation  one snapshot for its whole transaction; the rows that it writes must be unchanged
                        since
    repeatable-read     the latest version of the rows that it returns or changes, and any committed one of
                        those that it skips or counts
    read-committed      any committed version of each row, or its transaction's own
    read-uncommitted    also any version that another statement may have written

Their `strong-` and `strong-session-` forms are decided too. Any other of the main levels is VALID if snapshot
isolation holds (for `causal`, its `strong-session-` form), INVALID if `read-committed` does not, and else
UNKNOWN. A row that one transaction deletes and inserts again may be seen as deleted wherever any committed
version may be seen.

The search is exponential at worst, so give each dozen of transactions its own rows and its own `key`. A
longer group is decided if it keeps real time, or if a few of its transactions prove a violation. Otherwise,
and beyond 20,000 transactions in a group, the verdict is UNKNOWN.

Reducing predicates to reads of registers was rejected. It needs a search over the skipped versions anyway,
and its certificates would prove the reduced history and not the recorded one.
"""
