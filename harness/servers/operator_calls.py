"""Calls an adapter's administrative methods as an operator would: again and again, until one succeeds.

Each attempt has a new connection. A call that raised may still have taken effect, so these methods must be
idempotent.
"""

from __future__ import annotations

import json
import time
from enum import StrEnum, auto
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Any

from splitbrain.systems.shortening import beginning_of

from .launch import blame, error_text
from .roles import clients_roles
from .sessions import PROGRAMMING_ERRORS, Caller, Session

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from random import Random

    from .adapter import ServerNode, Servers

RETRY_SECONDS = 0.2
RESULT_CHARACTERS = 200


class NotDoneError(Exception):
    """An administrative call never succeeded. The message is a sentence."""


class GaveUpError(NotDoneError):
    """The adapter has no mistake, but the servers refused the call or did not answer it."""


class NodeState(StrEnum):
    """What the controller knows of a node's process."""

    RUNNING = auto()
    STOPPED = auto()
    """A fault has killed, stopped or paused it, and will bring it back."""
    EXITED = auto()
    """It has ended by itself, and no restart policy starts it again."""


class Operator:
    """Knows which nodes run and which of them lead, and makes the calls."""

    def __init__(self, adapter: Servers, nodes: Mapping[str, ServerNode]) -> None:
        self.adapter = adapter
        self.nodes = nodes
        self.states = dict.fromkeys(nodes, NodeState.RUNNING)
        self.terms: dict[str, int | None] = dict.fromkeys(nodes)
        """The term of each node that says it leads."""
        self.followers_refuse = False
        """Whether a follower has refused the read of the default `ready` while its leader served."""

    def leader(self, role: str = "") -> ServerNode | None:
        """Return the node of a role that leads in the highest term. The default is the clients' roles."""
        roles = (role,) if role else clients_roles(type(self.adapter))
        ranks = {
            name: term
            for name, term in self.terms.items()
            if term is not None and self.nodes[name].role in roles
        }
        return self.nodes[max(ranks, key=ranks.__getitem__)] if ranks else None

    def has_exited(self, node: ServerNode) -> bool:
        return self.states[node.name] is NodeState.EXITED

    def repeat(
        self,
        method: str,
        choose: Callable[[int], ServerNode],
        gives_up: Callable[[BaseException], bool],
        *arguments: Any,
        timeout: float | None = None,
        random: Random | None = None,
    ) -> dict[str, Any]:
        """Call a method on the node that `choose` gives for each attempt, and return the evidence.

        Raises:
            GaveUpError: `gives_up` has returned true for an error, which is the cause of this one.
            NotDoneError: the method has a mistake.
        """
        timeout = timeout or max(self.adapter.timeout, self.adapter.recovery)
        for attempt in count():
            node = choose(attempt)
            try:
                result = self._call(method, node, timeout, random, *arguments)
            except PROGRAMMING_ERRORS as error:
                raise NotDoneError(blame(type(self.adapter), method, error)) from error
            except BaseException as error:  # also CancelledError, as in an operation
                if gives_up(error):
                    where = f"{node.name}, which had exited" if self.has_exited(node) else node.name
                    raise GaveUpError(
                        f"{method} never succeeded in {attempt + 1} attempt{'s' * bool(attempt)}; the last, "
                        f"on {where}: {error_text(error).removesuffix('.')}."
                    ) from error
                time.sleep(RETRY_SECONDS)
            else:
                break
        return {"on": node.name, "attempts": attempt + 1, "result": _as_evidence(result)}

    def _call(
        self, method: str, node: ServerNode, timeout: float, random: Random | None, *arguments: Any
    ) -> Any:
        function = getattr(self.adapter, method)
        call = Caller(timeout)
        session = Session(self.adapter, node, call, timeout)
        try:
            result = call(partial(function, random=random) if random else function, session.db(), *arguments)
        finally:
            session.disconnect()
            call.close()
        if result is False:
            raise RuntimeError(f"{method} returned False")
        return result


def timer(seconds: float) -> Callable[[], bool]:
    """Return a function that says whether so many seconds have passed since now."""
    deadline = time.monotonic() + seconds
    return lambda: time.monotonic() >= deadline


def _as_evidence(result: Any) -> Any:
    """Return a result as it is if it is short JSON, or else the start of its text."""
    try:
        if len(json.dumps(result, allow_nan=False)) <= RESULT_CHARACTERS:
            return result
    except (TypeError, ValueError, RecursionError):
        pass
    return beginning_of(repr(result), RESULT_CHARACTERS)
