"""`--load` and `--check`, on the example project of the manual."""

import json
import shutil
from pathlib import Path

import pytest

import splitbrain as api
from splitbrain.errors import UsageError
from splitbrain.spec.record import read_record
from splitbrain.store.directory import RunDirectory
from tests.servers.test_runs import splitbrain

EXAMPLE = Path(__file__).parents[3] / "docs/examples/compose"
LOAD = "busybox wget -Y off -qO- 127.0.0.1:8000/price"
NO_FAULTS = ("--faults", "none", "--time-limit", "0.5", "--setting", "settle=0")


@pytest.fixture
def shop(busybox, project):
    return shutil.copytree(EXAMPLE, project.with_name("shop"))


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.timeout(200)
@pytest.mark.parametrize(("reconnects", "is_valid"), [("yes", True), ("no", False)])
def test_the_load_has_to_pass_again_before_the_next_kill_can_cure_it(shop, monkeypatch, reconnects, is_valid):
    monkeypatch.setenv("RECONNECT", reconnects)
    words = ("--faults", "kill", "--seed", "1", "--time-limit", "6", "--json")
    check = 'test -f web.sh && test "$RECONNECT" = yes'  # in the user's folder and environment
    done = splitbrain("run", "compose.yaml", "--load", LOAD, "--check", check, *words, folder=shop)
    verdict = json.loads(done.stdout)
    assert verdict["valid"] is is_valid, verdict["reason"]
    assert ("no run of the load passed" in verdict["reason"]) is not is_valid
    assert read_record(RunDirectory(shop / "store/shop/latest")).spec.plan.paced is True


@pytest.mark.cluster
@pytest.mark.slow
def test_a_failing_check_is_a_violation_and_a_stored_run_needs_leave_to_repeat_it(shop):
    check = "echo >>checked; echo 3 orders are missing; false"
    done = splitbrain("run", "compose.yaml", "--load", LOAD, "--check", check, *NO_FAULTS, folder=shop)
    assert (done.returncode, "3 orders are missing" in done.stdout) == (1, True)
    for command in ("replay", "shrink"):
        refused = splitbrain(command, "store/shop/latest", folder=shop)
        assert (refused.returncode, "--allow" in refused.stderr) == (64, True), refused.stderr
    assert splitbrain("check", "store/shop/latest", folder=shop).returncode == 1
    splitbrain("report", "store/shop/latest", "--issue", "issue", folder=shop)
    issue = (shop / "issue/issue.md").read_text()
    assert "splitbrain run compose.yaml" in issue
    assert [word for word in ("not known", "adapter", "ports.py", str(shop)) if word in issue] == []
    assert (shop / "checked").read_text() == "\n"
    assert splitbrain("replay", "store/shop/latest", "--allow", "compose.yaml", folder=shop).returncode == 1


@pytest.mark.cluster
@pytest.mark.slow
def test_an_assertion_of_the_load_is_judged(shop):
    broken = {"assert_type": "always", "message": "prices agree", "hit": True, "condition": False}
    load = f"{LOAD} && echo '{json.dumps({'antithesis_assert': broken})}' >>$SPLITBRAIN_EVENTS"
    verdict = api.run(str(shop / "compose.yaml"), load=load, faults=[], time_limit=0.5, store=shop / "store")
    assert (verdict.valid, "prices agree" in verdict.reason) == (False, True)


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.parametrize(
    ("load", "why"),
    [
        ("true", "without connecting"),
        (f"{LOAD} && mkdir once", "failed when it was repeated"),
        ("./absent", "never passed"),
    ],
)
def test_a_load_that_would_prove_nothing_is_refused(shop, load, why):
    done = splitbrain("run", "compose.yaml", "--load", load, *NO_FAULTS, folder=shop)
    assert (done.returncode, why in done.stderr) == (64, True), done.stderr


@pytest.mark.parametrize(
    ("system", "options", "why"),
    [
        ("raft", {"load": "true"}, "--load is for a compose file"),
        (EXAMPLE / "compose.yaml", {"check": "true"}, "needs --load"),
        (EXAMPLE / "compose.yaml", {"load": "true", "check": ""}, "can't be empty"),
    ],
)
def test_misplaced_commands_are_refused(tmp_path, system, options, why):
    with pytest.raises(UsageError, match=why):
        api.run(str(system), store=tmp_path, **options)
