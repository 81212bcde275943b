"""The steps of a scenario on real processes, as `run.json` keeps them for a replay.

A real run doesn't repeat its timing, so a step has no time of its own. It says what had happened before it,
as milestones: "operation 3 ended", "kill-1 began" or "kill-1 ended". Operations count from 0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeAlias

from msgspec import Struct
from msgspec.structs import replace

from ..support.typed_json import Count, Seconds

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable


class _Step(
    Struct, frozen=True, kw_only=True, omit_defaults=True, forbid_unknown_fields=True, tag_field="step"
):
    """The fields that all steps of a scenario share. Times are in nanoseconds."""

    gap: Count = 0
    """The time since the previous step."""
    after: tuple[str, ...] = ()
    """The events since the previous step that a replay waits for, such as "operation 3 ended"."""
    rest: Count = 0
    """The time between the last of the events in `after` and this step."""


class InvokeStep(_Step, frozen=True, kw_only=True, tag="invoke"):
    """A test's step that invokes an operation. If `nodes` is not empty, its client uses only those."""

    f: str
    key: Any = None
    value: Any = None
    nodes: tuple[str, ...] = ()
    must_succeed: bool = False
    """Whether the test went on only because it succeeded."""
    result_of: Count | None = None
    """The number of the earlier operation whose result is this one's `value`, such as the ID of a lease.

    A replay uses the result that it gets itself.
    """


class BeginStep(_Step, frozen=True, kw_only=True, tag="begin"):
    """A test's step that begins the fault with this `id`, or arms its trigger.

    Without `seconds`, a later step ends the fault.
    """

    id: str
    seconds: Seconds | None = None


class EndStep(_Step, frozen=True, kw_only=True, tag="end"):
    """A test's step that ends the faults with these `ids`."""

    ids: tuple[str, ...]


class LeaderStep(_Step, frozen=True, kw_only=True, tag="leader"):
    """The test has waited for a leader of some `kind` among some nodes, and has `found` one."""

    kind: str
    among: tuple[str, ...]
    found: str


class LastStep(_Step, frozen=True, kw_only=True, tag="finish"):
    """The last step of a scenario, which marks the end of the test's block of code."""


Step: TypeAlias = InvokeStep | BeginStep | EndStep | LeaderStep | LastStep


def without_faults(steps: Iterable[Step], ids: Collection[str]) -> tuple[Step, ...]:
    """Return a scenario's steps without the faults that have these `ids`, and without the waits for them."""
    kept: list[Step] = []
    awaited: tuple[str, ...] = ()
    for step in steps:
        awaited += tuple(event for event in step.after if event.rpartition(" ")[0] not in ids)
        if isinstance(step, BeginStep) and step.id in ids:
            continue
        if isinstance(step, EndStep):
            kept.append(replace(step, after=awaited, ids=tuple(name for name in step.ids if name not in ids)))
        else:
            kept.append(replace(step, after=awaited))
        awaited = ()
    return tuple(kept)
