"""Everything that a key-value store can do: get, put, append, cas and delete over several keys.

Appends make a value a string of unique parts ("v3v17"), so that the value itself shows which appends
it has seen, in which order. A key therefore retires early, before its value grows long: the
value of a key that was only ever appended to is the longest. A cas on a key that was deleted, or
not yet written, compares with null and creates it. A store may refuse that with error 20, as
Maelstrom's protocol has it; the cas then counts as failed.
"""

from collections.abc import Mapping
from random import Random
from typing import Any

from ..generators import Generator
from .base import Workload
from .keyed import CAS, READ, WRITE, Kind, Vocabulary, keyed_mix


def _appended(known: Any, argument: str, _result: Any) -> str:
    # A faulty system may have returned a value that is not a string, so the real value is unknown.
    return known + argument if isinstance(known, str) else argument


VOCABULARY = Vocabulary(
    kinds=(
        Kind("get", 8, *READ),
        Kind("put", 3, *WRITE),
        Kind("append", 3, lambda _known, fresh: fresh, _appended),
        Kind("cas", 4, *CAS),
        Kind("delete", 1, lambda _known, _fresh: None, lambda _known, _argument, _result: None),
    ),
    fresh="v{}".format,
    read="get",
)


class KvWorkload(Workload):
    """Mostly gets, with puts, appends, cas and now and then a delete; values are strings."""

    name = "kv"
    summary = "get, put, append, cas and delete over several keys"
    model = "kv"
    functions = ("get", "put", "append", "cas", "delete")
    options = {"keys": 5, "operations_per_key": 60, "revisit": 0.02}
    cannot_show = "bugs in ranges, in the expiry of keys, or in operations on several keys"

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        return keyed_mix(VOCABULARY, self.settle(options), self.run_mix, random)

    def other_writes(self, number: int) -> Mapping[str, Any]:
        return {"append": f"v{number}", "cas": [f"u{number}", f"v{number}"], "delete": None}
