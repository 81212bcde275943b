"""The timestamp workload: clients request timestamps and ids, and pass on the timestamps they got."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from ..generators import Answer, Completion, Context, Generator
from ..support.random_streams import advance, draw, new_stream
from .base import Operations, Workload


class Timestamps(Workload):
    """One in three requests for a timestamp brings the newest one that any client got, from whatever node."""

    name = "timestamps"
    summary = "request unique ids, and timestamps that must be later than a given one"
    functions = ("stamp", "id")
    most_operations = 1000
    cannot_show = "a counter that wraps around only after more requests than the run sends"

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        return _Requests(new_stream(random))


@dataclass(frozen=True, slots=True)
class _Requests(Operations):
    """`newest` is the timestamp that was answered last."""

    stream: int
    newest: Any = None

    def next(self, context: Context) -> Answer:
        stream = advance(self.stream)
        kinds = ("id", None), ("stamp", None), ("stamp", None), ("stamp", self.newest)
        f, value = kinds[draw(stream) % len(kinds)]
        return context.invocation(f, None, value), replace(self, stream=stream)

    def after(self, done: Completion) -> Generator:
        if done.type == "ok" and done.invocation.f == "stamp":
            return replace(self, newest=done.value["time"])
        return self
