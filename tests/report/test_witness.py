"""The picture of a violation: who did what while what else went on."""

from __future__ import annotations

import pytest

from splitbrain import check
from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.faults.occurrence import FaultRecord
from splitbrain.histories import build_history
from splitbrain.judging.context import context_of
from splitbrain.judging.signatures import signed
from splitbrain.main import main
from splitbrain.report.witness import text as witness_text
from splitbrain.report.witness.graph import joined_steps
from splitbrain.report.witness.labels import label_of
from splitbrain.report.witness.view import WitnessEvent, witness_of
from splitbrain.report.witness.where import FaultWindow, where_and_when
from splitbrain.store.directory import RunDirectory


def render_witness(evidence, width=100, summary=""):
    return "\n".join(
        witness_text.render_witness(witness_of({"summary": summary, "evidence": evidence}), width)
    )


def bars(text):
    return [line for line in text.split("\n") if "|" in line]


def test_bars_keep_the_order_of_events(operation):
    evidence = {
        "operations": [
            operation(0, 2, 0, "write", 1),
            operation(1, 4, 1, "write", 2),
            operation(3, 5, 2, "read", None, result=1),
        ]
    }
    first, second, third = bars(render_witness(evidence))
    assert first.index("|") < second.index("|") < first.rindex("|") < third.index("|")
    assert third.index("|") < second.rindex("|") < third.rindex("|")


def test_the_operation_where_the_search_was_stuck_is_the_marked_one(operation):
    evidence = {
        "operations": [
            operation(0, 1, 0, "read", None, result=3),
            operation(2, 3, 1, "read", None, result=4),
        ],
        "cut": {"stuck": 0, "states": [None]},
    }
    assert "|== read 3 ==|" in render_witness(evidence)
    del evidence["cut"]
    assert "|== read 4 ==|" in render_witness(evidence)


def test_too_many_operations_for_bars_become_a_list(operation):
    many = [operation(2 * n, 2 * n + 1, n % 3, "write", n) for n in range(17)]
    many.append(operation(40, 44, 5, "write", 99, status="info"))
    many.append(operation(41, 43, 6, "read", None, result=1))
    lines = render_witness({"operations": many}).split("\n")
    assert lines[-3:-1] == ["      5        40   ? write 99", "      6        41  >> read 1"]


def test_a_label_too_long_for_its_bar_is_wrapped_and_not_cut(operation):
    steps = [["append", f"key{n}", n] for n in range(12)]
    text = render_witness({"operations": [operation(0, 1, 0, "txn", steps)]}, 70)
    assert "…" not in text
    assert all(f"append key{n} {n}" in " ".join(text.split()) for n in range(12))


def test_a_long_list_keeps_the_elements_that_the_proof_mentions(operation):
    read = operation(0, 1, 0, "read", None, result=list(range(1000)))
    assert "read [0, …, 417, …, 999]" in render_witness(
        {"operations": [read]}, summary="417 was never added."
    )


def test_a_read_of_a_set_names_the_missing_element(operation):
    read = operation(0, 1, 0, "read", None, result=[3]) | {"found": 38}
    assert "read 38 elements, with 3, without 17" in render_witness(
        {"operations": [read], "elements": [3, 17]}
    )


def test_a_whole_read_of_a_long_set_names_the_added_element_that_it_lacks(operation):
    read = operation(2, 3, 0, "read", None, result=list(range(50)))
    assert "read 50 elements, without 77" in render_witness(
        {"operations": [operation(0, 1, 0, "add", 77), read]}
    )


def test_a_stall_blames_no_operation_and_names_the_fault_before_it(operation):
    evidence = {
        "from": 2 * 10**9,
        "to": 9 * 10**9,
        "bound": 1,
        "waiting": [0],
        "operations": [operation(0, 1, 0, "read", None)],
    }
    kill = {"fault": "kill", "nodes": ["n1"], "effect": "n1", "began": 1.0, "ended": 1.5}
    witness = witness_of({"evidence": evidence}, {"faults": [kill]})
    assert witness.blamed is None
    assert witness.where == "The stall began at 2.000 s, after kill (n1), which ended at 1.500 s."


def test_notes_show_their_nodes_and_fields(two_leaders):
    assert render_witness(two_leaders["evidence"]).split("\n")[:3] == [
        "node",
        "n1    elected: it leads term 4",
        '      term 4, last 10, digest "ab12"',
    ]


def test_a_cycle_too_long_for_the_terminal_keeps_every_edge(operation):
    steps = [["append", f"key{n}", n] for n in range(9)]
    edges = [{"from": n, "to": (n + 1) % 7, "why": "ww", "text": f"edge {n} holds"} for n in range(7)]
    evidence = {
        "operations": [operation(n, n + 7, n, "txn", steps) for n in range(7)],
        "circle": edges,
        "explanation": [f"Edge {n} holds." for n in range(7)],
    }
    lines = witness_text.render_witness(witness_of({"evidence": evidence}), 100, max_lines=12)
    assert [line.split("ww: ")[1] for line in lines[1:-1]] == [each["text"] for each in edges]
    assert lines[-1] == "(in the order of the cycle)"


def test_a_dependency_joins_the_read_and_the_write_that_its_sentence_names(operation):
    one = operation(0, 2, 0, "txn", [["r", "x", []], ["r", "y", []], ["append", "z", 1]])
    other = operation(1, 3, 1, "txn", [["append", "x", 1], ["append", "y", 1], ["append", "y", 7]])
    text = "transaction 0 read y = [], and missed that transaction 1 appended 1 to y"
    edge = {"from": 0, "to": 1, "why": "rw", "text": text}
    witness = witness_of({"evidence": {"operations": [one, other], "circle": [edge]}})
    assert joined_steps(*witness.cycle, *witness.operations) == (1, 1)


@pytest.mark.parametrize(
    ("faults", "told"),
    [
        ([], "with no fault injected."),
        ([("n1", 5.0, 6.0)], "before any fault."),
        ([("n1", 0.3, 0.4), ("n1", 0.5, 0.6)], "after kill (n1), which struck 2 times and last ended"),
        (
            [("n1", 0.3, 0.4), ("n2", 0.5, 0.6)],
            "after kill (n1), which ended at 0.400 s, and after kill (n2)",
        ),
        (
            [("n1", 0.3, 0.4), ("n2", 0.5, 0.6), ("n3", 0.2, 0.3)],
            "after kill (n1), which ended at 0.400 s, and after kill (n3), which began at 0.200 s, and 1 ",
        ),
        ([("n2", 0.3, 2.099)], "after kill (n2), which ended at 2.099 s."),
        (
            [("n2", 1.0, None), ("n1", 1.5, 4.0)],
            "during kill (n1) since 1.500 s and kill (n2) since 1.000 s.",
        ),
        ([("n1", 0.3, 0.4), ("n2", 1.0, 4.0)], "during kill (n2) since 1.000 s, and after kill (n1), which"),
    ],
)
def test_a_witness_says_where_when_and_under_which_faults(invalid, faults, told):
    kills = [
        {"fault": "kill", "nodes": [n], "effect": n, "began": one, "ended": other} for n, one, other in faults
    ]
    witness = witness_of(invalid["violations"][0], invalid["context"] | {"faults": kills})
    assert witness.where.startswith(f"n1 answered `read 1` at 2.100 s, {told}")


@pytest.mark.parametrize(
    ("began", "ended", "told"),
    [
        (1.0, 2.1, "right after pause (n1), which lasted from 1.000 s to 2.100 s."),
        (1.0, 2.5, "just as pause (n1) ended."),
        (2.1, 4.0, "just as pause (n1) began."),
    ],
)
def test_a_node_never_acts_during_its_own_pause(invalid, began, ended, told):
    pause = {
        "fault": "pause",
        "nodes": ["n1"],
        "down": ["n1"],
        "effect": "n1",
        "began": began,
        "ended": ended,
    }
    witness = witness_of(invalid["violations"][0], invalid["context"] | {"faults": [pause]})
    assert witness.where.startswith(f"n1 answered `read 1` at 2.100 s, {told}")


def test_a_restart_of_the_node_is_named_beside_a_fault_that_is_still_on(invalid):
    kill = {"fault": "kill", "nodes": ["n1"], "down": ["n1"], "effect": "n1", "began": 0.3, "ended": 0.4}
    lossy = {"fault": "lossy", "nodes": ["n1"], "effect": "n1", "began": 1.0, "ended": None}
    witness = witness_of(invalid["violations"][0], invalid["context"] | {"faults": [kill, lossy]})
    assert "during lossy (n1) since 1.000 s, and after kill (n1), which ended at 0.400 s." in witness.where


def test_the_witness_of_a_table_has_its_client_names_and_lines(tmp_path, capsys):
    rows = ["client,op,value,start,end", "carol,read,1,5,6", "alice,write,1,1,2", "bob,write,2,3,4"]
    (tmp_path / "a.csv").write_text("\n".join(rows) + "\n")
    assert main(["check", str(tmp_path / "a.csv")]) == 1
    told = " ".join(capsys.readouterr().out.split())
    assert "write 2 (client bob, line 4) before client carol began to read (line 2)" in told
    assert "client line alice 3 |-- write 1 --| bob 4" in told
    assert "position" not in told
    (tmp_path / "a.csv").write_text("\n".join([*rows, "bob,cas,2,7,8"]) + "\n")
    assert main(["check", str(tmp_path / "a.csv")]) == 64
    assert "The operation at line 5" in capsys.readouterr().err


def test_a_decided_string_is_named_in_the_story_of_a_consensus():
    lines = [
        {"process": process, "type": kind, "f": "propose", "value": value}
        for process, value in enumerate(["red", "blue"])
        for kind in ("invoke", "ok")
    ]
    (violation,) = check(lines, "consensus").violations
    assert 'could only be "red"' in " ".join(violation.evidence["explanation"])


@pytest.mark.parametrize("width", [50, 70, 100, 130])
def test_no_line_is_wider_than_asked(stale_read, width):
    assert max(map(len, render_witness(stale_read, width).split("\n"))) <= width


@pytest.mark.parametrize(
    ("f", "value", "more", "label"),
    [
        ("write", 7, {}, "write 7"),
        ("read", None, {"result": [1]}, "read [1]"),
        ("read", None, {"status": "info"}, "read"),
        ("get", None, {"result": None}, "get null"),
        ("cas", [1, None], {}, "cas 1 -> null"),
        ("cas", [1, 2], {"applied": False}, "cas 1 -> 2, unequal"),
        ("cas", 3, {"status": "info"}, "cas 3"),
        ("delete", None, {}, "delete"),
        ("append", "\x1b[2J", {}, 'append "\\u001b[2J"'),
        ("append", "\x9b2J\u202e", {}, 'append "\ufffd2J\ufffd"'),
        ("append\x9b2J", 1, {}, "append\ufffd2J 1"),
    ],
)
def test_labels_say_what_was_done_and_what_was_seen(operation, f, value, more, label):
    assert label_of(operation(0, 1, 0, f, value, **more)) == label


def test_no_evidence_is_no_picture():
    assert render_witness({}) == ""


def test_cited_operations_stand_among_the_others_by_their_time(operation):
    evidence = {
        "operations": [
            {**operation(0, 1, 0, "write", 1), "time": 1.0, "end_time": 1.1},
            {**operation(4, 5, 1, "read", None, result=3), "time": 3.0, "end_time": 3.1},
        ],
        "cited_operations": [{**operation(2, 3, 2, "write", 2), "time": 2.0, "end_time": 2.1}],
    }
    rows = render_witness(evidence).split("\n")[1:4]
    assert [row.split()[0] for row in rows] == ["1.000", "2.000", "3.000"]


def test_a_job_that_was_accepted_before_all_faults_may_be_lost_by_any(tmp_path):
    entries = [
        {"process": 0, "type": kind, "f": "submit", "value": "job-1", "time": time}
        for kind, time in (("invoke", 1), ("ok", 2))
    ]
    history = build_history(entries)
    kill = FaultRecord("kill-1", "kill", nodes=("n1",), began=10**9, cleared=2 * 10**9)
    lost = Violation(
        "LOST", "It never ran.", {"notes": [], "cited_operations": [{"position": 0, "f": "submit"}]}
    )
    (found,) = signed(
        CheckResult("jobs-end", valid=False, method="notes", reason="", violations=[lost]),
        history,
        [kill],
        RunDirectory(tmp_path),
    ).violations
    assert "needs" not in found.evidence["signature"]
    witness = witness_of(
        {"kind": "LOST", "evidence": found.evidence}, context_of([found], history, faults=[kill])
    )
    assert witness.where.endswith("The next fault was kill (n1) at 1.000 s.")
    assert [fault.name for fault in witness.faults] == ["kill"]
    assert witness.is_open


def test_an_answer_between_two_faults_did_not_come_before_any_fault():
    blamed = WitnessEvent("read 1", "n1", 3.0, 3.1, position=0, complete=1, blamed=True)
    later = WitnessEvent("read 0", "n1", 9.0, 9.1, position=2, complete=3)
    kills = [FaultWindow("kill", ("n1",), "kill (n1)", began, began + 1) for began in (1.0, 5.0)]
    sentence, _ = where_and_when([blamed, later], [], kills)
    assert sentence.endswith("after kill (n1), which ended at 2.000 s.")
