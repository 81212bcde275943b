"""What the verdict at one level says about other levels is what the verdicts at those levels say."""

import re

import pytest

from splitbrain.checkers.isolation.check import DIRTY_READ_LEVELS, check_isolation
from splitbrain.checkers.isolation.levels import LEVELS, implied, ruled_out
from splitbrain.checkers.models import ListAppend, RwRegister
from splitbrain.histories import build_history
from tests.checkers.isolation.small_transactions import lines_of, with_versions

KINDS = ("lists", "registers", "versions")


def disagreements(lines, model):
    history = build_history(lines, keyed="no")
    results = {level: check_isolation(history, model, consistency=level) for level in LEVELS}
    holding = {level for level, result in results.items() if result.valid is True}
    for level, result in results.items():
        if result.valid is not False:
            continue
        # An anomaly is named on the assumption that reads return committed writes.
        for anomaly in (each.evidence["anomaly"] for each in result.violations):
            if wrong := holding.intersection(ruled_out([anomaly])) - DIRTY_READ_LEVELS:
                yield f"{level} names {anomaly}, but {min(wrong)} holds"
        if stronger := [each for each in holding if level in implied(each)]:
            yield f"{level} fails, but {stronger[0]} holds"
        if "all weaker levels" in result.reason and holding & implied(level):
            yield f"{level} rules out all weaker levels, but {min(holding & implied(level))} holds"
        if (named := re.search(r"the weaker level ([\w-]+)", result.reason)) and named[1] not in holding:
            yield f"{level} says that {named[1]} holds"


@pytest.mark.costly
@pytest.mark.seeds(fixed=15, seconds=45)
@pytest.mark.parametrize("kind", KINDS)
def test_verdicts_at_different_levels_agree(kind, seeds):
    for seed in seeds:
        lines = lines_of(seed, lists=kind == "lists")
        lines = with_versions(lines, seed) if kind == "versions" else lines
        assert list(disagreements(lines, ListAppend if kind == "lists" else RwRegister)) == [], seed


def test_a_write_that_overwrites_a_version_it_did_not_read_is_no_write_cycle():
    first = [["r", "x", None], ["w", "x", 1]]
    second = [["w", "x", 2]]
    lines = [
        {"process": 0, "type": "invoke", "f": "txn", "value": first},
        {"process": 1, "type": "invoke", "f": "txn", "value": second},
        {"process": 1, "type": "ok", "f": "txn", "value": [[*second[0], {"version": 1}]]},
        {"process": 0, "type": "ok", "f": "txn", "value": [first[0], [*first[1], {"version": 2}]]},
    ]
    assert list(disagreements(lines, RwRegister)) == []
    assert check_isolation(build_history(lines), RwRegister).violations[0].evidence["anomaly"] == "G-single"
