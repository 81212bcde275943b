"""What `run --dry-run` prints: the faults of a plan, and how long the run will take."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ..runner.pacing import groups_of
from .text import plural, printable, render_table, terminal_width, wrap

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..faults.plan import Plan, PlannedFault
    from ..runner.expected_time import ExpectedTime

MAX_ROWS = 60


def render_planned_run(title: str, plan: Plan, time: ExpectedTime) -> str:
    """Return a table of a plan's scenes below its `title`, and some sentences on its time."""
    groups = groups_of(plan.faults)
    rows = [_row(group) for group in groups[:MAX_ROWS]]
    table = [render_table(rows, list(rows[0])), ""] if rows else []
    more = len(groups) - len(rows)
    sentences = [
        *([f"{plural(more, 'more scene')} follow, which --json lists."] if more else []),
        *_on_basics(plan),
        f"The run usually takes {time.usual:,.0f} s, and up to {time.longest:,.0f} s if the system is late.",
        "Starting the nodes and checking the history come on top. Nothing was run.",
    ]
    return "\n".join([printable(title), "", *table, *wrap(" ".join(sentences), terminal_width())])


def _row(group: Sequence[PlannedFault]) -> dict[str, str]:
    first = group[0]
    return {
        "from": f"{first.instant:.1f} s",
        "to": f"{max(fault.planned_end for fault in group):.1f} s",
        "scene": (first.scene[1] if first.scene else "") + " *" * bool(first.basic),
        "faults": ", ".join(dict.fromkeys(map(_in_words, group))),
    }


def _in_words(fault: PlannedFault) -> str:
    name = fault.fault.rpartition(":")[2]
    target = " and ".join(fault.target) if isinstance(fault.target, tuple) else fault.target
    where = None if fault.when else target or fault.parameters.get("shape")
    return f"{name} ({where})" if where else name


def _on_basics(plan: Plan) -> Iterator[str]:
    if any(fault.basic for fault in plan.faults):
        yield "A pass needs the scenes with a *."
    if plan.limit:
        yield "The run waits for service after each scene, so there may be no time for the last ones."
    if plan.basics_left_out:
        yield f"The time is too short for {listed([f'a {name}' for name in plan.basics_left_out])}."
