"""Whatever the source imports is declared, so that a plain installation has it."""

import ast
import re
import sys
import tomllib
from importlib.metadata import packages_distributions
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
ONLY_WITH = {
    "servers": ("harness/servers/", "harness/servers/running/adapters/"),
    "dask": ("harness/campaign/",),
    "solver": ("checkers/isolation/",),
}
"""Where the packages of each extra may be imported."""
BROUGHT_BY_THE_CALLER = {"pytest": ("harness/testing/",)}


def normal(name):
    return re.sub(r"[-_.]+", "-", re.match(r"[\w.-]+", name)[0]).lower()


def imports(path):
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            yield from (alias.name.partition(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and not node.level:
            yield node.module.partition(".")[0]


def declared_for(file):
    names = list(PROJECT["dependencies"])
    for extra, places in ONLY_WITH.items():
        names += PROJECT["optional-dependencies"][extra] if file.startswith(places) else []
    names += [name for name, places in BROUGHT_BY_THE_CALLER.items() if file.startswith(places)]
    return set(map(normal, names))


@pytest.mark.slow
def test_every_import_is_a_dependency_or_in_the_extra_of_its_part():
    providers = packages_distributions()
    # `compression` is part of Python 3.14, and `_typeshed` is read only by type checkers.
    ours = {"splitbrain", "compression", "_typeshed", *sys.stdlib_module_names}
    undeclared = {
        (file, module)
        for folder in ("harness", "checkers", "histories", "systems")
        for path in (ROOT / folder).rglob("*.py")
        for file in [path.relative_to(ROOT).as_posix()]
        for module in set(imports(path)) - ours
        if not declared_for(file) & set(map(normal, providers.get(module, [module])))
    }
    assert undeclared == set()
