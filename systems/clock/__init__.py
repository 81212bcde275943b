"""Timestamps and unique IDs from hybrid logical clocks (Kulkarni et al. 2014).

The clocks follow a time server (Cristian 1989).

    splitbrain run clock --on sim --faults clock-skew,clock-jump,slow

1. A node keeps asking the time server for the time. Each reply may be wrong by half of its round trip, and by
   more as the node's clock drifts afterwards. The node relies on the reply with the smallest possible error.
2. A new timestamp must be greater than the node's previous one, and than the one in the client's request. If
   either is ahead of the node's clock, the node reuses that time with a higher counter, until its own clock
   has caught up.
3. With each timestamp, the node tells the client how far it may be from true time. If that is more than one
   second, the node refuses the request.
4. The node records on disk which timestamps it may give out in the next 200 ms, so that it repeats none after
   a restart.

Timestamps must be unique, and must never go back. Each must be later than the timestamp in its request, and
as close to true time as the node has said. Only the simulator knows true time, so that last rule is checked
only there.
"""

from .system import Clocks

__all__ = ["Clocks"]
