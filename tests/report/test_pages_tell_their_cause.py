"""The pages of a lost append, a member that stays behind and a broken invariant say what happened."""

import html
import json
import re
from pathlib import Path

import pytest

from splitbrain.main import main
from splitbrain.report.run_timeline import lanes, message_lanes
from splitbrain.report.story.build import tell
from splitbrain.report.verdict import render_verdict
from splitbrain.spec.record import stored_record
from splitbrain.store.directory import RunDirectory
from splitbrain.store.stored_verdict import StoredVerdict
from splitbrain.support.documents import typed
from tests.report.lost_appends import write_history

SECOND = 10**9
STUCK = "n3 did not catch up."
LAG = {
    "kind": "LAG",
    "summary": f"{STUCK} It has inherited that claim.",
    "evidence": {
        "notes": [
            {"node": "n3", "line": 1, "kind": "committed", "says": "it stops", "fields": {"index": 25}},
            {
                "node": "n1",
                "line": 9,
                "kind": "committed",
                "says": "its peer goes on",
                "fields": {"index": 301},
            },
        ],
        "nodes": ["n3"],
        "from": 10 * SECOND,
        "time": 19 * SECOND,
    },
}
CONTEXT = {
    "faults": [{"id": "b", "fault": "kill", "nodes": ["n3"], "effect": "n3", "began": 3.0, "ended": 6.0}],
    "notes": [{"node": "n3", "line": 1, "time": 2.0}, {"node": "n1", "line": 9, "time": 44.0}],
}
VERDICT = {"valid": False, "reason": STUCK, "violations": [LAG], "context": CONTEXT}


@pytest.mark.costly
def test_a_lost_append_has_its_arrows_and_its_fault_and_is_told_once(tmp_path, capsys):
    page = tmp_path / "page.html"
    assert main(["check", str(write_history(tmp_path / "history.jsonl")), "--html", str(page)]) == 1
    assert "more that came with this loss" in capsys.readouterr().out
    text = html.unescape(page.read_text())
    picture = re.search(r"Picture of the lost append.*?</svg>", text, re.DOTALL)[0]
    for words in ("20 is missing", "read by", "partition (n1 cut off from n2 and n3) from 2.000 s"):
        assert words in picture
    assert ("Further violations" in text, "came with the loss above" in text) == (False, True)


def test_a_loss_at_another_time_is_another_violation():
    def loss(missed, missed_by):
        return {"kind": "LIN", "summary": "Lost.", "evidence": {"missed": missed, "missed_by": missed_by}}

    for second, is_same in ((loss(5, 30), True), (loss(20, 30), False)):
        text = render_verdict(
            typed(StoredVerdict, {"valid": False, "reason": "Lost.", "violations": [loss(2, 10), second]})
        )
        assert ("came with this loss" in text) == is_same


def test_a_member_that_stays_behind_is_drawn_and_told_up_to_its_peers_last_position():
    n3 = lanes(typed(StoredVerdict, VERDICT), {"n1": [], "n3": []}, {}, 45 * SECOND)[-1]
    assert n3["spans"] == [[10_000_000, 44_000_000, "stuck", "stays behind: it stops, its peer goes on"]]
    *_, stall, peer = tell(LAG, CONTEXT, []).rows
    assert (stall.time, stall.node, stall.is_wrong) == (10.0, "n3", True)
    assert (peer.time, peer.text) == (44.0, "committed index 301")


def test_the_terminal_does_not_repeat_the_sentences_of_its_heading():
    text = render_verdict(typed(StoredVerdict, VERDICT), width=200)
    assert (text.count(STUCK), text.count("It has inherited that claim.")) == (1, 1)


@pytest.mark.slow
def test_a_broken_invariant_has_its_node_and_the_lost_and_late_messages_are_drawn(tmp_path, capsys):
    words = ["explore", "raft", "--bug", "split-vote-write", "--seed", "1", "--jobs", "1"]
    assert main([*words, "--store", str(tmp_path)]) == 1
    assert re.search(r"It happened on n\d at", capsys.readouterr().out)
    run = RunDirectory(Path(tmp_path, "raft/latest"))
    verdict = json.loads((run.path / "verdict.json").read_text())
    violation = verdict["violations"][0]
    (row,) = (row for row in tell(violation, verdict["context"], []).rows if row.is_wrong)
    assert row.node == violation["evidence"]["speaker"]
    assert "sent `vote`" in row.text
    record = stored_record(run)
    lost, held = message_lanes(record.spec, record.outcome.mishaps, record.outcome.ended)
    assert (lost["name"], held["name"]) == ("lost", "held back")
    assert "vote" in held["spans"][0][3]
