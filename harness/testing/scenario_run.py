"""`ScenarioRun`: what a `Cluster` asks of its run, whether that is simulated or on real processes.

`simulation/driven_run.py` and `real/real_run.py` implement it. Times are nanoseconds since the run began.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ..faults.occurrence import Occurrence
    from ..faults.plan import Target, Trigger


class ScenarioRun(Protocol):
    """A run whose operations and faults a test gives one by one."""

    @property
    def own_lines(self) -> list[Mapping[str, Any]]:
        """A copy of the history so far, without the operations that the harness sends after the steps."""

    @property
    def has_crashed(self) -> bool:
        """Whether the run can't go on, as after a node's crash."""

    def now(self) -> int:
        """Return the nanoseconds since the run began."""

    def up(self) -> tuple[str, ...]:
        """Return the nodes that are not down."""

    def leading(self) -> Mapping[str, tuple[str, ...]]:
        """Return the nodes that claim to lead, by the kind of leader."""

    def history(self) -> Sequence[Mapping[str, Any]]:
        """Return the history so far, which is not a copy."""

    def free_threads(self, node: str | None) -> list[int]:
        """Return the idle client threads that are tied to a node, or with None those tied to no node."""

    def run_until(self, condition: Callable[[], object], limit: int) -> bool:
        """Go on until a condition holds, the run crashes, or the time is `limit`; return whether it holds."""

    def invoke(
        self, f: str, key: Any, value: Any, nodes: Sequence[str], *, must_succeed: bool = False
    ) -> Mapping[str, Any]:
        """Begin an operation, and return its line of the history. Its client knows only `nodes`, if any."""

    def begin_fault(
        self,
        name: str,
        target: Target,
        parameters: Mapping[str, Any],
        *,
        seconds: float | None,
        when: Trigger | None,
    ) -> Occurrence:
        """Begin a fault, or arm its trigger. Without `seconds` it lasts until `end_faults`."""

    def end_faults(self, faults: Iterable[Occurrence]) -> None:
        """Start ending these faults, except for any that are not on."""

    def found_leader(self, kind: str, among: Sequence[str], found: str) -> None:
        """Record which node a wait for a leader has found, since a replay may find another."""

    def abandon(self) -> None:
        """End the run at once, without a verdict."""
