"""Two searches for any model, over states that are numbered when they are first reached (`graph.py`).

- `Finder` expects that there is an order, and refutes nothing. Verdicts call it "optimistic".
- `Sweep` keeps every configuration from return to return, and so is exact.

A *stage* is the time that ends with a return. Both searches *park* a call that is legal and leaves the state
as it is, as `compiled/walk.py` does: the call is no longer needed, but may still be taken for its effect. So
a model need not say which calls only observe.
"""

from splitbrain.kernels.runtime import prefer_compiled

prefer_compiled(__name__, __path__)
