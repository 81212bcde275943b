"""What a log has not recorded is not taken as a fact."""

from pathlib import Path

import pytest

import splitbrain
from splitbrain.errors import UsageError

LOGS = Path(__file__).parents[1] / "programs" / "unseen" / "logs"
HEADER = "client,op,key,value,start,end\n"


def checked(folder, rows, **options):
    (folder / "log.csv").write_text(HEADER + "".join(f"{row},{at},{at}.5\n" for at, row in enumerate(rows)))
    return splitbrain.check(folder / "log.csv", **options)


@pytest.mark.parametrize("name", ["no-error.jsonl", "no-argument.jsonl", "empty-cell.csv"])
def test_a_violation_that_rests_on_a_gap_is_a_question_and_each_answer_settles_it(name):
    verdict = splitbrain.check(LOGS / name)
    assert (verdict.valid, "--missing unknown" in verdict.reason) == ("unknown", True)
    assert splitbrain.check(LOGS / name, missing="null").valid is False
    assert splitbrain.check(LOGS / name, missing="unknown").valid is not False


def test_a_violation_elsewhere_stands(tmp_path):
    rows = ["a,write,x,1", "b,read,x,", "a,write,x,2", "b,read,x,1"]
    assert checked(tmp_path, rows).valid is False


def test_an_empty_cell_is_null_where_the_log_shows_that(tmp_path):
    assert checked(tmp_path, ["b,read,x,", "a,write,x,1", "b,read,x,1", "b,read,x,"]).valid is False


def test_one_bare_value_among_keyed_ones_is_named():
    with pytest.raises((UsageError, splitbrain.histories.HistoryError), match="line 7"):
        splitbrain.check(LOGS / "one-bare-value.edn")
    assert splitbrain.check(LOGS / "one-bare-value.edn", keyed="no").valid is False
