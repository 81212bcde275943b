"""An eventually consistent store in which the last writer wins, as in Bayou and Dynamo.

Any replica accepts writes. The store is not linearizable, so this run is INVALID:

    splitbrain run eventual-kv --property linearizable

Each replica has a version vector, which says how many writes it has seen from each of the others. Replicas
compare their vectors, and send each other what is missing. A client remembers the vector of the last replica
that answered it. Another replica answers that client only when it has all the writes in that vector (Terry et
al. 1994). A deletion is remembered until every replica has seen it.

Each client must see its own writes, and never go back to an older value. All replicas must agree 3 s after
the last write and the last fault, and the store has to answer while any replica is up. The store orders
writes by wall clocks, so it does not tolerate clock faults.
"""

from .system import EventualKv

__all__ = ["EventualKv"]
