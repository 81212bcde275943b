"""A system that claims to serve under a fault and does not is told so; one that claims too little, too."""

import json
from pathlib import Path

import pytest

from splitbrain.errors import UsageError
from splitbrain.plugins.kinds import validated
from splitbrain.systems.raft import RaftSystem

SYSTEMS = Path(__file__).with_name("never_fails_over.py")


@pytest.fixture
def without_primary(splitbrain, tmp_path):
    """Run a system of that file while its primary is down for five seconds."""
    kill = {"id": "kill-1", "fault": "kill", "at": 1.0, "for": 5.0, "target": ["n1"]}
    path = tmp_path / "plan.json"
    path.write_text(json.dumps({"version": 2, "seed": 1, "duration": 6.5, "recovery": 2.0, "faults": [kill]}))

    def run(system, on):
        ended = splitbrain(
            "run", f"{SYSTEMS}:{system}", "--on", on, "--plan", path, "--seed", 1, "--rate", 50
        )
        (sanity_check,) = (
            sanity_check
            for sanity_check in ended.verdict["gates"]
            if sanity_check["gate"] == "served-during-faults"
        )
        return ended, sanity_check

    return run


@pytest.mark.slow
def test_a_store_that_never_fails_over_but_claims_to_is_detected_in_simulation(without_primary):
    ended, _ = without_primary("NeverFailsOver", "sim")
    assert (ended.code, ended.kinds) == (1, {"LIVE"})


@pytest.mark.slow
@pytest.mark.cluster
def test_on_processes_it_makes_the_run_inconclusive(without_primary):
    ended, sanity_check = without_primary("NeverFailsOver", "local")
    assert ended.code == 2
    assert not sanity_check["held"]


@pytest.mark.slow
def test_one_that_claims_to_need_its_primary_passes_and_says_how_little_it_claims(without_primary):
    ended, sanity_check = without_primary("Honest", "sim")
    assert ended.code == 0, ended.verdict["reason"]
    assert sanity_check["observed"] == {"asked": 0, "claimed": 0, "of": 1}


@pytest.mark.slow
@pytest.mark.parametrize("on", ["sim", pytest.param("local", marks=pytest.mark.cluster)])
def test_a_primary_that_stays_dead_convicts_a_store_that_never_fails_over(judged, tmp_path, on):
    crash = {"id": "crash", "fault": "crash-stop", "at": 1.0, "for": 1.0, "target": ["n1"]}
    path = tmp_path / "plan.json"
    path.write_text(json.dumps({"version": 2, "seed": 1, "duration": 2.5, "faults": [crash]}))
    options = ("--on", on, "--plan", path, "--seed", 1, "--rate", 30)
    ended = judged("run", f"{SYSTEMS}:NeverFailsOver", *options)
    assert (ended.code, ended.kinds) == (1, {"LIVE"})


@pytest.mark.slow
def test_no_text_says_that_a_crash_for_good_has_ended(splitbrain):
    store = Path(__file__).parents[1] / "programs/nodes/gset.py"
    options = ("--on", "sim", "--faults", "crash-stop", "--seed", 3, "--time-limit", 6, "--rate", 100)
    ended = splitbrain("run", f"{store}:Good", *options, "--verbose", json_output=False)
    said = " ".join(ended.out.split())
    assert (ended.code, "during crash-stop" in said, "until the end" in said) == (1, True, True), said
    assert "ended at" not in said


@pytest.mark.parametrize(
    ("method", "said"),
    [
        (staticmethod(lambda up: up.all), "there is no role 'all'"),
        (staticmethod(lambda up: up.members.all or up.members.most), "'most'"),
        (lambda self, up: up.members.all, "missing 1 required"),
    ],
    ids=["no-role", "behind-or", "no-staticmethod"],
)
def test_a_mistake_in_serves_is_refused_before_a_run(method, said):
    system = type("Mistyped", (RaftSystem,), {"serves": method})
    with pytest.raises(UsageError, match=f"`serves` of mine raised .*{said}"):
        validated("systems", system, "mine")
