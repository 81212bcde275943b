"""What a CI job must install for a campaign, and how long it runs."""

from __future__ import annotations

from pathlib import Path

from ...plugins import registry
from ...plugins.allowed_code import systems_come_from_a_file
from ...support.typed_json import load_text, parse_toml
from ..plan_reader import read_plan
from .needs import Needs, needs_of, needs_of_all


def is_plan(name: str) -> bool:
    """Return whether a command line argument is a campaign plan. A server may be a TOML file too."""
    path = Path(name)
    return path.suffix.lower() == ".toml" and "tests" in parse_toml(load_text(path, "The file"), path)


def needs_of_plan(path: Path) -> tuple[Needs, float]:
    """Return what all tests of a plan need, and its seconds: 0 if only a number of runs ends it.

    Raises:
        UsageError: the plan can't be carried out.
    """
    systems_come_from_a_file()
    plan, tests = read_plan(path)
    tested = {(test.system, test.on, test.settings, test.faults, test.plan) for test in tests}
    needs = needs_of_all([needs_of(registry.find("systems", each[0]), *each[1:]) for each in tested])
    return needs, 3600 * (plan.hours or 0)
