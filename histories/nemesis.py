"""Pairs the lines of a history's nemesis into faults, each with its beginning and its end.

The nemesis is the process that injects faults. Each of its lines has a name `f`, a `value`, and its
`position` in the history.

Our own runs mark each line with a `phase` and an `id`. Jepsen's log has only steps with names, so:

- Jepsen logs each step twice, when it begins and when it has completed. Both lines are one step.
- A fault is on until a later step ends it on its nodes, or else to the end of the history. A step that names
  nodes ends the fault only on those; one that names none ends it everywhere.
- Names say which step ends which fault (`ends`). A step that is known neither to last nor to be ended by
  anything, such as `leave`, is over once it has completed.
- A process that was killed is no longer paused.
- Where the names don't say which step ends which, no span is assumed, and each step stands alone. So it is
  with `start-X` and `stop-X` unless X is known as a fault or as the nodes: `stop-master` may be the fault or
  its remedy. So it is also with a fault that no step of the history ends by its name, if a step follows that
  may have ended it, such as a bare `stop` after `kill`.
"""

from __future__ import annotations

import re
from functools import cache
from itertools import compress
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from .builder import as_nanoseconds
from .history import INFO, NO_TIME, History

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
"""For each verb of a Jepsen nemesis operation, such as "resume", the verbs of the faults that it ends."""
LASTING = frozenset({"start", "kill", "pause", "partition", "isolate", "split", "bump", "strobe", "skew"})
"""The verbs of faults that don't end by themselves."""
OF_PROCESSES = frozenset({"node", "nodes", "process", "processes", "db", "server", "all"})
"""Nouns that say no more than that a verb is about the nodes, as in `kill-node`."""
HARMS = (LASTING - {"start"}) | {"packet", "clock", "netem", "slow", "flaky", "fault", "nemesis"}
"""The words which show that the X in `start-X` or `stop-X` is a fault, and not a part of the system."""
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
        """Yield the values that may name the nodes that a step of the nemesis hit, the completion's first.

        If a value is a map from node to result, its keys are yielded before it.
        """
        for value in reversed(self.values):
            yield list(value) if isinstance(value, dict) else value
            yield value


class Fault(NamedTuple):
    """A fault on some `nodes`, which are none if unknown. `end` is None if nothing ended it."""

    begin: Step
    end: Step | None
    nodes: Sequence[str] = ()
    is_step: bool = False
    """Whether it is only a step, of which it is not known what it began or ended. It is its own `end`."""

    @property
    def name(self) -> str:
        """Its kind, such as `partition`, or the whole name of a step."""
        return self.begin.name if self.is_step else self.begin.name.removeprefix("start-")


class _Hit(NamedTuple):
    """What a fault in a Jepsen log affects: its nodes, and whether it is a fault of the network.

    Faults that agree in this and in their name are ended together.
    """

    nodes: tuple[str, ...]
    is_network: bool


_On: TypeAlias = dict[_Hit, list[Step]]
"""The steps that began the faults of one name that are still on."""


def faults_of(nemesis: Sequence[Mapping[str, Any]], cluster: Collection[str] = ()) -> list[Fault]:
    """Return the faults in the order in which they began. `cluster` are the names of the nodes, if known."""
    has_phases = any(isinstance(line.get("value"), dict) and "phase" in line["value"] for line in nemesis)
    faults = _by_phase(nemesis) if has_phases else _by_name(list(_steps(nemesis)), cluster)
    return sorted(faults, key=lambda fault: fault.begin.position)


class Load(NamedTuple):
    """The positions between which the clients of a history were at work."""

    first: int
    last: int

    def came_before(self, fault: Fault) -> bool:
        return self.last < fault.begin.position

    def met(self, fault: Fault) -> bool:
        """Return whether a fault met an operation. One that fell between two has met the later one.

        That operation may see what the fault destroyed. A step of unknown effect may last beyond its lines.
        """
        was_over = fault.end is not None and not fault.is_step and fault.end.completed_position < self.first
        return not was_over and not self.came_before(fault)


def load_of(history: History) -> Load:
    """Return when the clients of a history, which must have an operation, were at work."""
    # An operation that never returned may be completed at the end of the file, long after the others.
    answers = compress(history.complete, map(INFO.__ne__, history.status))
    return Load(history.invoke[0], max(history.invoke[-1], max(answers, default=0)))


def _time_of(line: Mapping[str, Any]) -> int | None:
    time = as_nanoseconds(line.get("time"))
    return None if time == NO_TIME else time


def _step(first: Mapping[str, Any], last: Mapping[str, Any]) -> Step:
    time, completed = (_time_of(line) for line in (first, last))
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
    names = {step.name for step in steps}
    ended = _ended_by_each(names)
    of_network = {step.name for step in steps if _is_of_network(step)}
    ambiguous = _ambiguous(ended) - _with_opposites(of_network)
    clear = names - ambiguous
    # Whichever of the two is the fault, `start-X` ends `kill-X`.
    remedies = clear | {name for name in ambiguous if _words(name)[0] == "start"}
    lasting = {name for name in clear if _lasts(name) and ended[name].isdisjoint(remedies)}
    lasting |= clear & set[str]().union(*{ended[name] for name in remedies})
    ended_by = {name: ended[name] if name in remedies else frozenset() for name in names}
    are_no_faults = {name for name in clear if _is_no_fault(name) or not ended[name].isdisjoint(clear)}
    may_end_any = (names - lasting - are_no_faults) | (names & _remedies_of_anything(names))
    last_unclear = max((step.position for step in steps if step.name in may_end_any), default=-1)
    endless = lasting.difference(*set(ended_by.values()))
    is_any_in_doubt = False
    pauses = {name for name in lasting if "pause" in _words(name)}
    on: dict[str, _On] = {}  # it has no name whose faults have all ended
    for step in steps:
        name = step.name
        nodes = step.nodes(cluster)
        remedied = _among(ended_by[name], on)
        is_remedy = bool(remedied)
        # A kill that names no nodes may have hit others than the paused ones.
        paused = _among(pauses, on) if nodes and "kill" in _words(name) else []
        for other in sorted({*remedied, *(each for each in paused if _kills_what_is_paused(name, each))}):
            yield from _end(step, nodes, on[other])
            if not on[other]:
                del on[other]
        is_in_doubt = name in endless and step.position < last_unclear
        is_any_in_doubt = is_any_in_doubt or is_in_doubt
        if is_in_doubt or (is_any_in_doubt and name in may_end_any) or (name in ambiguous and not is_remedy):
            yield Fault(step, step, nodes, is_step=True)
        elif not is_remedy and name in lasting:
            on.setdefault(name, {}).setdefault(_Hit(tuple(nodes), _is_of_network(step)), []).append(step)
        elif not is_remedy and name not in are_no_faults:
            yield Fault(step, step, nodes)
    for faults in on.values():
        yield from (Fault(begin, None, hit.nodes) for hit, begins in faults.items() for begin in begins)


def _end(step: Step, nodes: Sequence[str], on: _On) -> Iterator[Fault]:
    """Yield the active faults that a nemesis `step` on some `nodes` ends, and remove them from `on`.

    A fault that also affects other nodes stays active for those, unless it is a fault of the network.
    """
    for hit in list(on):
        # Healing the network is for all links, whichever nodes report it.
        is_partial = bool(nodes) and not hit.is_network
        still_on = tuple(node for node in hit.nodes if is_partial and node not in nodes)
        if still_on and still_on == hit.nodes:
            continue
        begins = on.pop(hit)
        yield from (
            Fault(begin, step, [node for node in hit.nodes if node not in still_on]) for begin in begins
        )
        if still_on:
            on.setdefault(hit._replace(nodes=still_on), []).extend(begins)


def _among(names: Collection[str], others: Collection[str]) -> list[str]:
    """Return the names that are in both of two sets, in the time that the smaller takes."""
    fewer, more = sorted((names, others), key=len)
    return [name for name in fewer if name in more]


def _ended_by_each(names: Collection[str]) -> dict[str, frozenset[str]]:
    """Return for the name of each step the names of the faults that it `ends`.

    A history may have thousands of names, so a step is compared only with those that share a word with it.
    """
    having: dict[str, list[str]] = {}
    for name in names:
        for word in set(_words(name)):
            having.setdefault(word, []).append(name)

    def with_all(words: Collection[str]) -> list[str]:
        return min((having.get(word, []) for word in words), key=len)

    @cache
    def ended_by(step: str) -> frozenset[str]:
        verb, *subject = words = _words(step)
        candidates = set[str]()
        if verb in ("stop", "reset"):
            candidates.update(with_all(subject) if subject else names)
        for remedy in ENDED_BY.keys() & words:
            own = set(words) - {remedy} - OF_PROCESSES
            candidates.update(with_all(own) if own and remedy != "heal" else names)
        return frozenset(name for name in candidates if ends(step, name))

    def is_only_heal(step: str) -> bool:
        harms = {"stop", *ENDED_BY["heal"]}
        return {*ENDED_BY, *harms}.intersection(_words(step)) == {"heal"}

    return {name: ended_by("heal" if is_only_heal(name) else name) for name in names}


def _ambiguous(ended: Mapping[str, Collection[str]]) -> set[str]:
    """Return the steps that start or stop something that may be a fault or a part of the system.

    `ended` has the faults that each step of the history ends. The X of `stop-X` is a fault if it is another
    step's verb: `stop-truncate` ends `truncate`. And `start-X` is a remedy in a history that kills X, and
    never stops it.
    """
    known = HARMS | OF_PROCESSES | {_words(name)[0] for name in ended}

    def is_ambiguous(name: str) -> bool:
        verb, *subject = _words(name)
        if verb == "start" and ended[name] and not _with_opposites([name]) <= ended.keys():
            return False
        return verb in ("start", "stop") and bool(subject) and known.isdisjoint(subject)

    return set(filter(is_ambiguous, ended))


def _with_opposites(names: Collection[str]) -> set[str]:
    """Return some names, and `stop-X` for each `start-X` among them."""
    return {*names, *(name.replace("start", "stop", 1) for name in names)}


def _remedies_of_anything(names: Collection[str]) -> set[str]:
    """Return the names of nemesis steps that end any fault: `heal`, and as a rule `stop`.

    If the history has a step named just `start`, then `stop` ends only that one.
    """
    return {"heal"} if "start" in names else {"heal", "stop"}


def _kills_what_is_paused(step: str, fault: str) -> bool:
    killed, paused = (set(_words(name)) - OF_PROCESSES for name in (step, fault))
    return "kill" in killed and "pause" in paused and killed - {"kill"} in (set(), paused - {"pause"})


def _is_of_network(step: Step) -> bool:
    """Return whether a step of the nemesis is a partition, judging by its name and its value.

    Older tests call a partition just `start`, and only its value tells what it is.
    """
    return bool(re.search(r"partition|isolate|split|Cut off", f"{step.name} {step.values[-1]}"))


def _lasts(name: str) -> bool:
    """Return whether the name of a step alone says that it begins a fault that stays on."""
    words = _words(name)
    return (words[0] == "stop" or not LASTING.isdisjoint(words)) and not _is_no_fault(name)


def _is_no_fault(name: str) -> bool:
    """Return whether the name of a step alone says that it only looks at the system, or only ends faults."""
    words = _words(name)
    is_remedy = not {"resume", "unpause", "heal", "reset"}.isdisjoint(words)
    is_stop = words[0] == "stop" and OF_PROCESSES.isdisjoint(words)
    is_start_of_nodes = words[0] == "start" and not OF_PROCESSES.isdisjoint(words)
    is_check = words[0] == "check"
    return is_check or is_remedy or is_stop or is_start_of_nodes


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
