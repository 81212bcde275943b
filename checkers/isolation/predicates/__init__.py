"""Isolation of transactions that read by predicate, insert and delete: the model `closed-predicate`.

A predicate read also tells something about the rows that it did not return, but not which version of them it
saw. So dependencies can't be read off the history. Instead, transactions are executed again:

1. `statements` turns the operations on one group of rows into statements.
2. `rules` says which versions a statement may see at a level, and executes one transaction.
3. `search` looks for an order of commits in which every statement gets its result.
4. `names` names the anomaly of a group that has none, by the mildest rules that explain it.
5. `cores` decides a group, and finds few transactions that prove a violation.
6. `check` does so for each group of a history.
"""
