"""Decides which messages the faults `lost-reply` and `connection-reset` drop. It does no I/O.

To strike a message is to drop it and break its connection. Real servers, reference systems and the simulator
share these rules. Each of them defines what a message is (a TCP segment or a protocol line), and drops it.

After each strike there is a pause, so that the program can reconnect. Then a random number of messages is let
through. A pause alone would favour the first reply after an idle time, whereas the replies that matter, such
as that to a commit, come last in a burst.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from collections.abc import Callable

MOST_SKIPPED = 7
"""The most messages that are let through after a pause, before the next one is dropped.

It is about the length of a transaction.
"""

MOST_RECORDED = 2_000
"""How many of the latest broken connections a fault's report lists for each link."""


@dataclass(frozen=True)
class Strikes:
    """The part of a `LinkPolicy` that loses single messages, and with each its connection.

    The connection is reset, or stays `silent` until the fault ends. Strikes are about `every` seconds apart,
    and there are at most `limit`. With `request_bytes`, only replies to requests of that size are struck.
    """

    replies_only: bool = True
    silent: bool = False
    every: float = 0.2
    limit: int | None = None
    request_bytes: int | None = None
    seed: int = 0
    skip: int = 0
    """Messages that pass before the first strike. With none, even a short fault on a quiet link strikes."""


class Striker:
    """Chooses the messages that one fault, such as `lost-reply`, drops on one directed link.

    `at_end` has functions that reset, when the fault ends, the connections that it left hanging silently.
    """

    def __init__(self, link: tuple[str, str], rule: Strikes) -> None:
        self.silent = rule.silent
        self.at_end: list[Callable[[], object]] = []
        self.struck: deque[dict[str, Any]] = deque(maxlen=MOST_RECORDED)
        self.count = 0
        self._link = link
        self._rule = rule
        self._random = Random(f"{rule.seed}:{link}")
        self._paused_until = 0
        self._to_skip = rule.skip

    def strikes(self, now: int, *, is_reply: bool, port: int | None, request_bytes: int | None) -> bool:
        """Return whether to drop this message and break its connection, and record it if so."""
        rule = self._rule
        is_wanted = (is_reply or not rule.replies_only) and rule.request_bytes in (None, request_bytes)
        if not is_wanted or now < self._paused_until or self.count == rule.limit:
            return False
        if self._to_skip:
            self._to_skip -= 1
            return False
        self._paused_until = now + round(rule.every * self._random.uniform(0.5, 1.5) * SECOND)
        self._to_skip = 0 if rule.request_bytes else self._random.randint(0, MOST_SKIPPED)
        self.count += 1
        known = {"port": port, "request_bytes": request_bytes}
        self.struck.append(
            {"time": now, "link": list(self._link), "is_reply": is_reply}
            | {name: value for name, value in known.items() if value is not None}
        )
        return True


class Strikers:
    """The active faults that drop single messages and break their connections, by link.

    Times are nanoseconds of the caller's clock.
    """

    def __init__(self) -> None:
        self._on: dict[tuple[str, str], dict[str, Striker]] = {}

    def lay(self, fault: str, link: tuple[str, str], rule: Strikes | None) -> None:
        """Begin to drop single messages on a link for a fault, if its policy asks for that."""
        if rule is not None:
            self._on.setdefault(link, {})[fault] = Striker(link, rule)

    def strike(
        self,
        link: tuple[str, str],
        now: int,
        *,
        is_reply: bool,
        port: int | None = None,
        request_bytes: int | None = None,
    ) -> Striker | None:
        """Return the `Striker` of the fault that drops this message, or None if the message passes."""
        for striker in self._on.get(link, {}).values():
            if striker.strikes(now, is_reply=is_reply, port=port, request_bytes=request_bytes):
                return striker
        return None

    def lift(self, fault: str) -> list[Striker]:
        """End a fault that drops single messages, reset what it left hanging, and return its `Striker`s."""
        lifted = [strikers.pop(fault) for strikers in self._on.values() if fault in strikers]
        for striker in lifted:
            for reset in striker.at_end:
                reset()
        return lifted


def evidence_of(lifted: list[Striker], now: int | None = None) -> dict[str, Any]:
    """Return a report of the connections that a fault broke: their number `strikes`, and the list `struck`.

    It is {} for a fault of another kind. With `now`, the times are relative to that moment. A caller that has
    the run's clock then converts them with `dated`.
    """
    if not lifted:
        return {}
    struck = [strike for striker in lifted for strike in striker.struck]
    return dated({"strikes": sum(striker.count for striker in lifted), "struck": struck}, -(now or 0))


def dated(outcome: dict[str, Any], now: int) -> dict[str, Any]:
    """Return an action's outcome, with `now` added to the time of each broken connection that it lists."""
    if "struck" not in outcome:
        return outcome
    return {**outcome, "struck": [{**strike, "time": strike["time"] + now} for strike in outcome["struck"]]}
