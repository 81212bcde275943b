"""`make compare` tells a regression from a mend, and runs a release again only for a changed program."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.programs import compare, table
from tests.programs.compare import Change, Release, choose, summarise
from tests.programs.table import Result, Row, digest_of, first_sentence, read_rows

CORRECT = Row("mine/store", "mine", "python store.py", "VALID", True, False, False, (), "")
TWIN = CORRECT._replace(name="mine/store/twin", verdict="INVALID", is_correct=False)


@pytest.fixture
def mine(tmp_path, monkeypatch):
    monkeypatch.setattr(table, "HERE", tmp_path)
    folder = tmp_path / "mine"
    folder.mkdir()
    (folder / "store.py").write_text("import parts\n")
    (folder / "parts.py").write_text("print('UNKNOWN  Too little\\n  happened. Really.')\nexit(2)\n")
    (folder / "other.py").write_text("")
    return folder


@pytest.mark.parametrize(
    ("row", "then", "now", "kind"),
    [
        (CORRECT, "VALID", "INVALID", "worse"),
        (CORRECT, "VALID", "UNKNOWN", "worse"),
        (CORRECT, "UNKNOWN", "INVALID", "worse"),
        (CORRECT, "INVALID", "UNKNOWN", "still wrong"),
        (CORRECT, "INVALID", "VALID", "mended"),
        (CORRECT, "VALID", "VALID", ""),
        (TWIN, "INVALID", "UNKNOWN", "worse"),
        (TWIN, "UNKNOWN", "VALID", "worse"),
        (TWIN, "VALID", "VALID", "still wrong"),
        (TWIN, "VALID", "INVALID", "mended"),
    ],
)
def test_a_change_is_judged_by_the_right_verdict(row, then, now, kind):
    assert Change(row, Result(then, "", 1), Result(now, "", 1)).kind == kind


def test_other_figures_are_a_change_of_wording_only_in_simulation():
    results = Result("VALID", "1,200 operations.", 1), Result("VALID", "980 operations.", 1)
    assert Change(CORRECT, *results).kind == "reworded"
    assert Change(CORRECT._replace(is_real=True), *results).kind == ""


def test_the_summary_names_what_got_worse_and_compares_the_time_of_passes():
    changes = [
        Change(CORRECT, Result("VALID", "", 10), Result("VALID", "", 15)),
        Change(TWIN, Result("INVALID", "", 1), Result("VALID", "", 90)),
    ]
    summary = summarise(changes, "abc")
    assert "worse: 1 (mine/store/twin)" in summary
    assert "1.50 times (15 s against 10 s)" in summary


def test_the_first_sentence_is_the_headline_however_it_is_wrapped():
    output = "INVALID  Lost write: 5 is\n         gone.\n  found:  In 1 of 3 runs.\n"
    assert first_sentence(output) == "Lost write: 5 is gone."


def test_a_command_gives_its_verdict_sentence_and_time(mine, tmp_path):
    result, _, _ = table.run(CORRECT, Path(sys.executable).parent, tmp_path)
    assert result[:2] == ("UNKNOWN", "Too little happened.")
    assert result.processor_seconds > 0


def test_a_digest_covers_imported_files_and_no_others(mine):
    before = digest_of(CORRECT)
    (mine / "other.py").write_text("pass\n")
    assert digest_of(CORRECT) == before
    (mine / "parts.py").write_text("pass\n")
    assert digest_of(CORRECT) != before


def test_a_release_runs_a_program_once_until_that_is_edited(mine, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(compare, "_commit_of", str)
    release = Release("abc")
    row = CORRECT._replace(command=f"cat parts.py >>{tmp_path / 'runs'}")
    (mine / "parts.py").write_text("1")
    release.result_of(row, again=False)
    release.result_of(row, again=False)
    release.result_of(row, again=True)
    (mine / "parts.py").write_text("2")
    release.result_of(row, again=False)
    assert (tmp_path / "runs").read_text() == "112"


def test_a_pattern_that_matches_nothing_is_refused():
    assert choose([CORRECT, TWIN], ["twin"]) == [TWIN]
    with pytest.raises(SystemExit, match="matches stroe"):
        choose([CORRECT, TWIN], ["store", "stroe"])


@pytest.mark.parametrize(
    ("patterns", "is_wanted"), [([], True), (["simulated"], True), (["costs"], True), (["store"], False)]
)
def test_costs_are_compared_unless_single_programs_are_chosen(patterns, is_wanted):
    assert compare.wants_costs(patterns) is is_wanted


@pytest.mark.slow
def test_a_check_that_costs_more_than_the_releases_fails_the_comparison(tmp_path):
    release = tmp_path / "splitbrain"
    release.write_text("#!/bin/sh\n")  # it passes any history at no cost
    release.chmod(0o755)
    script = [sys.executable, compare.TOP / "benchmarks/costs.py", release, "--only", "^echo 2 correct"]
    done = subprocess.run(script, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert done.stdout.startswith("worse  echo 2 correct: VALID in 0.0")


def test_each_correct_program_has_a_twin():
    names = {row.name for row in read_rows()}
    assert [name for name in names if not name.endswith("/twin") and f"{name}/twin" not in names] == []
