"""The tutorial: every command in it is typed as a reader would, and says what the chapter shows.

`docs/update.py` writes the output into the chapters. Times, counts and the witness of a real run vary, so the
output need only have the same verdict and most of the same words.

At night each page gets a virtual environment of its own, with the built wheel (SPLITBRAIN_WHEEL) and only
what the page tells its reader to install.
"""

import json
import os
import re
import runpy
import shlex
import shutil
import venv
from functools import partial
from pathlib import Path

import pytest

DOCS = Path(__file__).parents[2] / "docs"
CHAPTERS = sorted((DOCS / "tutorial").glob("[1-9]-*.md"))
PART, steps, type_in = map(runpy.run_path(str(DOCS / "update.py")).get, ("PART", "steps", "type_in"))
CODES = {"INVALID": 1, "UNKNOWN": 2}
WHEEL = os.environ.get("SPLITBRAIN_WHEEL")


def words(text):
    return set(re.findall(r"[A-Za-z]{2,}", text))


def forget_if_unknown(folder, done):
    """Return the verdict of an unknown run, and remove the run: a chapter counts the runs of its store."""
    if done.returncode != CODES["UNKNOWN"]:
        return {}
    run = folder / re.search(r"^run: +(\S+)", done.stdout, re.MULTILINE)[1]
    verdict = json.loads((run / "verdict.json").read_text())
    shutil.rmtree(run)
    return verdict


def install_what_it_names(page, folder):
    if WHEEL is None:
        return
    venv.create(folder / ".venv", with_pip=True)
    named = re.findall(r"^    pip install (.*)$", page.read_text(), re.MULTILINE)
    # Where a page installs extras of the clone, as in '.[pytest]', the wheel stands for the clone.
    wanted = [word.replace(".[", f"{WHEEL}[") for line in named for word in shlex.split(line)]
    done = type_in(shlex.join(["pip", "install", "--quiet", *wanted, WHEEL]), folder)
    assert done.returncode == 0, done.stderr


@pytest.mark.nightly
@pytest.mark.cluster
@pytest.mark.timeout(600)
def test_the_commands_of_the_readme_give_a_verdict(tmp_path):
    readme = DOCS.parent / "README.md"
    install_what_it_names(readme, tmp_path)
    (tmp_path / "histories").symlink_to(DOCS.parent / "histories")
    shorter = {"run": " --time-limit 10", "explore": " --time 25 --shrink 0", "check": ""}
    commands = re.findall(r"^    (splitbrain (\w+) [^#\n]*)", readme.read_text(), re.MULTILINE)
    assert commands
    for command, verb in commands:
        done = type_in(command + shorter[verb], tmp_path)
        assert done.stdout.startswith(("VALID", "INVALID", "UNKNOWN")), f"{command}\n{done.stderr}"
        assert "Traceback" not in done.stderr


@pytest.mark.nightly
@pytest.mark.cluster
@pytest.mark.timeout(600)
@pytest.mark.parametrize("chapter", CHAPTERS, ids=lambda path: path.stem)
def test_a_chapter_says_what_happens(chapter, tmp_path, conclusive):
    assert "```console" in chapter.read_text()
    install_what_it_names(chapter, tmp_path)
    for block in PART.finditer(chapter.read_text()):
        if block["file"]:
            (tmp_path / block["file"]).write_text(block["text"])
        for command, shown in steps(block["text"]) if block["language"] == "console" else ():
            typed = partial(type_in, command, tmp_path)
            is_real = command.startswith("splitbrain run ") and "--on sim" not in command
            done = conclusive(typed, partial(forget_if_unknown, tmp_path)) if is_real else typed()
            told = f"{command}\n{done.stdout}\n{done.stderr}"
            word = shown.split()[0]
            code = 1 if "splitbrain shrink" in command else CODES.get(word, 0)
            assert done.returncode == (0 if "|" in command else code), told
            assert not word.isupper() or done.stdout.startswith(word), told
            share = 0.4 if is_real or "cache" in command else 0.7
            assert len(words(shown) & words(done.stdout)) >= share * len(words(shown)), told


def test_every_chapter_is_in_the_table_of_contents():
    contents = (CHAPTERS[0].parent / "README.md").read_text()
    assert len(CHAPTERS) == 8
    assert all(f"({chapter.name})" in contents for chapter in CHAPTERS)


def test_the_application_of_the_tutorial_is_the_example_that_other_tests_run():
    [chapter] = DOCS.glob("tutorial/*your-application.md")
    saved = {block["file"]: block["text"] for block in PART.finditer(chapter.read_text()) if block["file"]}
    assert saved == {path.name: path.read_text() for path in DOCS.glob("examples/transfers/*.py")}
