"""An object store: puts, gets, listings, deletes and conditional puts, on hot and on rarely written keys.

Hot keys bring races. On cold keys a lost or damaged object is not covered up by the next put. A value such as
"h17:300000" names an object and its size in bytes, from which an adapter derives the body.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from random import Random
from typing import Any, ClassVar

from .. import generators as gen
from ..generators import Invocation, Liftable
from .base import Workload, at_least
from .keyed import CAS, WRITE, Kind, Vocabulary, keyed_operations
from .unusual import sent_again, with_unusual
from .unusual_keyed import written

MEDIUM_BYTES = 300_000
"""The size of a medium object: larger than what stores keep inline with an object's metadata."""
OPERATIONS_PER_KEY = 150

# What is known of a key is its last value, also after a delete, so that a cas may name a deleted object.
KINDS = (
    Kind("get", 5, lambda _known, _fresh: None, lambda known, _argument, result: result or known),
    Kind("list", 3, lambda _known, _fresh: None, lambda known, _argument, _result: known),
    Kind("put", 4, *WRITE),
    Kind("delete", 1, lambda _known, _fresh: None, lambda known, _argument, _result: known),
    Kind("cas", 2, *CAS),
    Kind("cas", 1, lambda _known, fresh: [None, fresh], lambda _known, argument, _result: argument[1]),
)


class ObjectsWorkload(Workload):
    """`list` lists a key's folder, and returns that key's value. `cas` is a put if absent, or if it matches.

    One value in 50 has `largest` bytes, which should take a multipart upload.
    """

    name = "objects"
    summary = "put, get, list, delete and conditional put, of small and large objects"
    model = "objects"
    functions: ClassVar[tuple[str, ...]] = ("get", "list", "put", "delete", "cas")
    options = {"hot_keys": 3, "cold_keys": 100, "largest": 6_000_000}
    cannot_show = "bugs in odd names, in listings of many pages, in versions or in metadata"

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        at_least(options, hot_keys=1, cold_keys=1, largest=0)
        kinds = [kind for kind in KINDS if kind.f in self.functions]
        streams = [
            keyed_operations(
                Vocabulary(
                    kinds, partial(_value, name[0], options["largest"]), "get", key=f"{name}/{{}}".format
                ),
                keys=options[f"{name}_keys"],
                operations_per_key=OPERATIONS_PER_KEY,
                revisit=0.02,
                random=random,
                leans=self.run_mix.is_wide,
            )
            for name in ("hot", "cold")
        ]
        usual = gen.mix(streams, random, weights=[3, 1])
        if not self.run_mix.is_wide:
            return usual
        again = [sent_again("put")] if "repeated" in self.run_mix.takes or "cas" not in self.functions else []
        return with_unusual(usual, random, _of_another_put, *again)

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        """Return the `get` with which a run reads a key at its very end."""
        return {"f": "get", "key": key}

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> Mapping[str, Any]:
        """Return the put of a small object."""
        return {"f": "put", "key": key, "value": _value("w", min(options["largest"], 100), number)}


class PlainObjectsWorkload(ObjectsWorkload):
    """For stores without conditional puts, or with a known bug in them that would hide others."""

    name = "plain-objects"
    summary = "put, get, list and delete, of small and large objects"
    functions = ("get", "list", "put", "delete")


def _of_another_put(op: Invocation, random: Random, recent: Sequence[Invocation]) -> Invocation:
    """Make an operation reuse a recent write's value: a cas expects it, or a put stores it in another key."""
    if op.f == "cas" and (values := written(recent)):
        return op._replace(value=[random.choice(values), op.value[1]])
    # Each body goes to at most one other key: from a hot to a cold one, which it has not been sent to.
    hot = written([each for each in recent if each.key.startswith("hot/")])
    unsent = [value for value in hot if written(recent).count(value) == 1]
    return op._replace(value=unsent[0]) if op.f == "put" and op.key.startswith("cold/") and unsent else op


def _value(prefix: str, largest: int, number: int) -> str:
    size = largest if number % 50 == 49 else min(largest, MEDIUM_BYTES if number % 10 == 9 else number % 100)
    return f"{prefix}{number}:{size}"
