"""Pairs the lines of a history's nemesis into faults, each with its beginning and its end.

The *nemesis* is the process that injects faults. Each of its lines has a name `f`, a `value`, and its
`position` in the history.

Our own runs mark each line with a `phase` and an `id`. Jepsen's log has only steps with names, so:

- Jepsen logs each step twice, when it begins and when it has completed. Both lines are one step.
- A fault is on until a later step ends it on its nodes, or else to the end of the history. A step that names
  nodes ends the fault only on those; one that names none ends it everywhere.
- Names say which step ends which fault (`ends`). A step that is known neither to last nor to be ended by
  anything, such as `leave`, is over once it has completed.
- Names alone don't say whether `start-X` or `stop-X` is the fault, unless X is known to be one. The history
  does: a test breaks a thing before it mends it.
- In a history without a bare `start`, a bare `stop` also ends each fault that no other step can end.
- A process that was killed is no longer paused.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

ENDED_BY = {
    "start": ("kill", "crash"),
    "restart": ("kill", "crash", "stop"),
    "resume": ("pause",),
    "unpause": ("pause",),
    "heal": ("partition", "isolate", "split"),
    "reset": ("bump", "strobe", "skew"),
}
"""By the verb of a step, the verbs of the faults that it ends."""
LASTING = frozenset({"start", "kill", "pause", "partition", "isolate", "split", "bump", "strobe", "skew"})
"""The verbs of faults that don't end by themselves."""
OF_PROCESSES = frozenset({"node", "nodes", "process", "processes", "db", "server", "all"})
"""Nouns that say no more than that a verb is about the nodes, as in `kill-node`."""
HARMS = (LASTING - {"start"}) | {"packet", "clock", "netem", "slow", "flaky", "fault", "nemesis"}
"""Words by which the X of `stop-X` is a fault, and not a part of the system."""
USUAL_NODE = re.compile(r"n\d+")


class Step(NamedTuple):
    """A step of the nemesis, by the positions and times of its two lines. `values` are theirs."""

    name: str
    position: int
    time: int | None
    completed_position: int
    completed_time: int | None
    values: Sequence[Any]

    def nodes(self, cluster: Collection[str]) -> list[str]:
        """Return the nodes that it names. Without a known `cluster`, these are called n1, n2 and so on."""
        for value in self._naming_values():
            words = dict.fromkeys(re.findall(r"[\w.-]+", str(value)))
            if named := [
                word for word in words if (word in cluster if cluster else USUAL_NODE.fullmatch(word))
            ]:
                return sorted(named)
        return []

    def _naming_values(self) -> Iterator[Any]:
        """The completion says whom a step hit, by its keys if it is a map from node to result."""
        for value in reversed(self.values):
            yield list(value) if isinstance(value, dict) else value
            yield value


class Fault(NamedTuple):
    """A fault on some `nodes`, which are none if unknown. `end` is None if nothing ended it."""

    begin: Step
    end: Step | None
    nodes: Sequence[str] = ()

    @property
    def name(self) -> str:
        """Its kind, such as `partition`."""
        return self.begin.name.removeprefix("start-")


def faults_of(nemesis: Sequence[Mapping[str, Any]], cluster: Collection[str] = ()) -> list[Fault]:
    """Return the faults in the order in which they began. `cluster` are the names of the nodes, if known."""
    has_phases = any(isinstance(line.get("value"), dict) and "phase" in line["value"] for line in nemesis)
    faults = _by_phase(nemesis) if has_phases else _by_name(list(_steps(nemesis)), cluster)
    return sorted(faults, key=lambda fault: fault.begin.position)


def _step(first: Mapping[str, Any], last: Mapping[str, Any]) -> Step:
    time, completed = (line["time"] if isinstance(line.get("time"), int) else None for line in (first, last))
    values = (first.get("value"), last.get("value"))
    return Step(str(first.get("f")), first["position"], time, last["position"], completed, values)


def _by_phase(nemesis: Sequence[Mapping[str, Any]]) -> Iterator[Fault]:
    """Pair the lines of our own runs by their `id`. Any other line is a fault that is over at once."""
    begun: dict[str, Fault] = {}
    for line in nemesis:
        fields = line["value"] if isinstance(line.get("value"), dict) else {}
        identity = str(fields.get("id"))
        step = _step(line, line)
        nodes = list(map(str, fields["nodes"])) if isinstance(fields.get("nodes"), list) else []
        if fields.get("phase") == "begin":
            begun[identity] = Fault(step, None, nodes)
        elif fields.get("phase") == "end" and identity in begun:
            yield begun.pop(identity)._replace(end=step)
        else:
            yield Fault(step, step, nodes)
    yield from begun.values()


def _steps(nemesis: Sequence[Mapping[str, Any]]) -> Iterator[Step]:
    """Make one step of each two neighbouring lines with the same name, and one of each line that is left."""
    waiting = None
    for line in nemesis:
        if waiting is not None and waiting.get("f") == line.get("f"):
            yield _step(waiting, line)
            waiting = None
            continue
        if waiting is not None:
            yield _step(waiting, waiting)
        waiting = line
    if waiting is not None:
        yield _step(waiting, waiting)


def _by_name(steps: Sequence[Step], cluster: Collection[str]) -> Iterator[Fault]:
    """Pair Jepsen's steps by their names.

    A fault may end in parts. After `kill` on n1 and n2, `start` on n1 yields the fault on n1, and leaves it
    on for n2.
    """
    meant = _meant_names(steps)
    names = set(meant.values())
    lasting = {name for name in names if _lasts(name, names)}
    ended_by = {name: [other for other in sorted(lasting) if ends(name, other)] for name in names}
    if "stop" in names and "start" not in names:
        ended_by["stop"] += sorted(lasting.difference(*ended_by.values(), ["stop"]))
    are_no_faults = {name for name in names if _is_no_fault(name, names)}
    on: dict[str, list[Fault]] = {name: [] for name in lasting}
    for step in steps:
        name = meant[step.name]
        nodes = step.nodes(cluster)
        is_remedy = any(on[other] for other in ended_by[name])
        # A kill that names no nodes may have hit others than the paused ones.
        paused = [other for other in on if nodes and _kills_what_is_paused(name, other)]
        for other in (*ended_by[name], *paused):
            over, on[other] = _after(step, nodes, on[other])
            yield from over
        if not is_remedy and name in lasting:
            on[name].append(Fault(step, None, nodes))
        elif not is_remedy and name not in are_no_faults:
            yield Fault(step, step, nodes)
    for faults in on.values():
        yield from faults


def _after(step: Step, nodes: Sequence[str], faults: Sequence[Fault]) -> tuple[list[Fault], list[Fault]]:
    """Return the parts of some faults that a step on some nodes ends, and those that stay on."""
    over = []
    left = []
    for fault in faults:
        # Healing the network is for all links, whichever nodes report it.
        is_partial = bool(nodes) and not _is_of_network(fault.begin)
        still_on = [node for node in fault.nodes if is_partial and node not in nodes]
        if not still_on or len(still_on) < len(fault.nodes):
            over.append(Fault(fault.begin, step, [node for node in fault.nodes if node not in still_on]))
        if still_on:
            left.append(fault._replace(nodes=still_on))
    return over, left


def _meant_names(steps: Sequence[Step]) -> dict[str, str]:
    """Return for each name the one by which it is paired: `kill-X` for a `stop-X` that stops a process.

    X is a process if it is not known as a fault, and the history stops it before it ever starts it.
    """
    meant: dict[str, str] = {}
    started = set()
    for name in dict.fromkeys(step.name for step in steps):
        verb, *subject = _words(name)
        if verb == "start":
            started.add(frozenset(subject))
        meant[name] = name
        if verb == "stop" and subject and HARMS.isdisjoint(subject) and frozenset(subject) not in started:
            meant[name] = "-".join(["kill", *subject])
    # Without a `start-X`, a `stop-X` is a remedy: `stop-truncate` ends `truncate`.
    return {name: each if frozenset(_words(name)[1:]) in started else name for name, each in meant.items()}


def _kills_what_is_paused(step: str, fault: str) -> bool:
    killed, paused = (set(_words(name)) - OF_PROCESSES for name in (step, fault))
    return "kill" in killed and "pause" in paused and killed - {"kill"} in (set(), paused - {"pause"})


def _is_of_network(step: Step) -> bool:
    """Older tests call a partition just `start`, and only its value tells what it is."""
    return bool(re.search(r"partition|isolate|split|Cut off", f"{step.name} {step.values[-1]}"))


def _lasts(name: str, names: Collection[str]) -> bool:
    """Return whether a step begins a fault that stays on. `names` are those of all steps of the history."""
    if any(ends(other, name) for other in names):
        return True
    words = _words(name)
    return (words[0] == "stop" or not LASTING.isdisjoint(words)) and not _is_no_fault(name, names)


def _is_no_fault(name: str, names: Collection[str]) -> bool:
    """Return whether a step only looks at the system, or only ends faults, even if none is on."""
    words = _words(name)
    is_remedy = not {"resume", "unpause", "heal", "reset"}.isdisjoint(words)
    is_stop = words[0] == "stop" and OF_PROCESSES.isdisjoint(words)
    is_start_of_nodes = words[0] == "start" and not OF_PROCESSES.isdisjoint(words)
    is_check = words[0] == "check"
    return is_check or is_remedy or is_stop or is_start_of_nodes or any(ends(name, other) for other in names)


def _words(name: str) -> list[str]:
    return re.split(r"[-_ ]", name.lower())


def ends(step: str, fault: str) -> bool:
    """Return whether a step ends the fault that another began, wherever in their names the verbs stand.

    `stop-X` and `reset-X` end what is named after X. Any other verb ends those of `ENDED_BY`, unless the two
    names have different subjects: `quorum-resume` ends `quorum-pause`, and not `leader-pause`.
    """
    verb, *subject = _words(step)
    words = _words(fault)
    if step == fault or words[0] == "check":
        return False
    # A bare `stop` ends a bare `start`, and any fault of the network.
    if verb == "stop" and not subject:
        return fault == "start" or words[0] in ENDED_BY["heal"]
    is_of_processes = not OF_PROCESSES.isdisjoint(subject)
    names_the_fault = bool(subject) and set(subject) <= set(words)
    # `stop-partition` ends `start-partition`. But `stop-node` is itself a fault.
    if verb in ("stop", "reset") and names_the_fault and not is_of_processes:
        return words[0] not in ("stop", "reset")
    for remedy in ENDED_BY.keys() & {verb, *subject}:
        # `start-node` also ends `stop-node`. A `stop` of anything but processes is no fault, and can't be
        # ended.
        harms = {*ENDED_BY[remedy], *["stop"] * (remedy == "start" and is_of_processes)}
        if harms.isdisjoint(words) or (words[0] == "stop" and OF_PROCESSES.isdisjoint(words)):
            continue
        step_subject = {verb, *subject} - {remedy} - OF_PROCESSES
        fault_subject = set(words) - harms - OF_PROCESSES - {"start"}
        # A remedy without a subject ends all faults of its kind, and so does any `heal`.
        if not step_subject or step_subject == fault_subject or remedy == "heal":
            return True
    return False
