"""Timestamps and unique IDs from hybrid logical clocks (Kulkarni et al. 2014).

The clocks follow a time server (Cristian 1989).

    splitbrain run clock --on sim --faults clock-skew,clock-jump,slow

1. A node keeps asking the time server. An answer may be wrong by half of its round trip, and by more as the
   node's clock drifts. The node keeps the answer with the smallest such error.
2. A new timestamp must be greater than the node's previous one, and than the one in the client's request. If
   either is ahead of the node's clock, the node reuses that time with a higher counter, until its own clock
   has caught up.
3. Each answer states its error. Above one second, the node refuses.
4. The node notes on disk which timestamps it may give out in the next 200 ms, so that it repeats none after a
   restart.

Timestamps must be unique, never go back, come after those that they depend on, and lie within their stated
error. Only the simulator knows true time, so the error is checked there alone.
"""

from .system import Clocks

__all__ = ["Clocks"]
