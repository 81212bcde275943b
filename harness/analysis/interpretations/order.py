"""Evidence that the lines of a file are not in the order of events.

Time stamps may give another order than the lines, as when the logs of several clients were concatenated.

Concatenated logs without time stamps give only each client's own order. They look as if the clients had
taken turns, each doing all its work at once, which rarely happens by chance.

Clocks that differ show as a read that ended before the only write of its value began. No system can do that,
so the clocks differ by at least that much. The true difference is unknown; twice as much is allowed.
"""

from __future__ import annotations

from array import array
from dataclasses import replace
from itertools import accumulate, groupby, islice
from math import lgamma, log
from operator import lt, sub
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import freeze
from splitbrain.histories.coded import NEVER_EQUAL, Coded, kinds_of
from splitbrain.histories.columns import filled, is_rising, picked, put
from splitbrain.histories.history import INFO, LAST, NEVER, NO_TIME, OK, History
from splitbrain.histories.tabled import Tabled

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator


MAX_CHANCE_OF_TURNS = 0.01
"""A history counts as concatenated logs if chance would separate its clients less often than this."""
JEPSEN_FORMATS = ("edn", "jepsen-log")


def is_from_jepsen(history: History) -> bool:
    """Return whether one process recorded all clients, in the order of events and with one clock.

    Jepsen and Maelstrom do. A file in their format that lists one client after the other is not theirs.
    """
    is_theirs = history.format in JEPSEN_FORMATS or history.tested is not None
    return is_theirs and not (_is_by_client(history) and _starts_over(history))


def _is_by_client(history: History) -> bool:
    return sum(1 for _ in groupby(history.process)) == len(set(history.process))


def _starts_over(history: History) -> bool:
    """Return whether time stamps jump back by over a tenth of their span, as between clients' logs."""
    time = history.time
    if len(time) < 2 or NO_TIME in time:
        return False
    return bool(max(map(sub, time, islice(time, 1, None))) > (max(time) - min(time)) / 10)


def is_out_of_order(history: History) -> bool:
    """Return whether every event has a time stamp, and some line has an earlier one than the line before."""
    from splitbrain.histories.event_times import goes_back

    return goes_back(history.invoke, history.complete, history.time, history.end_time)


def needs_time_order(history: History) -> bool:
    """Return whether a history that is valid by its lines must also be checked by its time stamps.

    That is so if an operation ended before one began that the lines put first. A logger that only lags a
    little can't cause that.
    """
    time = history.time
    if is_rising(time) or NO_TIME in time:
        return False
    ends = zip(history.end_time, accumulate(time, max), strict=True)
    is_reversed = _starts_over(history) or any(NO_TIME != end < latest for end, latest in ends)
    return is_reversed and not is_from_jepsen(history)


def are_joined_logs(history: History) -> bool:
    """Return whether a history without time stamps seems to be the clients' logs, concatenated.

    If clients took turns at random, each of the N! / (n1! n2! ...) orders of their operations would be as
    likely, and only p! of them let each of the p clients finish before the next one begins. A client that
    takes a new number after a timeout, as Jepsen's do, is one client.
    """
    if NO_TIME not in history.time:
        return False
    latest = NEVER
    counts = list[int]()
    seen = set()
    for process, indices in groupby(range(len(history)), history.process.__getitem__):
        own = list(indices)
        if process in seen or history.invoke[own[0]] < latest:
            return False
        seen.add(process)
        counts.append(len(own))
        latest = max(history.complete[index] for index in own)
    lasts = list(accumulate(counts, initial=-1))[1:-1]
    if all(history.status[last] == INFO and history.complete[last] != NEVER for last in lasts):
        return False
    orders = lgamma(len(history) + 1) - sum(lgamma(count + 1) for count in counts)
    return lgamma(len(counts) + 1) - orders < log(MAX_CHANCE_OF_TURNS)


def overlapping(history: History) -> History:
    """Return the history as if all its operations had begun before the first one ended."""
    count = len(history)
    ends = (NEVER if end == NEVER else count + index for index, end in enumerate(history.complete))
    return replace(history, invoke=array("q", range(count)), complete=array("q", ends), lines=None)


def _writers(history: History) -> dict[tuple[int, Any], int | None]:
    """Map each key and value to the operation that wrote it, or to None if several did."""
    writers: dict[tuple[int, Any], int | None] = {}
    for index, (key, f, value) in enumerate(zip(history.key, history.f, history.values, strict=True)):
        if value is not None:
            is_cas = history.functions[f] == "cas" and isinstance(value, list) and value
            written = (key, freeze(value[-1] if is_cas else value))
            writers[written] = None if written in writers else index
    return writers


def _client_goes_back(history: History) -> bool:
    """Return whether a client saw a value again after a newer one, although it was written only once."""
    writers = _writers(history)
    seen: dict[tuple[int, int], dict[Any, None]] = {}
    for each in history:
        if each.status == "ok" and each.f in ("read", "get", "write", "put"):
            key = history.key[each.index]
            value = freeze(each.result if each.value is None else each.value)
            earlier = seen.setdefault((each.process, key), {})
            is_older = value in earlier and value != next(reversed(earlier))
            if is_older and writers.get((key, value)) is not None:
                return True
            earlier.pop(value, None)
            earlier[value] = None
    return False


def _follow_all_writes(history: History) -> bool:
    """Return whether the columns show at once that no read ended before a write of its value began."""
    values, results = history.values, history.results
    if not (isinstance(values, Tabled) and isinstance(results, Tabled) and is_rising(history.time)):
        return False
    if values.table is None or values.table is not results.table or not kinds_of(values.table) <= NEVER_EQUAL:
        return False
    table = Coded.by_keys(values.table, values.table)
    latest = filled(len(table.values), NO_TIME)
    put(latest, picked(table.codes, values.places), history.time, 0)
    if None in table.values:
        latest[table.values.index(None)] = NO_TIME
    return not any(map(lt, history.end_time, picked(latest, picked(table.codes, results.places))))


def _early_reads(history: History) -> Iterator[tuple[int, int]]:
    """Yield each read that ended before the only write of its value began, and by how much."""
    if NO_TIME in history.time or _follow_all_writes(history):
        return
    writers = _writers(history)
    for index, (result, value) in enumerate(zip(history.results, history.values, strict=True)):
        if result is None or value is not None or history.status[index] != OK:
            continue
        writer = writers.get((history.key[index], freeze(result)))
        if writer is not None and history.process[writer] != history.process[index]:
            early = history.time[writer] - history.end_time[index]
            if early > 0 and history.end_time[index] != NO_TIME:
                yield index, early


def clocks_differ(history: History, initial: Collection[Any]) -> bool:
    """Return whether a read ended before its write began, with a value that can't be initial.

    `initial` lists the known initial values. The first value read from a key may be initial too. Clock
    skew can't explain a client that goes back to an older value.
    """
    early = [index for index, _ in _early_reads(history)]
    if not early or _client_goes_back(history):
        return False
    first: dict[int, Any] = {}
    for key, value, result, status in zip(
        history.key, history.values, history.results, history.status, strict=True
    ):
        if value is None and status == OK:
            first.setdefault(key, result)
    return any(history.results[index] not in (first[history.key[index]], *initial) for index in early)


def by_several_clocks(history: History) -> History:
    """Return the history with one operation before another only if clock skew can't explain the order.

    Every completion is moved later, so a client's own operations may overlap. Each gets a process of its own.

    Raises:
        HistoryError: a time stamp is missing, or an operation ends before it begins.
    """
    from splitbrain.histories.time_order import by_time

    apart = 2 * max((early for _, early in _early_reads(history)), default=0)
    ends = (
        end + apart if status == OK and end < LAST - apart else end
        for end, status in zip(history.end_time, history.status, strict=True)
    )
    alone = array("q", range(len(history)))
    clients = {new: history.clients[old] for new, old in enumerate(history.process) if old in history.clients}
    return by_time(replace(history, process=alone, clients=clients, end_time=array("q", ends)))
