"""The pytest plugin: its options, and the fixtures `simulator` and `deployer`.

pytest loads this module whenever it starts, so the module imports almost nothing but pytest itself.

For the number of seeds, the command line overrides the test's argument, which overrides the ini file. A
test's own `seed`, list of `seeds` or `directory` overrides both the command line and the ini file.
"""

from __future__ import annotations

import re
import sys
import zlib
from argparse import ArgumentTypeError
from contextlib import suppress
from functools import partial
from importlib.machinery import PathFinder
from typing import TYPE_CHECKING

import pytest

from .session_defaults import Defaults, chosen_folder, using
from .simulator import Deployer, Simulator

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from importlib.machinery import ModuleSpec
    from pathlib import Path
    from types import ModuleType

SEEDS = "splitbrain_seeds"
REPLAYS = "splitbrain_replays"


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("splitbrain", "simulation of distributed systems")
    group.addoption(
        "--splitbrain-seeds",
        type=_number,
        metavar="N",
        help="How many seeds to run for each test that uses the fixture `simulator`.",
    )
    group.addoption(
        "--splitbrain-seed",
        type=partial(_number, least=0),
        default=0,
        metavar="N",
        help="The first seed of each test that names none (default: 0).",
    )
    group.addoption("--splitbrain-replays", metavar="DIR", help="Where the files of all failures go.")
    parser.addini(SEEDS, "Default number of seeds for each test with `simulator`.", default="")
    parser.addini(REPLAYS, "Where the files of all failures go, relative to the root directory.", default="")


class _WithoutRewriting:
    """An import hook that keeps pytest from rewriting the assertions in splitbrain's own modules.

    pytest rewrites every package of a distribution that has a plugin, and has no option against that. For our
    hundreds of modules it would take seconds in each new environment. This hook finds them before pytest's.
    """

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        return PathFinder.find_spec(name, path, target) if name.startswith("splitbrain.") else None

    def uninstall(self) -> None:
        with suppress(ValueError):
            sys.meta_path.remove(self)


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    places = [at for at, finder in enumerate(sys.meta_path) if type(finder).__module__.startswith("_pytest.")]
    if places:
        finder = _WithoutRewriting()
        sys.meta_path.insert(places[0], finder)
        early_config.add_cleanup(finder.uninstall)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    """Apply the command line's seed and replay folder during a test, whether or not it uses a fixture."""
    config = item.config
    folder = config.getoption("--splitbrain-replays") or config.getini(REPLAYS)
    directory = config.rootpath / folder / _file_name(item.nodeid) if folder else None
    with using(Defaults(config.getoption("--splitbrain-seed"), directory)):
        yield


@pytest.fixture
def simulator(request: pytest.FixtureRequest, tmp_path: Path) -> Simulator:
    """Simulate systems: `simulator(MyNode)`. It obeys `--splitbrain-seeds`."""
    config = request.config
    try:
        usual = _number(config.getini(SEEDS)) if config.getini(SEEDS) else None
    except ArgumentTypeError as error:
        raise pytest.UsageError(f"{SEEDS} in the ini file: {error}") from error
    return Simulator(config.getoption("--splitbrain-seeds"), usual, chosen_folder(None) or tmp_path)


@pytest.fixture
def deployer(tmp_path: Path) -> Deployer:
    """Run systems on real processes: `deployer(MySystem)`. The run is kept in the test's own folder."""
    return Deployer(chosen_folder(None) or tmp_path)


def _number(text: str, least: int = 1) -> int:
    if not text.isascii() or not text.isdecimal() or int(text) < least:
        raise ArgumentTypeError(f"expected a number of at least {least}, not {text!r}.")
    return int(text)


def _file_name(identifier: str) -> str:
    """Return a name for a test's folder that any file system takes. A long one ends in a hash."""
    name = re.sub(r"[^\w.-]+", "-", identifier).strip("-")
    if len(name.encode()) <= 200:
        return name
    return f"{name[:48]}-{zlib.crc32(identifier.encode()):08x}"
