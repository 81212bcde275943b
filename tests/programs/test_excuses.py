"""Each excuse is needed by a correct program, and has been tried on a broken one."""

import ast
import tomllib
from collections import Counter
from importlib import import_module

import pytest

from tests.programs.table import HERE, read_rows

EXCUSES = tomllib.loads((HERE / "excuses.toml").read_text(encoding="utf-8"))
SOURCE = HERE.parents[1] / "harness"


@pytest.mark.parametrize("name", EXCUSES)
def test_an_excuse_has_a_correct_program_and_a_broken_one(name):
    assert {row.is_correct for row in read_rows() if row.excuse == name} == {True, False}
    for place in EXCUSES[name]:
        module, _, attribute = place.partition(":")
        assert hasattr(import_module(f"splitbrain.{module}"), attribute), place


def test_the_table_names_no_other_excuse():
    assert {row.excuse for row in read_rows()} - {""} == EXCUSES.keys()


def test_a_broken_program_passes_only_if_its_verdict_names_the_doubt():
    passing = [row for row in read_rows() if row.excuse and not row.is_correct and row.verdict == "VALID"]
    assert [row.name for row in passing if not row.says] == []


def places_that_make_an_excuse():
    for file in SOURCE.rglob("*.py"):
        if "Excuse(" not in (text := file.read_text(encoding="utf-8")):
            continue
        module = ".".join(file.relative_to(SOURCE).with_suffix("").parts)
        for statement in ast.parse(text).body:
            for call in ast.walk(statement):
                if isinstance(call, ast.Call) and ast.unparse(call.func) == "Excuse":
                    name = statement.targets[0].id if isinstance(statement, ast.Assign) else statement.name
                    yield f"{module}:{name}"


def test_each_excuse_of_the_judge_is_listed():
    listed = Counter(place for places in EXCUSES.values() for place in places)
    assert Counter(places_that_make_an_excuse()) - listed == Counter()
