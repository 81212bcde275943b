"""Fills the first cases of a search on real processes, so that a minute holds each kind of fault.

Chance would add about one new kind with each run. What doesn't fit into the time is left to later cases.
"""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from ...faults.kinds.process import Blackout, PowerCut
from ...faults.plan import PlannedFault
from ...faults.targets import OTHERS
from .cases import BRIEF, Episode
from .dense import has_dense_cases
from .episodes import SHORTEST_SECONDS
from .scripts import brief_leaders, contest

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from .cases import RealCase
    from .episodes import EpisodeGenerator
    from .space import RealSpace

BRIEF_SECONDS, RECOVERY_SECONDS = 1.0, 1.5
"""How long a brief fault is on, and a guess at the wait for service after any group of faults."""
TASK_SHARE = 0.6
"""A brief maintenance task gets this share of the system's `recovery`."""
HOLDER_DOWN_SECONDS = 3.0
"""For so long at most, the node that could restore a lost write stays down."""


def with_each_kind(
    generator: EpisodeGenerator,
    case: RealCase,
    seconds: float,
    wanted: Collection[str] | None = None,
    *,
    has_contest: bool = True,
) -> RealCase:
    """Add a contested election to a case, and each of the `wanted` faults that it lacks, by default all.

    Those faults are brief, and still count as untried, so that later cases have long ones of each.
    """
    space = generator.space
    if space.has_named_faults or len(space.system.roles) > 1 or has_dense_cases(space):
        return case
    if has_contest:
        case = with_what_fits(case, [contest(space, Random(f"contest/{case.seed}"))], seconds)
    used = {name for episode in case.episodes for name in episode.names}
    names = [name for name in (space.faults if wanted is None else wanted) if name not in used]
    return with_what_fits(case, [_brief(generator, case, name) for name in names], seconds)


def fits_contest(space: RealSpace, seconds: float) -> bool:
    """Return whether a case of so many seconds can have a contested election."""
    episode = contest(space, Random(0))
    return episode is not None and seconds_with_recoveries([episode]) <= seconds


def with_failovers(space: RealSpace, case: RealCase, seconds: float) -> RealCase:
    """Add a power cut after which the leader stays away, and leaders that are cut off early.

    A system that names no leader gets a second contest instead, since its rounds can only guess the moment.
    """
    random = Random(f"brief/{case.seed}")
    script = brief_leaders(space, random) if space.system.leaders else contest(space, random)
    return with_what_fits(case, [_leader_stays_down(space), script], seconds)


def seconds_with_recoveries(episodes: Iterable[Episode]) -> float:
    """Return about how long some groups of faults take, with the wait for service after each."""
    return sum(episode.seconds + RECOVERY_SECONDS for episode in episodes)


def with_what_fits(case: RealCase, episodes: Iterable[Episode | None], seconds: float) -> RealCase:
    """Add those groups of faults to a case with which it lasts no longer than `seconds`."""
    for episode in filter(None, episodes):
        if seconds_with_recoveries((*case.episodes, episode)) <= seconds:
            case = case.followed_by(episode)
    return case


def _brief(generator: EpisodeGenerator, case: RealCase, name: str) -> Episode:
    space = generator.space
    lasts = max(BRIEF_SECONDS, TASK_SHARE * space.system.recovery if name in space.tasks else 0.0)
    return Episode((generator.fault(case, name, 0.0, lasts, may_be_wild=False, turn=0),), BRIEF)


def _leader_stays_down(space: RealSpace) -> Episode | None:
    """Return a power cut of all nodes, after which the others have to go on without the leader.

    After a plain blackout, the leader mostly restores what its followers had acknowledged without a sync.
    """
    has_cuts = type(space.faults.get(PowerCut.name)) is PowerCut and Blackout.name in space.faults
    if not (has_cuts and space.is_cluster and space.has_outages and "leader" in space.system.leaders):
        return None
    lasts = min(space.system.recovery, HOLDER_DOWN_SECONDS)
    faults = (
        PlannedFault("", PowerCut.name, SHORTEST_SECONDS, 0.0, target=OTHERS, parameters={"keep": 0}),
        PlannedFault("", PowerCut.name, lasts, 0.0, target="leader", parameters={"keep": 0}),
    )
    return Episode(faults, "short")
