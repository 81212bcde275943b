"""All links between the nodes of a cluster, as one agent sees them.

On one machine each directed link is a proxy, which knows whole lines. Between hosts links are the network
itself, and the host lays faults on them (`real_links.py`). The supervisor asks the same of both.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any

from splitbrain.systems.runtime.streams import LOOPBACK

from .link_policy import Link, LinkPolicy, total
from .proxy import Proxy

if TYPE_CHECKING:
    import selectors
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence


class Links(ABC):
    """What can be done to links. Times are nanoseconds of the supervisor's clock."""

    @abstractmethod
    def config(self, node: str) -> dict[str, Any]:
        """Return what a node has to know: where its peers are, and where it listens if that is given."""

    def prepare(self, needs: Collection[str]) -> None:  # noqa: B027  a proxy can do it all
        """See to it that what faults will ask of links can be done, in the words of `backends/abilities.py`.

        Raises:
            OSError: this host can't do it; the text is a sentence.
        """

    def need_root(self) -> bool:
        """Tell, once they are prepared, whether faults on links take commands that only root may run."""
        return False

    @abstractmethod
    def lay(self, fault: str, links: Iterable[tuple[str, str, Mapping[str, Any]]]) -> None:
        """Lay a fault's policies on links, each (source, destination, fields of its `LinkPolicy`).

        Raises:
            OSError: this host can't do it; the text is a sentence.
        """

    @abstractmethod
    def lift(self, fault: str) -> Mapping[str, int] | None:
        """Take a fault's policies off all links; return any evidence. Raises OSError as `lay` does."""

    @abstractmethod
    def counts(self) -> dict[str, int]:
        """Return how many lines met which fate so far."""

    def locate(self, node: str, port: int | None) -> None:  # noqa: B027  only a proxy needs to know
        """Learn the peer port of a node that came up, or None when it went down."""

    def pump(self, now: int) -> int | None:  # noqa: ARG002  nothing waits in a real network for us
        """Deliver what is due, and return when the next line will be."""
        return None


class ProxiedLinks(Links):
    """A proxy on each link that begins at one of these nodes; `elsewhere` has the peers on other hosts."""

    def __init__(
        self,
        selector: selectors.BaseSelector,
        clock: Callable[[], int],
        nodes: Sequence[str],
        seed: int,
        elsewhere: Mapping[str, tuple[str, int]] | None = None,
    ) -> None:
        self._clock = clock
        self._proxies = {
            (source, destination): Proxy(selector, Link(source, destination, seed), clock)
            for source in nodes
            for destination in (*nodes, *(elsewhere or ()))
            if source != destination
        }
        for (_, destination), proxy in self._proxies.items():
            proxy.target = (elsewhere or {}).get(destination)

    def config(self, node: str) -> dict[str, Any]:
        """Return the ports of the proxies that stand for the node's peers."""
        return {
            "peers": {
                destination: [LOOPBACK, proxy.port]
                for (source, destination), proxy in self._proxies.items()
                if source == node
            }
        }

    def lay(self, fault: str, links: Iterable[tuple[str, str, Mapping[str, Any]]]) -> None:
        """Lay a fault's policies on links."""
        now = self._clock()
        for source, destination, policy in links:
            proxy = self._proxies[source, destination]
            proxy.link.lay(fault, LinkPolicy(**policy), now)
            proxy.pump(now)

    def lift(self, fault: str) -> None:
        """Take a fault's policies off all links."""
        now = self._clock()
        for proxy in self._proxies.values():
            if proxy.link.lift(fault, now):
                proxy.pump(now)

    def counts(self) -> dict[str, int]:
        """Return how many lines met which fate so far."""
        return total(proxy.link for proxy in self._proxies.values())._asdict()

    def locate(self, node: str, port: int | None) -> None:
        """Let the proxies know where a node is."""
        for (_, destination), proxy in self._proxies.items():
            if destination == node:
                proxy.target = None if port is None else (LOOPBACK, port)

    def pump(self, now: int) -> int | None:
        """Deliver what is due, and return when the next line will be."""
        dues = []
        for proxy in self._proxies.values():
            if not proxy.link.plain:
                proxy.pump(now)
                dues.append(proxy.link.due())
        return min((due for due in dues if due is not None), default=None)
