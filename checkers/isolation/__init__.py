"""Checkers of transaction isolation levels, based on Adya's anomalies in a dependency graph.

Where reads imply the dependencies between transactions, no search for an order is needed.

- Real time adds no edges: each transaction carries the latest invocation before it. The cost does not depend
  on the number of clients.
- The cycles that a level forbids are a regular language of edges. One breadth-first search over the graph,
  unfolded by that automaton, finds every anomaly.
- For registers the order of writes may be open, and the problem is NP-complete. The order is guessed and
  checked. If the guess is wrong, `isolation/disjoint_spans.py` prunes the pairs that reachability decides,
  and repairs the order where it is wrong, without rebuilding the graph. It tries orders that keep to real
  time first, whatever the level: they are far fewer, and most stores have one. If cycles are left, each rules
  out a combination, and a SAT solver sees only the pairs that were in a cycle.

Rejected: a graph library (too slow for a million nodes), and a solver variable for every pair of writes
(quadratic). Lists with repeated elements and registers with repeated values fall back to a search, which
handles only hundreds of transactions.

Where the verdicts differ from Elle's on purpose:

- `monotonic-atomic-view` and `read-atomic` forbid half-seen transactions, which is what defines them. Elle
  does not look for those.
- `parallel-snapshot-isolation` forbids G-single, since each transaction reads a consistent snapshot.
- `causal` is decided for transactions too, with the order of sessions. `causal-cerone` is without sessions.
- `repeatable-read` and `consistent-view` forbid `internal`: Adya's model assumes that a transaction reads its
  own writes.
- `read-uncommitted` forbids `incompatible-order` among committed writes, since each key has one version
  order.
- A read of a value that was never written is a `garbage-read`, which every level forbids.
- Every possible order of a register's values is considered, and not only those that can be inferred.
- A level that can be checked only in part is refused. Elle passes unless it finds a listed anomaly.
- A large cycle is searched to the end, or the verdict is UNKNOWN. Elle gives up on a component after a
  timeout, so its verdict depends on the machine.
"""
