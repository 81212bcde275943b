"""Regenerates the parts of the manual that the product writes.

    python docs/update.py [PAGE...]

Without arguments it updates all of them, in a few minutes. That needs etcd, Redis, Valkey and Chromium.

    docs/commands.md, docs/api.md   the lists of subcommands and of public names
    docs/tutorial/*.md, README.md   the output of each `console` block, and each picture after a comment
                                    `<!-- picture of FILE -->`; a page's commands share one empty folder
"""

from __future__ import annotations

import importlib
import inspect
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from splitbrain.cli.help import TASKS

DOCS = Path(__file__).resolve().parent
ROOT = DOCS.parent
PART = re.compile(
    r"(?:<!-- save as (?P<file>\S+) -->\n)?```(?P<language>\w+)\n(?P<text>.*?)```"
    r"|<!-- picture of (?P<source>\S+)(?: after (?P<commands>[^\n]+))? -->\n!\[[^]]*\]\((?P<picture>[^)]+)\)",
    re.DOTALL,
)
MODULE_SECTION = re.compile(r"^(## [^\n]*: `([\w.]+)`)\n.*?(?=^## |\Z)", re.MULTILINE | re.DOTALL)


def type_in(command: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Run a shell command as a reader would, in a terminal 100 columns wide.

    It uses the folder's `.venv` if there is one, and else this virtual environment.
    """
    own = folder / ".venv"
    programs = Path(own if own.is_dir() else sys.prefix, "bin")
    environment = os.environ | {
        "PATH": f"{programs}:{os.environ['PATH']}",
        "XDG_STATE_HOME": str(folder / "state"),
        "COLUMNS": "100",
        "CLONE": str(ROOT),
    }
    return subprocess.run(  # noqa: S602  the manual's own commands
        command, shell=True, capture_output=True, text=True, check=False, cwd=folder, env=environment
    )


def steps(block: str) -> list[tuple[str, str]]:
    """Return each command of a `console` block with the output that it shows."""
    parts = (each.partition("\n") for each in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:])
    return [(command, shown) for command, _, shown in parts]


def with_output(page: Path) -> str:
    """Run a page's commands and take its pictures; return the page with the new output."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)

        def update(part: re.Match[str]) -> str:
            if part["file"]:
                (folder / part["file"]).write_text(part["text"])
            elif part["picture"]:
                type_in(part["commands"] or "true", folder)
                take_picture(next(folder.glob(part["source"])), page.parent / part["picture"])
            elif part["language"] == "console":
                shown = [f"$ {each}\n{type_in(each, folder).stdout}" for each, _ in steps(part["text"])]
                return f"```console\n{''.join(shown).replace(f'{folder}/', '')}```"
            return part[0]

        return PART.sub(update, page.read_text())


def take_picture(source: Path, picture: Path) -> None:
    """Copy an SVG file, or photograph a report from its top to the end of the overview."""
    picture.parent.mkdir(exist_ok=True)
    if source.suffix == ".svg":
        shutil.copyfile(source, picture)
        return
    from playwright.sync_api import sync_playwright  # noqa: PLC0415  only pictures need it

    with sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=shutil.which("chromium"), args=["--no-sandbox"])
        tab = browser.new_page(viewport={"width": 1200, "height": 1000})
        tab.goto(source.as_uri())
        tab.wait_for_selector("html[data-opened]", state="attached")
        bottom = tab.locator("#chart-legend").evaluate("legend => legend.getBoundingClientRect().bottom")
        tab.screenshot(path=picture, clip={"x": 0, "y": 0, "width": 1200, "height": bottom + 2})


def with_commands(page: Path) -> str:
    """Return the page of subcommands, with a table for each task."""
    sections = [page.read_text().partition("\n## ")[0]]
    for task, verbs in TASKS.items():
        rows = [
            f"| `splitbrain {f'{name} {verb.example}'.strip()}` | {verb.summary} |\n"
            for name, verb in verbs.items()
        ]
        sections.append(f"## {task}\n\n| example | |\n|---|---|\n{''.join(rows)}")
    return "\n".join(sections)


def with_names(page: Path) -> str:
    """Return the page of the API, with each module's public names linked to their source."""

    def update(section: re.Match[str]) -> str:
        module = importlib.import_module(section[2])
        links = [_link(name, getattr(module, name)) for name in sorted(module.__all__, key=str.lower)]
        return f"{section[1]}\n\n" + ",\n".join(links) + "\n\n"

    return MODULE_SECTION.sub(update, page.read_text()).rstrip() + "\n"


def _link(name: str, value: object) -> str:
    home = inspect.getmodule(value) if inspect.isclass(value) or inspect.isroutine(value) else None
    if home is None or not home.__name__.startswith("splitbrain"):
        return f"`{name}`"
    top, *rest = home.__name__.split(".")[1:]
    path = ROOT.joinpath(*([] if (ROOT / top).is_dir() and top != "harness" else ["harness"]), top, *rest)
    file = path / "__init__.py" if path.is_dir() else path.with_suffix(".py")
    return f"[`{name}`](../{file.relative_to(ROOT)})"


LISTS = {DOCS / "commands.md": with_commands, DOCS / "api.md": with_names}

if __name__ == "__main__":
    every = [*LISTS, ROOT / "README.md", *sorted(DOCS.glob("tutorial/[1-9]-*.md"))]
    for each in [Path(argument).resolve() for argument in sys.argv[1:]] or every:
        each.write_text(LISTS.get(each, with_output)(each))
