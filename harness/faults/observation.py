"""Watches the cluster until it is clear whether one fault has taken effect or has ended, or time is up."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from splitbrain.systems.contract import SECOND

from ..backends.base import Action, LinkCounters, Probe
from .evidence import Evidence, Link, Observation

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from .actions import Performer
    from .node_state import Nodes
    from .occurrence import Occurrence

INTERVAL = SECOND // 10
"""The time between two rounds of observations."""

PROBES_PER_ROUND = 6
"""Probes per round."""


class Sight(NamedTuple):
    """The part of the cluster that can be probed at the moment.

    `links` filters candidates, best first. `state` maps a link to a value that changes when anything happens
    to its ends; a probe that spans a change is discarded. `others` reports whether other faults, which may
    mask the links, are active.
    """

    links: Callable[[Sequence[Link]], Sequence[Link]]
    state: Callable[[Link], object]
    others: Callable[[], bool]


def sight_over(nodes: Nodes, others: Callable[[], Sequence[Occurrence]], *, ended: bool) -> Sight:
    """Return which links can be probed to see the effect of one fault, while the `others` are active.

    After the fault has ended, links that other faults disturb give no evidence about it.
    """

    def disturbed(link: Link) -> bool:
        return any(link in other.links for other in others())

    def usable(links: Sequence[Link]) -> Sequence[Link]:
        silent = nodes.silent
        live = [link for link in links if not silent.intersection(link)]
        clean = [link for link in live if not disturbed(link)]
        return clean if ended else [*clean, *(link for link in live if link not in clean)]

    def state(link: Link) -> object:
        return (*map(nodes.changes, link), disturbed(link))

    return Sight(usable, state, lambda: any(others()))


@dataclass(eq=False)
class Watch:
    """Observes the cluster to see whether one fault took effect (stage "on"), or has ended ("off").

    `observations` is the fault's own list, which grows here. `patience` is how long to go on, in
    nanoseconds, from the moment at which there is something to look at; None is without bound.
    """

    stage: Literal["on", "off"]
    evidence: Evidence
    observations: list[Observation]
    sight: Sight
    performer: Performer
    _: KW_ONLY
    patience: int | None
    decided: bool = False
    verdict: bool | None = None
    _until: int | None = None
    _next: int = 0
    _outstanding: int = 0

    def next_wake(self) -> int | None:
        """Return when `advance` has something to do; None while outcomes are awaited."""
        return None if self.decided or self._outstanding else self._next

    def stop(self) -> None:
        """Stop observing. Outcomes that are still pending are too late to count."""
        self.verdict = self.evidence.judged(self.observations)
        self.decided = True

    def advance(self, now: int) -> None:
        """Judge the observations so far, and observe again if they are inconclusive."""
        if self.decided or self._outstanding or now < self._next:
            return
        verdict = self.evidence.judged(self.observations)
        blind = not self.evidence.links and not self.evidence.counters
        if verdict is not None or blind or (self._until is not None and now >= self._until):
            self.verdict = verdict
            self.decided = True
            return
        self._next = now + INTERVAL
        links = self._links_to_probe()
        if self._until is None and self.patience is not None and (links or not self.sight.others()):
            self._until = now + self.patience
        actions: list[Action] = [Probe(*link, within=self.evidence.within) for link in links]
        if self.evidence.counters:
            actions.append(LinkCounters())
        self._outstanding = len(actions)
        for action in actions:
            self.performer.submit(action, partial(self._seen, action, self._state(action)), now)

    def _links_to_probe(self) -> Sequence[Link]:
        """Return the links over which to send test messages (probes) next.

        After a fault, the links on which every probe so far was lost come first. A probe can be lost just
        because its link is reconnecting, and a fault counts as ended only once a probe has arrived over each
        link that was tried.
        """
        links = self.sight.links(self.evidence.links)
        if self.stage == "off":
            probes = [
                ((each.action.source, each.action.destination), each.outcome.get("arrived"))
                for each in self.observations
                if each.stage == self.stage and isinstance(each.action, Probe)
            ]
            silent = {link for link, _ in probes} - {link for link, arrived in probes if arrived}
            links = sorted(links, key=lambda link: link not in silent)
        return links[:PROBES_PER_ROUND]

    def _state(self, action: Action) -> object:
        return self.sight.state((action.source, action.destination)) if isinstance(action, Probe) else None

    def _seen(
        self, action: Action, state: object, outcome: Mapping[str, Any], error: str | None, _now: int
    ) -> None:
        self._outstanding -= 1
        if not self.decided and self._state(action) == state:
            self.observations.append(Observation(self.stage, action, outcome, error))
