"""The `Links` interface through which the supervisor injects network faults, and its proxy implementation.

On one machine each directed link is a proxy that handles whole lines. Between hosts the links are the real
network, and the host applies faults to them (`host_links.py`).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any

from splitbrain.systems.runtime.streams import LOOPBACK

from .link_policy import LinkPolicy, LinkState, lift_all, total
from .proxy import Proxy

if TYPE_CHECKING:
    import selectors
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence


class Links(ABC):
    """Operations on the links between nodes. Times are nanoseconds of the supervisor's clock."""

    def config(self, node: str) -> dict[str, Any]:  # noqa: ARG002  a program needs no addresses
        """Return a node's network configuration: its peers' addresses, and its own ports if fixed."""
        return {}

    def prepare(self, needs: Collection[str]) -> None:  # noqa: B027  a proxy can do it all
        """Prepare the capabilities that faults need (`backends/capabilities.py`).

        Raises:
            OSError: this host lacks one.
        """

    def need_root(self) -> bool:
        """Return whether link faults need root. Valid after `prepare`."""
        return False

    @abstractmethod
    def lay(self, fault: str, links: Iterable[tuple[str, str, Mapping[str, Any]]]) -> None:
        """Apply a fault's policies to links, each (source, destination, fields of its `LinkPolicy`).

        Raises:
            OSError: this host lacks support.
        """

    @abstractmethod
    def lift(self, fault: str) -> Mapping[str, Any] | None:
        """Remove a fault's policies from all links; return any evidence. Raises OSError as `lay` does."""

    @abstractmethod
    def counts(self) -> dict[str, int]:
        """Return the line counters by outcome."""

    def locate(self, node: str, port: int | None) -> None:  # noqa: B027  only a proxy needs to know
        """Learn the peer port of a node that came up, or None when it went down."""

    def answer_tap(self, answer: Mapping[str, Any]) -> None:  # noqa: B027  only a server's links are tapped
        """Take the controller's decision on a message (`network/tap.py`)."""

    def pump(self, now: int) -> int | None:  # noqa: ARG002  a real network needs no pumping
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
        self._lines_before: dict[str, dict[LinkState, int]] = {}
        """For each fault that is on, how many lines each of its links had carried when it began."""
        self._proxies = {
            (source, destination): Proxy(selector, LinkState(source, destination, seed), clock)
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
        now = self._clock()
        for source, destination, policy in links:
            proxy = self._proxies[source, destination]
            proxy.link.lay(fault, LinkPolicy.of(policy), now)
            self._lines_before.setdefault(fault, {})[proxy.link] = proxy.link.lines
            proxy.pump(now)

    def lift(self, fault: str) -> dict[str, Any]:
        now = self._clock()
        evidence = lift_all((proxy.link for proxy in self._proxies.values()), fault, now)
        self.pump(now)
        before = self._lines_before.pop(fault, {})
        return evidence | {"lines": sum(link.lines - lines for link, lines in before.items())}

    def counts(self) -> dict[str, int]:
        return total(proxy.link for proxy in self._proxies.values())._asdict()

    def locate(self, node: str, port: int | None) -> None:
        for (_, destination), proxy in self._proxies.items():
            if destination == node:
                proxy.target = None if port is None else (LOOPBACK, port)

    def pump(self, now: int) -> int | None:
        dues = []
        for proxy in self._proxies.values():
            if not proxy.link.plain:
                proxy.pump(now)
                dues.append(proxy.link.due())
        return min((due for due in dues if due is not None), default=None)
