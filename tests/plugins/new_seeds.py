"""The fixture `seeds`: fixed seeds for every push, and new ones at night, for as long as a test's time lasts.

    @pytest.mark.seeds(fixed=100, seconds=30)
    def test_it_agrees_with_the_oracle(seeds):
        for seed in seeds:
            ...

This makes two tests. `[fixed]` gets the seeds 0 to 99. `[new]` is a nightly test. Its first seed follows from
the date, so that each night tries other cases, and it gets seeds for 30 s. The mark's arguments:

    fixed     how many fixed seeds there are. Without it, there is only the nightly test
    seconds   the time at night, which all cases of a parametrized function share
    least     how many new seeds a case gets even if its time is over, for a test that asserts what its cases
              have covered. By default as many as `fixed`, or else one
    step      the distance between two new seeds, for a test that makes a range of seeds out of each

After its loop, a test finds the number of seeds that it got in `seeds.count`.
"""

import shlex
import time
from collections import Counter
from datetime import UTC, date, datetime
from zlib import crc32

import pytest

FIXED, NEW = "fixed", "new"
FIRST_NEW_SEED, NEW_SEEDS = 10**7, 10**9
"""New seeds lie above all fixed ones, and stay within 31 bits."""
CASES = pytest.StashKey[Counter]()


class Seeds:
    """At least `least` seeds, and more until `seconds` have passed. One loop uses them up."""

    def __init__(self, first, least, seconds=0.0, step=1):
        self.first = self.last = first
        self.count = 0
        self._least, self._seconds, self._step = least, seconds, step

    def __iter__(self):
        assert not self.count, "a test has one loop over its seeds, so make that the outer loop"
        deadline = time.monotonic() + self._seconds
        while self.count < self._least or time.monotonic() < deadline:
            self.last = self.first + self.count * self._step
            self.count += 1
            yield self.last


def pytest_addoption(parser):
    parser.addoption(
        "--date", type=date.fromisoformat, help="the date of the night, which chooses new seeds and turns"
    )
    parser.addoption("--first-seed", type=int, help="begin loops over new seeds here, whatever the date")


def pytest_configure(config):
    config.addinivalue_line("markers", "seeds(fixed, seconds, least, step): see tests/plugins/new_seeds.py")


def date_of_night(config):
    return config.getoption("--date") or datetime.now(UTC).date()


def draws_new_seeds(item):
    return item.get_closest_marker("seeds") is not None and item.callspec.params["seeds"] == NEW


def function_of(item):
    return item.nodeid.partition("[")[0]


@pytest.hookimpl(trylast=True)  # the kind of seeds comes last in a test's name
def pytest_generate_tests(metafunc):
    if mark := metafunc.definition.get_closest_marker("seeds"):
        kinds = [FIXED] if "fixed" in mark.kwargs else []
        metafunc.parametrize("seeds", [*kinds, pytest.param(NEW, marks=pytest.mark.nightly)], indirect=True)


def pytest_itemcollected(item):
    if draws_new_seeds(item):
        item.config.stash.setdefault(CASES, Counter())[function_of(item)] += 1


@pytest.fixture
def seeds(request):
    config, given = request.config, request.node.get_closest_marker("seeds").kwargs
    if request.param == FIXED:
        return Seeds(0, given["fixed"])
    first = config.getoption("--first-seed")
    if first is None:
        first = FIRST_NEW_SEED + crc32(date_of_night(config).isoformat().encode()) % NEW_SEEDS
    seconds = given["seconds"] / config.stash[CASES][function_of(request.node)]
    return Seeds(first, given.get("least", given.get("fixed", 1)), seconds, given.get("step", 1))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    drawn = getattr(item, "funcargs", {}).get("seeds")
    if report.failed and report.when == "call" and draws_new_seeds(item):
        command = f".venv/bin/pytest {shlex.quote(item.nodeid)} --first-seed"
        advice = (
            f"The last seed was {drawn.last}. To repeat the test from there:\n"
            f"    {command} {drawn.last}\n"
            f"If it failed only after its loop, begin with {drawn.first}."
        )
        report.sections.append(("new seeds", advice))
    return report
