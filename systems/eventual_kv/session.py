"""Client sessions that remember what they have seen (Terry et al. 1994)."""

from __future__ import annotations

from copy import copy
from typing import TYPE_CHECKING

from .. import KeyValueRequests

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .. import Complete, Json
    from ..client import SessionClient
    from ..contract import Body


class SessionRequests(KeyValueRequests):
    """Requests with the vector of what the session has seen, which each answer brings up to date.

    A session that no replica is new enough for ends with an operation of unknown outcome, and its client
    begins another one.
    """

    seen: Mapping[str, Json] = {}

    def __call__(
        self, name: str, nodes: Sequence[str], preferred: str, settings: Mapping[str, Json]
    ) -> SessionClient:
        """Return a new client session, which keeps its own version vector."""
        return super(SessionRequests, copy(self)).__call__(name, nodes, preferred, settings)

    def request(self, f: str, key: Json, value: Json) -> dict[str, Json]:
        """Add the session's vector to the request."""
        return {**super().request(f, key, value), "session": self.seen}

    def result(self, f: str, value: Json, answer: Body) -> Complete | None:
        """Return an operation's completion, and remember the version vector in the replica's answer."""
        self.seen = answer.get("session", self.seen)
        return super().result(f, value, answer)
