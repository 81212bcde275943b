"""Runs the commands that a page of the manual shows, and puts their output into the page.

The commands of a page share one empty folder, in which `docs` and `histories` lead to those of the clone. A
comment on the line before a block says what to do with it:

    <!-- save as FILE -->       write the block to that file
    <!-- from PATH -->          the block is an excerpt of that file of the clone; a test compares them
    <!-- show 1-2 -->           of each output, show only these paragraphs; the others become `...`
    <!-- real -->               the output varies, because real processes run
    <!-- needs "WORDS" -->      the page's text explains these words of the output, so they have to be there
    <!-- picture of FILE -->    the image that follows is that SVG file or report; `after COMMAND` may follow

`show`, `real` and `needs` apply to `console` blocks, and can be joined by commas. A block that is not `real`
has to print the same every time, apart from the date in the name of a run.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COLUMNS = 80
"""The site has room for this many."""
PART = re.compile(
    r"(?:<!-- (?P<comment>[^\n]*) -->\n)?```(?P<language>\w+)\n(?P<text>.*?)```"
    r"|<!-- picture of (?P<source>\S+)(?: after (?P<commands>[^\n]+))? -->\n!\[[^]]*\]\((?P<picture>[^)]+)\)",
    re.DOTALL,
)
DATE = re.compile(r"\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d")
SHOWN_DATE = "2026-12-31T09-30-00"
VERDICTS = ("VALID", "INVALID", "UNKNOWN", "HOLDS")


class StalePageError(Exception):
    """An output has changed so much that the text around it has to change too."""


def prepare(folder: Path) -> None:
    """Make an empty folder ready for the commands of a page."""
    for name in ("docs", "histories"):
        (folder / name).symlink_to(ROOT / name)


def type_in(command: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Run a shell command as a reader would, with the folder's `.venv` if it has one, and else with ours."""
    own = folder / ".venv"
    programs = Path(own if own.is_dir() else sys.prefix, "bin")
    environment = os.environ | {
        "PATH": f"{programs}:{os.environ['PATH']}",
        "XDG_STATE_HOME": str(folder / "state"),
        "COLUMNS": str(COLUMNS),
    }
    return subprocess.run(  # noqa: S602  the manual's own commands
        command, shell=True, capture_output=True, text=True, check=False, cwd=folder, env=environment
    )


def steps(block: str) -> list[tuple[str, str]]:
    """Return each command of a `console` block with the output that it shows."""
    return re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", block, re.MULTILINE)


def is_real(part: re.Match[str]) -> bool:
    """Return whether the output of a block varies."""
    return "real" in (part["comment"] or "").split(", ")


def save(part: re.Match[str], folder: Path) -> None:
    """Write a block to its file, if it names one."""
    if name := re.fullmatch(r"save as (\S+)", part["comment"] or ""):
        (folder / name[1]).parent.mkdir(parents=True, exist_ok=True)
        (folder / name[1]).write_text(part["text"], encoding="utf-8")


def updated(page: Path, *, real: bool = False, pictures: bool = False) -> str:
    """Run a page's commands, and return the page with their output."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name).resolve()
        prepare(folder)

        def update(part: re.Match[str]) -> str:
            save(part, folder)
            if part["picture"] and pictures and (real or not part["commands"]):
                type_in(part["commands"] or "true", folder)
                _take_picture(folder / part["source"], page.parent / part["picture"])
            if part["language"] != "console" or (is_real(part) and not real):
                return part[0]
            before = part[0][: part.start("text") - part.start()]
            return f"{before}{_session(part, folder, page)}```"

        return PART.sub(update, page.read_text(encoding="utf-8"))


def _session(part: re.Match[str], folder: Path, page: Path) -> str:
    comment = part["comment"] or ""
    session = ""
    said = []
    for command, shown in steps(part["text"]):
        done = type_in(command, folder)
        output = DATE.sub(SHOWN_DATE, done.stdout.replace(f"{folder}/", ""))
        verdict = next(iter(shown.split()), "")
        if done.returncode > 3 or (verdict in VERDICTS and not output.startswith(verdict)):
            raise StalePageError(f"{page}: `{command}` now ends otherwise:\n{done.stdout}{done.stderr}")
        kept = _shortened(output, comment)
        session += f"$ {command}\n{kept}"
        said += kept.split()
    for words in re.findall(r'needs "([^"]*)"', comment):
        if words not in " ".join(said):
            raise StalePageError(f'{page} explains the words "{words}", which this lacks:\n{session}')
    return session


def _shortened(output: str, comment: str) -> str:
    shown = re.search(r"show (\d+)(?:-(\d+))?", comment)
    if shown is None or not output:
        return output
    first = int(shown[1])
    last = int(shown[2] or shown[1])
    paragraphs = output.rstrip("\n").split("\n\n")
    kept = "\n\n".join(paragraphs[first - 1 : last])
    return "...\n" * (first > 1) + f"{kept}\n" + "...\n" * (last < len(paragraphs))


def _take_picture(source: Path, picture: Path) -> None:
    """Copy an SVG file, or photograph a report from its top to the end of the overview."""
    if source.suffix == ".svg":
        shutil.copyfile(source, picture)
        return
    from playwright.sync_api import sync_playwright

    with sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=shutil.which("chromium"), args=["--no-sandbox"])
        tab = browser.new_page(viewport={"width": 1200, "height": 1000})
        tab.goto(source.as_uri())
        tab.wait_for_selector("html[data-opened]", state="attached")
        bottom = tab.locator("#chart-legend").evaluate("legend => legend.getBoundingClientRect().bottom")
        tab.screenshot(path=picture, clip={"x": 0, "y": 0, "width": 1200, "height": bottom + 2})
