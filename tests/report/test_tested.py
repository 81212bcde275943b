"""What a pass says that it has left out."""

from pathlib import Path

from msgspec.structs import replace

from splitbrain.report.card.of_real_search import card_of_real_search
from splitbrain.report.card.text import as_text
from splitbrain.report.explore import progress_line
from splitbrain.runner.prepare import RunOptions
from splitbrain.search.real.progress import Progress
from splitbrain.search.real.space import open_space
from splitbrain.search.real.verdict import verdict_of


def test_a_search_tells_of_behaviours_and_pairs_of_faults_only_if_asked():
    toy = Path(__file__).parents[1] / "servers/toy.py"
    verdict = verdict_of(open_space(RunOptions(f"{toy}:Toy", faults=("kill", "pause"))), Progress(), 0)
    pairs = {"pairs": 1, "pairs_not_reached": (("kill", "pause"),)}
    coverage = replace(verdict.coverage, workloads={"set": 2}, nodes={"3": 2}, **pairs)
    verdict = replace(verdict, valid=True, runs=2, coverage=coverage)
    for verbose in (False, True):
        text = " ".join(as_text(card_of_real_search(verdict), verbose=verbose).split())
        assert ("kill with pause" in text, "kinds of log line" in text) == (verbose, verbose)
    assert "behaviour" not in progress_line(seconds=1, runs=1, running=1, findings=0)
