"""Decides which faults tested something, and names what a run has left untested.

A kill of a server that had not begun to work shows nothing about the system. So `misses` asks of each fault
whether one of the servers that it hit was at work by then. A server is an unmodified program; nodes that are
written for splitbrain say when they are ready, and are not asked. A server is at work if:

    it is a worker of a job queue         its current process has ended a job
    it has no port and no health check    it has stayed up for `SETTLE` (two seconds)
    it is any other server                the system has served a client

`effective_faults` are the faults that did not miss, and whose effect was observed.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed
from splitbrain.histories.errors import Caveat

from ...agent.disk.crash_points import WITHOUT_DATA
from .each_node import has_served
from .excuses import harm_behind_exit
from .facts import LOAD, once_for_facts
from .roles import spares_of
from .thresholds import SETTLE

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from splitbrain.systems.contract import Member

    from ...backends.incarnations import NodeRecord
    from ...faults.occurrence import FaultRecord
    from .facts import Facts


@once_for_facts
def misses(facts: Facts) -> dict[str, str]:
    """Find the faults that tested nothing, because none of the servers that they hit had begun to work.

    The result maps the id of each such fault to a sentence that says so.
    """
    if facts.strikes_messages:  # each fault waited for a message of its node, so that node was at work
        return {}
    reasons = {}
    for fault in facts.faults:
        time = facts.injection_of(fault)
        servers = [facts.nodes[name] for name in fault.nodes if name in facts.nodes]
        if time is None or not servers or not all(node.is_server for node in servers):
            continue
        if not any(_was_working(facts, node, fault, time) for node in servers):
            reasons[fault.id] = f"{listed(fault.nodes)} had not been working when it came"
    return reasons


@once_for_facts
def skipped_faults(facts: Facts) -> set[str]:
    """Return the ids of the faults that could do nothing, because another fault had made their nodes stop.

    A server may exit on a full disk, say. Maintenance or a power cut that comes then is no error of the run.
    """
    skipped = set()
    for fault in facts.faults:
        time = facts.injection_of(fault)
        nodes = [facts.nodes[name] for name in fault.nodes if name in facts.nodes]
        has_done_nothing = time is not None and not fault.took_effect and fault.has_ended
        if has_done_nothing and nodes and all(_had_stopped(facts, node, fault) for node in nodes):
            skipped.add(fault.id)
    return skipped


def _had_stopped(facts: Facts, node: NodeRecord, fault: FaultRecord) -> bool:
    """Return whether a node's latest process had exited by itself, and rightly, by the end of a fault."""
    end = fault.ended or facts.now
    earlier = [incarnation for incarnation in node.lives if incarnation.started <= end]
    if not earlier or earlier[-1].end > end or earlier[-1].asked:
        return False
    harm = harm_behind_exit(facts, node, earlier[-1])
    return harm is not None and harm.fault != fault.fault


def _was_working(facts: Facts, node: NodeRecord, fault: FaultRecord, time: int) -> bool:
    """Return whether a server had begun to do its work when a fault hit it at `time`."""
    incarnations = node.lives[: bisect_right(node.lives, time, key=lambda incarnation: incarnation.started)]
    if not incarnations or (incarnations[-1].finished and incarnations[-1].end <= time):
        return False
    if node.name in facts.jobs:
        # A fault that leaves the worker running can meet its work at any time until it ends.
        until = time if node.name in fault.silent else fault.ended or time
        worked = facts.first_work(node.name, incarnations[-1].started)
        return worked is not None and worked <= until
    if node.up_when == "running":  # only its running process shows that it is up
        return any(
            incarnation.up is not None and min(incarnation.end, time) - incarnation.up >= SETTLE
            for incarnation in incarnations
        )
    # A standby or a database behind a gateway works when the system does.
    served = facts.attempts.all.first_served()
    return not facts.claims_to_serve or (served is not None and served.ended <= time)


def remarks_on_what_was_not_tested(facts: Facts) -> Iterator[str]:
    """Name what a run could not test: availability, crashes of children, power cuts, and unused nodes."""
    if facts.is_safety_only:
        yield Caveat("Not tested: whether the system stays available. This run looks only for wrong answers.")
    if hidden := [name for name, node in facts.nodes.items() if node.has_hidden_children]:
        yield Caveat(
            f"Not tested: whether a child process of {listed(hidden)} crashed. Linux reports that only to "
            "root, outside containers."
        )
    if skipped := sorted(skipped_faults(facts)):
        yield Caveat(f"Not tested: {listed(skipped)}, whose nodes had stopped because of another fault.")
    if why := only_killed(facts.faults):
        yield Caveat(f"Not tested: {why}. That is as it should be for a role that keeps no data.")
    if not facts.claims_to_serve or facts.after_faults is None or not facts.attempts.all.last_served():
        return
    tracks = {node: facts.attempts.by_node[node] for node in facts.system.served_by(members_at_work(facts))}
    if unasked := [node for node, track in tracks.items() if not track.invoked_during(*facts.after_faults)]:
        yield Caveat(f"Not tested: no client asked {listed(unasked)} for anything at the end of the run.")
    idle = [node for node, track in tracks.items() if track and not has_served(facts, node)]
    if spares := [node for node in idle if node in spares_of(facts)]:
        yield Caveat(f"Not tested: {listed(spares)} never served a request, as the system's `spares` allow.")
    if standbys := [node for node in idle if node not in spares]:
        yield Caveat(
            f"Not tested: {listed(standbys)} never served a request, as is normal only for a standby."
        )


def only_killed(faults: Iterable[FaultRecord]) -> str:
    """Return a clause that names the servers on which each power cut found no file to damage, or ""."""
    cuts = [
        action for fault in faults for action in fault.evidence if "unsynced" in action.get("outcome", ())
    ]
    with_data = {cut["node"] for cut in cuts if WITHOUT_DATA not in cut["outcome"]}
    nodes = sorted({cut["node"] for cut in cuts} - with_data)
    return (
        f"{listed(nodes)} had written no data to node.folder, so a power cut was only a kill there"
        if nodes
        else ""
    )


def members_at_work(facts: Facts) -> list[Member]:
    """Return the cluster's members, except finished one-off jobs and the node that runs `--load`."""
    not_at_work = {name for name, node in facts.nodes.items() if node.has_finished}
    not_at_work.update(facts.tracks.get(LOAD, ()) if facts.has_load_command else ())
    return [member for member in facts.members if member.name not in not_at_work]


def effective_faults(facts: Facts) -> list[FaultRecord]:
    """Return the faults that were seen to take effect, unless they hit only servers not yet at work."""
    missed = misses(facts)
    return [fault for fault in facts.faults if fault.took_effect and fault.id not in missed]
