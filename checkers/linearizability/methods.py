"""The choices of `--method`, in a module that is cheap to import.

With `--verbose` a verdict says what decided it, as in "valid by zones":

    necessary-conditions       A cheap test, such as for a read of a value that was never written.
    zones                      Registers whose values are written once, decided by sorting.
    queues, stacks, sets, ...  The near-linear algorithm of that model (`--method fast`).
    configurations             A breadth-first search of all possible orders, for any model.
    graph                      The plain form of that search, which builds its whole graph with networkx.
    greedy                     A quick search for one legal order among many clients. It never refutes.
    optimistic                 A search for one legal order that assumes that most timeouts took effect soon
                               or never. It never refutes.
    priced                     Lagrangian relaxation, for histories with many timeouts.
    by-number                  A search of a few operations that counts the timeouts, for a model of your own.
    single-key                 Transactions refuted by their operations on one key.
    notes, operations          A property's rules, applied to notes or to the history.
    exit status                Whether a node exited by itself.
    healthy spans              Whether clients were served whenever enough nodes were healthy.
"""

METHODS = ("auto", "fast", "priced", "configurations", "graph")
"""The algorithms that can be forced; "fast" is the near-linear algorithm of the data type."""
