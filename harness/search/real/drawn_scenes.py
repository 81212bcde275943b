"""Draws scenes, the groups of overlapping faults of which a case on real processes consists.

Several groups are drawn at random. The one is taken whose combinations of fault, target, length, accompanying
faults and load were tried least. That is combinatorial testing, as in AETG (Cohen et al. 1997).
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import combinations as subsets
from itertools import islice
from random import Random
from typing import TYPE_CHECKING

from msgspec import structs

from ...backends.capabilities import OWN_FILES, can
from ...faults.crash_points import FAILING_SECONDS, MIN_RUN_ON_FRACTION
from ...faults.kinds.disk import DiskError, FullDisk
from ...faults.kinds.process import Blackout, Kill, Pause, PowerCut
from ...faults.plan import PlannedFault
from ...faults.scenes.scene import ALONE_SECONDS, Scene
from ...servers.faults.administration import Maintenance

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .cases import RealCase
    from .space import RealSpace

LENGTHS = {"blink": (0.05, 0.12), "short": (0.2, 0.6), "long": (1.2, 2.0)}
"""How long a main fault lasts, in multiples of the system's recovery time. A long one outlasts timeouts."""
SHORTEST_SECONDS, LONGEST_SECONDS = 0.25, 40.0
SHORT_FAULTS_UNIT_SECONDS = 5.0
"""Short faults are scaled by the system's recovery time, but by no more than this many seconds."""
CANDIDATES = 20
"""How many random groups of faults are drawn, of which the least tried is added to a case."""
LONG_BONUS = 0.5
"""The bonus that makes the generator try a long fault before a short one.

A long fault has the effects of a short one, and more.
"""


class SceneGenerator:
    """Draws the groups of faults of one search, and counts which combinations it has used."""

    def __init__(self, space: RealSpace, seed: int) -> None:
        self.space = space
        self._random = Random(f"real-search/{seed}")
        self._tried: Counter[tuple[object, ...]] = Counter()
        self._tasks = space.tasks
        self._disruptions = [name for name in space.faults if name not in self._tasks]
        self._main_faults = self._disruptions or self._tasks

    def some_tasks(self) -> list[str]:
        """Draw which maintenance tasks, such as compaction, a case has. Untried ones are always included."""
        return [name for name in self._tasks if self._random.random() < 0.4 or not self._tried["fault", name]]

    def _least_tried(self, case: RealCase, tasks: Sequence[str], seconds: float) -> Scene:
        untried = [name for name in self._main_faults if not self._tried["fault", name]]

        def novelty(scene: Scene) -> tuple[bool, bool, bool, float]:
            scores = [1 / (1 + self._tried[choice]) for choice in islice(combinations(case, scene), 4)]
            bonus = LONG_BONUS * scores[1] if scene.name == "long" else 0.0
            is_new = any(not self._tried[choice] for choice in (*_pairs(scene), *_series(scene)))
            on_new_role = not untried and not self._tried[_on_role(scene)]
            return scene.seconds <= seconds, on_new_role, is_new and not untried, sum(scores) + bonus

        best = max((self._random_scene(case, tasks, untried) for _ in range(CANDIDATES)), key=novelty)
        self._tried.update(combinations(case, best))
        return best

    def _random_scene(self, case: RealCase, tasks: Sequence[str], among: Sequence[str]) -> Scene:
        name = self._random.choice(among or self._main_faults)
        length = self._random.choice(list(LENGTHS))
        main = self.fault(case, name, 0.0, self.seconds_of(length))
        # A long fault is there to outlast timeouts. But nobody waits for a connection that was reset, and if
        # all nodes are down, nobody is left to wait.
        resets = self.space.faults[name].strikes_connections and not main.parameters.get("silent")
        if length == "long" and (resets or self._takes_all_down(case, name)):
            length = "short"
            main = structs.replace(main, lasts=round(self.seconds_of("short"), 3))
        return self._scene(case, main, length, [task for task in tasks if task != name])

    def _takes_all_down(self, case: RealCase, name: str) -> bool:
        fault = self.space.faults[name]
        cluster = self.space.rooms[case.nodes][0].cluster
        hits_all = len(cluster.members) == 1 or isinstance(fault, Blackout)
        return hits_all and fault.stops_nodes and not isinstance(fault, Pause | FullDisk)

    def seconds_of(self, length: str) -> float:
        """Draw the seconds that a fault lasts. `length` is "blink", "short" or "long" (see `LENGTHS`)."""
        recovery = self.space.system.recovery
        unit = recovery if length == "long" else min(recovery, SHORT_FAULTS_UNIT_SECONDS)
        seconds = unit * self._random.uniform(*LENGTHS[length])
        return min(max(seconds, SHORTEST_SECONDS), LONGEST_SECONDS)

    def _scene(self, case: RealCase, main: PlannedFault, length: str, tasks: Sequence[str]) -> Scene:
        """Return a group of overlapping faults that is built around the fault `main`.

        Up to two further faults are added, each of which ends later than the one before it. The maintenance
        `tasks` run alongside.
        """
        random = self._random
        recovery = min(self.space.system.recovery, SHORT_FAULTS_UNIT_SECONDS)
        faults = [main]
        while self._disruptions and len(faults) < 3 and self._overlaps(faults[-1]) and random.random() < 0.35:
            before = faults[-1]
            ends = before.instant + before.lasts
            at = max(before.instant + ALONE_SECONDS, ends - random.uniform(0, min(before.lasts, recovery)))
            lasts = max(at, ends) - at + recovery * random.uniform(0.3, 0.6)
            if self._takes_all_down(case, before.fault):
                lasts += recovery / 2  # it can take effect only when the node has started again
            has_leader = not any(str(earlier.target).startswith(("all", "majority")) for earlier in faults)
            name = random.choice(self._main_faults)
            further = self.fault(case, name, at, lasts, has_leader=has_leader)
            if not any(self._pauses_the_dead(further, earlier) for earlier in faults):
                faults.append(further)
        at_crash_points = len(faults) == 1 and self._can_strike(main.fault) and main.lasts >= 1.0
        # A kill that lasts tests catching up, which is all that tells it from a power cut.
        at_crash_points &= random.random() < (0.5 if isinstance(self.space.faults[main.fault], Kill) else 0.7)
        ends = faults[-1].instant + faults[-1].lasts + ALONE_SECONDS
        for name in tasks:
            at = random.uniform(0, min(main.lasts / 2, ALONE_SECONDS))
            faults.append(self.fault(case, name, at, max(ends - at, 0.6 * recovery)))
        return Scene(tuple(faults), length, at_crash_points)

    def _pauses_the_dead(self, later: PlannedFault, earlier: PlannedFault) -> bool:
        """Return whether a pause may fall on a node that is down, where it would test nothing."""
        faults = self.space.faults
        kills = faults[earlier.fault].stops_nodes and not isinstance(faults[earlier.fault], Pause)
        if not kills or not isinstance(faults[later.fault], Pause):
            return False
        return _role_of(later) == _role_of(earlier) or "" in (_role_of(later), _role_of(earlier))

    def _can_strike(self, name: str) -> bool:
        fault = self.space.faults[name]
        needs_disk = isinstance(fault, PowerCut | DiskError) and can(self.space.system, OWN_FILES)
        return needs_disk or (isinstance(fault, Kill) and self.space.may_mount)

    def _overlaps(self, entry: PlannedFault) -> bool:
        return self.space.faults[entry.fault].overlaps

    def fault(
        self,
        case: RealCase,
        name: str,
        at: float,
        lasts: float,
        *,
        may_be_wild: bool = True,
        has_leader: bool = True,
        turn: int | None = None,
    ) -> PlannedFault:
        """Plan the fault `name` to start at the second `at`, with a random target and random parameters.

        They are drawn to be more severe than in a plain `splitbrain run`. With `may_be_wild`, the fault
        sometimes hits more nodes than the system can spare.
        """
        random = self._random
        fault = self.space.faults[name]
        room = random.choice(self.space.rooms[case.nodes])
        if not has_leader:  # a fault that waits for a leader would never begin
            room = room._replace(cluster=replace(room.cluster, leaders=()))
        # On a majority, a fault that the system doesn't claim to survive would prove nothing.
        wild = may_be_wild and random.random() < 0.2 and name in self.space.system.tolerated()
        spare = len(room.nodes) if wild else max(1, room.spare)
        if turn is None:
            turn = random.randrange(2 * len(room.cluster.members))
        target, drawn = fault.draw(random, room._replace(spare=spare, turn=turn, wild=wild))
        parameters = dict(drawn)
        if isinstance(fault, Maintenance):
            if isinstance(target, str) and random.random() < 0.5:
                target = target.replace("one", "all", 1)  # so that it also meets the node that a fault hits
        elif target in ("one", "minority") and not fault.stops_nodes and random.random() < 0.6:
            target = next(iter(room.cluster.leaders), target) if not parameters.get("shape") else target
        if isinstance(fault, DiskError):
            lasts = max(lasts, MIN_RUN_ON_FRACTION * FAILING_SECONDS)
        if fault.stall_parameter and not wild and random.random() < 0.8:
            parameters[fault.stall_parameter] = round(lasts, 3)
        return PlannedFault("", name, round(lasts, 3), round(at, 3), target=target, parameters=parameters)


def combinations(case: RealCase, scene: Scene) -> Iterator[tuple[object, ...]]:
    """Yield the combinations of fault, target, length and load that a group of faults tries.

    The search aims to try each combination at least once.
    """
    main, *company = scene.faults
    stalls = main.lasts in main.parameters.values()
    how = (main.target, main.parameters.get("shape"), stalls, scene.at_crash_points)
    yield case.workload, main.fault
    yield case.workload, main.fault, scene.name, *how
    yield case.workload, main.fault, scene.name, case.is_heavy, *sorted(case.settings)
    yield case.workload, main.fault, frozenset(fault.fault for fault in company)
    yield from (("fault", name) for name in scene.names)
    yield from (_on_role(scene), *_pairs(scene), *_series(scene))


def _on_role(scene: Scene) -> tuple[object, ...]:
    main = scene.faults[0]
    return "role", main.fault, _role_of(main)


def _role_of(entry: PlannedFault) -> str:
    if isinstance(entry.target, str):
        return entry.target.partition(" of ")[2]
    return ""


def _series(scene: Scene) -> list[tuple[object, ...]]:
    return [("series", *scene.names)] if scene.at_crash_points else []


def _pairs(scene: Scene) -> list[tuple[object, ...]]:
    return [("pair", frozenset(pair)) for pair in subsets(scene.names, 2)]
