"""Judges each exit of a process (`judge_exits`), and whether each server stays up (`judge_staying_up`).

A *life* is one process of a node, from its start to its exit. A process that ends without being killed has
crashed, with these exceptions:

- It was asked to stop, and did so without a fatal signal, a panic or an uncaught exception.
- It stopped deliberately, and has an excuse (`excuses.py`). If it is in doubt whether the node was removed
  from its cluster, the run is unknown, and a panic or a failed assertion is a crash.
- It is a job, and finished with status 0.
- Its restart policy covers the exit. The node then has to stay up in the end.
- It never got to work, before any fault. That is a mistake of set-up, and nothing was tested.
- This machine ended it, as when memory ran out.

The processes that a node has started may come and go. But one that runs into a segmentation fault or the like
has crashed, even if the node replaces it.

A restart policy covers any exit but SIGSEGV, SIGBUS, SIGILL and SIGFPE. Some servers are recycled: they exit
with status 0 after a number of requests or seconds. That is no crash loop for a worker of jobs, or for a
server that already exited before the faults. Any other server must last half as long as before the faults, or
get half as many requests. A server that is still writing its core dump when a fault kills it has crashed.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field

from msgspec.structs import replace

from splitbrain.checkers.result import Violation

from ...agent.exits import is_crash, is_fatal_signal, is_unclean_stop, reason
from ...backends.events import NodeExited
from ...backends.lives import KILL, STOP, Life, NodeRecord
from ...verdict import Cause
from .attempts import FOREVER
from .excuses import (
    NOT_SKIPPED,
    Condition,
    Harm,
    excuse_for_crash_loop,
    excuse_for_exit,
    excuse_for_silence,
    hidden_damage,
    starvation,
)
from .facts import Facts, Span
from .objections import Doubt, Excuse, Objection, seconds, unless
from .thresholds import MAX_STAY_UP, MIN_EXITS_OF_A_LOOP, MIN_SHARE_OF_FIRST_LIFE, OUTLIVE_FACTOR, SETTLE

REASON_CHARACTERS = 200


@dataclass
class Rulings:
    """What the exits of a run come to."""

    objections: list[Objection] = field(default_factory=list)
    allowed: dict[str, list[Life]] = field(default_factory=lambda: defaultdict(list))
    """The exits that are no violations and deserve a remark, by what it says."""

    @property
    def remarks(self) -> list[str]:
        """A sentence for each node and reason, with the last such exit."""
        remarks = []
        for what, lives in self.allowed.items():
            times = f"{len(lives):,} times, last " if len(lives) > 1 else ""
            remarks.append(
                f"{what}, which is not a violation ({times}{lives[-1].status}){_last_words(lives[-1])}."
            )
        return remarks


def judge_exits(facts: Facts, since: int = -FOREVER) -> Rulings:
    """Rule on each process that has ended since some time, in the order of time."""
    rulings = Rulings()
    ended = [(life, node) for node in facts.nodes.values() for life in node.lives if life.ended is not None]
    for life, node in sorted(ended, key=lambda pair: pair[0].end):
        ruling = _rule_on_exit(facts, node, life) if life.end >= since else None
        if isinstance(ruling, str):
            rulings.allowed[f"{node.name} {ruling}"].append(life)
        elif ruling is not None:
            rulings.objections.append(ruling)
    _judge_children(facts, rulings)
    return rulings


def _judge_children(facts: Facts, rulings: Rulings) -> None:
    # A wrapper script ends with the status of its child, and that is one crash.
    violations = [objection for objection in rulings.objections if isinstance(objection, Violation)]
    crashed = {violation.evidence.get("node") for violation in violations}
    for node in facts.nodes.values():
        if node.name not in crashed:
            _judge_children_of(node, rulings)


def _judge_children_of(node: NodeRecord, rulings: Rulings) -> None:
    """Object to the first crash among a node's children. Stop after the life in which it happened."""
    # Some programs try at each start, in a child, which instructions the processor has.
    probes = {child.status for life in node.lives[:1] for child in life.child_crashes if not child.was_up}
    has_crashed = False
    for life in node.lives:
        for child in life.child_crashes:
            exit_of_child = replace(life, status=child.status, log=child.log)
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
    """Return the exits that are crashes, for the properties that ask."""
    return [
        NodeExited(objection.evidence["node"], objection.evidence["status"], objection.evidence["log"])
        for objection in judge_exits(facts).objections
        if isinstance(objection, Violation) and objection.kind == "CRASH"
    ]


def _rule_on_exit(facts: Facts, node: NodeRecord, life: Life) -> Objection | str | None:  # noqa: PLR0911  a case for each exception
    """Return an objection to an exit, or what to remark on it, or None if there is nothing to say."""
    has_stopped_when_asked = life.asked == STOP and life.obeyed
    if life.asked == KILL or has_stopped_when_asked:
        return None
    if life.finished:
        return _rule_on_finished_container(facts, node, life)
    harm = excuse_for_exit(facts, node, life)
    # Our runtime reports a failed call on the disk as an error, so any other exit of it is the node's own.
    may_be_deliberate = node.writes_own_files or life.error
    if harm and may_be_deliberate and not is_crash(life.status, life.log):
        return _rule_on_deliberate_stop(harm, node, life)
    if life.asked == STOP:
        return _rule_on_requested_stop(node, life)
    if life.restarts and not is_fatal_signal(life.status, life.log):
        return None  # `judge_staying_up` sees whether that goes on
    if life.overdue:
        return _rule_on_overdue_start(facts, node, life)
    # A SIGBUS on a damaged disk is the node's own, and no sign that this machine is short of room.
    if life.error and not harm:
        return Doubt(Cause.HARNESS_ERROR, life.error)
    if _never_worked(facts, node, life):
        return _never_came_up(node, life, "it exited")
    excuse = None if is_crash(life.status, life.log) else hidden_damage(facts, node, life)
    return unless(excuse, crash(node.name, life.status, life.log, life.end))


def crash(node: str, status: str, log: str, time: int | None, how: str = "") -> Violation:
    """Return the violation of a node that exited. `how` says what it did, if there is more to it."""
    evidence = {"node": node, "status": status, "log": log, "time": time}
    if how:
        evidence["how"] = how
    return Violation("CRASH", f"{node} {how or 'exited unexpectedly'}: {status}.", evidence)


def _rule_on_deliberate_stop(harm: Harm, node: NodeRecord, life: Life) -> Objection | str:
    """Rule on a deliberate stop. Only what has certainly happened to the node can make that a pass."""
    if harm.condition is not Condition.IN_DOUBT:
        return f"stopped {harm.condition.value}"
    violation = crash(node.name, life.status, life.log, life.end)
    if is_unclean_stop(life.status, life.log):
        return violation
    return unless(
        Excuse(Cause.DID_NOT_SERVE, f"it may stop {harm.condition.value}, which got no answer"), violation
    )


def _rule_on_requested_stop(node: NodeRecord, life: Life) -> Objection | str:
    if is_unclean_stop(life.status, life.log):
        return crash(node.name, life.status, life.log, life.end, "crashed when it was asked to stop")
    if life.overdue:
        return "was killed because it did not stop when asked"
    # Many programs exit with a status of their own choice on a signal.
    return "stopped with an error when asked"


def _rule_on_finished_container(facts: Facts, node: NodeRecord, life: Life) -> Objection | str | None:
    """Rule on status 0 from a container, of which its file doesn't say whether it is meant to go on."""
    if node.up_when == "finished":
        return None
    has_served = node.up_when != "running" and node.lives[0].up is not None
    if has_served or node.name in facts.jobs:
        return crash(node.name, life.status, life.log, life.end)
    if life.end <= facts.quiet[0].end:
        return "finished before any fault and was taken for a one-off job"
    return Doubt(
        Cause.DID_NOT_SERVE,
        f"{node.name} exited with status 0 at {seconds(life.end)}, after the faults had begun, and stayed "
        f"down{_last_words(life)}. If it is a one-off job, let a service depend on it with `condition: "
        "service_completed_successfully`.",
    )


def _rule_on_overdue_start(facts: Facts, node: NodeRecord, life: Life) -> Objection:
    summary = f"{node.name} did not come up again: {life.status}."
    evidence = {"nodes": [node.name], "time": life.started, "errors": life.status}
    excuse = excuse_for_silence(facts, life.started, [node.name])
    if life.end - life.started < facts.skip_idle:
        excuse = excuse or NOT_SKIPPED
    for fault in facts.faults:
        # A server may open its port only when it has reached its peers.
        injected = facts.injection_of(fault)
        was_on = injected is not None and injected < life.end
        if was_on and (fault.ended or FOREVER) > life.started + SETTLE:
            excuse = excuse or Excuse(Cause.DID_NOT_SERVE, f"{fault.id} was on meanwhile")
    return unless(excuse, Violation("LIVE", summary, evidence))


def _never_worked(facts: Facts, node: NodeRecord, life: Life) -> bool:
    """Return whether a process ended while the run was still waiting for its node to get to work."""
    is_warm = facts.ending.warm is not None and facts.ending.warm < life.end
    return not is_warm and node.up_when == "running" and node.name not in facts.jobs


def _never_came_up(node: NodeRecord, life: Life, how: str) -> Doubt:
    sentence = f"{node.name} never came up: {how} before any fault, with {life.status}{_last_words(life)}."
    return Doubt(Cause.NEVER_CAME_UP, sentence)


def _last_words(life: Life) -> str:
    line = reason(life.log)[:REASON_CHARACTERS].removesuffix(".")
    return f": {line}" if line else ""


# Staying up.


def stay_up_time(facts: Facts) -> int:
    """Return how long each node has to have been up at the end of a run."""
    return min(max(facts.recovery, SETTLE), MAX_STAY_UP)


def judge_staying_up(facts: Facts, at_least: int) -> list[Objection]:
    """Return an objection to each server that has not been up for long enough since the last fault."""
    if facts.after_faults is None:
        return []
    found = (
        _judge_node_staying_up(facts, node, facts.after_faults, at_least) for node in facts.nodes.values()
    )
    return [objection for objection in found if objection is not None]


def _judge_node_staying_up(facts: Facts, node: NodeRecord, quiet: Span, at_least: int) -> Objection | None:
    """Return None if the current process has lasted, a violation for a crash loop, and else an open doubt."""
    has_stopped_for_good = node.name in facts.gone() or node.has_finished
    if not node.is_server or not node.lives or has_stopped_for_good:
        return None
    current = node.lives[-1]
    patience = facts.patience_with(node.name)
    is_first_process = current.started <= 0 and current.ended is None
    has_shown_readiness = node.up_when != "running"
    if is_first_process and has_shown_readiness:
        return None  # it was ready when the run began, and nothing has happened to it
    exits = [life for life in node.lives if life.restarts and life.end >= quiet.start]
    if exits and _was_recycled(facts, node, exits[-1]):
        return None
    short_lives: list[Life] = []  # the latest first
    longest = 0
    for life in reversed(exits):
        lasted = life.end - max(life.started, quiet.start)
        if lasted >= patience:
            break  # that one had stayed up
        short_lives.append(life)
        longest = max(longest, lasted)
    needed = max(at_least, min(OUTLIVE_FACTOR * longest, patience))
    has_stayed_up = current.ended is None and current.up is not None and facts.now - current.up >= needed
    if has_stayed_up:
        return None
    if len(short_lives) >= MIN_EXITS_OF_A_LOOP:
        latest = short_lives[0]
        looped_for = latest.end - max(short_lives[-1].started, quiet.start)
        # It may be waiting for a lock to expire. But no time is skipped until the nodes have got to work.
        is_warming_up = facts.ending.warm is None
        has_had_its_time = is_warming_up or latest.end - facts.horizon >= patience
        if looped_for >= patience and has_had_its_time:
            return _crash_loop(
                facts, node, latest, f"exited {len(short_lives)} times in {seconds(looped_for)}"
            )
    sentence = (
        f"The run ended before {node.name} had stayed up for {seconds(needed)}, so it may still be crashing."
    )
    return Doubt(Cause.DID_NOT_SERVE, sentence, is_open=True)


def _was_recycled(facts: Facts, node: NodeRecord, life: Life) -> bool:
    """Return whether a process worked and then made way for the next, as after a maximum number of jobs."""
    worked = facts.first_work(node.name, life.started)
    has_worked = worked is not None and worked <= life.end
    if not (life.obeyed and has_worked):
        return False
    # A health check that passes shows no work done, so there it must be a habit from before the faults.
    is_habit = any(earlier.restarts and earlier.end <= facts.before_faults.end for earlier in node.lives)
    if node.name in facts.jobs or is_habit:
        return True
    return node.up_when == "listening" and _got_as_far_as_at_first(facts, node, life)


def _got_as_far_as_at_first(facts: Facts, node: NodeRecord, life: Life) -> bool:
    """Return whether a limit on its age or its requests may have ended a process, but not the first one."""
    first = Span(node.lives[0].started, min(node.lives[0].end, facts.before_faults.end))
    if life.end - life.started >= MIN_SHARE_OF_FIRST_LIFE * (first.end - first.start):
        return True
    requests_during = facts.attempts.by_node[node.name].invoked_during
    requests = len(requests_during(life.up or life.started, life.end))
    return requests >= MIN_SHARE_OF_FIRST_LIFE * len(requests_during(*first))


def _crash_loop(facts: Facts, node: NodeRecord, last: Life, exits: str) -> Objection:
    if _never_worked(facts, node, last) and not starvation(facts):
        return _never_came_up(node, last, f"it {exits}")
    violation = crash(node.name, last.status, last.log, last.end, f"is in a crash loop: it {exits}")
    excuse = excuse_for_crash_loop(facts, node.name, last.started)
    if harm := excuse_for_exit(facts, node, last):
        excuse = Excuse(Cause.DID_NOT_SERVE, f"it may stop {harm.condition.value}")
    return unless(excuse, violation)
