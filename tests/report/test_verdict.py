"""The whole text of a verdict, and what never may be missing from it."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest

from splitbrain.histories.errors import Caveat
from splitbrain.report.card.of_run import card_of
from splitbrain.report.many import render_total
from splitbrain.report.text import number, printable
from splitbrain.report.verdict import render_verdict
from splitbrain.store.stored_verdict import StoredVerdict
from splitbrain.support.documents import typed
from splitbrain.verdict import Aside, Verdict

INVALID = """\
INVALID  Crash (last); clients saw: answers that contradict each other.
  Key "x" is not linearizable: read 1 (process 2, position 10) is stale.
  n1 answered `read 1` at 2.100 s, during partition (n1 cut off from n2) since 0.500 s.

     time  node  process  position
  0.100 s  n1          0         0  |---|            write 1
  0.200 s  n1          4         1    |--.........?  write 9
  0.500 s  ** partition (n1 cut off from n2) until 3.000 s
  1.000 s  n2          0         4        |---|      cas 1 -> 2
  1.100 s  n2          2         5          |--...?  write "a value much longer than anyone needs to
                                                     see"
  2.000 s  n1          2        10              |=|  read 1
  (not to scale; the bar of = marks what no order can explain; ..? may take effect later, or never)

  1. cas [1, 2] (process 0, position 4) replaced 1 and had returned before position 10.
  2. read 1 (process 2, position 10) returned 1, which was there no more.

  also        n1 and n3 were both elected leader of term 4.
  also        The process of n2 ended by itself (exit status 1).
  violations  2 more, which --verbose shows
  operations  12,345
  faults      1 partition (2.5 s), 1 kill
  note        torn last line dropped
run:    store/raft/2026-11-21T02-03-04-7
next:   splitbrain explain store/raft/2026-11-21T02-03-04-7
        splitbrain replay store/raft/2026-11-21T02-03-04-7
        splitbrain report store/raft/2026-11-21T02-03-04-7"""


def test_an_invalid_verdict_tells_what_broke_where_and_how_to_repeat_it(invalid):
    assert render_verdict(typed(StoredVerdict, invalid), width=100, colour=False) == INVALID


def test_verbose_adds_each_kind_of_violation_the_methods_and_the_measurements(invalid):
    text = render_verdict(typed(StoredVerdict, invalid), width=100, colour=False, verbose=True)
    for part in (
        "ES (election safety: two leaders in one term): n1 and n3 were both elected",
        'term 4, last 9, digest "cd"',
        "    first\n    \ufffd[31mlast",
        "raft-invariants: invalid, judged from the events that the nodes reported",
        "operations-overlapped: The sanity check operations-overlapped failed: no two",
        "99th percentile",
    ):
        assert part in text


@pytest.mark.parametrize("width", [80, 100])
def test_a_long_witness_among_many_faults_fits_thirty_lines_and_keeps_its_conclusion(invalid, width):
    invalid["violations"][0]["evidence"]["explanation"] = [f"Step {n}." for n in range(40)]
    invalid["context"]["faults"] *= 20
    text = render_verdict(typed(StoredVerdict, invalid), width=width, colour=False)
    assert len(text.split("\n")) <= 30
    assert "40. Step 39." in text
    assert "--verbose shows" in text
    assert "1. Step 0." in render_verdict(typed(StoredVerdict, invalid), width=width, verbose=True)


def test_a_valid_run_says_what_was_checked():
    verdict = {
        "valid": True,
        "reason": "120 operations are linearizable. No node ended by itself.",
        "operations": 120,
        "checks": [
            {"checker": "linearizable", "valid": True, "reason": "120 operations are linearizable."},
            {"checker": "crash", "valid": True, "reason": "No node ended by itself."},
        ],
        "gates": [{"gate": "a", "held": True}, {"gate": "b", "held": True}],
        "measurements": {"p50": 1.0},
        "context": {"faults": []},
        "run": "store/kv/x",
        "replay": "splitbrain replay store/kv/x",
    }
    assert render_verdict(typed(StoredVerdict, verdict), width=80, colour=False) == (
        "VALID  120 operations are linearizable. No node crashed.\n"
        "  operations  120\n"
        "  faults      none\n"
        "run:    store/kv/x\n"
        "next:   splitbrain report store/kv/x"
    )


def test_a_checked_file_names_itself_and_its_model():
    verdict = {"file": "a.edn", "model": "kv", "valid": "unknown", "reason": "Out of time.", "operations": 1}
    text = render_verdict(typed(StoredVerdict, verdict), width=80, colour=False)
    assert text.startswith("UNKNOWN  Out of time.\n  operations  1 in a.edn, model kv\nnext: ")


def test_colour_marks_the_word_alone_and_only_on_request(invalid):
    plain, coloured = (
        render_verdict(typed(StoredVerdict, invalid), width=100, colour=each) for each in (False, True)
    )
    assert "\x1b" not in plain
    assert coloured.replace("\x1b[1;31m", "").replace("\x1b[0m", "") == plain
    assert coloured.startswith("\x1b[1;31mINVALID\x1b[0m  ")


@pytest.mark.parametrize("width", [40, 60, 100, 160])
def test_no_line_is_wider_than_the_terminal_but_what_is_there_to_be_copied(invalid, width):
    lines = render_verdict(typed(StoredVerdict, invalid), width=width, colour=False).split("\n")
    assert [line for line in lines if len(line) > width and "store/raft" not in line] == []


def test_violations_beyond_the_first_of_their_kind_get_a_sentence_each_and_the_rest_a_count(two_leaders):
    more = [two_leaders | {"summary": f"Term {term} had two leaders."} for term in range(23)]
    verdict = {"valid": False, "reason": "x", "violations": [two_leaders, *more]}
    text = render_verdict(typed(StoredVerdict, verdict), width=100, verbose=True)
    assert text.count("n2 voted for n1 and for n3") == 1
    assert "- Term 19 had two leaders.\n  and 3 more" in text


def test_evidence_of_a_kind_nobody_knows_is_shown_as_it_is():
    violation = {"kind": "NEW", "summary": "s.", "evidence": {"what": {"deep": [1]}, "why": "because"}}
    text = render_verdict(
        typed(StoredVerdict, {"valid": False, "reason": "x", "violations": [violation]}), width=80
    )
    assert '  what: {"deep": [1]}\n  why: because' in text


def _scored(**more):
    score = {
        "bugs": 40,
        "caught": 12,
        "undecided": 1,
        "no_effect": 7,
        "share": 0.3,
        "by_kind": {
            "stale": {"tried": 30, "caught": 12, "undecided": 0, "no_effect": 0},
            "lost": {"tried": 10, "caught": 0, "undecided": 1, "no_effect": 7},
        },
        "missed": [f"Missed if read {n} had answered 1." for n in range(5)],
        **more,
    }
    return {"valid": True, "reason": "x", "sensitivity": score}


def test_an_insensitive_history_says_so_and_on_request_what_it_would_have_missed():
    assert "warning     12 of 40 simulated bugs would" in render_verdict(
        typed(StoredVerdict, _scored()), width=100
    )
    text = render_verdict(typed(StoredVerdict, _scored()), width=100, verbose=True)
    assert "acknowledged writes lost: 0 of 10 caught" in text
    assert text.endswith("Missed if read 2 had answered 1.")


def test_a_good_score_of_a_run_is_left_out_and_a_files_names_examples():
    verdict = _scored(caught=36, share=0.9)
    assert "simulated bugs" not in render_verdict(typed(StoredVerdict, verdict), width=100)
    assert "Missed if" in render_verdict(typed(StoredVerdict, verdict | {"file": "a"}), width=100)


def test_a_history_in_which_no_bug_would_have_shown_says_so():
    text = render_verdict(
        typed(StoredVerdict, _scored(bugs=0, caught=0, by_kind={}, share=0.0, missed=[])), width=100
    )
    assert "none of 7 simulated bugs had a visible effect" in text


@pytest.mark.parametrize(
    ("sanity_check", "observed", "told"),
    [
        ("operations-completed", {"ok": 0, "fail": 3, "info": 9}, "No operation succeeded: 3 failed, 9 had"),
        ("operations-completed", {"ok": 5, "fail": 3, "info": 0, "never": ["cas"]}, "No cas succeeded."),
        (
            "faults-ended",
            {"missing": {"kill-1": "stuck", "kill-2": "stuck"}},
            "The end of a kill was not seen",
        ),
        (
            "served-after-faults",
            {"missing": {"kill-1": ["read", "cas"]}},
            "No read or cas succeeded after a kill",
        ),
        ("served-while-healthy", {"ok": 0, "aborted": 0, "of": 52}, "None of the 52 operations"),
        ("faults-ended", {"healed": 1, "of": 2}, "The sanity check faults-ended failed: healed 1 of 2."),
    ],
)
def test_a_failed_sanity_check_is_the_headline(sanity_check, observed, told):
    gates = [{"gate": sanity_check, "held": False, "observed": observed}]
    text = render_verdict(typed(StoredVerdict, {"valid": "unknown", "gates": gates}), width=160, colour=False)
    assert text.startswith(f"UNKNOWN  {told}")


def test_a_missed_bound_is_the_headline_with_its_figure_and_a_kept_one_is_a_row():
    kept = {"requirement": "p50<=2s", "held": True, "observed": 0.5}
    missed = {"requirement": "p99<=2ms", "held": False, "observed": 350.0}
    unmeasured = {"requirement": "recovery<=2", "held": False, "observed": None}
    verdict = {"valid": True, "reason": "x", "requirements": [kept, missed, unmeasured]}
    assert render_verdict(typed(StoredVerdict, verdict), width=160, colour=False).splitlines() == [
        (
            "MISSED  The bound p99<=2ms was missed: the run had 350 ms. "
            "The bound recovery<=2 was missed: it could not be measured."
        ),
        "  otherwise   x",
        "  bound       p50<=2s was met: the run had 0.5 ms",
    ]


def test_a_total_counts_the_files_and_names_those_that_are_not_valid():
    codes = {"a": 0, "b": 1, "c": 64, "d": 0, **{f"u{number}": 2 for number in range(30)}}
    lines = render_total(codes, width=100).splitlines()
    assert lines[1] == "34 files: 2 valid, 30 unknown, 1 invalid, 1 could not be read."
    assert lines[2] == "  b: invalid"
    assert lines[-1] == "  and 12 more"


def test_an_almost_empty_verdict_is_still_a_text():
    assert render_verdict(typed(StoredVerdict, {}), width=80, colour=False).startswith("UNKNOWN")


@pytest.mark.costly
def test_rendering_imports_neither_rich_nor_networkx():
    program = (
        "import sys; import splitbrain.report.verdict, splitbrain.report.progress;"
        "print(sorted({'rich', 'networkx', 'orjson'} & set(sys.modules)))"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == "[]"


def test_a_verdict_says_under_how_many_faults_the_system_claimed_to_serve():
    sanity_check = {
        "gate": "served-during-faults",
        "held": True,
        "observed": {"asked": 2, "claimed": 3, "of": 12},
    }
    verdict = {"valid": True, "reason": "", "gates": [sanity_check]}
    assert "Availability" not in render_verdict(typed(StoredVerdict, verdict), width=110)
    printed = render_verdict(typed(StoredVerdict, verdict), width=110, verbose=True)
    assert "Availability was not checked during 9 of the 12 faults" in printed
    sanity_check["observed"]["claimed"] = 12
    assert "Availability" not in render_verdict(typed(StoredVerdict, verdict), width=110, verbose=True)


@pytest.mark.parametrize(("value", "text"), [(1000.0, "1,000"), (12345.6, "12,346"), (0.000012, "0.000012")])
def test_a_number_has_no_exponent(value, text):
    assert number(value) == text


def test_line_breaks_and_tabs_become_spaces_and_other_controls_are_marked():
    assert printable("a\r\n\tb\x1bc") == "a b\ufffdc"


@pytest.mark.parametrize(
    ("valid", "verbose", "is_shown"), [(True, False, False), (True, True, True), ("unknown", False, False)]
)
def test_only_verbose_shows_asides_and_equal_remarks_are_one(valid, verbose, is_shown):
    stored = Verdict(
        valid=valid, reason="So it is.", remarks=["Look here.", Aside("By the way."), "Look here."]
    ).to_json()
    printed = render_verdict(Verdict.from_json(json.loads(json.dumps(stored))).stored, verbose=verbose)
    assert printed.count("Look here.") == printed.count("Look here. (2 times)") == 1
    assert ("By the way." in printed) is is_shown


def test_a_run_shows_three_remarks_and_a_pass_all_that_it_has_not_tested():
    verdict = {"valid": True, "run": "r", "remarks": [*"ABCDE", "Not tested: F."]}
    card = card_of(typed(StoredVerdict, verdict))
    assert (card.texts("not tested"), card.texts("note")) == (["F"], [*"ABC", "--verbose shows 2 more notes"])
    assert [row.text for row in card.details] == [*"DE"]


@pytest.mark.parametrize(("valid", "limits"), [(True, ["2 lines were skipped"]), (False, [])])
def test_a_file_shows_its_last_three_remarks_and_a_pass_all_that_it_left_out(valid, limits):
    verdict = {"valid": valid, "file": "h.log", "remarks": ["2 lines were skipped", *"ABCDE"]}
    card = card_of(typed(StoredVerdict, verdict))
    assert (card.texts("warning"), card.texts("note")[:3]) == (limits, [*"CDE"])
    assert {row.text for row in (*card.rows, *card.details)} >= {*verdict["remarks"]}


def test_the_kind_of_a_remark_decides_whether_a_pass_shows_it_and_not_its_words():
    remarks = ["a", "b", "c", "Not tested: this is only a remark.", Caveat("Worded in any way.")]
    text = render_verdict(Verdict(valid=True, reason="Fine.", run="r", remarks=remarks).stored)
    assert ("Worded in any way." in text, "only a remark" in text) == (True, False)
