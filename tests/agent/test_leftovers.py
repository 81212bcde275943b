"""Which runs on a host are cleaned up, and which are left alone."""

import os
import subprocess
import sys
from contextlib import contextmanager

import pytest

from splitbrain.agent import leftovers
from splitbrain.agent.bootstrap import MARK, PYTHON, RUN
from splitbrain.agent.leftovers import clean

WAIT = "import os; os.write(1, b'.'); os.read(0, 1)"
CLAIM = (
    "import os, sys, pathlib; from splitbrain.agent.bootstrap import claim\n"
    "claim(pathlib.Path(sys.argv[1]), sys.argv[2])\n"
    f"os.execv(sys.executable, [sys.executable, '-I', '-S', '-c', {WAIT!r}])"
)


@pytest.fixture
def other(tmp_path):
    (tmp_path / f"{RUN}other").mkdir()
    return tmp_path / f"{RUN}other"


@contextmanager
def running(*arguments, **environment):
    with subprocess.Popen(
        [sys.executable, *arguments],
        env={**os.environ, **environment},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as process:
        assert process.stdout.read(1) == b"."
        yield process


@pytest.mark.parametrize(("mode", "going_on"), [("serve", ["other"]), ("clean", []), ("examine", [])])
def test_a_run_is_alive_while_its_lock_is_held_though_none_of_its_processes_is_visible(other, mode, going_on):
    with running("-c", CLAIM, other, mode):
        assert clean(other.with_name("ours")) == {"cleaned": [], "going_on": going_on}
        assert other.exists()
    assert clean(other.with_name("ours")) == {"cleaned": ["other"], "going_on": []}
    assert not other.exists()


def test_a_node_that_outlived_its_agent_is_killed(other):
    with running("-I", "-S", "-c", WAIT, **{MARK: str(other)}) as node:
        assert clean(other.with_name("ours")) == {"cleaned": ["other"], "going_on": []}
        assert node.wait() == -9


def test_the_run_of_a_release_without_the_lock_is_known_by_its_arguments(other):
    (other / "agent.pyz").write_text(WAIT)
    with running("-I", "-S", other / "agent.pyz", "servers", other):
        assert clean(other.with_name("ours")) == {"cleaned": [], "going_on": ["other"]}


def test_cleaning_a_former_folder_keeps_the_python_of_a_live_run(tmp_path, monkeypatch):
    former = tmp_path / "former"
    today = tmp_path / "today"
    python = today / f"{PYTHON}1"
    live = today / f"{RUN}live"
    cleaning = today / f"{RUN}cleaning"
    for folder in (former, today, python, live, cleaning):
        folder.mkdir(0o700)
    monkeypatch.setattr(leftovers, "DEFAULT_FOLDER", str(today))
    monkeypatch.setattr(leftovers, "numbered_folder", lambda: former)
    monkeypatch.setattr(sys, "prefix", str(python))
    monkeypatch.setattr(sys, "argv", ["agent.pyz", "clean", str(cleaning)])
    with running("-c", CLAIM, live, "serve"):
        leftovers.main()
        assert python.exists()
    cleaning.mkdir()
    leftovers.main()
    assert list(tmp_path.iterdir()) == []
