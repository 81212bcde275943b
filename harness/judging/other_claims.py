"""Puts another model, level or property to a stored run, as `check RUN --property` does."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ..errors import UsageError
from ..plugins.source_files import is_ours
from ..spec.resolve import refuse_unchecked

if TYPE_CHECKING:
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

NOT_STORED = "This verdict is on what you asked for. The run's stored verdict stays as it is."


class OtherClaims(NamedTuple):
    """What a run is judged by, as if it had been started with these options."""

    model: str | None = None
    consistency: str | None = None
    max_staleness: float | None = None
    properties: tuple[str, ...] = ()

    def in_spec(self, spec: RunSpec) -> RunSpec:
        """Return a run's spec with these claims."""
        bound = self.max_staleness
        if bound is None and self.consistency:
            bound = 0  # a bound that the run had would weaken the level
        return replace(
            spec,
            model=self.model or spec.model,
            consistency=self.consistency or spec.consistency,
            max_staleness=spec.max_staleness if bound is None else bound,
            promises=(*spec.promises, *self.properties),
        )

    def refuse_unchecked(self, spec: RunSpec, resolved: Resolved, *, has_notes: bool) -> None:
        """Raise `UsageError` for a claim that the run can't be checked for."""
        refuse_unchecked(resolved, self.consistency, self.properties)
        if spec.omits_repeats and has_notes and not all(is_ours(type(each)) for each in resolved.promises):
            raise UsageError(
                "This run is long, so it has left out repeated notes, which a property of your own may need. "
                "Make a new run with the same --property."
            )
