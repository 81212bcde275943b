"""Splits the tuples `[key value]` of Jepsen's `independent`, by the rules of `keys.py`."""

from __future__ import annotations

from operator import itemgetter
from typing import Any, cast

from splitbrain.kernels.runtime import kernel

from .coded import NOWHERE, Coded, places_from
from .columns import Column, counting, filled, picked, put, shorter, zeros
from .history import OK, Draft, Keys
from .keys import COMPARE_AND_SET, is_transaction
from .tabled import Tabled

MIN_SHARE_WRAPPED = 2 / 3
_NO_KEY = object()
_NO_PAIR = (_NO_KEY, None)


class Wrapped:
    """The values and results of a draft, as pairs of key and value. Each different one is split once."""

    def __init__(self, draft: Draft) -> None:
        self._draft = draft
        values, results = draft.values, draft.results
        table: Any = getattr(values, "table", None)
        if table is not None and table is getattr(results, "table", None):
            self._values, self._results = cast("Tabled", values).places, cast("Tabled", results).places
        else:
            table, every = [*values, *results], counting(2 * len(values))
            self._values, self._results = every[: len(values)], every[len(values) :]
        pairs = [each if isinstance(each, list) and len(each) == 2 else _NO_PAIR for each in table]
        self._firsts = Coded.of(list(map(itemgetter(0), pairs)))
        self._seconds = Coded.of(list(map(itemgetter(1), pairs)))
        keys = Keys()
        self._keys = self._firsts.map(lambda key: NOWHERE if key is _NO_KEY else keys.number(key)).integers()
        self.misfits = _misfits(self._keys, self._values, self._results, draft.status)
        """The operations whose value is no pair, or whose result is none with the same key."""

    def are_keyed(self) -> bool:
        """Return whether most operations keep this module's rules for plain tuples."""
        draft = self._draft
        firsts = self._firsts.at(self._values)
        are_kept = filled(len(firsts), 1)
        for unfit in (self.misfits, firsts.where(lambda key: not isinstance(key, str | int | float))):
            put(are_kept, unfit, filled(len(unfit), 0), 0)
        kept = places_from(are_kept, 1)
        seconds = self._seconds.at(picked(self._values, kept))
        return len(kept) >= MIN_SHARE_WRAPPED * len(firsts) and any(
            all(_shows_key(function, second) for second in seconds.at(places).distinct())
            for function, places in Coded(picked(draft.f, kept), draft.functions).groups()
        )

    def unwrap(self) -> None:
        """Give each operation of the draft its key and its bare values. There must be no `misfits`."""
        draft = self._draft
        draft.keys = Keys()
        draft.key = self._firsts.at(self._values).map(draft.keys.number).integers()
        table = list(self._seconds.values)
        draft.values = Tabled.of(table, picked(self._seconds.codes, self._values))
        draft.results = Tabled.of(table, picked(self._seconds.codes, self._results))


@kernel
def _misfits(keys: Column, values: Column, results: Column, status: Column) -> Column:
    indices = zeros(len(values))
    found = 0
    for index in range(len(values)):
        key = keys[values[index]]
        if key == NOWHERE or (status[index] == OK and keys[results[index]] != key):
            indices[found] = index
            found += 1
    return shorter(indices, found)


def _shows_key(function: str, second: Any) -> bool:
    """Return whether `second` is a complete argument of the function, so the first part is a key."""
    if function in COMPARE_AND_SET:
        return isinstance(second, list) and len(second) == 2
    if function == "insert" and isinstance(second, list) and len(second) == 2:
        return second.count(None) == 1  # the two ids of Jepsen's G2 test
    if function in ("txn", "send", "poll") and isinstance(second, list):
        return all(isinstance(action, list) for action in second)
    return is_transaction(second) or second is None or second == [None, None] or function == "echo"
