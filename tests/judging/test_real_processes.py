"""A sample of the model's defects, on real processes."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

import splitbrain
from splitbrain.agent.process_events import networks_of
from splitbrain.errors import UsageError

pytestmark = pytest.mark.cluster
slow, nightly = pytest.mark.slow, pytest.mark.nightly


@pytest.fixture
def run(tmp_path_factory, conclusive):
    def once(node, defect, *, fault="kill", at_once=False):
        folder = tmp_path_factory.mktemp("gateways")
        entry = {"id": fault, "fault": fault, "at": 3, "for": 0.5, "target": node}
        (folder / "plan.json").write_text(
            json.dumps({"seed": 1, "duration": 3.5, "recovery": 1, "faults": [entry]})
        )
        settings = {"folder": str(folder), "node": node, "defect": defect, "at_once": at_once}
        adapter = f"{Path(__file__).with_name('gateways.py')}:Gateways"
        return splitbrain.run(
            adapter, on="local", plan=folder / "plan.json", settings=settings, seed=1, store=folder / "store"
        ).to_json()

    return lambda *arguments, **options: conclusive(lambda: once(*arguments, **options), dict)


@slow
def test_a_standby_passes_and_what_was_not_tested_is_said(run):
    verdict = run("api2", "refuses", fault="stop", at_once=True)
    assert verdict["valid"] is True, verdict["reason"]
    assert verdict["coverage"]["not_tested"]["roles"] == {"stop": ["worker"]}


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("node", "defect", "kind", "said"),
    [
        pytest.param("api2", "refuses-write", "LIVE", "api2 did not recover", marks=slow),
        pytest.param("api2", "hangs", "LIVE", "api2 did not recover", marks=nightly),
        pytest.param("api2", "refuses-read-k0", "UNREADABLE", "through api2", marks=nightly),
        pytest.param("api2", "refuses-write-k0", "UNWRITABLE", "through api2", marks=slow),
        pytest.param("api2", "refuses-cas-k0", "UNWRITABLE", "by cas through api2", marks=nightly),
        pytest.param("api2", "refuses-some", "LIVE", "api2 did not recover fully", marks=slow),
        pytest.param("api2", "leaks-connections", "LIVE", "api2 did not recover", marks=nightly),
        pytest.param("api2", "refuses-new-keys", "UNWRITABLE", "written through api2", marks=nightly),
        pytest.param("api2", "exits", "CRASH", "api2 is in a crash loop", marks=nightly),
        pytest.param("worker", "exits", "CRASH", "worker is in a crash loop", marks=slow),
        pytest.param("worker", "quits", "CRASH", "exit status 0", marks=slow),
    ],
)
def test_a_node_that_comes_back_broken_is_convicted(run, node, defect, kind, said):
    verdict = run(node, defect)
    assert {violation["kind"] for violation in verdict["violations"]} == {kind}, verdict["reason"]
    assert said in verdict["reason"]


@nightly
def test_a_node_that_aborts_every_write_is_no_pass(run):
    verdict = run("api2", "aborts-write")
    assert (verdict["valid"], "api2 did not recover" in verdict["reason"]) == ("unknown", True)


@slow
def test_an_adapter_may_raise_when_the_comparison_of_a_cas_fails(run):
    verdict = run("api2", "raises-on-mismatch")
    assert verdict["valid"] is True, verdict["reason"]


@slow
def test_a_segfault_on_sigterm_is_a_crash(run):
    verdict = run("api2", "segfaults-on-stop", fault="stop", at_once=True)
    assert verdict["reason"].startswith("api2 crashed when it was asked to stop: signal 11")


@slow
def test_a_worker_that_never_gets_to_work_is_a_mistake_of_set_up(run):
    with pytest.raises(UsageError, match=r"worker (never came up|exited before it served)"):
        run("worker", "quits", at_once=True)


@slow
def test_a_child_that_segfaults_is_a_crash_or_else_the_verdict_does_not_vouch_for_it(run):
    verdict = run("api2", "child-segfaults")
    if can_see_children():
        assert verdict["reason"].startswith("api2 had a child process that crashed: signal 11")
    else:
        assert "crash" not in [check["checker"] for check in verdict["checks"]]
        assert "whether a child process of api2 crashed" in " ".join(verdict["remarks"])


@nightly(in_turn=True)
@pytest.mark.needs("nginx", "gunicorn", "javac")
@pytest.mark.parametrize("crash", [False, True])
@pytest.mark.parametrize("program", ["postgres", "nginx", "gunicorn", "java"])
def test_the_children_of_real_programs_come_and_go_and_only_a_crash_counts(tmp_path, program, crash):
    target = "db" if program == "postgres" else "master"
    faults = [
        {"id": fault, "fault": fault, "at": at, "for": 0.5, "target": target}
        for fault, at in (("stop", 3), ("kill", 14))
    ]
    (tmp_path / "plan.json").write_text(json.dumps({"seed": 1, "duration": 15, "faults": faults}))
    verdict = splitbrain.run(
        f"{Path(__file__).with_name('masters.py')}:Masters",
        plan=tmp_path / "plan.json",
        settings={"program": program, "crash": crash},
        store=tmp_path / "store",
    )
    assert verdict.valid is not crash, verdict.reason
    assert ("had a child process that crashed" if crash else "No node exited unexpectedly") in verdict.reason


def test_children_can_be_watched_through_the_network_that_the_controller_has_left():
    with Path("/proc/self/ns/net").open("rb") as kept:
        assert Path(f"/proc/{os.getpid()}/fd/{kept.fileno()}") in networks_of(os.getpid())


def can_see_children():
    probe = "from splitbrain.agent.process_events import ProcessEvents; ProcessEvents()"
    return not subprocess.run([sys.executable, "-c", probe], capture_output=True, check=False).returncode
