"""Plans and reads the runs without faults, from which a sweep learns which messages each operation causes.

The first run, the survey, makes each call in many states, to see where an operation behaves differently. The
second run repeats each of those states, to see which messages always come, and makes each trial once without
its fault.

A survey doesn't wait for work in the background. If it leaves a write unexplained, a more thorough survey
follows, which waits after every call, and listens for longer at rest, to hear slow timers.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ..backends.base import CLIENTS
from ..faults.trials import FIRST_TWO_NODES, NAMES_OTHER_KEY
from .declared import Declared
from .grid import TrialOutline
from .trials.background import REST_SECONDS
from .trials.labels.shapes import shape_of_result

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from .calls import Calls
    from .rest import Rest
    from .trials.log import Message, TrialLog, TrialRecord

REPEATS = 3
THOROUGH_REST_SECONDS, BRIEF_REST_SECONDS = 12.0, 0.1
FROM_SECOND_NODE = (1, 0)


class Purpose(Enum):
    """Why a sweep makes a call without faults, while it learns the system's steps."""

    FIRST = auto()
    """The call warms a node up, and shows what an operation does only the first time."""
    FRESH_KEY = auto()
    OWN_KEY = auto()
    """The call shows whether an operation does more on one of the workload's keys, which may have data."""
    PAIR = auto()
    """The call shows what an operation does after one other operation."""
    SEQUENCE = auto()
    """The call shows what an operation does after several others on its key, in the workload's order."""
    REPEAT = auto()
    CONTROL = auto()
    """The call shows that a trial passes without its fault.

    Only then can the fault be blamed for a failure.
    """


class Planned(NamedTuple):
    """One planned trial without faults, from which a sweep learns the system's steps."""

    purpose: Purpose
    script: TrialOutline


def on_fresh_keys(calls: Calls, declared: Mapping[str, Declared]) -> list[TrialOutline]:
    """Return a trial for each operation on an unused key: all on the first node, and then on the second.

    Each begins with the calls that the adapter declares as the operation's set-up.
    """
    places = [FIRST_TWO_NODES, *[FROM_SECOND_NODE] * calls.has_several_nodes]
    return [
        TrialOutline(name, declared.get(name, Declared()).before, nodes=nodes)
        for nodes in places
        for name in calls.names
    ]


def plan_survey(calls: Calls, declared: Mapping[str, Declared], *, is_thorough: bool) -> list[Planned]:
    """Return the trials of a sweep's first run without faults, which tries the operations in many states."""
    fresh = on_fresh_keys(calls, declared)
    before = {script.operation: script.before for script in fresh}
    planned = [Planned(Purpose.FRESH_KEY, replace(script, listens=True)) for script in fresh]
    if calls.has_fresh_keys:
        planned += [
            Planned(Purpose.OWN_KEY, TrialOutline(name, before[name], listens=True, on_own_key=True))
            for name in calls.names
        ]
    planned += [
        Planned(Purpose.PAIR, TrialOutline(name, (*before[name], earlier), listens=is_thorough))
        for name in calls.names
        for earlier in calls.on_same_key(name)
    ]
    planned += _sequences(calls, before, listens=is_thorough)
    rests = (REST_SECONDS, THOROUGH_REST_SECONDS) if is_thorough else (0.0, REST_SECONDS)
    return _framed(fresh, planned, *rests)


def plan_repeats(
    fresh: Sequence[TrialOutline],
    ways: Iterable[TrialOutline],
    controls: Iterable[TrialOutline],
    survey: TrialLog | None,
) -> list[Planned]:
    """Return the trials of a sweep's second run without faults, which repeats each operation to be swept.

    `survey` is the log of the first run. It is None for a workload of background jobs, which has no such run.
    """
    planned = [Planned(Purpose.REPEAT, replace(way, listens=True)) for way in ways for _ in range(REPEATS)]
    planned += [Planned(Purpose.CONTROL, script) for script in controls]
    if survey is None:  # the trials wait for their jobs, so none is left over
        return _framed(fresh, planned, 0.0, 2 * REST_SECONDS)
    return _framed(
        fresh, planned, *((REST_SECONDS, REST_SECONDS) if survey.idle else (0.0, BRIEF_REST_SECONDS))
    )


def _framed(
    fresh: Sequence[TrialOutline], planned: list[Planned], rest_before: float, rest_after: float
) -> list[Planned]:
    """Return the `planned` trials, preceded by one warm-up call of each operation from `fresh`.

    The cluster is left idle for `rest_before` seconds before the warm-up, and for `rest_after` seconds after
    it. The sweep then learns which messages the cluster sends by itself. It listens afterwards because polls
    may get other replies once there is data. It listens before so that the warm-up calls can wait for their
    background work, which would otherwise be taken for periodic.
    """
    firsts = [replace(fresh[0], rest=rest_before), *fresh[1:]]
    firsts[-1] = replace(firsts[-1], listens=bool(rest_before))
    planned[0] = planned[0]._replace(script=replace(planned[0].script, rest=rest_after))
    # The last trial waits, or what the others have left to workers would never be heard.
    planned[-1] = planned[-1]._replace(script=replace(planned[-1].script, listens=True))
    return [*(Planned(Purpose.FIRST, script) for script in firsts), *planned]


def _sequences(calls: Calls, before: Mapping[str, tuple[str, ...]], *, listens: bool) -> Iterator[Planned]:
    for sequence in calls.sequences:
        # The workload makes its own calls in due course. Other set-up that `sweeps` names is needed first.
        named = dict.fromkeys(earlier for name, _ in sequence for earlier in before[name])
        set_up = tuple(earlier for earlier in named if earlier not in calls.names)
        for place, (name, number) in enumerate(sequence):
            script = TrialOutline(name, samples=(number,), listens=listens)
            script = replace(script, goes_on=True) if place else replace(script, before=set_up)
            yield Planned(Purpose.SEQUENCE, script)


@dataclass(eq=False)
class BaselineCall:
    """One call of an operation without any fault, with its plan and the messages that were recorded.

    `earlier` are the calls that came before it in the same sequence. `is_settled` is true if it began after
    the background work of all earlier calls was over, and waited for its own.
    """

    purpose: Purpose
    script: TrialOutline
    record: TrialRecord
    rest: Rest
    is_settled: bool = False
    earlier: Sequence[BaselineCall] = ()

    @property
    def name(self) -> str:
        return self.script.operation

    @cached_property
    def messages(self) -> list[Message]:
        """The messages from the start of this call until the next call, in the order in which they were sent.

        A request that was already waiting, such as a blocking pop, is placed at the time of its reply.
        """
        record = self.record
        own = (message for message in (*record.messages, *record.others) if message.side == "operation")
        return sorted(own, key=lambda one: one.sent if one.sent >= record.began else one.answered or one.sent)

    def may_await(self, message: Message) -> bool:
        """Return whether this call may have waited for the request `message`.

        That is so if the request was sent and answered while the call ran, and not by a background worker.
        """
        if message.answered is None or message.asker in self.rest.workers:
            return False
        # A client may go on before the body of a reply has come.
        has_ended = message.answered <= self.record.completed or message.asker == CLIENTS
        return self.record.began <= message.sent <= self.record.completed and has_ended

    def may_cause(self, message: Message) -> bool:
        """Return whether a message may come from this call, and is not left over from an earlier one."""
        if self.may_await(message):
            return True
        return self.is_settled and not (
            message.asker in self.rest.workers and NAMES_OTHER_KEY in message.marks
        )

    @cached_property
    def awaited(self) -> list[Message]:
        return list(filter(self.may_await, self.messages))

    @cached_property
    def writes(self) -> list[Message]:
        """The requests that the call waited for, and that may have changed data."""
        return [one for one in self.awaited if one.may_write and one.asked not in self.rest.services]

    @property
    def status(self) -> str:
        """The reply to our client's last request, such as an HTTP status."""
        return next((message.reply for message in reversed(self.messages) if message.asker == CLIENTS), "")

    @property
    def result(self) -> tuple[str, str]:
        """The call's outcome, and the shape of what it returned, without the values.

        So a counter has the same result each time.
        """
        return self.record.outcome, shape_of_result(self.record.result)

    @property
    def effect(self) -> tuple[tuple[str, str], bool]:
        """The call's result without its values, and whether the call may have written."""
        return self.result, bool(self.writes)

    @cached_property
    def way(self) -> TrialOutline:
        """The outline of a trial that repeats this call: its operation, and its set-up on a fresh key."""
        script = self.script
        if not self.earlier:
            is_first = self.purpose is Purpose.FIRST
            return TrialOutline(
                self.name, script.before, samples=script.samples, nodes=script.nodes, is_first=is_first
            )
        needed = [call.script for call in self.earlier if call.writes or call.name == self.name]
        return TrialOutline(
            self.name,
            (*self.earlier[0].script.before, *(one.operation for one in needed)),
            samples=tuple(sample for one in (*needed, script) for sample in one.samples),
        )


def calls_in(planned: Sequence[Planned], log: TrialLog, rest: Rest) -> list[BaselineCall]:
    """Pair each planned trial of a completed run without faults with its record, as a `BaselineCall`."""
    calls: list[BaselineCall] = []
    for (purpose, script), record in zip(planned, log.trials, strict=True):
        follows_quiet = bool(script.rest) or (bool(calls) and calls[-1].script.listens)
        is_settled = script.listens and follows_quiet and purpose not in (Purpose.FIRST, Purpose.CONTROL)
        earlier = [*calls[-1].earlier, calls[-1]] if script.goes_on else []
        calls.append(BaselineCall(purpose, script, record, rest, is_settled, earlier))
    return calls


def reply_of(message: Message) -> str:
    """Return the kind of a message's reply. The number of rows doesn't count, unless there are none."""
    return re.sub(r"^[1-9]\d* rows?$", "rows", message.reply)
