"""The manual's commands on real processes are typed as a reader would, and say about what their page shows.

Times, counts and witnesses vary, so the output need only have the same verdict and many of the same words.

At night each page gets a virtual environment of its own, with the built wheel (SPLITBRAIN_WHEEL) and only
what the page tells its reader to install.
"""

import json
import os
import re
import shlex
import shutil
import venv
from functools import partial

import pytest

from docs import update
from docs.generate.outputs import PART, ROOT, is_real, prepare, save, steps, type_in

PAGES = [page for page in update.pages_with_output() if any(map(is_real, PART.finditer(page.read_text())))]
CODES = {"VALID": 0, "HOLDS": 0, "INVALID": 1, "UNKNOWN": 2}
WHEEL = os.environ.get("SPLITBRAIN_WHEEL")
WITHOUT_SERVERS = ("1-first-run", "4-a-night", "maelstrom")
"""These pages are tried every night. The others need other people's servers, so they take turns."""

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(900)]


def words(text):
    return set(re.findall(r"[A-Za-z]{2,}", text))


def forget_if_unknown(folder, done):
    """Return the verdict of an unknown run, and remove the run: a page counts the runs of its store."""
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
    named = re.findall(r"^(?:    )?pip install (.*)$", page.read_text(), re.MULTILINE)
    # Where a page installs extras of the clone, as in '.[pytest]', the wheel stands for the clone.
    wanted = [word.replace(".[", f"{WHEEL}[") for line in named for word in shlex.split(line)]
    done = type_in(shlex.join(["pip", "install", "--quiet", *wanted, WHEEL]), folder)
    assert done.returncode == 0, done.stderr


@pytest.mark.nightly(in_turn=True)
def test_the_servers_of_the_readme_get_a_verdict(tmp_path):
    readme = ROOT / "README.md"
    install_what_it_names(readme, tmp_path)
    commands = re.findall(r"^splitbrain (?:init|run) .*", readme.read_text(), re.MULTILINE)
    assert commands
    for command in commands:
        done = type_in(command + " --time-limit 10" * (" run " in command), tmp_path)
        assert done.returncode in CODES.values(), f"{command}\n{done.stderr}"


def at_night(page):
    mark = pytest.mark.nightly(in_turn=page.stem not in WITHOUT_SERVERS)
    return pytest.param(page, marks=mark, id=page.stem)


@pytest.mark.parametrize("page", [at_night(page) for page in PAGES])
def test_a_page_says_what_happens(page, tmp_path, conclusive):
    install_what_it_names(page, tmp_path)
    prepare(tmp_path)
    for part in PART.finditer(page.read_text()):
        save(part, tmp_path)
        if is_real(part):
            for command, shown in steps(part["text"]):
                typed = partial(type_in, command, tmp_path)
                is_run = command.startswith("splitbrain run ")
                done = conclusive(typed, partial(forget_if_unknown, tmp_path)) if is_run else typed()
                told = f"{command}\n{done.stdout}\n{done.stderr}"
                verdict = shown.split()[0]
                assert done.returncode == CODES.get(verdict, int("splitbrain shrink" in command)), told
                assert len(words(shown) & words(done.stdout)) >= 0.4 * len(words(shown)), told
                for needed in re.findall(r'needs "([^"]*)"', part["comment"]):
                    assert needed in " ".join(done.stdout.split()), told
