"""docs/api.md lists every public name."""

import importlib
import inspect
import pkgutil
import re
import runpy
import subprocess
import sys
from pathlib import Path

import pytest

import splitbrain

DOCS = Path(__file__).parents[2] / "docs"
LISTED = re.findall(r"^## .*: `(\S+)`$", (DOCS / "api.md").read_text(), re.MULTILINE)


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
    """Autodoc finds those that are imported on first use only this way."""
    module = importlib.import_module(name)
    assert set(module.__all__) <= set(dir(module))


@pytest.mark.parametrize("page", ["api.md", "commands.md"])
def test_a_generated_list_is_up_to_date(page):
    generate = runpy.run_path(str(DOCS / "update.py"))["LISTS"][DOCS.resolve() / page]
    assert generate(DOCS / page) == (DOCS / page).read_text(), f"run: python docs/update.py docs/{page}"


@pytest.mark.nightly
def test_the_built_page_shows_each_public_name(tmp_path):
    pytest.importorskip("sphinx", reason="the extra `docs` is not installed")
    (tmp_path / "index.md").write_text((DOCS / "api.md").read_text())
    build = [
        sys.executable,
        "-m",
        "sphinx",
        "-q",
        "-W",
        "-Dsuppress_warnings=docutils,ref.python,myst.xref_missing",  # as conf.py, and links to other pages
        "-c",
        DOCS,
        "-b",
        "html",
        tmp_path,
        tmp_path / "site",
    ]
    subprocess.run(build, check=True)
    page = re.sub("<[^>]+>", "", (tmp_path / "site" / "index.html").read_text())
    names = [f"{name}.{each}" for name in LISTED for each in importlib.import_module(name).__all__]
    assert [name for name in names if name not in page] == []
