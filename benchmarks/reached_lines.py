"""Finds out which tests reach the line of each mutant, so that `mutants.py` runs only those.

A line is not credited to a test that reaches it only in another process, or through a cached result. That can
make a mutant survive which the test would kill, but never the other way round.
"""

from __future__ import annotations

import ast
import signal
import time
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import pytest

from splitbrain.search.mutate.mutants import rewritten

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator, Mapping, Sequence

    from splitbrain.search.mutate.mutants import Mutant

PROBE = "_note_reached"


class Reach(NamedTuple):
    """A test, its processor time, and the numbers of the mutants whose statement it executes."""

    test: str
    seconds: float
    mutants: list[int]


class RecordReach:
    """A pytest plugin that lists the `Reach` of each test, for a session inside `probes`."""

    def __init__(self) -> None:
        self.tests: list[Reach] = []
        self._reached: set[int] = set()

    @contextmanager
    def probes(self, mutants: Sequence[Mutant]) -> Iterator[None]:
        """Put a probe before the statement of each mutant. Tracing would slow all other code down too."""
        with ExitStack() as stack:
            for function in {mutant.function for mutant in mutants}:
                lines = {at: each.line for at, each in enumerate(mutants) if each.function is function}
                function.__globals__[PROBE] = self._reached.add
                stack.enter_context(rewritten(function, partial(_add_probes, lines)))
            yield

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        self._reached.clear()
        began = time.process_time()
        result = yield
        self.tests.append(Reach(item.nodeid, time.process_time() - began, sorted(self._reached)))
        return result


class OnlyTests:
    """A pytest plugin that runs only some tests, the quickest first, each for so many processor seconds."""

    def __init__(self, limits: Mapping[str, float]) -> None:
        self._limits = limits

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        chosen = (item for item in items if item.nodeid in self._limits)
        items[:] = sorted(chosen, key=lambda item: self._limits[item.nodeid])

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        signal.setitimer(signal.ITIMER_PROF, self._limits[nodeid])  # its signal ends the process


def _add_probes(lines: Mapping[int, int], tree: ast.Module) -> None:
    statements = [
        (statement, block)
        for node in ast.walk(tree)
        for _, block in ast.iter_fields(node)
        if isinstance(block, list)
        for statement in block
        if isinstance(statement, ast.stmt)
    ]
    for number, line in lines.items():
        around = (pair for pair in statements if pair[0].lineno <= line <= (pair[0].end_lineno or line))
        innermost, block = max(around, key=lambda pair: pair[0].lineno)
        probe = ast.Expr(ast.Call(ast.Name(PROBE, ast.Load()), [ast.Constant(number)], []))
        block.insert(block.index(innermost), ast.copy_location(probe, innermost))
