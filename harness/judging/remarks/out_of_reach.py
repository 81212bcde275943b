"""Remarks on parts of a user's nodes that a test can't reach: request handlers, and a service's own file."""

from __future__ import annotations

from difflib import get_close_matches
from typing import TYPE_CHECKING

from splitbrain.systems.client import Requests
from splitbrain.systems.external import NOT_COPIED
from splitbrain.systems.key_value import REQUESTS, KeyValueRequests
from splitbrain.systems.node import Node
from splitbrain.systems.properties import all_of_kind

from ...errors import UsageError
from ...plugins import registry
from ...plugins.source_files import is_ours

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from splitbrain.systems.properties import NodeNote
    from splitbrain.systems.system import System

    from ...workloads.base import Workload

PREFIX = "serve_"


def remarks_on_service_files(notes: Mapping[str, Sequence[NodeNote]]) -> list[str]:
    """Return a remark if a simulated service could not load its own copy of its file."""
    reasons = [note.fields.get("why") for note in all_of_kind(notes, NOT_COPIED)]
    return [
        f"Threads were not switched in the file of the Service, because {why}; to have races found there, "
        "move that code into a module that `main` imports."
        for why in reasons[:1]
    ]


def remarks_on_handlers(system: type[System], used: Iterable[type[Workload]]) -> Iterator[str]:
    """Yield a remark for each `serve_` method of the user's that no workload can call.

    The workloads are those that the system lists, and those that the test has `used`. Nothing is said if the
    system has another client than the two general ones, since that may rename its requests.
    """
    nodes = [role.node for role in system.roles.values() if issubclass(role.node, Node)]
    own = {name: node for node in nodes for name in _own_handlers(node)}
    client = system.client
    if not own or type(client) not in (Requests, KeyValueRequests):
        return
    try:
        listed = registry.references(system, system.workloads)
        workloads = [*used, *(registry.find("workloads", name, beside=system).value for name in listed)]
    except UsageError:  # a workload that this test has not needed
        return
    functions = {f for workload in workloads for f in (*workload.functions, *workload.other_functions)}
    kinds = {REQUESTS.get(f, f) for f in functions} if isinstance(client, KeyValueRequests) else functions
    called = sorted(_handler_names(kinds))
    for name, node in own.items():
        if called and name not in called and name not in _handler_names(node.administration):
            (nearest,) = get_close_matches(name, called, n=1, cutoff=0)
            yield f"No workload of {system.name} calls {node.__name__}.{name}; the nearest name is {nearest}."


def _own_handlers(node: type[Node]) -> list[str]:
    """Return the names of a class's request handlers that neither we nor one of our systems have defined."""
    ours = {name for each in node.__mro__ if is_ours(each) for name in vars(each)}
    return [name for name in dir(node) if name.startswith(PREFIX) and name not in ours]


def _handler_names(kinds: Collection[str]) -> set[str]:
    return {PREFIX + kind.replace("-", "_") for kind in kinds}
