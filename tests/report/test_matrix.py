"""A kill matrix for people: as text, and as a page."""

import pytest

from splitbrain.campaign.matrix.page import render_matrix_page
from splitbrain.campaign.matrix.report import render_matrix
from splitbrain.campaign.matrix.results import Matrix
from splitbrain.report.coverage import reached_under, render_coverage
from splitbrain.support.documents import typed
from tests.fixtures.results import OF_MANY_RUNS


def cell(result, **more):
    quiet = {"runs": 90, "kinds": [], "trouble": ""}
    return {
        "on": "sim",
        "faults": None,
        "result": result,
        "tries": 1,
        "found": 0,
        "runs": 800,
        "failures": 0,
        "per_1000": 0.0,
        "median": None,
        "kinds": {},
        "trouble": "",
        "replay": "",
        "control": quiet,
        **more,
    }


FOUND = cell("found", found=1, runs=41, failures=1, per_1000=24.39, median=3.21, kinds={"LIN": 1})
COVERAGE = {
    "runs": 9,
    "unreached": ["snapshot", "log.truncate"],
    "milestones": {"snapshot": {}, "election": {"kv": {"no fault": 3, "kill": 1200}}},
    "rules": {"log.truncate": {}, "node.vote": {"kv": {"kill": 5}, "register": {"no fault": 1}}},
    "notes": {},
}


@pytest.fixture
def matrix():
    def bug(name, *cells):
        told = {"number": "Z1", "summary": "<b>forgets</b>", "source": "a paper", "verdicts": ["LIN", "LC"]}
        return {"system": "store", "bugs": [name], "worst": cells[0]["result"], "cells": list(cells), **told}

    alarm = {"system": "store", "on": "local", "faults": None, "plan_of": "hard", "runs": 1, "seconds": 9.0}
    alarm |= {"kinds": ["LIN"], "summary": "k0 is stale.", "trouble": "", "replay": "splitbrain replay run"}
    return {
        "valid": "unknown",
        "reason": "1 of 2 searches found their bug.",
        "columns": [{"on": "sim", "faults": None}],
        "bugs": [bug("hard", cell("survived")), bug("easy", FOUND)],
        "controls": [alarm],
        "coverage": {"store": COVERAGE},
        **OF_MANY_RUNS,
    }


def test_text_shows_survivors_first_and_what_would_have_detected_them(matrix, monkeypatch):
    monkeypatch.setenv("COLUMNS", "100")
    lines = render_matrix(typed(Matrix, matrix)).splitlines()
    rows = [line for line in lines if line.startswith("store ")]
    assert "SURVIVED" in rows[0]
    assert "none of LIN, LC" in rows[0]
    assert "0 in 800" in rows[0]
    assert all(word in rows[1] for word in ("easy", "found", "LIN", "1 in 41", "3.2 s", "passed"))


def test_text_tells_of_each_control_that_failed_how_to_see_it_again(matrix):
    text = render_matrix(typed(Matrix, matrix))
    assert "store without a bug, on local under the plan of hard: LIN: k0 is stale." in text
    assert "splitbrain replay run" in text


def test_text_says_what_each_system_never_did(matrix):
    (row,) = [
        line
        for line in render_matrix(typed(Matrix, matrix), verbose=True).splitlines()
        if "snapshot, log.truncate" in line
    ]
    assert row.split()[:7] == ["store", "1", "of", "2", "1", "of", "2"]


def test_text_ends_with_its_limits_and_a_longer_search_for_a_survivor(matrix):
    *_, limits, commands = render_matrix(typed(Matrix, matrix)).split("\n\n")
    assert limits == "Some steps of the protocol of store never ran; --verbose lists them."
    assert commands.endswith("next:   splitbrain explore store --bug hard --time-limit 600")


def test_several_tries_are_told_as_a_rate(matrix):
    matrix["bugs"][1]["cells"] = [{**FOUND, "tries": 20, "found": 18, "failures": 18}]
    text = render_matrix(typed(Matrix, matrix))
    assert "found 18 of 20" in text
    assert "24.39 in 1,000" in text


def test_the_page_escapes_what_others_wrote_and_loads_nothing(matrix):
    page = render_matrix_page(typed(Matrix, matrix))
    assert "&lt;b&gt;forgets&lt;/b&gt;" in page
    assert "<b>forgets" not in page
    assert "http" not in page.replace("http-equiv", "")
    assert "<script" not in page


def test_coverage_begins_with_what_was_reached_least():
    faults, rows = reached_under(COVERAGE, "kv")
    assert faults == ["no fault", "kill"]
    assert [row.name for row in rows] == ["snapshot", "log.truncate", "node.vote", "election"]


def test_the_table_of_coverage_has_a_part_for_each_workload():
    lines = render_coverage(COVERAGE, table=True)
    assert lines[0] == "Rules of the protocol that never ran: log.truncate (counted in 9 runs)."
    assert [line for line in lines if line.startswith("Workload")] == ["Workload kv:", "Workload register:"]
    (election,) = [line for line in lines if "election" in line and "1k" in line]
    assert election.startswith("milestone")


def test_a_milestone_that_the_counted_runs_missed_is_not_called_unreached():
    assert not any("snapshot" in line for line in render_coverage(COVERAGE))


def test_the_kinds_in_the_table_are_spelt_out(matrix):
    assert "\nLIN = not linearizable\n" in render_matrix(typed(Matrix, matrix)) + "\n"
