"""A file in the current folder shadows no module of a child Python."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from splitbrain.support.python import python_command, safe_spawning

COMMAND = Path(sys.executable).with_name("splitbrain")


@pytest.mark.parametrize(
    ("is_sent_path", "is_on_our_path", "is_shadowed"),
    [(True, True, False), (False, False, False), (False, True, True)],
)
def test_a_child_imports_from_the_current_folder_only_as_its_parent_does(
    tmp_path, monkeypatch, is_sent_path, is_on_our_path, is_shadowed
):
    (tmp_path / "colorsys.py").write_text("print('shadow')")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [str(tmp_path)] if is_on_our_path else [])
    command = python_command("-S", "-c", "import colorsys", is_sent_path=is_sent_path)
    assert bool(subprocess.check_output(command)) is is_shadowed


@pytest.mark.parametrize("before", [None, "1"])
def test_the_programs_under_test_get_the_variable_only_from_the_user(monkeypatch, before):
    monkeypatch.setattr(sys, "argv", [str(COMMAND)])
    monkeypatch.setattr(os, "environ", {"PYTHONSAFEPATH": before} if before else {})
    with safe_spawning():
        assert os.environ["PYTHONSAFEPATH"]
    assert os.environ.get("PYTHONSAFEPATH") == before


@pytest.mark.slow
@pytest.mark.parametrize(
    "words", ["explore kv --runs 8 --jobs 2", "campaign night.toml --jobs 2"], ids=["explore", "campaign"]
)
@pytest.mark.parametrize("python", [[], [sys.executable, "-E"]], ids=["pip", "pipx"])
def test_no_command_runs_a_file_that_is_named_like_a_module(tmp_path, words, python):
    for name in ("signal", "socket", "queue", "json", "click", "msgspec"):
        (tmp_path / f"{name}.py").write_text("open('shadowed', 'w').close(); raise SystemExit(9)")
    (tmp_path / "night.toml").write_text('runs = 8\n[[tests]]\nsystem = "kv"\n')
    ended = subprocess.run([*python, COMMAND, *words.split()], cwd=tmp_path, capture_output=True, check=False)
    assert not (tmp_path / "shadowed").exists()
    assert ended.returncode in (0, 2), ended  # so few runs may be inconclusive
