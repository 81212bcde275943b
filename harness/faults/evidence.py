"""Decides from observations whether a fault took effect, and whether it has ended.

A fault names links to probe and counters to read, and the nemesis gathers the observations. Each function
that judges evidence is a pure function over all observations of one occurrence. It returns True (confirmed),
False (refuted) or None (undecided: keep observing). This module uses no clock or backend.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, Literal, NamedTuple, TypeAlias

from ..agent.disk.crash_points import WITHOUT_DATA
from ..backends.base import (
    Action,
    ClearLinks,
    FailCall,
    Harass,
    Kill,
    LinkCounters,
    Pause,
    PowerCut,
    Probe,
    Restart,
    Resume,
    SetClock,
    SetDisk,
    SetLinks,
    SpoilDisk,
)
from .actions import Ask

Link: TypeAlias = tuple[str, str]
"""A directed link: (source, destination)."""

MIN_PROBE_TIMEOUT_SECONDS = 0.04
"""The minimum probe timeout, in seconds, at which a lost probe counts as evidence.

On a busy machine a healthy link may need much of this time.
"""

Stage: TypeAlias = Literal["begin", "on", "end", "off"]
"""In order: the starting actions, observations during the fault, the ending actions, later observations."""


class Observation(NamedTuple):
    """The outcome of one action, as the backend reported it.

    `outcome` is {"already": "down"} for an action that was left out because the node was down.
    """

    stage: Stage
    action: Action | Ask
    outcome: Mapping[str, Any]
    error: str | None = None
    time: int | None = None
    """When a step that begins or ends the fault was done."""


Judge: TypeAlias = Callable[[Sequence[Observation]], bool | None]


@dataclass(frozen=True)
class Evidence:
    """Says how splitbrain can see that a fault has really begun, or has really ended.

    `links` lists pairs of nodes, the most important first. splitbrain sends test messages over some of these
    links, and waits `within` seconds for each message. With `counters`, it also reads how many messages each
    link has dropped or delayed. The function `judge`, such as `links_silent`, gets these observations. It
    returns True or False, or None if it needs more of them.
    """

    judge: Judge
    links: tuple[Link, ...] = ()
    within: float = 0.3
    counters: bool = False

    def judged(self, observations: Sequence[Observation]) -> bool | None:
        """Return whether the observations confirm the fault's effect, or None if they don't decide that.

        This calls the function `judge`. If a user's function raises, the result is None, and the run goes on.
        """
        try:
            return self.judge(observations)
        except Exception:  # noqa: BLE001  user code
            return None


def actions_succeeded(stage: Stage) -> Judge:
    """Return a check that all of a fault's actions in `stage`, "begin" or "end", ran without an error."""

    def judge(observations: Sequence[Observation]) -> bool | None:
        errors = [observation.error for observation in observations if observation.stage == stage]
        return not any(errors) if errors else None

    return judge


def processes_died(observations: Sequence[Observation]) -> bool | None:
    """Return whether a kill or a power cut took effect, or None if that is not known yet.

    It did if each process was reported dead, and none came back under its old pid.
    """
    hit = _node_actions(observations, "begin", Kill | PowerCut)
    came_back = _node_actions(observations, "end", Restart)
    if any(observation.error for observation in hit.values()):
        return False
    for node, observation in came_back.items():
        old = hit[node].outcome.get("pid") if node in hit else None
        if old is not None and observation.outcome.get("pid") == old:
            return False
    cuts = [cut for cut in hit.values() if "already" not in cut.outcome]
    if cuts and all(WITHOUT_DATA in cut.outcome for cut in cuts):
        return False
    # A power cut of a node that was down already lost nothing: it isn't evidence of one.
    seen = any(isinstance(cut.action, Kill) or "already" not in cut.outcome for cut in hit.values())
    return True if seen else None


def processes_stopped(observations: Sequence[Observation]) -> bool | None:
    """Return whether a pause took effect: each live process was seen stopped. None if none was alive."""
    hit = _node_actions(observations, "begin", Pause)
    alive = [observation for observation in hit.values() if "already" not in observation.outcome]
    if not alive:
        return None
    return all(
        observation.error is None and observation.outcome.get("stopped") is True for observation in alive
    )


def processes_run(observations: Sequence[Observation]) -> bool | None:
    """Return whether a kill, power cut or pause has ended, or None if that is not known yet.

    It has ended if each node runs again, and each one that was killed has a new pid.
    """
    hit = {
        **_node_actions(observations, "begin", Kill | PowerCut | Pause),
        **_node_actions(observations, "end", Kill | PowerCut),
    }
    back = _node_actions(observations, "end", Restart | Resume)
    for node, began in hit.items():
        if node not in back:
            return None
        ended = back[node]
        if ended.error is not None or ended.outcome.get("stopped") is True:
            return False
        if "exited" in ended.outcome or "cut_short" in ended.outcome:
            continue  # it was started, and the judge rules on what became of it
        killed = began.outcome.get("pid") if isinstance(began.action, Kill | PowerCut) else None
        if killed is not None and ended.outcome.get("pid") in (None, killed):
            return False
    return bool(hit)


def links_silent(observations: Sequence[Observation]) -> bool | None:
    """Confirm that a partition worked: test messages over the cut links did not arrive in time.

    A short partition may end before a test message has timed out. In that case the partition counts as
    confirmed if it stopped some of the nodes' own messages.
    """
    probes = _probes(observations, "on")
    if any(probe.outcome["arrived"] for probe in probes):
        return False
    telling = [probe for probe in probes if getattr(probe.action, "within", 0.0) >= MIN_PROBE_TIMEOUT_SECONDS]
    return True if telling or _messages_met(observations) else None


def links_were_used(observations: Sequence[Observation]) -> bool | None:
    """Return whether a network fault took effect, judged without sending test messages.

    It did if it was applied without error, unless its counters show that it affected no message. Only a delay
    by the kernel has no counters, and is assumed to work once it is applied.
    """
    return actions_succeeded("begin")(observations) and _messages_met(observations) != 0


def _messages_met(observations: Sequence[Observation]) -> int | None:
    """Return how many of the nodes' messages or packets a network fault affected, or None if not counted."""
    lifted = [seen.outcome for seen in observations if isinstance(seen.action, ClearLinks)]
    counts = [
        outcome[kind]
        for outcome in lifted
        for kind in ("lines", "packets", "server_packets")
        if kind in outcome
    ]
    return sum(counts) if counts else None


def links_alive(observations: Sequence[Observation]) -> bool | None:
    """Confirm that a partition has healed: a test message got through on each link that was tried."""
    probes = _probes(observations, "off")
    links = {probe.action for probe in probes}
    carried = {probe.action for probe in probes if probe.outcome["arrived"]}
    return True if links and links == carried else None


def slower_than(seconds: float) -> Judge:
    """Return a check that a delay took effect: the test messages that arrived took at least `seconds`."""

    def judge(observations: Sequence[Observation]) -> bool | None:
        delayed = _delayed(observations, "on", seconds)
        return all(delayed) if delayed else None

    return judge


def counter_rose(name: str) -> Judge:
    """Return a check that the links' count of lost or duplicated messages rose since the fault began."""

    def judge(observations: Sequence[Observation]) -> bool | None:
        readings = [
            observation.outcome[name]
            for observation in observations
            if isinstance(observation.action, LinkCounters)
            and observation.error is None
            and observation.stage in ("begin", "on")
        ]
        return True if len(readings) > 1 and readings[-1] > readings[0] else None

    return judge


def packets_hit(observations: Sequence[Observation]) -> bool:
    """Return False if a network fault affected none of the server's packets, or none of its clients'.

    Test messages show only that a firewall rule works, and not that the real traffic passes through it. If
    the packets were not counted, the result is True.
    """
    lifted = [seen.outcome for seen in observations if isinstance(seen.action, ClearLinks)]
    return all(outcome.get(kind) != 0 for outcome in lifted for kind in ("server_packets", "client_packets"))


def messages_struck(observations: Sequence[Observation]) -> bool | None:
    """Confirm a fault that loses replies or resets connections: by its end, it had broken a connection."""
    lifted = [seen.outcome for seen in observations if isinstance(seen.action, ClearLinks)]
    return any(outcome.get("strikes") for outcome in lifted) if lifted else None


def every(*judges: Judge) -> Judge:
    """Combine checks of a fault's effect: refuted if any refutes, and confirmed if all confirm."""

    def judge(observations: Sequence[Observation]) -> bool | None:
        verdicts = [part(observations) for part in judges]
        if False in verdicts:
            return False
        return None if None in verdicts else True

    return judge


def settings_applied(stage: Stage) -> Judge:
    """Return a check that each clock or disk reports the settings that a fault gave it in `stage`."""

    def judge(observations: Sequence[Observation]) -> bool | None:
        seen = _in_stage(observations, stage, SetClock | SetDisk)
        return all(_as_set(observation) for observation in seen) if seen else None

    return judge


def _as_set(observation: Observation) -> bool:
    asked = {name: value for name, value in vars(observation.action).items() if name != "node"}
    return observation.error is None and asked.items() <= observation.outcome.items()


def calls_hit(observations: Sequence[Observation]) -> bool:
    """Return False if a slow or full disk is known to have delayed or refused none of the server's calls."""
    stages: tuple[Stage, Stage] = ("begin", "end")
    before, after = (
        [seen.outcome.get("hits") for _, seen in sorted(_node_actions(observations, stage, SetDisk).items())]
        for stage in stages
    )
    return not after or None in after or before != after


def call_failed(observations: Sequence[Observation]) -> bool | None:
    """Return whether a `disk-error` fault made a disk call fail, or None before the fault has ended."""
    ends = _node_actions(observations, "end", FailCall)
    return any(end.outcome.get("failed") for end in ends.values()) if ends else None


def syncs_lost(observations: Sequence[Observation]) -> bool | None:
    """Return True if a `lost-sync` fault took effect: its final power cut found unsynced writes.

    Returns False if that power cut failed, and otherwise None.
    """
    cuts = _node_actions(observations, "end", PowerCut)
    if any(cut.error for cut in cuts.values()):
        return False
    return True if any(cut.outcome.get("unsynced", 0) > 0 for cut in cuts.values()) else None


def records_spoiled(observations: Sequence[Observation]) -> bool | None:
    """Return True if bit rot or a wiped disk has destroyed some record, and False if the action failed.

    Returns None if nothing was destroyed, as on an empty disk.
    """
    spoiled = _node_actions(observations, "begin", SpoilDisk)
    if any(damage.error for damage in spoiled.values()):
        return False
    return True if any(damage.outcome.get("spoiled", 0) > 0 for damage in spoiled.values()) else None


def answered(stage: Stage) -> Judge:
    """Return a check that each request which a fault sent to the cluster in `stage` was confirmed."""

    def judge(observations: Sequence[Observation]) -> bool | None:
        asked = _in_stage(observations, stage, Ask)
        return all(request.error is None for request in asked) if asked else None

    return judge


def hostile_requests_refused(observations: Sequence[Observation]) -> bool | None:
    """Return whether the nodes refused any attempt of the hostile clients, or None if these made none."""
    seen = _in_stage(observations, "end", Harass)
    if not any(report.outcome.get("tried") for report in seen):
        return None
    return any(report.outcome.get("refused") for report in seen)


def action_to_json(action: Action | Ask) -> dict[str, Any]:
    """Return an action's form in `faults.jsonl`, without empty fields."""
    name = type(action).__name__
    if isinstance(action, SetLinks):
        policies = set(action.links.values())
        return {
            "action": name,
            "links": sorted(list(link) for link in action.links),
            "policies": [{k: v for k, v in asdict(policy).items() if v} for policy in policies],
        }
    if isinstance(action, Harass):  # its messages follow from the seed
        return {"action": name, "node": action.node, "bodies": len(action.bodies)}
    return {"action": name} | {k: v for k, v in vars(action).items() if v not in (None, {}, 0)}


def observation_to_json(observation: Observation) -> dict[str, Any]:
    """Return an observation's form in `faults.jsonl`."""
    line: dict[str, Any] = {"stage": observation.stage, **action_to_json(observation.action)}
    line["outcome"] = dict(observation.outcome)
    if observation.time is not None:
        line["time"] = observation.time
    if observation.error is not None:
        line["error"] = observation.error
    return line


def _in_stage(observations: Sequence[Observation], stage: Stage, kinds: Any) -> list[Observation]:
    return [seen for seen in observations if seen.stage == stage and isinstance(seen.action, kinds)]


def _node_actions(observations: Sequence[Observation], stage: Stage, kinds: Any) -> dict[str, Observation]:
    """Return, for each node, the last observation of an action of one type in a stage of the fault."""
    return {
        seen.action.node: seen
        for seen in observations
        if seen.stage == stage and isinstance(seen.action, kinds)
    }


def _probes(observations: Sequence[Observation], stage: Stage) -> list[Observation]:
    return [probe for probe in _in_stage(observations, stage, Probe) if probe.error is None]


def _delayed(observations: Sequence[Observation], stage: Stage, delay: float) -> list[bool]:
    """Return, for each probe that arrived, whether it took `delay` seconds within the measurement error.

    The margin counts for at most half the delay. Otherwise every link far from the controller would look
    slow.
    """
    arrivals = [probe.outcome for probe in _probes(observations, stage) if probe.outcome["arrived"]]
    return [arrival["seconds"] >= delay - min(arrival.get("margin", 0), delay / 2) for arrival in arrivals]
