"""python benchmarks/mutants.py [AREA...] [--sample N] [--seed S]: the mutants that the checkers' tests kill.

The mutants are those of `splitbrain mutate`: a comparison is moved by one, a condition is taken to be true or
false, or a reset is dropped. Each is put into effect in a process of its own, which runs those tests of its
area that every push runs, with uncompiled kernels. No file is changed.

A survivor is printed with its place. If it changes a verdict or a proof, find a small history that shows
this, and add it to the area's `hard_cases.jsonl`. Many only change the speed, or nothing.
"""

from __future__ import annotations

import argparse
import inspect
import os
import re
import signal
import sys
import time
import traceback
from contextlib import nullcontext
from importlib import import_module
from itertools import takewhile
from pathlib import Path
from pkgutil import walk_packages
from random import Random
from tempfile import TemporaryFile
from typing import IO, TYPE_CHECKING, NamedTuple

import pytest

from splitbrain.kernels.runtime import uncompiled
from splitbrain.mutate.mutants import Mutant, mutants_in

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import FunctionType

TESTS = Path(__file__).parents[1] / "tests" / "checkers"
NEEDS_COMPILING = re.compile("compiled|greedy_search_finds_most")
"""The tests that compare compiled code with its source, or that take minutes without it."""
SLOWDOWN = 3
"""A mutant counts as killed if its tests take so many times the processor time of the unchanged code."""


class Area(NamedTuple):
    """A package of `splitbrain.checkers`, and its tests, those that kill soonest first."""

    package: str
    tests: tuple[str, ...]


AREAS = {
    "fast": Area(
        "linearizability.fast",
        (
            "linearizability/fast/test_hard_cases.py",
            "linearizability/search/test_hard_cases.py",
            "oracles/test_stored_cases.py",
            "linearizability/fast",
            "differential",
        ),
    ),
    "search": Area(
        "linearizability.search",
        ("linearizability/search/test_hard_cases.py", "linearizability/search", "differential"),
    ),
    "isolation": Area("isolation", ("isolation/test_hard_cases.py", "isolation")),
    "verifier": Area(
        "verifier",
        (
            "verifier/test_relaxation_conditions.py",
            "verifier",
            # The tests of each checker also have the verifier confirm its certificates.
            "protocols",
            "oracles",
            "differential/test_windows.py",
            "isolation",
        ),
    ),
}


class WithoutCompiledCode:
    """Leaves out the tests that need compiled code. `-k` would also match the names of whole files."""

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        items[:] = [item for item in items if not NEEDS_COMPILING.search(item.name.partition("[")[0])]


def functions_of(area: Area) -> Iterator[FunctionType]:
    """Yield the functions and methods that the modules of an area define."""
    package = import_module(f"splitbrain.checkers.{area.package}")
    for found in walk_packages(package.__path__, f"{package.__name__}."):
        module = import_module(found.name)
        classes = [each for each in vars(module).values() if isinstance(each, type)]
        for owner in (module, *classes):
            for value in vars(owner).values():
                function = inspect.unwrap(value) if inspect.isfunction(value) else None
                if inspect.isfunction(function) and function.__code__.co_filename == module.__file__:
                    yield function


def passes(area: Area, mutant: Mutant | None, limit: float, output: IO[str]) -> tuple[bool, float]:
    """Return whether the tests pass within `limit` processor seconds, unless that is 0, and their time."""
    child = os.fork()
    if child == 0:
        code = 1
        try:
            signal.setitimer(signal.ITIMER_PROF, limit)  # its signal ends the process
            for stream in (sys.stdout, sys.stderr):
                os.dup2(output.fileno(), stream.fileno())
            os.environ.pop("SPLITBRAIN_REQUIRE", None)  # some tests skip without compiled code
            options = ["-x", "-p", "no:cacheprovider", "-m", "every_push or not (slow or nightly)"]
            options += ["-W", "ignore::pytest.PytestAssertRewriteWarning"]  # splitbrain is imported already
            # Compiled code would run in place of the mutant.
            with uncompiled(), nullcontext() if mutant is None else mutant.applied():
                code = pytest.main(
                    [*options, *(str(TESTS / each) for each in area.tests)], [WithoutCompiledCode()]
                )
        except Exception:  # noqa: BLE001 - the child must not return into its parent's loop
            traceback.print_exc()
        finally:
            sys.stdout.flush()
            os._exit(code)
    _, status, usage = os.wait4(child, 0)
    return status == 0, usage.ru_utime + usage.ru_stime


def rank(mutant: Mutant, seed: int) -> float:
    """Return a mutant's place in the draw. It depends on no other function, so commits can be compared."""
    return Random(f"{seed} {mutant.function.__module__} {mutant.method} {mutant.number}").random()


def measure(name: str, sample: int, seed: int, minutes: float) -> None:
    area, deadline = AREAS[name], time.monotonic() + 60 * minutes
    mutants = mutants_in(set(functions_of(area)))
    drawn = sorted(mutants, key=lambda each: rank(each, seed))[:sample]
    killed = tried = 0
    with TemporaryFile("w+") as output:
        is_sound, seconds = passes(area, None, 0, output)
        if not is_sound:
            output.seek(0)
            raise RuntimeError(f"the tests of {name} fail without a mutant:\n{output.read()}")
        for mutant in takewhile(lambda _: time.monotonic() < deadline, drawn):
            tried += 1
            if passes(area, mutant, SLOWDOWN * seconds, output)[0]:
                print(f"survived: {Path(mutant.file).name}:{mutant.line} {mutant.description}", flush=True)
            else:
                killed += 1
    print(f"{name}: {killed} of {tried} killed, drawn from {len(mutants):,} with seed {seed}", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("areas", nargs="*", metavar="AREA", help=f"any of {', '.join(AREAS)}; all by default")
    parser.add_argument("--sample", type=int, default=100, help="mutants for each area")
    parser.add_argument("--seed", type=int, default=int(time.time()) // 86_400, help="another one each day")
    parser.add_argument("--minutes", type=float, default=18, help="then an area begins no further mutant")
    arguments = parser.parse_args()
    if unknown := set(arguments.areas) - AREAS.keys():
        parser.error(f"there is no area {min(unknown)}")
    for each in arguments.areas or AREAS:
        measure(each, arguments.sample, arguments.seed, arguments.minutes)
