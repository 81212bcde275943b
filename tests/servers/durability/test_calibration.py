"""The disk faults on stores whose answer is known. benchmarks/durability.py measures the same over seeds."""

import json
import runpy
import subprocess
import sys
from pathlib import Path

import pytest

STORE = Path(__file__).with_name("store.py")
STYLES = runpy.run_path(str(STORE.with_name("store_server.py")))

pytestmark = [pytest.mark.cluster, pytest.mark.usefixtures("fuse")]


def splitbrain(folder, *arguments):
    command = [sys.executable, "-m", "splitbrain", *map(str, arguments), "--json"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def run(folder, style, *options):
    return splitbrain(folder, "run", f"{STORE}:Store", "--setting", f"style={style}", "--seed", 1, *options)


def planned(folder, style, fault, when, *, lasts=0.05, duration=2, **parameters):
    entry = {"id": "f", "fault": fault, "for": lasts, "when": {"after": 0.5, **when}, "target": "triggered"}
    plan = {"seed": 1, "duration": duration, "recovery": 0.5, "faults": [entry | {"parameters": parameters}]}
    (folder / "plan.json").write_text(json.dumps({"version": 2, **plan}))
    return run(folder, style, "--plan", "plan.json")


@pytest.mark.slow
def test_an_answer_before_the_sync_is_found_and_the_verdict_names_the_point(tmp_path):
    verdict = planned(tmp_path, "early-answer", "power-cut", {"effect": "fsync log", "until": 4}, duration=4)
    assert verdict["valid"] is False
    assert any("struck n1 before `fsync log` (following `write`)" in each for each in verdict["remarks"])
    hit = [(each["effect"], each["follows"]) for each in verdict["coverage"]["crash_points"] if each["hit"]]
    assert hit == [("fsync log", "write")]


@pytest.mark.slow
def test_a_kill_can_strike_during_recovery(tmp_path):
    when = {"effect": "write log", "where": {"recovery": True}, "until": 4}
    verdict = planned(tmp_path, "rewrites-at-start", "kill", when, duration=4)
    assert verdict["valid"] is False
    assert any("during recovery" in each for each in verdict["remarks"])


@pytest.mark.slow
def test_a_deliberate_stop_on_a_disk_error_is_excused_and_reported(tmp_path):
    verdict = planned(
        tmp_path, "log", "disk-error", {"effect": "fsync log"}, lasts=3, duration=4, error="EIO"
    )
    assert not verdict["violations"]
    said = "n1 stopped on its failing disk, which is not a violation (exit status 1): stopping: [Errno 5]"
    assert any(each.startswith(said) for each in verdict["remarks"])


@pytest.mark.slow
def test_a_segmentation_fault_on_a_disk_error_is_a_crash(tmp_path):
    verdict = planned(tmp_path, "faults-on-error", "disk-error", {"effect": "write log"}, lasts=3, duration=4)
    (violation,) = verdict["violations"]
    assert violation["summary"].startswith("n1 exited unexpectedly: signal 11 (SIGSEGV)")  # and its top frame


@pytest.mark.slow
def test_a_kill_during_the_core_dump_does_not_hide_the_crash(tmp_path):
    verdict = planned(tmp_path, "dumps-slowly", "disk-error", {"effect": "write log"}, lasts=0.5, duration=4)
    assert verdict["valid"] is False, verdict["reason"]
    assert verdict["violations"][0]["summary"].startswith("n1 exited unexpectedly: signal 11 (SIGSEGV)")


@pytest.mark.nightly(in_turn=True)
@pytest.mark.parametrize("style", STYLES["CORRECT"])
def test_a_correct_store_survives_every_disk_fault(tmp_path, style):
    verdict = run(tmp_path, style, "--faults", "strict-power-cut,disk-error,kill", "--time-limit", 30)
    assert verdict["valid"] is True, verdict["reason"]


@pytest.mark.nightly(in_turn=True)
@pytest.mark.parametrize("style", STYLES["BROKEN"])
def test_a_broken_store_is_found_without_a_plan(tmp_path, style):
    assert run(tmp_path, style, "--faults", STYLES["BROKEN"][style][1], "--time-limit", 60)["valid"] is False


@pytest.mark.nightly(in_turn=True)
@pytest.mark.timeout(600)
def test_shrinking_ends_at_one_point(tmp_path):
    assert run(tmp_path, "early-answer", "--faults", "power-cut")["valid"] is False
    (fault,) = splitbrain(tmp_path, "shrink", "store/store/latest", "--runs", 10)["faults"]
    assert fault["when"]["effect"] in ("fsync log", "write log")
