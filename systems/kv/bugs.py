"""Seeded bugs of KV: each removes one rule of the node by overriding one method.

The arguments of `seed` are the bug's number, the kinds of violation that it causes, its source, and the
options of a run that shows it.
"""

import json
import re
from collections.abc import Mapping, Sequence

from ..contract import Body, Json, Started
from ..node import Request
from ..system import SeededBugs
from .node import KvNode

BUGS = SeededBugs({"server": KvNode})


@BUGS.seed(
    "K1",
    "LC LIN",
    "the write-ahead rule: Mohan et al., ARIES, 1992, section 1.1",
    time_limit=10,
    workload="register",
)
class AckBeforeSync(KvNode):
    """Acknowledges before its log is synced.

    Answers don't wait for the log, so a power cut loses acknowledged writes.
    """

    def reply(self, request: Sequence[Json], body: Body, /, *, after: object = None) -> None:
        """Send an answer at once, without waiting for the log to be synced.

        The correct rule: an answer waits until all earlier records are durable.
        """
        del after
        super().reply(request, body, after=None)


@BUGS.seed(
    "K2",
    "LIN CRASH LC",
    "Pillai et al., All File Systems Are Not Created Equal, OSDI 2014, section 4",
    time_limit=20,
    workload="register",
    concurrency=12,
)
class TornTailAsData(KvNode):
    """Treats a torn last log record as valid data.

    The repair imitates a lenient parser: it keeps the readable members, ends a number or string where the
    text ends, and reads a missing member as null. So an acknowledged value is overwritten by one that no
    client wrote.

    Only a read shows that. Each cut of its plan therefore lets some writes pass first: where restarts are
    slow, the next cut is due as soon as the node is up.
    """

    def surviving(self, started: Started) -> Sequence[Json]:
        """Return the records to replay, including a guess at the partly written last one.

        The correct rule: a partly written record is discarded.
        """
        repaired = repair(started.torn or "")
        return started.records if repaired is None else [*started.records, repaired]


@BUGS.seed(
    "X2",
    "CRASH",
    "Miller, Fredriksen & So, An Empirical Study of the Reliability of UNIX Utilities, 1990",
    time_limit=4,
)
class DiesOfGarbage(KvNode):
    """A request without a key crashes the node."""

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Read the request's key before validating it, which raises if there is none.

        The correct rule: a malformed request is refused.
        """
        self.note("asked", key=operation["key"], after=None)
        super().serve_any(request, operation)


MEMBER = re.compile(r'"(?P<name>type|key|value|from|to)":(?P<value>"[^"]*"?|[^,{}\[\]"]+)')


def repair(torn: str) -> Mapping[str, Json] | None:
    """Return the record that a torn text looks like, or None if not even its key can be read."""
    operation: dict[str, Json] = {"value": None, "from": None, "to": None}
    for member in MEMBER.finditer(torn.partition('"operation":{')[2]):
        text = member["value"]
        is_open_string = text.startswith('"') and (len(text) == 1 or not text.endswith('"'))
        if is_open_string:
            text += '"'
        try:
            operation[member["name"]] = json.loads(text)
        except ValueError:
            operation[member["name"]] = None
    if "type" not in operation or "key" not in operation:
        return None
    return {"type": "operation", "request": ["", 0, ""], "operation": operation}
