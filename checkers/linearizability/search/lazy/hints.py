"""Guesses from later results when a call took effect, without knowing the model. Compiled as a whole.

A queue that hands out job 7 before job 8 shows in which order the two went in, and that job 7 went in even
if its call timed out. A stack shows the opposite order, and a cache none, so the history is asked which
holds. A wrong guess costs time, and never changes a verdict.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import Any

from .graph import Graph  # noqa: TC001 - the compiler takes the type from it

MAX_NAMING_CALLS = 8
"""A number or text that at most this many calls have as an argument tells which call a result comes from."""
QUEUE, STACK, NEITHER = 1, -1, 0
COMPARED_CALLS, MAJORITY = 8, 9
"""Each call is compared with that many before it. A discipline needs nine pairs for each one against it."""
STAGES_PER_BLOCK = 32
MAX_AWAITED_BLOCKS = 256
"""A timeout that shows only later than this is not awaited from its start, since that would be quadratic."""


def atoms(value: Any, found: list[int | str]) -> list[int | str]:
    """Append the whole numbers and the texts within a value to `found`, and return that."""
    kind = type(value)
    if kind is int or kind is str:
        found.append(value)
    elif kind is list or kind is tuple or kind is dict:
        for part in value.values() if kind is dict else value:
            atoms(part, found)
    return found


class Hints:
    """For each call, the first later result that has a rare number or text of its argument."""

    def __init__(self, graph: Graph) -> None:
        calls = graph.calls
        ends = [calls.returns[call] for call in graph.by_return]
        self.shown: dict[int, int] = {}
        """By call, the stage in which the call that shows its argument returns."""
        self.asked_for: dict[int, int] = {}
        """By call, the stage in which that call begins."""
        self.naming: set[int] = set()
        """The calls that have a number or a text in their argument."""
        self._read_results(graph, ends)
        self.discipline = self._discipline(graph)
        """`QUEUE`, `STACK` or `NEITHER`: in which order the results show the calls."""
        self._awaited: dict[int, list[tuple[int, int]]] = {}
        functions: dict[str, list[int]] = {}
        self.equal_before: list[int] = []
        """By timeout, the number of the last one of its kind before it, or -1."""
        latest: dict[int, int] = {}
        for number, call in enumerate(graph.timeouts):
            self.equal_before.append(latest.get(calls.kinds[call], -1))
            latest[calls.kinds[call]] = number
            functions.setdefault(graph.described[calls.kinds[call]].f, []).append(number)
            shown = self.shown.get(call, -1)
            last = shown // STAGES_PER_BLOCK
            first = max(bisect_left(ends, calls.invokes[call]) // STAGES_PER_BLOCK, last - MAX_AWAITED_BLOCKS)
            for block in range(first, last + 1):
                self._awaited.setdefault(block, []).append((shown, number))
        self.timeouts_by_function: list[list[int]] = list(functions.values())

    def _read_results(self, graph: Graph, ends: list[int]) -> None:
        calls = graph.calls
        naming: dict[int | str, list[int]] = {}
        for call, kind in enumerate(calls.kinds):
            for atom in atoms(graph.described[kind].value, []):
                naming.setdefault(atom, []).append(call)
                self.naming.add(call)
        for stage, call in enumerate(graph.by_return):
            described = graph.described[calls.kinds[call]]
            if described.result == described.value:  # an echo shows nothing
                continue
            for atom in atoms(described.result, []):
                named = naming.get(atom, ())
                for other in named if len(named) <= MAX_NAMING_CALLS else ():
                    if other != call and other not in self.shown and calls.invokes[other] < ends[stage]:
                        self.shown[other] = stage
                        self.asked_for[other] = bisect_left(ends, calls.invokes[call])

    def _discipline(self, graph: Graph) -> int:
        """Count in which order two calls show, if one followed the other and neither had shown by then."""
        in_order = reversed_order = 0
        earlier: list[int] = []
        for stage, call in enumerate(graph.by_return):
            if self.asked_for.get(call, 0) > stage:
                for other in earlier[-COMPARED_CALLS:]:
                    if (
                        graph.calls.returns[other] < graph.calls.invokes[call]
                        and self.asked_for[other] > stage
                    ):
                        in_order += self.shown[other] < self.asked_for[call]
                        reversed_order += self.shown[call] < self.asked_for[other]
                earlier.append(call)
        if in_order >= MAJORITY * (reversed_order + 1):
            return QUEUE
        return STACK if reversed_order >= MAJORITY * (in_order + 1) else NEITHER

    def awaited(self, stage: int) -> list[tuple[int, int]]:
        """Return the timeouts that have begun around a stage and show later: when, and their numbers."""
        return self._awaited.get(stage // STAGES_PER_BLOCK, [])
