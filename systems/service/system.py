"""The defaults of a `System` whose nodes are services: settings, client and supported faults."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..client import ATTEMPT_TIMEOUT, Requests
from ..key_value import REQUESTS, KeyValueRequests
from ..program import SIMULATION_SETTINGS, SIMULATION_VARIATIONS
from ..system import System

if TYPE_CHECKING:
    from collections.abc import Collection

    from ..contract import Body, Complete, Json
    from .node import Service

FIREWALL_ABILITIES = frozenset({"cut", "loss"})
DEFAULT_RATE = 50.0


class _AllButReads(frozenset[str]):
    def __contains__(self, f: object) -> bool:
        return REQUESTS.get(str(f)) != "read"


class ServiceRequests(KeyValueRequests):
    """Sends key-value operations in Maelstrom's form, and any other as {"type", "key", "value"}."""

    def __init__(self) -> None:
        super().__init__()
        # A program can't be expected to recognise an update that another node was also asked for.
        self.unrepeatable = _AllButReads()

    def request(self, f: str, key: Json, value: Json) -> dict[str, Json]:
        return (KeyValueRequests if f in REQUESTS else Requests).request(self, f, key, value)

    def result(self, f: str, value: Json, answer: Body) -> Complete | None:
        return (KeyValueRequests if f in REQUESTS else Requests).result(self, f, value, answer)


def complete_system(system: Any, node: type[Service]) -> None:
    """Give a system the defaults that suit a service, where it has none of its own."""
    system.settings = {
        **SIMULATION_SETTINGS,
        "split_reads": 0.0,
        "attempt_timeout": ATTEMPT_TIMEOUT,
        **system.settings,
    }
    system.variations = {**SIMULATION_VARIATIONS, "split_reads": (0.0, 0.02, 0.2), **system.variations}
    system.defaults = {"rate": DEFAULT_RATE, **system.defaults}
    if system.client is System.client:
        system.client = ServiceRequests()
    for name in ("workloads", "tolerates"):
        if getattr(system, name) is getattr(System, name):
            setattr(system, name, getattr(node, name))
    if system.obstacle.__func__ is System.obstacle.__func__:  # type: ignore[attr-defined]  # a class method
        system.obstacle = classmethod(_obstacle)


def _obstacle(_system: type[System], fault: str, abilities: Collection[str], on: str) -> str:
    if fault == "hostile-clients":
        return "its clients use its own protocol, from which no malformed requests can be derived"
    if on == "sim":
        return ""
    if on == "local" and FIREWALL_ABILITIES.intersection(abilities):
        return "its own sockets bypass the links of --on local; use --on netns"
    if not FIREWALL_ABILITIES.issuperset(abilities):
        return "on processes it can have partition, lossy, kill and pause; for more, run it as a server"
    return ""
