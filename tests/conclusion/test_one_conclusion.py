"""`explore`, campaigns and `testing.simulate` come to the same conclusion about the same system."""

import json
from pathlib import Path

import pytest

from splitbrain.main import main
from splitbrain.testing import Inconclusive, NotDeterministic, simulate

SYSTEMS = Path(__file__).parents[1] / "simulation"


@pytest.fixture
def reasons(tmp_path, monkeypatch, capfd):
    """Return why each of the three is UNKNOWN, which they must be."""
    monkeypatch.chdir(tmp_path)

    def command(*words):
        code = main([*words, "--jobs", "1", "--json"])
        verdict = json.loads(capfd.readouterr().out)
        assert (code, verdict["valid"]) == (2, "unknown")
        return verdict["reason"]

    def reasons(system, runs, bug=""):
        bugs = f'bug = "{bug}"\nfaults = "none"\n' if bug else ""
        Path("plan.toml").write_text(f'seed = 0\nruns = {runs}\n[[tests]]\nsystem = "{system}"\n{bugs}')
        with pytest.raises((Inconclusive, NotDeterministic)) as caught:
            simulate(system, seeds=runs, **({"bugs": [bug], "faults": []} if bug else {}))
        flags = ["--bug", bug, "--faults", "none"] if bug else []
        return [
            str(caught.value),
            command("explore", system, "--runs", str(runs), *flags),
            command("campaign", "plan.toml", "--allow", str(SYSTEMS)),
        ]

    return reasons


@pytest.mark.slow
def test_a_system_whose_runs_differ_passes_nowhere(reasons):
    for reason in reasons(f"{SYSTEMS}/doubtful.py:UnseededSystem", 3):
        assert "The same simulated test ran differently a second time" in reason


@pytest.mark.slow
def test_a_seeded_bug_that_is_not_found_passes_nowhere(reasons):
    for reason in reasons("kv", 3, bug="ack-before-sync"):
        assert "The seeded bug ack-before-sync was not found in 3 runs" in reason


@pytest.mark.nightly
def test_a_long_search_that_misses_a_milestone_passes_nowhere(reasons):
    for reason in reasons(f"{SYSTEMS}/doubtful.py:DreamingSystem", 100):
        assert "No run saw an eclipse." in reason
