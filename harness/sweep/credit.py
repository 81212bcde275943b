"""Decides from a trial's record whether its fault hit the intended message, so that its pass counts.

A fault counts only if it hit the intended request. A fault at a reply must also have hit the intended kind of
reply. So an empty poll never stands for one that fetched a job, nor a refusal for a success.

A race counts only if the rival, the competing operation, really ran. A program may rightly refuse a rival
while the held operation has a lock. It may also refuse it only for a moment, as a guard against double clicks
does. So such a rival gets a second try, later in the hold. If a rival failed in all its races with an
operation, the sweep is UNKNOWN.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..faults import trials
from ..faults.trials import FIRST_TWO_NODES, FOLLOWS_OPERATION, REQUEST_IS_NEW, REQUEST_NAMES_ID, STALL
from .baseline import reply_of
from .grid import Result
from .message_faults import script_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..faults.trials import MessagePoint
    from .baseline import BaselineCall
    from .grid import Experiment, TrialOutline
    from .scenarios import OperationInState
    from .trials.log import Message, TrialLog, TrialRecord

LATE_RIVAL_SECONDS = 0.5
NOVELTY = (REQUEST_IS_NEW, REQUEST_NAMES_ID)


def credited_reply(script: TrialOutline, record: TrialRecord) -> str | None:
    """Return the kind of reply of the message that a trial's fault hit.

    Returns None if the fault missed the message that it was meant for, so that the trial doesn't count.
    """
    struck = [message for message in (*record.messages, *record.others) if message.fault]
    if len(struck) < len(script.faults) or (record.was_bypassed and script.expected.is_awaited):
        return None
    fault = script.faults[-1]
    expected = script.expected
    message = max(struck, key=lambda message: message.faults_before)
    if expected.names_key and not message.names_key:
        return None
    # The reply to a request that was stopped comes after the rival or never, so it says nothing.
    if not fault.strikes_reply:
        return expected.replies[0]
    has_its_effect = message.may_write or not expected.may_write
    return reply_of(message) if reply_of(message) in expected.replies and has_its_effect else None


def aims_by_novelty(script: TrialOutline) -> bool:
    """Return whether a trial's fault recognises its message only by values that no earlier request had."""
    return any(fault.at.only in NOVELTY for fault in script.faults)


def may_have_struck_a_timer(script: TrialOutline, record: TrialRecord, log: TrialLog) -> bool:
    """Return whether a trial's fault may have hit a periodic task's request instead of the operation's.

    That can happen if the fault recognises its message by new values, and the cluster was not yet heard to
    send that request by itself. The first message of a periodic task has new values too.
    """
    outside = (message for message in (*log.between, *log.idle) if message.sent < record.began)
    heard = {(message.asked, message.label) for message in outside}
    point = script.faults[0].at
    return point.only in NOVELTY and (point.asked, point.label) not in heard


def needs_second_try(script: TrialOutline, record: TrialRecord, earlier: Sequence[TrialRecord]) -> bool:
    """Return whether a trial that passed has to be repeated before its pass counts.

    That is so if the pass may be due to lucky timing, or to the `earlier` trials on the same cluster, which
    may have used up a budget of retries.
    """
    if record.rival_waited or script.faults[0].at.only == FOLLOWS_OPERATION:
        return True
    # The retry of a write is what does the harm, and a budget or a circuit breaker may have ruled it out.
    writers = {one.asker for one in record.messages if one.fault == trials.LOSE_REPLY and one.may_write}
    return any((writers - _retrying_roles(record)) & _retrying_roles(previous) for previous in earlier)


def _retrying_roles(record: TrialRecord) -> set[str]:
    def is_lost(message: Message) -> bool:
        return message.fault in (trials.LOSE_REQUEST, trials.LOSE_REPLY)

    lost = {message.kind for message in filter(is_lost, record.messages)}
    again = (one for one in record.messages if one.faults_before and one.side == "operation")
    return {message.asker for message in again if message.kind in lost}


class Races:
    """Knows how each operation behaves without faults, to tell whether it really competed in a race.

    It learns that from the calls without faults, and from the `scenarios` that were made of them.
    """

    def __init__(self, made: Sequence[BaselineCall] = (), scenarios: Sequence[OperationInState] = ()) -> None:
        self._may_fail = {
            call.name for call in made if call.record.outcome != "ok" and call.script.nodes == FIRST_TWO_NODES
        }
        self._usual: dict[str, set[MessagePoint]] = {}
        """The requests that an operation usually waits for.

        They are listed by the title of each scenario, and by the operation's name for its simplest scenario.
        """
        for scenario in sorted(scenarios, key=lambda scenario: len(scenario.way.before)):
            awaited = {
                step.point.kind for step in scenario.steps if step.is_awaited and not step.is_occasional
            }
            self._usual.setdefault(scenario.way.operation, awaited)
            self._usual[scenario.title] = awaited

    def is_turned_away(self, experiment: Experiment, record: TrialRecord) -> bool:
        """Return whether the competing operation was rejected while a message of the other was briefly held.

        It counts as rejected if it ended with an error, or did not send all its usual requests.
        """
        script = script_of(experiment)
        if script.rival is None or record.rival_waited or experiment.fault == STALL:
            return False
        # An operation that is its own rival meets the state that the scenario has set up.
        usual = self._usual.get(experiment.group if script.rival == script.operation else script.rival, set())
        sent = {message.kind for message in (*record.messages, *record.others) if message.side == "rival"}
        return record.rival_outcome == "info" or self.has_failed(experiment, record) or not usual <= sent

    def has_failed(self, experiment: Experiment, record: TrialRecord) -> bool:
        """Return whether the competing operation did not succeed, although it always does without faults."""
        return record.rival_outcome in ("fail", "info") and script_of(experiment).rival not in self._may_fail


def doubts_on_rivals(experiments: Sequence[Experiment]) -> Iterator[str]:
    """Yield a reason for UNKNOWN for each competing operation that failed in all its races with another."""
    pairs = defaultdict(list)
    for experiment in experiments:
        script = replace(script_of(experiment), nodes=FIRST_TWO_NODES)  # a node may refuse a second request
        if script.rival is not None:
            pairs[script.operation, script.named_rival].append(experiment)
    for (operation, rival), races in pairs.items():
        if all(experiment.result is Result.OK and experiment.rival_failed for experiment in races):
            yield (
                f"The competing operation {rival} failed at every step of {operation}, so the two never "
                "raced. See that each node serves it, and switch off whatever limits the rate of requests."
            )


def caveats_on(experiments: Sequence[Experiment]) -> Iterator[str]:
    """Yield a sentence for each way in which passed trials may have tested less than it seems."""
    passed = [experiment for experiment in experiments if experiment.result is Result.OK]
    if count := sum(experiment.rival_failed for experiment in passed):
        yield (
            f"In {count:,} of the trials that passed, the competing operation failed while the message was "
            "held. If a lock that expires turned it away, sweep with the fault stall, and its seconds as "
            "--lease."
        )
    if lone := sorted({experiment.workers[0] for experiment in passed if len(set(experiment.workers)) == 1}):
        yield (
            f"At some steps only {' or '.join(lone)} took the work, so no other worker was tested with a "
            "fault at those steps."
        )
    points = (script_of(experiment).faults[0].at for experiment in passed)
    for request in dict.fromkeys(point.kind for point in points if point.only == FOLLOWS_OPERATION):
        yield (
            f"`{request}` is also sent while no client is active, with the same reply, so its faults may "
            "have struck a periodic task. To be sure, switch that task off."
        )
