"""A system for tests of the cluster itself: nodes that pass numbered messages on and tell what they got.

say {to, count}      send messages 0 .. count-1 to the peer `to`
write {value}        persist the value, answer after the sync
read                 answer with all values, the unsynced ones too
spin                 say so in the log and never return
die {slowly}         raise; if slowly, say so in the log and never get to the end of the process
"""

from __future__ import annotations

import atexit
import json
import signal
from typing import TYPE_CHECKING

from splitbrain.systems.contract import (
    BaseNode,
    Effect,
    Event,
    Note,
    Now,
    Persist,
    Received,
    Reply,
    Send,
    Started,
)

if TYPE_CHECKING:
    from splitbrain.systems.contract import Body


class RelayNode(BaseNode):
    """See the module."""

    values: list

    def step(self, event: Event, now: Now) -> list[Effect]:
        match event:
            case Started(records=records):
                if self.settings.get("refuse") == self.name:
                    raise RuntimeError("this node was told not to start")
                self.values = [record["value"] for record in records]
            case Received(src=src, body=body):
                return self.received(src, body)
        return []

    def received(self, src: str, body: Body) -> list[Effect]:
        match body["type"]:
            case "say":
                padding = "x" * body.get("padding", 0)
                said = [
                    Send(body["to"], {"type": "said", "number": number, "padding": padding})
                    for number in range(body["count"])
                ]
                return [*said, Reply(src, body["msg_id"], {"type": "say_ok"})]
            case "said":
                return [Note("heard", {"from": src, "number": body["number"]})]
            case "write":
                self.values.append(body["value"])
                position = len(self.values)
                return [
                    Persist(position, "write", json.dumps({"type": "write", "value": body["value"]})),
                    Reply(src, body["msg_id"], {"type": "write_ok"}, after=position),
                ]
            case "read":
                return [Reply(src, body["msg_id"], {"type": "read_ok", "values": self.values})]
            case "spin":
                print("spinning", flush=True)  # noqa: T201  # goes to the node's log at once
                while True:
                    pass
            case "die":
                if body.get("slowly"):
                    atexit.register(signal.pause)
                    atexit.register(print, "dying", flush=True)
                raise RuntimeError("this node was told to die")
        return []
