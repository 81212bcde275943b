"""The pytest plugin: the fixture `simulator`, and its options. It is loaded whenever pytest starts.

So it imports nothing here but pytest, which is there already.

For the seeds, the command line overrides the call, and the call overrides the ini file. A call's `directory`
overrides both.
"""

from __future__ import annotations

import re
from argparse import ArgumentTypeError
from typing import TYPE_CHECKING, Any

import pytest

from .simulator import Simulator

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from splitbrain.systems.system import System

    from .deploying import Deployment

SEEDS = "splitbrain_seeds"
REPLAYS = "splitbrain_replays"


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("splitbrain", "simulation of distributed systems")
    group.addoption(
        "--splitbrain-seeds",
        type=_positive,
        metavar="N",
        help="How many seeds to run for each test that uses the fixture `simulator`.",
    )
    group.addoption(
        "--splitbrain-replays", metavar="DIR", help="Where replay files of failing simulations go."
    )
    parser.addini(SEEDS, "Default number of seeds for each test with `simulator`.", default="")
    parser.addini(
        REPLAYS, "Where replay files of failing simulations go, relative to the root directory.", default=""
    )


@pytest.fixture
def simulator(request: pytest.FixtureRequest, tmp_path: Path) -> Simulator:
    """Simulate systems: `simulator(MyNode)`. A failure leaves its replay file in the directory of replays."""
    config = request.config
    chosen = config.getoption("--splitbrain-replays") or config.getini(REPLAYS)
    directory = config.rootpath / chosen / _file_name(request.node.nodeid) if chosen else tmp_path
    usual = config.getini(SEEDS)
    try:
        return Simulator(
            config.getoption("--splitbrain-seeds"), _positive(usual) if usual else None, directory
        )
    except ArgumentTypeError as error:
        raise pytest.UsageError(f"{SEEDS} in the ini file: {error}") from error


@pytest.fixture
def deployer(tmp_path: Path) -> Callable[..., Deployment]:
    """Run systems on real processes: `deployer(MySystem)`. The run is kept in the test's own folder."""

    def deployer(tested: type[System] | str, **options: Any) -> Deployment:
        __tracebackhide__ = True
        from .deploying import deploy

        return deploy(tested, **{"directory": tmp_path, **options})

    return deployer


def _positive(text: str) -> int:
    if not text.isascii() or not text.isdecimal() or int(text) < 1:
        raise ArgumentTypeError(f"expected a number of at least 1, not {text!r}.")
    return int(text)


def _file_name(identifier: str) -> str:
    return re.sub(r"[^\w.-]+", "-", identifier).strip("-")
