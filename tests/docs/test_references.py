"""The generated references are complete and up to date."""

import importlib
import inspect
import json
import pkgutil
import subprocess
import sys

import pytest

import splitbrain
from docs import update
from docs.generate import api
from splitbrain.checkers import liveness
from splitbrain.judging import (
    administration,
    catching_up,
    closing,
    elections,
    invariants,
    log_growth,
    outage_context,
)
from splitbrain.judging.rules import judgement
from splitbrain.verdict import CHECKS

LISTED = list(api.MODULES)


def test_each_package_with_public_names_is_listed():
    packages = [f"splitbrain.{each.name}" for each in pkgutil.iter_modules(splitbrain.__path__) if each.ispkg]
    public = {name for name in packages if hasattr(importlib.import_module(name), "__all__")}
    assert {"splitbrain", "splitbrain.checkers.models", "splitbrain.testing", *public} <= set(LISTED)


@pytest.mark.parametrize("name", LISTED)
def test_each_public_name_exists_and_each_function_has_a_docstring(name):
    module = importlib.import_module(name)
    assert [
        each
        for each in module.__all__
        if inspect.isroutine(value := getattr(module, each)) and not value.__doc__
    ] == []


@pytest.mark.parametrize("name", LISTED)
def test_dir_shows_the_public_names(name):
    """`help` finds those that are imported on first use only this way."""
    module = importlib.import_module(name)
    assert set(module.__all__) <= set(dir(module))


@pytest.mark.costly
@pytest.mark.parametrize("folder", update.GENERATED, ids=lambda path: path.name)
def test_a_reference_is_up_to_date(folder):
    stored = {page.name: page.read_text(encoding="utf-8") for page in folder.iterdir()}
    # In a new process, since click keeps the help option of whichever context a command was first used in.
    program = f"import json, {(name := update.GENERATED[folder].__name__)}; print(json.dumps({name}.pages()))"
    generated = subprocess.check_output([sys.executable, "-c", program], cwd=update.DOCS.parent)
    assert json.loads(generated) == stored, "run: make docs PAGES=docs/reference"


def test_the_catalog_explains_each_check_that_the_judge_names():
    named = {
        *(administration.CHECK, catching_up.CHECK, elections.CHECK, log_growth.CHECK, invariants.CHECK),
        *(closing.CLOSING, judgement.CRASH_CHECK, liveness.CHECKER, *outage_context.CHECKS_OF_SERVICE),
    }
    assert named <= CHECKS.keys()
