"""Checks the timestamps and ids that clients received from a clock service.

An operation that returns `{"node", "time", "error"}` got a timestamp: `time` is a pair of true time in
nanoseconds and a counter, `error` bounds the error of the first, and `node` is the issuer. The operation's
own value, if any, is the timestamp that the client sent. An operation `id` returns an id.

    MONO    a clock's timestamp is greater than every one that it returned before the request began
    CAUSAL  a timestamp is greater than the one that the client sent (Lamport 1978: the clock condition)
    BOUND   true time is within `error` of it, at some instant of the operation
    DUP     no two operations get the same id

True time is known only in simulation (`Run.epoch`), so BOUND is checked only there.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from splitbrain.systems.properties import Broken, ClientOperation, Property, Run

if TYPE_CHECKING:
    from collections.abc import Iterator


MILLISECOND = 1_000_000


class _Given(NamedTuple):
    """A timestamp, and the operation that got it, which was under way from `began` until `ended`."""

    began: int
    ended: int
    node: str
    time: tuple[int, int]
    error: int
    operation: ClientOperation


class Timestamps(Property):
    """Timestamps are monotonic, causal and within their error bounds, and ids are unique."""

    name: ClassVar[str] = "timestamps"
    summary: ClassVar[str] = (
        "timestamps increase, respect causality and stay within their error bounds; ids are unique"
    )
    method: ClassVar[str] = "operations"

    def check(self, run: Run) -> Iterator[Broken]:
        given = sorted(filter(None, map(_given, run.operations)), key=lambda each: each.began)
        yield from _back(given)
        yield from _before_their_causes(given)
        if run.epoch is not None:
            yield from _outside_error_bound(given, run.epoch)
        yield from _duplicate_ids(run)

    def untested(self, run: Run) -> str:
        got = any(_given(each) or _got_id(each) for each in run.operations)
        return "" if got else "No operation returned a timestamp or an id"

    def unjudged(self, run: Run) -> str:
        if run.epoch is not None or not any(map(_given, run.operations)):
            return ""
        return "The error bounds of timestamps were not checked: only a simulation knows true time."


def _got_id(operation: ClientOperation) -> bool:
    return operation.f == "id" and operation.status == "ok" and type(operation.result) in (str, int)


def _given(operation: ClientOperation) -> _Given | None:
    """Return the timestamp that an operation got, if it got one."""
    result = operation.result
    began = operation.time
    ended = operation.end_time
    if operation.status != "ok" or not isinstance(result, dict) or began is None or ended is None:
        return None
    time = _pair(result.get("time"))
    error = result.get("error")
    if time is None or type(error) is not int:
        return None
    return _Given(began, ended, str(result.get("node")), time, error, operation)


def _pair(value: Any) -> tuple[int, int] | None:
    """Return a JSON list as a timestamp, or None if it is not one."""
    if isinstance(value, (list, tuple)) and [type(each) for each in value] == [int, int]:
        return value[0], value[1]
    return None


def _back(given: list[_Given]) -> Iterator[Broken]:
    """Yield a violation for each timestamp that is not above all that its node had returned before (MONO)."""
    by_end = sorted(given, key=lambda each: each.ended)
    greatest: dict[str, _Given] = {}
    ended = 0
    for each in given:
        while by_end[ended].ended < each.began:
            done = by_end[ended]
            greatest[done.node] = max(greatest.get(done.node, done), done, key=lambda one: one.time)
            ended += 1
        former = greatest.get(each.node)
        if former is not None and former.time >= each.time:
            by = (former.time[0] - each.time[0]) / MILLISECOND
            back = f"went back by {by:.3f} ms" if by else "did not advance"
            cited = ((former.operation, "its earlier timestamp"), (each.operation, "its later one"))
            yield Broken("MONO", f"The clock of {each.node} {back}.", cited)


def _before_their_causes(given: list[_Given]) -> Iterator[Broken]:
    """Yield a violation for each timestamp that is not later than the one that its client sent (CAUSAL)."""
    for each in given:
        sent = _pair(each.operation.value)
        if sent is not None and each.time <= sent:
            early = (sent[0] - each.time[0]) / MILLISECOND
            yield Broken(
                "CAUSAL",
                f"{each.node} returned a timestamp {early:.3f} ms before the one that the client sent; it "
                "must be later.",
                ((each.operation, "it sends a timestamp and gets an earlier one"),),
            )


def _outside_error_bound(given: list[_Given], epoch: int) -> Iterator[Broken]:
    """Yield a violation for each timestamp that is further from true time than its error bound (BOUND).

    A timestamp may have been made at any instant of its operation. `epoch` is the true time at the start of
    the run.
    """
    for each in given:
        early = epoch + each.began - (each.time[0] + each.error)
        late = each.time[0] - each.error - (epoch + each.ended)
        if max(early, late) > 0:
            off = (max(early, late) + each.error) / MILLISECOND
            which = "ahead of" if late > 0 else "behind"
            yield Broken(
                "BOUND",
                f"{each.node} returned a timestamp at least {off:.3f} ms {which} true time, but claimed an "
                f"error of at most {each.error / MILLISECOND:.3f} ms.",
                ((each.operation, "it gets this timestamp"),),
            )


def _duplicate_ids(run: Run) -> Iterator[Broken]:
    """Yield a violation for each id that was issued a second time (DUP)."""
    first: dict[str | int, ClientOperation] = {}
    for operation in filter(_got_id, run.operations):
        other = first.setdefault(operation.result, operation)
        if other is not operation:
            cited = ((other, "it gets this id"), (operation, "it gets the same id"))
            yield Broken("DUP", f"The id {operation.result} was issued twice.", cited)
