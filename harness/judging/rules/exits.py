"""Judges each exit of a process. Whether a server that is restarted then stays up is for `staying_up.py`.

A crash and an outage are violations, a doubt makes the run unknown, and a remark changes no verdict. The
first row that fits an exit decides:

    the process                                         ruling
    was killed by a fault, or stopped when asked        nothing to say
    may be a job, and ended with status 0               a crash if it has served, and otherwise a job
    gave up because of what a fault did to it           allowed; a doubt if that fault is not certain
    was asked to stop, and failed or hung               a remark; a crash if the stop was unclean
    is restarted by its policy, and had no fatal signal nothing to say here
    took too long to come up again, and was killed      an outage
    was ended by this machine, as when memory ran out   a doubt about the harness
    never got to work, before any fault                 a mistake of set-up, so nothing was tested
    ended in any other way                              a crash

A start that fails, and succeeds when it is tried again, is no mistake of set-up. It is a crash if a process
exited by itself, and otherwise a doubt, since the machine may have been too slow.

Three tests of `agent/exits.py` tell how badly a process ended. Each includes the one before it, and the
better the reason to stop, the worse an exit may be:

- `is_fatal_signal`: SIGSEGV, SIGBUS, SIGILL or SIGFPE. Not even a restart policy covers these.
- `is_crash`: also what the log shows to be a programming error. Not even a damaged disk allows these.
- `is_unclean_stop`: also an abort, a panic or an exception. A program may give up in these ways on a damaged
  disk, but not when it is only asked to stop.

The processes that a node has started may come and go. But one that gets a fatal signal has crashed, even if
the node replaces it. So has a server that is still writing its core dump when a fault kills it.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.checkers.result import Violation
from splitbrain.systems.request import advice_on_crash
from splitbrain.systems.shortening import beginning_of

from ... import steps
from ...agent.exits import is_crash, is_fatal_signal, is_unclean_stop, reason
from ...backends.events import NodeExited
from ...backends.incarnations import KILL, STOP, FailedStart, IncarnationRecord, NodeRecord
from ...steps import Step
from ...verdict import Cause
from .attempts import FOREVER
from .excuses import (
    NOT_SKIPPED,
    Condition,
    Harm,
    apply_excuses,
    harm_behind_exit,
    hidden_damage,
)
from .objections import Charge, Doubt, Excuse, Exit, Finding, Silence, seconds
from .thresholds import SETTLE

if TYPE_CHECKING:
    from .facts import Facts

REASON_CHARACTERS = 200


@dataclass
class Rulings:
    """The result of judging a run's exits: the violations and doubts, and the exits that were allowed."""

    objections: list[Finding] = field(default_factory=list)
    allowed: dict[str, list[IncarnationRecord]] = field(default_factory=lambda: defaultdict(list))
    """The exits that are no violations but deserve a remark, by the text of that remark."""

    @property
    def remarks(self) -> list[str]:
        """A sentence for each node and reason, with the last such exit."""
        remarks = []
        for what, incarnations in self.allowed.items():
            times = f"{len(incarnations):,} times, last " if len(incarnations) > 1 else ""
            last = incarnations[-1]
            remarks.append(f"{what}, which is not a violation ({times}{last.status}){_last_words(last)}.")
        return remarks


def judge_exits(facts: Facts, since: int = -FOREVER) -> Rulings:
    """Judge the exit of each process that has ended since some time, and the crashes of child processes."""
    rulings = Rulings()
    if facts.failed_start:
        rulings.objections.append(_rule_on_failed_start(facts.failed_start))
    ended = [
        (incarnation, node)
        for node in facts.nodes.values()
        for incarnation in node.lives
        if incarnation.ended is not None
    ]
    for incarnation, node in sorted(ended, key=lambda pair: pair[0].end):
        ruling = _rule_on_exit(facts, node, incarnation) if incarnation.end >= since else None
        if isinstance(ruling, str):
            rulings.allowed[f"{node.name} {ruling}"].append(incarnation)
        elif ruling is not None:
            rulings.objections.append(ruling)
    _judge_children(facts, rulings)
    return rulings


def _rule_on_failed_start(start: FailedStart) -> Finding:
    if start.node:
        return crash(start.node, start.status, start.log, None, "exited at one of two equal starts")
    return Doubt(
        Cause.DID_NOT_SERVE,
        f"The nodes came up only at the second try. At the first: {start.reason}",
        Step("find the cause in the logs of that start; only if it is just slow, raise `startup`"),
    )


def _judge_children(facts: Facts, rulings: Rulings) -> None:
    # A wrapper script ends with the status of its child, and that is one crash.
    objections = apply_excuses(facts, rulings.objections)
    violations = [objection for objection in objections if isinstance(objection, Violation)]
    crashed = {violation.evidence.get("node") for violation in violations}
    for node in facts.nodes.values():
        if node.name not in crashed:
            _judge_children_of(node, rulings)


def _judge_children_of(node: NodeRecord, rulings: Rulings) -> None:
    """Add to `rulings` a violation for the first crash among a node's child processes.

    Once a crash is found, the children of the node's later incarnations are not examined.
    """
    # Some programs try at each start, in a child, which instructions the processor has.
    probes = {
        child.status
        for incarnation in node.lives[:1]
        for child in incarnation.child_crashes
        if not child.was_up
    }
    has_crashed = False
    for incarnation in node.lives:
        for child in incarnation.child_crashes:
            exit_of_child = replace(incarnation, status=child.status, log=child.log)
            is_probe = not child.was_up and child.status in probes and "SIGILL" in child.status
            if is_probe:
                rulings.allowed[f"{node.name} lost a child process while it started"].append(exit_of_child)
            elif not is_fatal_signal(child.status, child.log):
                rulings.allowed[f"{node.name} had a child process that aborted"].append(exit_of_child)
            elif not has_crashed:
                has_crashed = True
                how = "had a child process that crashed"
                rulings.objections.append(crash(node.name, child.status, child.log, child.time, how))
        if has_crashed:
            return


def crashes(facts: Facts) -> list[NodeExited]:
    """Return the exits that count as crashes, which properties see as `Run.exits`."""
    return [
        NodeExited(objection.evidence["node"], objection.evidence["status"], objection.evidence["log"])
        for objection in apply_excuses(facts, judge_exits(facts).objections)
        if isinstance(objection, Violation) and objection.kind == "CRASH"
    ]


def _rule_on_exit(facts: Facts, node: NodeRecord, incarnation: IncarnationRecord) -> Finding | str | None:  # noqa: PLR0911  a case for each exception
    """Decide what one exit of a node's process means for the verdict.

    Return a `Charge`, a `Doubt` (which makes the run UNKNOWN), the text of a remark if the exit is allowed
    but worth mentioning, or None if there is nothing to say.
    """
    has_stopped_when_asked = incarnation.asked == STOP and incarnation.obeyed
    if incarnation.asked == KILL or has_stopped_when_asked:
        return None
    if incarnation.finished:
        return _rule_on_finished_container(facts, node, incarnation)
    harm = harm_behind_exit(facts, node, incarnation)
    # A node in our runtime gives up on a bad disk only through a failed call, which `error` names.
    # A program that writes its own files shows no such call, so any of its exits may be deliberate.
    may_be_deliberate = node.writes_own_files or incarnation.error
    if harm and may_be_deliberate and not is_crash(incarnation.status, incarnation.log):
        return _rule_on_deliberate_stop(harm, node, incarnation)
    if incarnation.asked == STOP:
        return _rule_on_requested_stop(node, incarnation)
    if incarnation.restarts and not is_fatal_signal(incarnation.status, incarnation.log):
        return None  # `staying_up.py` sees whether that goes on
    if incarnation.overdue:
        return _rule_on_overdue_start(facts, node, incarnation)
    # `error` names a failed call or a signal that we did not send. Unless a fault explains it, this machine
    # did it.
    if incarnation.error and not harm:
        return Doubt(Cause.HARNESS_ERROR, incarnation.error, steps.CORRECT_IT)
    if never_worked(facts, node, incarnation):
        return never_came_up(node, incarnation, "it exited")
    excuse = (
        None if is_crash(incarnation.status, incarnation.log) else hidden_damage(facts, node, incarnation)
    )
    return _charge(node, incarnation, excuse)


def _charge(
    node: NodeRecord, incarnation: IncarnationRecord, excuse: Excuse | None = None, how: str = ""
) -> Charge:
    violation = crash(node.name, incarnation.status, incarnation.log, incarnation.end, how)
    return Charge(violation, Exit(node.name, incarnation.started, incarnation.end), excuse)


def crash(node: str, status: str, log: str, time: int | None, how: str = "") -> Violation:
    """Return the violation of a node that exited. `how` says what it did, if there is more to it."""
    evidence = {"node": node, "status": status, "log": log, "time": time}
    if how:
        evidence["how"] = how
    summary = f"{node} {how or 'exited unexpectedly'}: {status}. {advice_on_crash(status)}"
    return Violation("CRASH", summary.rstrip(), evidence)


def _rule_on_deliberate_stop(harm: Harm, node: NodeRecord, incarnation: IncarnationRecord) -> Finding | str:
    """Judge a process that exited on purpose after a disk fault, or after its removal from the cluster.

    Normally that is allowed, and the text of a remark is returned. But if the request for removal got no
    answer, the node may still be a member. Then a clean exit makes the run UNKNOWN, and an unclean one is a
    crash.
    """
    if harm.condition is not Condition.IN_DOUBT:
        return f"stopped {harm.condition.value}"
    if is_unclean_stop(incarnation.status, incarnation.log):
        return _charge(node, incarnation)
    excuse = Excuse(Cause.DID_NOT_SERVE, f"it may stop {harm.condition.value}, which got no answer")
    return _charge(node, incarnation, excuse)


def _rule_on_requested_stop(node: NodeRecord, incarnation: IncarnationRecord) -> Finding | str:
    if is_unclean_stop(incarnation.status, incarnation.log):
        return _charge(node, incarnation, how="crashed when it was asked to stop")
    if incarnation.overdue:
        return "was killed because it did not stop when asked"
    # Many programs exit with a status of their own choice on a signal.
    return "stopped with an error when asked"


def _rule_on_finished_container(
    facts: Facts, node: NodeRecord, incarnation: IncarnationRecord
) -> Finding | None:
    """Decide whether a container that exited with status 0 has crashed, or was a one-off job that finished.

    A compose file need not say which containers are one-off jobs. So the exit is a crash if the container has
    served. Otherwise it makes the run UNKNOWN, since a worker that lacks a setting ends in the same way.
    """
    if node.is_one_off_job:
        return None
    has_served = node.shows_readiness and node.lives[0].up is not None
    if has_served or node.name in facts.jobs:
        return _charge(node, incarnation)
    return Doubt(
        Cause.SET_UP if incarnation.end <= facts.quiet[0].end else Cause.DID_NOT_SERVE,
        f"{node.name} exited with status 0 at {seconds(incarnation.end)}, "
        f"and stayed down{_last_words(incarnation)}.",
        Step(
            "if it is a one-off job, let a service depend on it with "
            "`condition: service_completed_successfully`"
        ),
    )


def _rule_on_overdue_start(facts: Facts, node: NodeRecord, incarnation: IncarnationRecord) -> Finding:
    """Rule on a process that was killed for starting too slowly: an outage, unless there is an excuse.

    It may have waited for a peer that is down. But nodes that all hang, as after a restart of all, share one
    outage, and don't excuse each other.
    """
    summary = f"{node.name} did not come up again: {incarnation.status}."
    evidence = {"nodes": [node.name], "time": incarnation.started, "errors": incarnation.status}
    hanging_too = [
        peer.name
        for peer in facts.nodes.values()
        if peer is not node and peer.is_down and (last := peer.lives[-1]).overdue
        if last.end > incarnation.started and _excuse_for_late_start(facts, last) is None
    ]
    silence = Silence(incarnation.started, incarnation.end, [node.name, *hanging_too])
    return Charge(Violation("LIVE", summary, evidence), silence, _excuse_for_late_start(facts, incarnation))


def _excuse_for_late_start(facts: Facts, incarnation: IncarnationRecord) -> Excuse | None:
    if incarnation.end - incarnation.started < facts.skip_idle:
        return NOT_SKIPPED
    for fault in facts.faults:
        # A server may open its port only when it has reached its peers.
        injected = facts.injection_of(fault)
        was_on = injected is not None and injected < incarnation.end
        if was_on and (fault.ended or FOREVER) > incarnation.started + SETTLE:
            return Excuse(Cause.DID_NOT_SERVE, f"{fault.id} was on meanwhile")
    return None


def never_worked(facts: Facts, node: NodeRecord, incarnation: IncarnationRecord) -> bool:
    """Return whether a process exited during the run's warm-up, before its node had been seen to work."""
    is_warm = facts.ending.warm is not None and facts.ending.warm < incarnation.end
    return not is_warm and not node.shows_readiness and node.name not in facts.jobs


def never_came_up(node: NodeRecord, incarnation: IncarnationRecord, how: str) -> Doubt:
    ending = f"{incarnation.status}{_last_words(incarnation)}"
    sentence = f"{node.name} never came up: {how} before any fault, with {ending}."
    return Doubt(Cause.NEVER_CAME_UP, sentence, steps.READ_THE_LOGS)


def _last_words(incarnation: IncarnationRecord) -> str:
    line = beginning_of(reason(incarnation.log), REASON_CHARACTERS).removesuffix(".")
    return f": {line}" if line else ""
