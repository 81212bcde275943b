"""Decides when a node may exit or refuse requests without that being a violation.

`apply_excuses` is the one place where an `Excuse` turns a rule's charge into a doubt, which makes the run
unknown. It asks these functions. Each returns the first reason that applies, or None if the system is to
blame.

    excuse_of_the_rig       did a trouble of the machines, or of splitbrain's own processes, cause it?
    harm_behind_exit        a process stopped: had a fault harmed its node?
    excuse_for_errors       requests failed: was that the doing of the adapter (the user's client code) or of
                            the harness, or were they rightful aborts?
    excuse_for_silence      nodes don't serve: is a fault still on, did a node stay down, had a fault
                            harmed one, or had the leader no client?

A rule may also hand it one excuse for all that it has found, such as `may_refuse_by_design`.

A harm is what a fault did to a node's disk or membership. A node may stop, or refuse to serve, when its disk
is full, failing or damaged, or when it was removed from its cluster. Once the node has served again, it has
accepted what it found, and a later failure is its own. `hidden_damage` is the exception, for a process that
may read a damaged file only later.

An incarnation is one process of a node. A server is an unmodified program, unlike a node that is written for
splitbrain. Times are nanoseconds since the run began.
"""

from __future__ import annotations

from enum import Enum
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.values import listed

from ... import steps
from ...causes import USUAL_STEPS
from ...support.server_records import AT_CONNECTION_LIMIT, NOT_SENT
from ...verdict import Cause
from .adapter_errors import SAY_WHAT_IT_MEANS, is_adapters_fault
from .attempts import FOREVER, Attempt
from .facts import Span, once_for_facts
from .objections import Charge, Doubt, Excuse, Exit, Finding, Objection, Silence
from .roles import unasked_leaders
from .thresholds import MIN_ABORTS, PARTS_OF_AN_OUTAGE, SETTLE

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ...backends.incarnations import IncarnationRecord, NodeRecord
    from ...backends.troubles import Trouble
    from .facts import Facts


class Condition(Enum):
    """A state of a node's disk or membership that a fault has caused, and in which the node may stop.

    Each value completes the sentence "The node stopped ...".
    """

    FULL = "on its full disk"
    FAILING = "on its failing disk"
    DAMAGED = "on its damaged disk"
    WIPED = "on its wiped disk"
    REMOVED = "after its removal from the cluster"
    MAY_EXIT = "as the fault said that it may"
    IN_DOUBT = "after a request to remove it from the cluster"


LEFT_ON_DISK = (Condition.DAMAGED, Condition.WIPED)
"""The conditions that outlast their fault. After any other, a new process has to start on a sound disk."""

NOT_SKIPPED = Excuse(Cause.DID_NOT_SERVE, "less time has passed than --skip-idle allows")

HEADLINES = {
    Cause.BUSY_MACHINE: "The system was late, but the machine was too busy to blame it.",
    Cause.SET_UP: "Requests failed in the test's own code: {why}.",
    Cause.HARNESS_ERROR: "The system can't be blamed for its failure: {why}.",
}
"""What a verdict opens with if an excuse is more important than the failure that it excuses."""


class Harm(NamedTuple):
    """What one fault did to one node's disk or membership, from `start` until the fault was `cleared`."""

    fault: str
    node: str
    condition: Condition
    start: int
    cleared: int


def apply_excuses(facts: Facts, findings: Iterable[Finding], common: Excuse | None = None) -> list[Objection]:
    """Turn each charge into its violation or, if it has an excuse, into a doubt. Keep the rest as it is.

    A `common` excuse holds for all the findings, whatever they rest on. A doubt gets it as a further reason.
    """
    objections = [_decide(facts, found) if isinstance(found, Charge) else found for found in findings]
    return objections if common is None else [_excused(objection, common) for objection in objections]


def _decide(facts: Facts, charge: Charge) -> Objection:
    grounds = charge.grounds
    # A node that loops on its damaged disk also counts as down, but the damage is the better explanation.
    of_exit = charge.excuse if isinstance(grounds, Exit) else None
    excuse = excuse_of_the_rig(facts, grounds) or of_exit or _excuse_for(facts, grounds) or charge.excuse
    if excuse is None:
        return charge.violation
    return _excused(charge.violation, excuse)


def _excused(objection: Objection, excuse: Excuse) -> Doubt:
    """Return the doubt that is left of an objection which has an excuse."""
    if isinstance(objection, Doubt):
        sentence = f"{objection.sentence} Besides, {excuse.why}."
    else:
        sentence = f"{objection.summary} This is not counted as a violation: {excuse.why}."
    headline = excuse.headline or HEADLINES.get(excuse.cause, "").format(why=excuse.why)
    return Doubt(excuse.cause, sentence, excuse.step or USUAL_STEPS[excuse.cause], headline=headline)


def may_refuse_by_design(facts: Facts) -> Excuse | None:
    """Return an excuse for all refusals of a run, if its control could not show why nodes refuse."""
    if not (why := facts.second_run.unsettled):
        return None
    return Excuse(Cause.DID_NOT_SERVE, why[0].lower() + why[1:].removesuffix("."))


def _excuse_for(facts: Facts, grounds: Silence | Exit) -> Excuse | None:
    if isinstance(grounds, Exit):
        return _excuse_other_than_starvation(facts, grounds.started, ()) if grounds.is_loop else None
    return excuse_for_errors(facts, grounds.refusals) or excuse_for_silence(
        facts, grounds.last_worked, grounds.nodes, grounds.refusals
    )


@once_for_facts
def harms(facts: Facts) -> Sequence[Harm]:
    """List each case in which a fault filled, broke, damaged or wiped a node's disk, or removed a member.

    They are read from the recorded actions of the faults. A node may be allowed to stop after any of them.
    """
    all_harms = []
    for fault in facts.faults:
        start = facts.injection_of(fault)
        if start is None:
            continue
        cleared = FOREVER if fault.cleared is None else fault.cleared
        has_stayed = any(map(_is_failed_removal, fault.evidence))
        all_harms += [
            Harm(fault.fault, action["node"], condition, start, cleared)
            for action in fault.evidence
            if (condition := _condition_after(action)) and not (condition is Condition.REMOVED and has_stayed)
        ]
    return all_harms


def _is_failed_removal(action: Mapping[str, Any]) -> bool:
    """Return whether an action is the last try to remove a member, and was refused or got no answer."""
    return action.get("step") == "remove" and action.get("outcome", {}).get("removed") is False


def _condition_after(action: Mapping[str, Any]) -> Condition | None:  # noqa: PLR0911  one for each condition
    """Return what one recorded action of a fault did to a node's disk or membership, if anything."""
    match action:
        case {"action": "SetDisk", "full": True}:
            return Condition.FULL
        case {"action": "MayExit"}:
            return Condition.MAY_EXIT
        case {"action": "FailCall"}:
            return Condition.FAILING
        case {"action": "ChangeMembers", "outcome": {"in_doubt": True}}:
            return Condition.IN_DOUBT
        case {"action": "ChangeMembers", "through": _}:
            pass  # it was refused
        case {"action": "ChangeMembers"}:
            return Condition.REMOVED
        case {"action": "SpoilDisk", "how": "wipe"}:
            return Condition.WIPED
        case {"action": "SpoilDisk", "how": "replace"} | {"action": "SpoilDisk", "outcome": {"spoiled": 0}}:
            pass  # a new member begins empty, and a file that was not there took no harm
        case {"action": "SpoilDisk"} | {"lose_syncs": True} | {"damages": True}:
            return Condition.DAMAGED
    return None


def harm_behind_exit(facts: Facts, node: NodeRecord, incarnation: IncarnationRecord) -> Harm | None:
    """Return the disk fault or removal from the cluster that may explain why a process exited, or None.

    The fault must have affected this process, and the process must have exited no later than `SETTLE` (2 s)
    after its node served again. Say a disk is full from 10 s to 15 s, and the node serves again at 16 s. That
    explains an exit at 12 s, but not one at 30 s. Only an unanswered request to remove the node (`IN_DOUBT`)
    explains an exit at any later time.
    """
    for harm in harms(facts):
        if harm.node != node.name or incarnation.end < harm.start:
            continue
        if harm.condition is Condition.IN_DOUBT:
            return harm  # nobody has added it again, and it may learn of its removal at any time
        if not _has_met_harm(facts, node, incarnation, harm):
            continue
        # A process may answer one more request while it is shutting down.
        if incarnation.end <= _time_of_serving_again(facts, node, harm.cleared) + SETTLE:
            return harm
    return None


def _has_met_harm(facts: Facts, node: NodeRecord, incarnation: IncarnationRecord, harm: Harm) -> bool:
    """Return whether a process was affected by a fault of its node's disk or membership.

    The process must have been running when that fault began, or have started later.
    """
    if harm.condition in LEFT_ON_DISK:
        # A node that is written for splitbrain is tested for coping with damage. Only a server may stop.
        return node.is_server and incarnation.started <= _time_of_serving_again(facts, node, harm.cleared)
    if harm.condition in (Condition.REMOVED, Condition.MAY_EXIT):
        return incarnation.started <= harm.cleared
    # The fault ends with a restart on a sound disk, so its span doesn't tell which process met it.
    return incarnation.had_bad_disk and incarnation.started <= harm.cleared


def _time_of_serving_again(facts: Facts, node: NodeRecord, since: int) -> int:
    """Return when a node first served a client or ended a job after `since`, or `FOREVER`."""
    if facts.first_work(node.name) is not None:
        return facts.first_work(node.name, since) or FOREVER
    # No client sees this node serve, as with a database behind a gateway. So it counts as serving once it has
    # stayed up for as long as a recovery may take.
    for incarnation in node.lives:
        if (
            incarnation.up is not None
            and (steady := max(incarnation.up, since) + facts.recovery) <= incarnation.end
        ):
            return steady
    return FOREVER


def hidden_damage(facts: Facts, node: NodeRecord, incarnation: IncarnationRecord) -> Excuse | None:
    """Return an excuse for the exit of a server whose files a fault had damaged, or None.

    The excuse applies only to the process that was running when the fault ended. That process may have served
    for a while before it read the damaged part.
    """
    for harm in harms(facts):
        is_on_damage = node.is_server and harm.node == node.name and harm.condition is Condition.DAMAGED
        if is_on_damage and incarnation.started <= harm.cleared <= incarnation.end:
            why = f"it had answered requests since {harm.fault}, but may have noticed the damage only later"
            return Excuse(Cause.BEYOND_FAULT_MODEL, why)
    return None


def excuse_for_errors(facts: Facts, refusals: Sequence[Attempt]) -> Excuse | None:
    """Return why some failed operations may not be the system's fault, or None.

    That is so if most errors arose in the adapter's own code, if most requests were
    never sent, or if a healthy system may have had reason to abort them.
    """
    mistakes = [attempt for attempt in refusals if attempt.is_adapters_mistake]
    if 2 * len(mistakes) > len(refusals):
        advice = "" if is_adapters_fault(facts, mistakes[-1]) else f". {SAY_WHAT_IT_MEANS}"
        return Excuse(Cause.SET_UP, f"{str(mistakes[-1].error).removesuffix('.')}{advice}")
    held_back = [str(attempt.error) for attempt in refusals if str(attempt.error).startswith(NOT_SENT)]
    if 2 * len(held_back) > len(refusals):
        advice = ""
        if held_back[-1] == AT_CONNECTION_LIMIT:
            advice = "; pass `timeout` to the client library in your adapter"
        return Excuse(Cause.SET_UP, f"most were {held_back[-1]}{advice}")
    aborted = {attempt.f for attempt in refusals if attempt.is_abort}
    # Only a conflict aborts a `txn`, so a long series of such aborts has no excuse. Other functions may be
    # aborted for good reasons any number of times: a transfer, say, may lack the money.
    if aborted - {"txn"} or (aborted and len(refusals) < MIN_ABORTS):
        return Excuse(Cause.DID_NOT_SERVE, "a healthy system may have had reason to abort them")
    return None


def excuse_of_the_rig(facts: Facts, grounds: Silence | Exit) -> Excuse | None:
    """Return an excuse if a trouble of the test set-up may have caused a silence or an exit, or None.

    A wrong answer has no such excuse. Otherwise the trouble must overlap the silence, or the process's life:

        shortage    explains an exit on that host, and any silence
        stall       explains a silence, unless clients were refused for a whole liveness timeout after it
        overload    does the same, but only if all was just slow. It does not explain that nodes refuse at
                    once, that one is silent while the others serve, or that another cluster beside it serves.

    A node that keeps exiting may be waiting for its peers, so that counts as a silence unless they serve.
    """
    for trouble in facts.ending.all_troubles(facts.now):
        if _explains(facts, trouble, grounds):
            cause = Cause.HARNESS_ERROR if trouble.kind == "shortage" else Cause.BUSY_MACHINE
            is_overload = trouble.kind == "overload"
            return Excuse(
                cause, f"the test machine was overloaded ({trouble.what})" if is_overload else trouble.what
            )
    return None


def _explains(facts: Facts, trouble: Trouble, grounds: Silence | Exit) -> bool:
    if isinstance(grounds, Exit):
        overlaps = trouble.start <= grounds.ended + SETTLE and grounds.started <= trouble.end + SETTLE
        if trouble.kind == "shortage":
            return overlaps and grounds.node in trouble.nodes
        return overlaps and grounds.is_loop and not _do_peers_serve(facts, grounds.node)
    if trouble.start > grounds.until or trouble.end < grounds.last_worked:
        return False
    if trouble.kind == "shortage":
        return True
    if grounds.refusals and grounds.until - trouble.end > facts.liveness_timeout:
        return False
    return trouble.kind == "stall" or _may_be_slowness(facts, grounds.refusals)


def _may_be_slowness(facts: Facts, refusals: Sequence[Attempt]) -> bool:
    """Return whether an overloaded test machine can have caused some failures."""
    is_a_node_starting = any(map(_has_not_come_up, facts.nodes.values()))
    if not refusals or is_a_node_starting:
        return True
    if facts.second_run.served_beside:  # a cluster without faults served on this machine all the while
        return False
    invocations = [refusal.invoked for refusal in refusals]
    outage = Span(min(invocations), max(invocations))
    return not (
        _keep_refusing_at_once(facts, refusals, outage) or _others_keep_serving(facts, refusals, outage)
    )


def _has_not_come_up(node: NodeRecord) -> bool:
    """Return whether a node's latest process has never been ready to serve."""
    return bool(node.lives) and node.lives[-1].up is None


def _keep_refusing_at_once(facts: Facts, refusals: Sequence[Attempt], outage: Span) -> bool:
    """Return whether each failing node rejected requests quickly, without timing out, throughout an outage.

    The result is False if all these nodes may still have been recovering from a restart.
    """
    failing_nodes = {attempt.node for attempt in refusals}
    for node in failing_nodes:
        failures = [attempt for attempt in refusals if attempt.node == node]
        prompt_failures = [attempt for attempt in failures if attempt.is_prompt]
        if not _are_steady(prompt_failures, failures, outage):
            return False
    return not _may_be_recovering(facts, failing_nodes, outage.end)


def _others_keep_serving(facts: Facts, refusals: Sequence[Attempt], outage: Span) -> bool:
    """Return whether the failing nodes served nothing, while others on their machine served throughout."""
    if facts.has_hosts:
        return False  # the failing node's own host may be the slow one
    failing_nodes = {attempt.node for attempt in refusals}
    kinds = {attempt.kind for attempt in refusals}
    meanwhile = [attempt for attempt in facts.attempts.all.invoked_during(*outage) if attempt.kind in kinds]
    if any(attempt.served for attempt in meanwhile if attempt.node in failing_nodes):
        return False
    elsewhere = [attempt for attempt in meanwhile if attempt.node not in failing_nodes]
    served_elsewhere = [attempt for attempt in elsewhere if attempt.served]
    return _are_steady(served_elsewhere, elsewhere, outage)


def _are_steady(answers: Sequence[Attempt], among: Sequence[Attempt], outage: Span) -> bool:
    """Return whether `answers` are most of the operations in `among`, and are spread over an outage.

    The outage is cut into `PARTS_OF_AN_OUTAGE` equal parts, and each part must have one of `answers`.
    """
    length = outage.end - outage.start + 1
    parts = {(answer.invoked - outage.start) * PARTS_OF_AN_OUTAGE // length for answer in answers}
    return len(parts) == PARTS_OF_AN_OUTAGE and 2 * len(answers) > len(among)


def _may_be_recovering(facts: Facts, nodes: Collection[str], time: int) -> bool:
    """Return whether each of some nodes had been restarted by some time, and had not served since.

    Many servers open their port first, and refuse requests at once while they replay their log.
    """
    for name in nodes:
        restarts = facts.nodes[name].lives[1:] if name in facts.nodes else ()
        started = max(
            (incarnation.started for incarnation in restarts if incarnation.started <= time), default=None
        )
        if started is None or (facts.first_work(name, started) or FOREVER) <= time:
            return False
    return True


def excuse_for_silence(
    facts: Facts, last_worked: int, nodes: Collection[str] = (), refusals: Sequence[Attempt] = ()
) -> Excuse | None:
    """Return a reason why an outage may not be the system's fault, such as a fault that is still on, or None.

    `last_worked` is the time of the last success. `nodes` are the nodes that fail while others serve, and is
    empty if the whole system fails. A node may stop on a bad disk, so it may also refuse requests on one.
    `refusals` are the failed operations, if clients saw the outage.
    """
    if refusals and (excuse := unasked_leader(facts)):
        return excuse
    return _excuse_other_than_starvation(facts, last_worked, nodes)


def unasked_leader(facts: Facts) -> Excuse | None:
    """Return an excuse for an outage if the leader may be a node that no client asked, or else None."""
    if unasked := unasked_leaders(facts):
        why = f"no client asked {listed(unasked, 'or')}, which may have been the leader; raise --concurrency"
        return Excuse(Cause.DID_NOT_SERVE, why, steps.MORE_LOAD)
    return None


def _do_peers_serve(facts: Facts, node: str) -> bool:
    """Return whether the other nodes on a node's machine are up and serve."""
    attempts = [
        attempt for attempt in facts.attempts.all.within(facts.horizon, facts.now) if attempt.node != node
    ]
    are_peers_up = not any(_has_not_come_up(peer) for name, peer in facts.nodes.items() if name != node)
    do_peers_serve = 2 * sum(attempt.served for attempt in attempts) > len(attempts)
    return are_peers_up and do_peers_serve and not facts.has_hosts


def _excuse_other_than_starvation(facts: Facts, last_worked: int, nodes: Collection[str]) -> Excuse | None:
    """Return why nodes may fail to serve through no fault of their own, apart from an overloaded machine."""
    if error := next(chain(facts.errors, _unfinished_faults(facts)), None):
        return Excuse(Cause.HARNESS_ERROR, f"the run itself had an error ({str(error).removesuffix('.')})")
    stopped = (name for name, node in facts.nodes.items() if node.is_down or _keeps_stopping(facts, node))
    if down := sorted(name for name in stopped if name not in nodes):
        return Excuse(Cause.DID_NOT_SERVE, f"{listed(down)} stayed down", steps.READ_THE_LOGS)
    return excuse_of_faults(facts, last_worked, nodes)


def _keeps_stopping(facts: Facts, node: NodeRecord) -> bool:
    """Return whether a restart policy keeps starting a server that refuses to run on its damaged disk."""
    last = next((incarnation for incarnation in reversed(node.lives) if incarnation.ended is not None), None)
    if last is None or not last.restarts or facts.first_work(node.name, last.started) is not None:
        return False
    harm = harm_behind_exit(facts, node, last)
    return harm is not None and harm.condition in LEFT_ON_DISK


def excuse_of_faults(facts: Facts, last_worked: int, nodes: Collection[str]) -> Excuse | None:
    """Return an excuse if a lasting effect of a fault, such as a damaged disk, may keep nodes from serving.

    `nodes` are those that don't serve. If it is empty, the whole system doesn't.
    """
    is_whole_system = not nodes
    if not is_whole_system:
        for fault in facts.faults:
            if any(action.get("outcome", {}).get("lasts") for action in fault.evidence):
                why = f"{fault.fault} has no command that ends it, so its effect may be meant to last"
                return Excuse(Cause.DID_NOT_SERVE, why)
    for harm in harms(facts):
        if harm.condition is Condition.IN_DOUBT and (is_whole_system or harm.node in nodes):
            return Excuse(Cause.DID_NOT_SERVE, f"a request may have removed {harm.node} from the cluster")
        # A removed node is added again when its fault ends. And what has worked since a harm has survived it.
        if harm.condition is Condition.REMOVED or harm.cleared < last_worked:
            continue
        if harm.fault not in facts.system.tolerated():
            return Excuse(Cause.BEYOND_FAULT_MODEL, f"the system does not claim to survive {harm.fault}")
        if harm.node in nodes and harm.condition in LEFT_ON_DISK:
            return Excuse(Cause.DID_NOT_SERVE, f"{harm.node} may refuse to serve {harm.condition.value}")
    return None


def _unfinished_faults(facts: Facts) -> Iterator[str]:
    """Yield an error message for each fault that failed or was not seen to end, and so may still be on."""
    for fault in facts.faults:
        # Maintenance fails on a system that is down, and leaves nothing behind.
        is_maintenance = any(action["action"] == "Maintain" for action in fault.evidence)
        # A system has to serve wherever its shards are, so it doesn't matter whether a group has really left.
        has_rejoined = fault.fault == "move-shards" and fault.has_ended
        is_unfinished = (fault.error and not has_rejoined) or fault.has_ended is False
        if fault.began is not None and is_unfinished and not is_maintenance:
            yield f"{fault.id}: {fault.error or 'its end could not be confirmed'}"
