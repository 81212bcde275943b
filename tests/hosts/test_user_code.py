"""Which of the user's files go to remote hosts, and which are compared there."""

import sys
from pathlib import Path

import pytest

from splitbrain.backends.hosts.user_code import MAX_UPLOAD_BYTES, command_files, user_code
from splitbrain.errors import UsageError
from splitbrain.systems import Program, Service


def uploaded(folder):
    code = user_code({"server": type("Own", (Service,), {"source": folder})}, ())
    return {str(file.relative_to(folder)) for file in code.uploads.values()}


def test_hidden_files_environments_and_stored_runs_stay_here(tmp_path):
    program = {"server.py", "pages/größe 1.html", "store/__init__.py"}
    for name in (*program, ".env", ".git/config", "env/pyvenv.cfg", "env/bin/pip", "store/own/1/test.json"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    (tmp_path / "store/own/latest").symlink_to("1")
    (tmp_path / "pages/cycle").symlink_to("..")
    (tmp_path / "dangling").symlink_to("nowhere")
    assert uploaded(tmp_path) == program


def test_a_folder_that_is_too_large_is_refused(tmp_path):
    with (tmp_path / "film").open("wb") as file:
        file.truncate(MAX_UPLOAD_BYTES + 1)
    with pytest.raises(UsageError, match="a folder of its own"):
        uploaded(tmp_path)


def test_the_script_of_a_command_is_compared_but_not_its_interpreter(tmp_path):
    script = Path(tmp_path, "node.py")
    script.touch()
    node = type("Own", (Program,), {"command": (sys.executable, "-u", str(script), "x" * 5000)})
    assert list(command_files(node)) == [script]
