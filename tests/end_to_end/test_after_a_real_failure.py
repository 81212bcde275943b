"""A failure on real servers becomes a bug report that works by itself, and a regression test."""

import json
import re
import shlex
import shutil
from collections import Counter
from contextlib import chdir
from pathlib import Path

import pytest

from splitbrain.errors import UsageError
from splitbrain.search.replay import real_failure
from splitbrain.testing import Cluster, Inconclusive, ViolationFound, replay
from tests.servers.test_runs import plan, splitbrain

TESTS = Path(__file__).parents[1]
ADAPTER = "forgetful_redis.py"
SYSTEM = f"./{ADAPTER}:Forgetful"
KILL = {"fault": "kill", "at": 0.5, "for": 0.2}
PAUSE = {"fault": "pause", "at": 1.2, "for": 0.2}

pytestmark = [
    pytest.mark.slow,
    pytest.mark.cluster,
    pytest.mark.timeout(400),
    pytest.mark.needs("redis-server", "ip"),
    pytest.mark.usefixtures("namespaces"),
]


@pytest.fixture
def project(tmp_path):
    folder = tmp_path / "project"
    folder.mkdir()
    shutil.copy(TESTS / "report" / ADAPTER, folder)
    return folder


def failing(project, *words):
    ended = splitbrain(*words, "--json", folder=project)
    assert ended.returncode == 1, ended.stdout + ended.stderr
    return json.loads(ended.stdout)


def a_run(project, *options):
    return failing(project, "run", SYSTEM, "--plan", plan(project, KILL, PAUSE), *options)["run"]


def a_search(project):
    words = ("--faults", "kill", "--runs", 8, "--jobs", 1, "--shrink", 0)
    return failing(project, "explore", SYSTEM, *words)["violations"][0]["run"]


def a_shrunk_plan(project):
    run = a_run(project)
    assert Path(failing(project, "shrink", run, "--runs", 4)["plan"]).is_file()
    return run


def a_scenario(project):
    with (
        chdir(project),
        pytest.raises(ViolationFound) as raised,
        Cluster(SYSTEM, directory="store") as cluster,
    ):
        lose_an_element(cluster)
    return raised.value.path


def lose_an_element(cluster):
    cluster.call("add", "set", 7, at="n1")
    cluster.kill("n1")
    cluster.run(0.5)
    cluster.restart("n1")


def a_sweep(project):
    for name in ("on_redis.py", "queue_worker.py"):
        shutil.copy(TESTS / "sweep" / name, project)
    words = ("--sweep", "--setting", "style=two-steps", "--faults", "kill", "--jobs", 1, "--fail-fast")
    return failing(project, "explore", "./on_redis.py:Queue", *words)["violations"][0]["run"]


def a_run_over_ssh(project):
    """Return a failed run whose host is gone."""
    assert splitbrain("hosts", "create", "--count", 1, folder=project).returncode == 0
    try:
        return a_run(project, "--hosts", "hosts")
    finally:
        assert splitbrain("hosts", "remove", folder=project).returncode == 0


@pytest.mark.sampled(1)
@pytest.mark.parametrize("fail", [a_run, a_search, a_shrunk_plan, a_scenario, a_sweep, a_run_over_ssh])
def test_the_command_of_a_drafted_issue_fails_again_in_its_folder_alone(fail, project, tmp_path, request):
    if fail is a_run_over_ssh:
        request.getfixturevalue("private_machine")
    assert splitbrain("report", fail(project), "--issue", "issue", folder=project).returncode == 0
    folder = shutil.copytree(project / "issue", tmp_path / "elsewhere/issue")
    shutil.rmtree(project)

    contents = Counter(file.read_bytes() for file in folder.rglob("*") if file.is_file())
    assert (contents[b""], max(contents.values())) == (0, 1)
    text = (folder / "issue.md").read_text()
    assert fail is a_sweep or "Version: `forgetful 2.0`" in text
    commands = re.findall(r"^splitbrain (.*)", text, re.MULTILINE)
    again = splitbrain(*shlex.split(commands[0]), folder=folder)
    assert again.returncode == 1, again.stdout + again.stderr
    assert "The recorded failure is still there" in " ".join(again.stdout.split())
    assert splitbrain("check", ".", folder=folder).returncode == 1
    if fail is a_run:
        assert splitbrain(*shlex.split(commands[1]), folder=folder).returncode == 1
    if fail is a_scenario:
        steps = re.findall(r"^\d+\. (.*)", text.partition("## Steps")[2], re.MULTILINE)
        assert steps[1:3] == ['Send `add "set" 7` to n1. It succeeded.', "Kill n1 with SIGKILL."]
        assert (steps[3][:5], steps[4]) == ("Wait ", "End the kill of n1: start it again.")
        assert "`final-read`" in steps[-2]
        assert "clients send" not in text


def test_the_folder_of_a_real_run_is_a_regression_test(project, monkeypatch):
    monkeypatch.setattr(real_failure, "passes_needed", lambda _: 2)
    run = project / a_shrunk_plan(project)
    (shrunk_plan,) = run.glob("*.plan.json")
    with pytest.raises(ViolationFound, match=r"still\s+there") as raised:
        replay(shrunk_plan)
    assert (raised.value.path / "history.jsonl").is_file()
    with pytest.raises(UsageError, match="are for simulated failures"):
        replay(run, bugs=())

    fixed = shutil.copytree(project, project.with_name("fixed"), symlinks=True)
    (fixed / ADAPTER).write_text((project / ADAPTER).read_text().replace('LOG = "no"', 'LOG = "yes"'))
    with chdir(fixed):
        (remark,) = replay(run.relative_to(project) / "run.json").remarks
    assert remark.startswith("The recorded failure is gone: it showed in 0 of 2 runs")


def test_a_shrink_that_gained_nothing_writes_no_plan(project):
    run = failing(project, "run", SYSTEM, "--plan", plan(project, KILL))["run"]
    ended = splitbrain("shrink", run, "--runs", 1, folder=project)
    assert ("no, still" in ended.stdout, "plan: " in ended.stdout) == (True, False)
    assert not list((project / run).glob("*.plan.json"))


@pytest.mark.usefixtures("private_machine")
def test_a_failure_whose_hosts_are_gone_moves_to_this_machine(project, monkeypatch):
    run = a_run_over_ssh(project)
    for command in ("replay", "shrink"):
        refused = splitbrain(command, run, folder=project)
        assert (refused.returncode, "add --on netns." in refused.stderr) == (64, True), refused.stderr
    shrunk = failing(project, "shrink", run, "--on", "netns", "--runs", 4)
    assert shrunk["reduced"]
    failing(project, *shlex.split(shrunk["replay"])[1:])
    with pytest.raises(UsageError, match='add on="netns"'):
        replay(project / run)

    monkeypatch.setattr(real_failure, "passes_needed", lambda _: 1)
    (project / ADAPTER).write_text((project / ADAPTER).read_text().replace('LOG = "no"', 'LOG = "yes"'))
    with pytest.raises(Inconclusive, match=r"seen\s+on\s+SSH\s+hosts"):
        replay(project / run, on="netns")
