"""Ordinary programs work, whatever their habits, wherever they run and whoever runs them.

A row combines habits of logging, launching, listening and layout (`tests/servers/habits`). To keep the table
cheap, give a new habit a place in a row before you add a row.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from tests.backends.hosts.conftest import servers_in
from tests.backends.hosts.machines import EquippedMachines
from tests.servers.habits.projects import write_project
from tests.servers.test_runs import plan

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.needs("git")]

COMMAND = Path(sys.executable).with_name("splitbrain")  # `python -m` would import from the current folder
NOBODY = 65534
ROWS = [
    "two-streams dual-stack src setsid",
    "stderr colours links worker mapped by-name",
    "banner wildcard manage merges",
    "printf two-streams nohup late",
    "reopens two-streams entrypoint as-nobody vendored",
    "in-pieces colours background lib-is-a-package",
    "floods nohup-by-path two-sockets",
    "supervised reloader shares-its-port changes-folder two-streams",
    "namesakes adapter-named-like-its-library",
]


@pytest.fixture
def project():
    """A folder that any user can reach, unlike pytest's."""
    with tempfile.TemporaryDirectory() as name:
        Path(name).chmod(0o755)
        yield Path(name)


@pytest.fixture(scope="module")
def machine(tmp_path_factory, require):
    require("sshd", "ip", "sudo")
    with servers_in(tmp_path_factory.mktemp("habits"), 1, EquippedMachines) as made:
        yield made


@pytest.fixture(params=["namespaces-root", "namespaces-user", "ssh-root", "ssh-guest"])
def run(request, project):
    """Return a function that runs the project with some habits, and returns the verdict."""
    place, _, user = request.param.partition("-")
    prefix = []
    options = []
    if place == "ssh":
        options = request.getfixturevalue("machine").options(user)
    else:
        request.getfixturevalue("namespaces")
    if user == "user" and os.geteuid() == 0:
        prefix = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
        if subprocess.run([*prefix, "test", "-x", sys.executable], check=False).returncode:
            pytest.skip("other users can't read this installation")
        os.chown(project, NOBODY, NOBODY)

    def run(habits, *words, **settings):
        adapter = write_project(project, habits.split(), **settings)
        ended = subprocess.run(
            [*prefix, COMMAND, "run", adapter, "--rate=60", "--concurrency=3", "--json", *words, *options],
            cwd=project,
            env={**os.environ, "XDG_STATE_HOME": str(project / "state")},
            capture_output=True,
            text=True,
            check=False,
        )
        assert ended.stdout, ended.stderr
        return json.loads(ended.stdout)

    return run


@pytest.mark.sampled(10)
@pytest.mark.parametrize("habits", ROWS)
def test_it_is_valid_and_its_log_is_whole_plain_and_in_order(run, project, conclusive, habits):
    kill = plan(project, {"fault": "kill", "at": 1, "for": 0.2})
    verdict = conclusive(lambda: run(habits, f"--plan={kill}"), verdict_of=dict)
    assert verdict["valid"] is True, verdict["reason"]
    stored = project / verdict["run"]
    log = (stored / "nodes/n1/node.log").read_bytes().decode()
    assert not re.search("[\x1b\r]", log), "not plain"
    _, *lives = log.split("started\n")
    assert len(lives) == 2, "not whole"
    logged = [
        list(map(int, re.findall(r"^request (\d+)\n", incarnation, re.MULTILINE))) for incarnation in lives
    ]
    assert all(numbers == [*range(1, len(numbers) + 1)] for numbers in logged), "not in order"
    answered = (stored / "history.jsonl").read_text().count('"type":"ok"')
    assert sum(map(len, logged)) >= answered > 0, "not whole"
    assert log.count("a setting and its value, \n") == (40_000 if "floods" in habits else 0), "not whole"


@pytest.mark.sampled(5)
@pytest.mark.parametrize("habits", ROWS)
def test_the_crash_of_its_twin_is_named_by_its_last_words(run, habits):
    verdict = run(f"{habits} crashes", "--faults=none", "--time-limit=1")
    assert verdict["valid"] is False, verdict["reason"]
    assert "the segment table is full" in verdict["reason"], verdict["reason"]


def test_one_that_listens_only_on_ipv6_does_not_count_as_up(run):
    reason = run("ipv6-only", "--faults=none", "--time-limit=1", startup=2)["reason"]
    assert re.search(r"nothing listened on [\d.]+:7400", reason), reason
