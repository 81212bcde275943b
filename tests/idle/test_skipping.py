"""`--skip-idle`, calibrated on a lease that must never lapse and on a store that recovers late."""

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

import splitbrain
from splitbrain.errors import UsageError
from splitbrain.runner.prepare import RunOptions
from splitbrain.search.real.generate import CaseGenerator
from splitbrain.search.real.space import open_space
from splitbrain.servers.idle import waits
from splitbrain.support.server_settings import SKIP_IDLE, skip_idle_seconds
from splitbrain.systems.contract import SECOND
from tests.servers.test_runs import splitbrain as command

HERE = Path(__file__).parent
CAMPAIGN = f"""runs = 1
shrink = 0

[[tests]]
system = "{HERE}/lease.py:Store"
on = "local"
faults = "kill"
time-limit = 5
settings = {{locked_for = 280}}
skip-idle = "2m"
"""
cluster = pytest.mark.cluster
slow = pytest.mark.slow
nightly = pytest.mark.nightly


def run(folder, system, fault, target, seconds, **options):
    entry = {"id": fault, "fault": fault, "at": 1, "for": seconds, "target": target}
    plan = {"seed": 1, "duration": 1 + seconds, "recovery": 1, "faults": [entry]}
    (folder / "plan.json").write_text(json.dumps(plan))
    return splitbrain.run(
        f"{HERE}/lease.py:{system}", on="local", plan=folder / "plan.json", store=folder / "store", **options
    )


def skipped_seconds(folder):
    skips = json.loads(Path(folder, "run.json").read_text())["outcome"]["skips"]
    return sum(skipped for _, _, skipped in skips) / SECOND


def program(name, package):
    return shutil.which(name) or pytest.skip(f"this needs {package}")


def holder_in(language, folder):
    if language == "node":
        return [program("node", "nodejs"), str(HERE / "holder.js")]
    if language == "java":
        subprocess.run(
            [program("javac", "default-jdk-headless"), "-d", folder, HERE / "Holder.java"], check=True
        )
        return ["java", "-cp", str(folder), "Holder"]
    if language == "go":
        subprocess.run([program("go", "golang-go"), "build", "-o", folder, HERE / "holder.go"], check=True)
        return [str(folder / "holder")]
    return []


@cluster
@pytest.mark.parametrize(
    ("language", "seconds"),
    [
        pytest.param("python", 200, marks=slow),
        *(pytest.param(language, 3600, marks=nightly) for language in ("python", "node", "java")),
    ],
)
def test_a_lease_that_is_renewed_never_lapses_while_time_is_skipped(tmp_path, language, seconds):
    settings = {"holder": holder_in(language, tmp_path)}
    verdict = run(tmp_path, "Lease", "pause", "bystander", seconds, skip_idle="1h", settings=settings)
    assert [check.valid for check in verdict.checks] == [True, True], verdict.reason
    assert skipped_seconds(verdict.run) > 0
    # The count need not end the log: the granter may see the holder being stopped.
    log = Path(verdict.run, "nodes/granter/node.log").read_text()
    renewals = int(re.findall(r"renewals: (\d+)", log)[-1])
    assert 0.75 * seconds < renewals < 1.25 * seconds


@cluster
@pytest.mark.parametrize(
    ("language", "style", "said"),
    [
        pytest.param("go", "plain", "on holder, `holder` ", marks=slow),
        pytest.param("python", "socket-timeout", "on holder, a socket has a timeout", marks=nightly),
    ],
)
def test_a_node_whose_waits_are_out_of_reach_is_named_and_no_time_is_skipped(
    tmp_path, monkeypatch, language, style, said
):
    monkeypatch.setattr(waits, "GIVE_UP_AFTER", 4 * SECOND)
    settings = {"holder": holder_in(language, tmp_path), "style": style}
    verdict = run(tmp_path, "Lease", "pause", "bystander", 3600, skip_idle="1h", settings=settings)
    assert (verdict.valid, skipped_seconds(verdict.run)) == ("unknown", 0)
    assert said in verdict.reason


@cluster
@pytest.mark.parametrize(
    ("locked_for", "skip_idle", "valid", "remark"),
    [
        pytest.param(200, None, True, "Idle time was skipped", marks=slow),
        pytest.param(200, "1m", False, "Idle time was skipped", marks=slow),
        pytest.param(200, 0, False, "add --skip-idle", marks=nightly),
    ],
)
def test_a_system_gets_that_much_time_to_recover_and_no_more(
    tmp_path, conclusive, locked_for, skip_idle, valid, remark
):
    options = {"skip_idle": skip_idle, "settings": {"locked_for": locked_for}}
    verdict = conclusive(lambda: run(tmp_path, "Store", "kill", "n1", 0.5, **options).to_json(), dict)
    assert verdict["valid"] is valid, verdict["reason"]
    assert remark in " ".join(verdict["remarks"])


@cluster
@pytest.mark.parametrize(
    ("style", "skip_idle", "said"),
    [
        pytest.param("sleeps", "1h", None, marks=slow),
        pytest.param("exits", "1h", None, marks=slow),
        pytest.param("one-key", "1h", None, marks=nightly),
        pytest.param("sleeps", "1m", "did not come up again", marks=nightly),
        pytest.param("exits", "1m", "crash loop|did not recover", marks=nightly),
    ],
)
def test_so_does_a_node_that_waits_in_another_way(tmp_path, conclusive, style, skip_idle, said):
    options = {"skip_idle": skip_idle, "settings": {"locked_for": 300, "style": style}}
    verdict = conclusive(lambda: run(tmp_path, "Store", "kill", "n1", 0.5, **options).to_json(), dict)
    assert verdict["valid"] is (said is None), verdict["reason"]
    assert skipped_seconds(verdict["run"]) > 0
    assert said is None or re.search(said, verdict["reason"])


@cluster
@nightly
def test_a_campaign_skips_and_so_does_the_replay_of_its_run(tmp_path):
    (tmp_path / "night.toml").write_text(CAMPAIGN)
    done = command("campaign", "night.toml", "--jobs=1", "--allow", HERE / "lease.py", folder=tmp_path)
    assert done.returncode == 1, done.stdout + done.stderr
    (record,) = {file.resolve() for file in tmp_path.glob("store/**/run.json")}
    assert 60 < skipped_seconds(record.parent) < 120

    again = json.loads(command("replay", record.parent, "--json", folder=tmp_path).stdout)
    assert again["valid"] is False
    assert 60 < skipped_seconds(tmp_path / again["run"]) < 120


@pytest.mark.parametrize(("text", "seconds"), [("90", 90), (1.5, 1.5), ("2H", 7200), ("1h 30min", 5400)])
def test_a_duration_is_read_as_people_write_it(text, seconds):
    assert skip_idle_seconds({SKIP_IDLE: text}) == seconds


@pytest.mark.parametrize(
    ("system", "options", "said"),
    [
        (f"{HERE}/lease.py:Store", {"skip_idle": "soon"}, "such as 90, 5m"),
        (f"{HERE}/lease.py:Store", {"skip_idle": "100d"}, "a shorter one"),
        (f"{HERE}/lease.py:Store", {"hosts": ["127.0.0.1"]}, "only on one machine"),
        ("raft", {"skip_idle": "1h"}, "--on sim"),
    ],
)
def test_what_cannot_work_is_refused_before_the_run(system, options, said):
    with pytest.raises(UsageError, match=said):
        splitbrain.run(system, faults="kill", **options)


@pytest.mark.slow
def test_a_search_generates_long_outages_only_with_the_option():
    def longest(*settings):
        space = open_space(
            RunOptions(f"{HERE}/lease.py:Lease", "local", faults=("pause",), settings=settings)
        )
        generator = CaseGenerator(space, 1)
        return max(scene.seconds for _ in range(8) for scene in generator.fresh(300).scenes)

    assert longest() < 120
    assert longest(f"{SKIP_IDLE}=2h") == 3600
