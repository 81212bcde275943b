"""Chooses the tests of a push and of a night, and lets a run that was stopped go on where it ended.

Dear tests take turns. A push runs one in `PUSHES` of the slow tests, chosen by its commit. A night runs all
slow tests and all loops over new seeds, and one in `NIGHTS` of the other nightly tests, chosen by its date.
"""

from collections import Counter
from pathlib import Path
from random import Random
from textwrap import indent
from zlib import crc32

import pytest
from new_seeds import date_of_night, draws_new_seeds, function_of

PUSHES, NIGHTS = 64, 14


def pytest_addoption(parser):
    parser.addoption("--push", metavar="COMMIT", help="of the slow tests, run only this commit's sample")
    parser.addoption("--take-turns", action="store_true", help="of the nightly tests, run only tonight's")
    parser.addoption("--record-passed", type=Path, metavar="FILE", help="add each test that passes to it")
    parser.addoption("--results", type=Path, metavar="FILE", help="add each test's outcome and time to it")
    parser.addoption("--leave-out", type=Path, metavar="FILE", help="deselect the tests that it lists")
    parser.addoption("--shuffle", type=int, metavar="SEED", help="run files and their tests in random order")


class PassedTests:
    """Lists each test as soon as it has passed, so that a run that is killed can be resumed."""

    def __init__(self, path):
        self._path, self._called = path, set()

    def pytest_runtest_logreport(self, report):
        if report.passed and report.when == "call":
            self._called.add(report.nodeid)
        elif report.passed and report.when == "teardown" and report.nodeid in self._called:
            with self._path.open("a") as file:
                file.write(f"{report.nodeid}\n")


class Results:
    """Writes down each test's time, and each failure as it happens, so that nobody waits for the end."""

    def __init__(self, path):
        self._path, self._seconds = path, Counter()

    def pytest_runtest_logreport(self, report):
        self._seconds[report.nodeid] += report.duration
        with self._path.open("a") as file:
            if report.failed:
                seeds = [text for title, text in report.sections if title == "new seeds"]
                told = "\n".join([report.longreprtext, *seeds])
                file.write(f"FAILED {report.nodeid}\n{indent(told, '    ')}\n")
            if report.when == "teardown":
                file.write(f"{self._seconds.pop(report.nodeid):.1f} s {report.nodeid}\n")


def pytest_configure(config):
    if hasattr(config, "workerinput"):
        return
    if record := config.getoption("--record-passed"):
        config.pluginmanager.register(PassedTests(record))
    if results := config.getoption("--results"):
        config.pluginmanager.register(Results(results))


def _out_of_turn(items, mark, turn, turns):
    """Yield the IDs of the tests with a mark whose turn it is not.

    The cases of a function cost about the same, so they are dealt out one by one. The function's name chooses
    the first turn, so no test changes its turn when other functions come or go.
    """
    dealt = Counter()
    for item in items:
        if item.get_closest_marker(mark) and not (
            item.get_closest_marker("every_push") or draws_new_seeds(item)
        ):
            function = function_of(item)
            dealt[function] += 1
            if (crc32(function.encode()) + dealt[function] - turn) % turns:
                yield item.nodeid


@pytest.hookimpl(tryfirst=True)  # a test's turn must not depend on what -m and -k select
def pytest_collection_modifyitems(config, items):
    left_out = set()
    if commit := config.getoption("--push"):
        left_out.update(_out_of_turn(items, "slow", int(commit[:7], 16), PUSHES))
    if config.getoption("--take-turns"):
        left_out.update(_out_of_turn(items, "nightly", date_of_night(config).toordinal(), NIGHTS))
    if record := config.getoption("--leave-out"):
        left_out.update(record.read_text().split("\n"))
    if left_out:
        config.hook.pytest_deselected(items=[item for item in items if item.nodeid in left_out])
        items[:] = [item for item in items if item.nodeid not in left_out]
    seed = config.getoption("--shuffle")
    if seed is None:
        # The tests that mostly wait come first, so that others compute meanwhile (one worker gets them).
        items.sort(key=lambda item: item.get_closest_marker("cluster") is None)
    else:
        # A file's tests stay together, since they share fixtures.
        Random(seed).shuffle(items)
        items.sort(key=lambda item: Random(f"{seed} {item.location[0]}").random())
