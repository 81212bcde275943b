"""A Paxos learner (Lamport 2001, section 2.3), which counts the acceptors' acceptances."""

from .. import Json, Node, is_majority
from .invariants import INVARIANTS


class Learner(Node):
    """Finds out which values were chosen. An entry of `chosen` never changes, but a crash loses all."""

    checked_invariants = INVARIANTS

    def setup(self) -> None:
        self.acceptances: dict[tuple[Json, ...], set[str]] = {}  # key and ballot -> who has accepted
        self.chosen: dict[str, Json] = {}

    def on_accepted(self, src: str, key: str, ballot: list[Json], value: Json) -> None:
        """A value is chosen as soon as a majority has accepted it under one ballot."""
        acceptors = self.acceptances.setdefault((key, *ballot), set())
        acceptors.add(src)
        is_chosen = is_majority(acceptors, self.of_role("acceptor"))
        if is_chosen and key not in self.chosen:
            self.learn(key, value)

    def learn(self, key: str, value: Json) -> None:
        self.chosen[key] = value
        self.note("chosen", key=key, value=value)
