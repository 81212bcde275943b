"""Decides which faults a sweep tries at which message, and in which order. A tier is one stage of that order.

The tiers:

    1  each operation against itself
    2  lost messages and kills
    3  other rivals, and stalls
    4  one kind of hold with the rival on another key, on the same node, or both; and with rivals that seem to
       share no data
    5  a second fault at each step of the recovery from a first; the steps that only a new cluster has

The rival goes to another node, if there is one. The held message is released once the rival has ended, or is
blocked by a lock of the held operation. If the rival is blocked, fails or ends without its usual requests,
the trial is repeated with a longer hold or a later start of the rival. Only roles that tolerate `kill` are
killed. `--faults hold-request,kill` chooses columns.

Which of several workers takes a job is chance. So a fault at a worker's write is tried until it has struck
two of them, at most six times.

A stall lasts just over `--lease`. Without that, it outlasts the operation's longest lease that is taken with
Redis's `SET NX`, for up to 10 s or `--skip-idle`. Any other stall lasts just over 1 s.
"""

from __future__ import annotations

from enum import IntEnum
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..backends.base import CLIENTS
from ..errors import UsageError, meant
from ..faults import trials
from ..faults.trials import HOLDS, MESSAGE_FAULTS, FaultName, MessageFault, MessagePoint
from ..servers.adapter import Servers
from ..servers.roles import roles_of
from .aims import ScenarioStep, aims_at, expected_of, numbered
from .baseline import FROM_SECOND_NODE
from .grid import Experiment, TrialOutline
from .trials.idle import unasked_roles

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ..runner.prepare import Prepared
    from .rest import Rest
    from .scenarios import OperationInState
    from .survey import Survey
    from .trials.log import Message, TrialRecord

USUAL_LEASE_SECONDS = 1.0
LONGEST_LEARNED_LEASE_SECONDS = 10.0
"""The longest lock lease, as seen in the traffic, that a stall outlasts by default.

Every step gets a stall, so the user has to ask for longer ones.
"""
STALL_MARGIN_SECONDS = 0.1
OCCASIONAL_REPEATS = 12
"""How often an operation is called again for a step that comes only on some calls."""


class Tier(IntEnum):
    """The stages in which a sweep tries its faults at messages.

    Most bugs show in the first two, whose trials are few and quick.
    """

    ITSELF = 1
    LOSSES = 2
    OTHERS = 3
    ELSEWHERE = 4
    SLOW = 5


TIERS = {
    Tier.ITSELF: "each operation against itself",
    Tier.LOSSES: "lost messages and kills",
    Tier.OTHERS: "other rivals, and stalls",
    Tier.ELSEWHERE: "rivals on other keys or nodes, and unrelated ones",
    Tier.SLOW: "second faults, and first calls on a new cluster",
}


class MessageFaults:
    """The faults of a sweep. `faults` and `lease` are the user's choices, if any.

    Raises:
        UsageError: there is no such fault.
    """

    def __init__(self, usual: Prepared, faults: Sequence[str] | None, lease: float | None) -> None:
        for name in set(faults or ()).difference(MESSAGE_FAULTS):
            raise UsageError(
                f"A sweep of messages has no fault {name!r}{meant(name, MESSAGE_FAULTS)}; it has "
                f"{', '.join(MESSAGE_FAULTS)}."
            )
        self.names = [name for name in MESSAGE_FAULTS if faults is None or name in faults]
        self.remarks: list[str] = []
        system = usual.resolved.system
        assert issubclass(system, Servers)
        self._lease = lease
        skippable = min(usual.spec.skip_idle / SECOND, trials.MAX_STALL_SECONDS - STALL_MARGIN_SECONDS)
        self._longest_learned_lease = max(LONGEST_LEARNED_LEASE_SECONDS, skippable)
        self._mortal = {name for name, role in roles_of(system).items() if "kill" in (role.tolerates or ())}

    def at_steps(
        self, scenario: OperationInState, survey: Survey, second_node: int | None
    ) -> Iterator[Experiment]:
        """Yield an experiment for each fault at each message of an operation, with each competing operation.

        `second_node` is where further races are run, or None if there is only one node.
        """
        stall = round(self._lease_of(scenario) + STALL_MARGIN_SECONDS, 3)
        base = survey.with_aftermath(scenario.way)
        for row, step in scenario.named_steps():
            names = self._faults_at(step.point)
            if step.point.asker == CLIENTS and not scenario.is_library:
                names = [name for name in names if name == trials.LOSE_REPLY]
            # Holding a reply is much like holding the next request, so further races get one kind of hold.
            first_hold = next((name for name in names if name in HOLDS), None)
            for name in names:
                fault = MessageFault(name, step.point, stall if name == trials.STALL else 0.0)
                repeats = OCCASIONAL_REPEATS if step.is_occasional else 0
                script = replace(base, faults=(fault,), expected=step.expected, repeats=repeats)
                trials_at_step = list(_with_rivals(script, survey))
                if name == first_hold:
                    trials_at_step += (
                        (Tier.ELSEWHERE, one) for one in _further_races(script, survey, second_node)
                    )
                for tier, how in trials_at_step:
                    # The state may decide a race although the requests are the same, as when an upsert locks.
                    if step not in scenario.repeated or (tier is Tier.ITSELF and scenario.writes):
                        yield _experiment(scenario, row, step, how, tier)

    def _faults_at(self, point: MessagePoint) -> list[FaultName]:
        impossible: list[FaultName] = []
        if point.is_known_by_reply:
            impossible += [trials.HOLD_REQUEST, trials.LOSE_REQUEST]
        if point.asker not in self._mortal:
            impossible.append(trials.KILL)
        return [name for name in self.names if name not in impossible]

    def _lease_of(self, scenario: OperationInState) -> float:
        if self._lease is not None:
            return self._lease
        if scenario.lease <= self._longest_learned_lease:
            return scenario.lease or USUAL_LEASE_SECONDS
        if trials.STALL in self.names:
            self.remarks.append(
                f"{scenario.title} takes a lease of {scenario.lease:g} s, which no stall outlasted. "
                f"Add --skip-idle {scenario.lease:g}s, or --lease {scenario.lease:g} to wait in true time."
            )
        return USUAL_LEASE_SECONDS

    def in_recovery(
        self, first: Experiment, record: TrialRecord, rest: Rest, usual: Collection[MessagePoint]
    ) -> Iterator[Experiment]:
        """Yield experiments with a second fault, at the messages that the recovery from a `first` fault sent.

        The `usual` requests are left out, since they also come without a fault.
        """
        script = script_of(first)
        if len(script.faults) > 1 or first.fault in HOLDS:
            return
        group = f"{first.group}, recovering from {first.fault} at `{first.step}`"
        for point, message in _recovery_steps(record, rest, usual):
            for name in self._faults_at(point):
                if name not in HOLDS:
                    faults = (*script.faults, MessageFault(name, point))
                    how = replace(script, faults=faults, expected=expected_of([message]))
                    yield Experiment(group=group, step=str(point), fault=name, how=how, tier=Tier.SLOW)


def second_node_of(scenario: OperationInState, scenarios: Sequence[OperationInState]) -> int:
    """Return the index of the node on which an operation's additional races are run.

    That is the second node. But if the second node sends other requests for this operation, or the scenario
    is about the first call on a new cluster, it is the node that the scenario itself uses.
    """
    way = scenario.way
    differs = any(
        other.way.operation == way.operation
        and other.way.nodes == FROM_SECOND_NODE
        and not other.way.is_first
        for other in scenarios
    )
    return way.nodes[0] if differs or way.is_first else 1


def _experiment(
    scenario: OperationInState, row: str, step: ScenarioStep, script: TrialOutline, tier: Tier
) -> Experiment:
    return Experiment(
        group=scenario.title,
        step=row,
        fault=script.faults[0].fault,
        rival=script.named_rival,
        how=script,
        tier=Tier.SLOW if script.is_first else tier,
        is_promising=step.expected.may_write and (tier is not Tier.ITSELF or scenario.checks_before(step)),
    )


def _with_rivals(script: TrialOutline, survey: Survey) -> Iterator[tuple[Tier, TrialOutline]]:
    name = script.operation
    fault = script.faults[0].fault
    if fault not in HOLDS:
        yield Tier.LOSSES, script
    elif fault == trials.STALL and not survey.rivals_of(name):  # another worker may take the job over
        yield Tier.OTHERS, script
    if fault in HOLDS:
        for rival in survey.rivals_of(name):
            if rival == name and fault != trials.STALL:
                yield Tier.ITSELF, replace(script, rival=rival)
            elif survey.are_related(name, rival):
                yield Tier.OTHERS, replace(script, rival=rival)


def _further_races(script: TrialOutline, survey: Survey, second_node: int | None) -> Iterator[TrialOutline]:
    """Yield variants of a trial with less obvious competing operations.

    These are operations that seem unrelated, operations on another key, and operations on the same node. A
    lock for each key, or for each node, would hide a race from the usual competitor. Some variants hold the
    message on the second node, so that each step is tested on two nodes at no further cost.
    """
    name = script.operation
    own = script.nodes[0]
    related = [rival for rival in survey.rivals_of(name) if survey.are_related(name, rival)]
    yield from (replace(script, rival=rival) for rival in survey.rivals_of(name) if rival not in related)
    apart = [replace(script, rival=rival, has_two_keys=True) for rival in survey.rivals_on_other_keys(name)]
    if second_node is None:
        yield from apart
        return
    yield from (replace(one, nodes=(second_node, 1 - second_node)) for one in apart)
    yield from (replace(script, rival=rival, nodes=(second_node, second_node)) for rival in related)
    yield from (replace(one, nodes=(own, own)) for one in apart)


def _recovery_steps(
    record: TrialRecord, rest: Rest, usual: Collection[MessagePoint]
) -> list[tuple[MessagePoint, Message]]:
    """Return the messages that a trial had only because of its fault, each with a target for a second fault.

    They must name the trial's key, or come from a worker that helps to recover that key. The other messages
    of the role that the fault hit are left out, since they may only be due to a restart or a new connection.
    """

    def best_aim(message: Message) -> list[MessagePoint]:
        return aims_at(message, rest.like(message, is_awaited=True))[:1]

    workers = unasked_roles(record.messages)
    later = [message for message in record.messages if message.faults_before]
    new = [
        (point, message)
        for point, message in numbered(later, best_aim, since=0)
        if point.occurrence == 1 and point.kind not in usual and message.answered is not None
        if message.side == "operation" or message.asker in workers
    ]
    struck = {message.asker for message in record.messages if message.fault}
    helpers = {message.asker for _, message in new if message.names_key} & (workers - struck)
    return [(point, message) for point, message in new if message.names_key or message.asker in helpers]


def script_of(experiment: Experiment) -> TrialOutline:
    assert isinstance(experiment.how, TrialOutline)
    return experiment.how
