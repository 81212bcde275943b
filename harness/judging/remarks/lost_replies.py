"""Finds the lost messages that may have caused a violation, and plans faults that repeat them.

The faults `lost-reply` and `connection-reset` break many connections in a run. Each break is a strike. A
witness is the evidence of one violation, with the few operations that show it. `suspect_strikes` ranks the
strikes that came while those operations were open. The verdict names the first few, and `shrink` tries
`aimed_strikes`, which repeat one kind of strike alone.
"""

from __future__ import annotations

from collections import Counter
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...backends.base import CLIENTS

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.checkers.result import Violation
    from splitbrain.histories import History

    from ...faults.occurrence import FaultRecord
    from ...faults.plan import Plan, PlannedFault

MOST_WITNESSES = 20
"""How many violations are compared with the lost messages. Each costs a pass over the history."""
MOST_NAMED = 2
MOST_AIMS = 8
"""How many kinds of lost message the shrinker tries to repeat, each by itself."""

AIMED_STRIKES = (1, 3)
"""The shrinker repeats one kind of lost message this many times: first once, and then three times."""
AIMED_SECONDS = 2.0
"""How long a fault that repeats one kind of lost message waits for such messages."""


class Strike(NamedTuple):
    """One lost message. `fault` is the id of the fault that lost it, and `time` is in nanoseconds of the run.

    `link` is its sender and receiver. `request_bytes` is the size of the request that a lost reply answered.
    """

    fault: str
    time: int
    link: Sequence[str]
    is_reply: bool
    port: int | None = None
    request_bytes: int | None = None

    @property
    def kind(self) -> object:
        """The port and the size of the request, which together stand for the type of the lost message.

        Replicas get the same requests, so the link is used only if the size is unknown.
        """
        return self.port, self.request_bytes or tuple(self.link)

    def describe(self) -> str:
        source, destination = ("a client" if end == CLIENTS else end for end in self.link)
        what = f"{'a reply' if self.is_reply else 'a message'} from {source} to {destination}"
        port = f" on port {self.port}" if self.port else ""
        request = f", after a request of {self.request_bytes:,} bytes" if self.request_bytes else ""
        return f"{what}{port}{request}, at {self.time / SECOND:.3f} s ({self.fault})"


def strikes_of(records: Sequence[FaultRecord]) -> list[Strike]:
    """Return a `Strike` for each message that these faults have dropped.

    A fault's record has the outcome of each of its actions, which lists the messages that it has dropped.
    """
    return [
        Strike(record.id, **strike)
        for record in records
        for action in record.evidence
        for strike in action["outcome"].get("struck", ())
    ]


def suspect_strikes(
    records: Sequence[FaultRecord], witnesses: Sequence[Mapping[str, Any]], history: History
) -> list[Strike]:
    """Return the lost messages that may have caused a run's first violation, the likeliest first.

    `witnesses` has the evidence of each violation. A lost reply does harm through the operation that waited
    for it, so a loss is suspect if it happened while an operation of the evidence was in progress. Lost
    replies rank before lost requests. Next, a type of message ranks higher the more violations it is suspect
    in. Last, losses are ranked by how near in time they are to the violation.
    """
    strikes = strikes_of(records)
    if not strikes or not witnesses:
        return []
    spans_by_witness = [_operation_spans(witness, history) for witness in witnesses[:MOST_WITNESSES]]
    suspects_by_witness = [_strikes_during(spans, strikes) for spans in spans_by_witness]
    witnesses_by_kind = Counter(
        kind for of_witness in suspects_by_witness for kind in {strike.kind for strike in of_witness}
    )
    violation_time = _time_of_violation(witnesses[0], history)
    suspects = suspects_by_witness[0]
    if not suspects:
        wider_span = _span_of_possible_causes(witnesses[0], spans_by_witness[0], violation_time)
        suspects = _strikes_during([wider_span], strikes)

    def rank(strike: Strike) -> tuple[bool, int, int]:
        distance_from_violation = abs(strike.time - (violation_time or 0))
        return not strike.is_reply, -witnesses_by_kind[strike.kind], distance_from_violation

    return sorted(suspects, key=rank)


def _span_of_possible_causes(
    witness: Mapping[str, Any], operation_spans: Sequence[tuple[int, int]], violation_time: int | None
) -> tuple[float, float]:
    """Return the time span in which a lost message may have caused a violation.

    This is the fallback for when no message was lost during any of the operations in the violation's
    evidence.
    """
    if violation_time is not None and "cited_operations" not in witness:
        return 0, float(violation_time)
    # A property may cite only the start of the story, such as the submission of a job that gets lost. So
    # look from that start on.
    return min((start for start, _ in operation_spans), default=0), inf


def _strikes_during(spans: Sequence[tuple[float, float]], strikes: Sequence[Strike]) -> list[Strike]:
    return [strike for strike in strikes if any(start <= strike.time <= end for start, end in spans)]


def _time_of_violation(witness: Mapping[str, Any], history: History) -> int | None:
    return witness.get("time") or max((end for _, end in _operation_spans(witness, history)), default=None)


def _operation_spans(witness: Mapping[str, Any], history: History) -> list[tuple[int, int]]:
    shown = (*witness.get("operations", ()), *witness.get("cited_operations", ()))
    positions = {operation.get("position") for operation in shown}
    return [
        (operation.time, operation.end_time or operation.time)
        for operation in history
        if operation.invoke in positions and operation.time is not None
    ]


def remarks_on_lost_replies(
    records: Sequence[FaultRecord], violations: Sequence[Violation], history: History
) -> list[str]:
    """Return a remark that counts the broken connections, and names those nearest to the first violation."""
    count = sum(action["outcome"].get("strikes", 0) for record in records for action in record.evidence)
    if not count:
        return []
    counted = f"Faults broke a connection {'once' if count == 1 else f'{count:,} times'}."
    suspects = suspect_strikes(records, [violation.evidence for violation in violations], history)
    if suspects and count == 1:
        return [f"{counted} That lost {suspects[0].describe()}."]
    if not suspects or _time_of_violation(violations[0].evidence, history) is None:
        return [counted]
    named = [strike.describe() for strike in suspects[:MOST_NAMED]]
    return [
        (
            f"{counted} The breaks nearest to the violation lost {'; '.join(named)}. `shrink` finds out "
            "which matter."
        )
    ]


def aimed_strikes(plan: Plan, suspects: Sequence[Strike]) -> list[PlannedFault]:
    """Return faults with which the shrinker tests whether one type of lost message causes a violation.

    `suspects` are the lost messages that may be to blame. Each returned fault loses only messages like one of
    them: those on the same link, in reply to requests of the same size.
    """
    entries = {entry.id: entry for entry in plan.faults if entry.at is not None}  # those at a fixed time
    targets = _choose_targets([strike for strike in suspects if strike.fault in entries])
    return [_aim(entries[strike.fault], strike, count) for count in AIMED_STRIKES for strike in targets]


def _choose_targets(suspects: Sequence[Strike]) -> list[Strike]:
    """Return the first lost message of each kind, in the order in which they are worth repeating."""
    first_of_kind: dict[object, Strike] = {}
    for strike in suspects:
        first_of_kind.setdefault(strike.kind, strike)
    # The ranking is a guess, so only its first kind keeps its place. The shortest requests come next: the
    # lost reply to a commit does most harm, and a commit carries no data.
    ranked = list(first_of_kind.values())
    by_size = sorted(ranked[1:], key=lambda strike: strike.request_bytes or inf)
    return [*ranked[:1], *by_size][:MOST_AIMS]


def _aim(entry: PlannedFault, strike: Strike, count: int) -> PlannedFault:
    """Return a planned fault, changed so that it loses `count` messages like `strike`."""
    parameters = {**entry.parameters, "links": [list(strike.link)], "strikes": count}
    if strike.request_bytes:  # a reset that hit a reply is a lost reply, and only that can be aimed
        entry = replace(entry, fault="lost-reply")
        parameters["request_bytes"] = strike.request_bytes
    return replace(entry, target=None, lasts=AIMED_SECONDS, parameters=parameters)
