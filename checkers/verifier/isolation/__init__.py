"""Verifies the certificates of isolation verdicts.

These certificates name their level, as in `"consistency": "snapshot-isolation"`. Their kinds and further
fields:

    commit-order      {"order": [0, 4, 2], "snapshots": [0, 0, 2]}
    anomaly           {"anomaly": "G-single",
                       "edges": [{"from": 6, "to": 2, "why": "rw"}, {"from": 2, "to": 6, "why": "wr"}]}
    no-order          {"transactions": [0, 1, 5]}
    no-interleaving   {"operations": [0, 2, 6]}
    execution         {"commits": [[2, 0, [["1", 1]]], [3, 0, [["3", 1]]]]}
    no-execution      {"transactions": [2, 3]}

`snapshots` says for each transaction of `order` how many commits it could see; without it, each saw all
before it. An anomaly without a cycle, such as an aborted read, names its `transactions` in place of `edges`.
Each entry of `commits` has a transaction's position, its snapshot as the number of earlier commits on its key
that wrote something, and its writes. The values of a register must follow the history's versions, and the
order that the certificate's `assume` implies.
"""
