"""The manual installs what exists, and from where it is."""

import re
import tomllib
from pathlib import Path

ROOT = Path(__file__).parents[2]


def test_every_extra_that_a_page_installs_exists():
    pages = "".join(page.read_text(encoding="utf-8") for page in (ROOT / "docs").rglob("*.md"))
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    assert (
        set() < set(re.findall(r"pip install '\.\[(\w+)\]'", pages)) <= set(project["optional-dependencies"])
    )


def test_no_page_installs_splitbrain_by_a_name_that_is_not_on_pypi():
    by_name = re.compile(r"""pip install ['"]?splitbrain(?!(\[[\w,]+\])? @ )""")
    pages = [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]
    assert [page.name for page in pages if by_name.search(page.read_text(encoding="utf-8"))] == []
