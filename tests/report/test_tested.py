"""What a pass says that it has left out, and how often."""

import json
from pathlib import Path

from msgspec.structs import replace

from splitbrain.report.real_search import progress_line, render_search
from splitbrain.report.tested import without_known_values
from splitbrain.runner.prepare import RunOptions
from splitbrain.search.real.progress import Progress
from splitbrain.search.real.space import open_space
from splitbrain.search.real.verdict import verdict_of
from tests.fixtures.results import stored


def test_unusual_values_are_named_by_the_first_pass_that_lacks_them(tmp_path):
    def shown(number, valid, values):
        run = tmp_path / f"2027-01-0{number}"
        run.mkdir()
        verdict = {"valid": valid, "run": str(run), "coverage": {"not_tested": {"values": values}}}
        (run / "verdict.json").write_text(json.dumps(verdict))
        return list(without_known_values(stored(verdict)).coverage.not_tested.values)

    shown(1, valid=False, values=["int64"])
    assert shown(2, valid=True, values=["int64"]) == ["int64"]
    assert shown(3, valid=True, values=["int64"]) == []
    assert shown(4, valid=True, values=["negative"]) == ["negative"]


def test_a_search_tells_of_behaviours_and_pairs_of_faults_only_if_asked():
    toy = Path(__file__).parents[1] / "servers/toy.py"
    verdict = verdict_of(open_space(RunOptions(f"{toy}:Toy", faults=("kill", "pause"))), Progress(), 0)
    pairs = {"pairs": 1, "pairs_not_reached": (("kill", "pause"),)}
    coverage = replace(verdict.coverage, workloads={"set": 2}, nodes={"3": 2}, **pairs)
    verdict = replace(verdict, valid=True, runs=2, coverage=coverage)
    for verbose in (False, True):
        text = " ".join(render_search(verdict, verbose=verbose).split())
        assert ("kill with pause" in text, "kinds of log line" in text) == (verbose, verbose)
    assert "behaviour" not in progress_line(seconds=1, runs=1, running=1, findings=0)
