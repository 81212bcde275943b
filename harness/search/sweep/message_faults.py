"""Which faults are tried at which message: at each step, and again at those of the recovery from one."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...backends.base import CLIENTS
from ...errors import UsageError, meant
from ...faults import trials
from ...faults.trials import HOLDS, MESSAGE_FAULTS, FaultName, MessageFault, MessagePoint
from ...runner.trials.idle import Polling, unasked_roles
from ...servers.adapter import Servers
from ...servers.roles import roles_of
from .grid import Experiment, Script

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ...runner.prepare import Prepared
    from ...spec.trial_log import TrialRecord
    from .scenarios import Scenario

USUAL_LEASE_SECONDS = 1.0
LONGEST_LEARNED_LEASE_SECONDS = 10.0
"""A stall is spent at every step, so the user has to ask for a longer one."""
STALL_MARGIN_SECONDS = 0.1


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

    def at_steps(self, scenario: Scenario) -> Iterator[Experiment]:
        """Yield an experiment for each fault at each step, with each rival."""
        stall = round(self._lease_of(scenario) + STALL_MARGIN_SECONDS, 3)
        # With several requests, our client is a library under test. A single one is all of the operation.
        # On a new cluster, the steps are those that come besides the usual ones.
        is_library = scenario.script.is_first or sum(point.asker == CLIENTS for point in scenario.steps) > 1
        for point in scenario.steps:
            # Holding a reply is much like holding the next request, so further races get one kind of hold.
            first_hold = next((name for name in self._faults_at(point) if name in HOLDS), None)
            for name in self._faults_at(point):
                if point.asker == CLIENTS and not is_library and name != trials.LOSE_REPLY:
                    continue
                seconds = 0.0
                if name == trials.STALL:
                    seconds = stall
                fault = MessageFault(name, point, seconds)
                for rival in _rivals_for(name, scenario):
                    yield _experiment(scenario, replace(scenario.script, rival=rival), fault)
                if name == first_hold:
                    yield from (_experiment(scenario, script, fault) for script in _further_races(scenario))

    def _faults_at(self, point: MessagePoint) -> list[FaultName]:
        impossible: list[FaultName] = []
        if point.is_known_by_reply:
            impossible += [trials.HOLD_REQUEST, trials.LOSE_REQUEST]
        if point.asker not in self._mortal:
            impossible.append(trials.KILL)
        return [name for name in self.names if name not in impossible]

    def _lease_of(self, scenario: Scenario) -> float:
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
        self, first: Experiment, record: TrialRecord, polling: Polling, usual: Collection[MessagePoint]
    ) -> Iterator[Experiment]:
        """Yield faults at the steps that only a recovery has."""
        script = script_of(first)
        if len(script.faults) > 1 or first.fault in HOLDS:
            return
        group = f"{first.group}, recovering from {script.faults[0]}"
        for point in _recovery_steps(record, polling, usual):
            for name in self._faults_at(point):
                if name not in HOLDS:
                    how = replace(script, faults=(*script.faults, MessageFault(name, point)))
                    yield Experiment(group=group, step=str(point), fault=name, how=how)


def _experiment(scenario: Scenario, script: Script, fault: MessageFault) -> Experiment:
    # Most bugs show at a write, and most races are those of an operation with itself on one key.
    is_plain = script.rival in (None, script.operation) and not script.has_two_keys
    return Experiment(
        group=scenario.title,
        step=str(fault.at),
        fault=fault.fault,
        rival=script.named_rival,
        how=replace(script, faults=(fault,)),
        is_promising=is_plain and scenario.steps[fault.at],
    )


def _further_races(scenario: Scenario) -> Iterator[Script]:
    """Yield the rivals on another key, and those on the operation's own node.

    A lock for each key, or for each node, hides a race from the usual rival. Some of these hold the message
    on the second node, so that each step is held on two nodes at no further cost.
    """
    script, own, second = scenario.script, scenario.script.nodes[0], scenario.second_node
    apart = [replace(script, rival=rival, has_two_keys=True) for rival in scenario.rivals_on_other_keys]
    if second is None:
        yield from apart
        return
    yield from (replace(one, nodes=(second, 1 - second)) for one in apart)
    yield from (replace(script, rival=rival, nodes=(second, second)) for rival in scenario.rivals)
    yield from (replace(one, nodes=(own, own)) for one in apart)


def _recovery_steps(
    record: TrialRecord, polling: Polling, usual: Collection[MessagePoint]
) -> list[MessagePoint]:
    """Return the new messages after a fault that name the key, and the others of a worker that helps.

    The role that was struck also sends whatever a restart or a new connection takes.
    """
    workers = unasked_roles(record.messages)
    later = (message for message in record.messages if message.faults_before)
    new = {
        point: message
        for point, message in polling.steps(later)
        if point.occurrence == 1 and point not in usual
        if message.side == "operation" or message.asker in workers
    }
    struck = {message.asker for message in record.messages if message.fault}
    helpers = {message.asker for message in new.values() if message.names_key} & (workers - struck)
    return [point for point, message in new.items() if message.names_key or message.asker in helpers]


def _rivals_for(fault: FaultName, scenario: Scenario) -> Sequence[str | None]:
    """A stall needs no rival: another worker may take the job over meanwhile."""
    if fault not in HOLDS or (fault == trials.STALL and not scenario.rivals):
        return [None]
    return scenario.rivals


def script_of(experiment: Experiment) -> Script:
    assert isinstance(experiment.how, Script)
    return experiment.how
