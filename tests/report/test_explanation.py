"""The explanation of a verdict: one paragraph, then the evidence."""

from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models import CasRegister
from splitbrain.histories import build_history
from splitbrain.report.explanation import paragraph, render_explanation
from splitbrain.store.stored_verdict import StoredVerdict
from splitbrain.support.documents import typed


def _decided(lines, **options):
    history = build_history([{"key": "x", **line} for line in lines])
    result = check_linearizable(history, CasRegister, **options)
    verdict = {
        "file": "a.jsonl",
        "model": "cas-register",
        "valid": result.valid,
        "reason": result.reason,
        "operations": len(history),
        "seconds": 0.0,
        "method": result.method,
        "checks": [
            {"checker": "linearizable", "valid": result.valid, "method": result.method, "cause": result.cause}
        ],
        "violations": [violation.to_json() for violation in result.violations],
    }
    return verdict, history, result.certificate


def _calls(*calls):
    lines = []
    for process, (f, value) in enumerate(calls):
        asked = None if f == "read" else value
        lines.append({"process": process, "type": "invoke", "f": f, "value": asked})
        lines.append({"process": process, "type": "ok", "f": f, "value": value})
    return lines


STALE = """\
INVALID  Stale read or lost write.
  Key "x" is not linearizable: x=7 was overwritten by write 8 (process 1, position 2) before process
  2 began to read (position 4), yet it read 7.

  process  position
        0         0  |-- write 7 --|
        1         2                  |-- write 8 --|
        2         4                                  |== read 7 ==|
  (not to scale; the bar of = marks what no order can explain)

  1. write 7 had returned when write 8 was invoked.
  2. write 8 had returned when read 7 was invoked.
  3. No other operation can have written 7 by then.

  operations  3 in a.jsonl, model cas-register

An operation's position is the index of its invocation in the history, counted from 0.

--certificate PROOF saves the proof, and `splitbrain verify PROOF FILE` checks it independently."""


def test_a_stale_read_is_explained_by_the_order_that_contradicts_itself():
    verdict, history, proof = _decided(_calls(("write", 7), ("write", 8), ("read", 7)))
    assert render_explanation(typed(StoredVerdict, verdict), history, proof, width=100, colour=False) == STALE


def test_a_valid_history_is_explained_by_its_order():
    verdict, history, proof = _decided(_calls(("write", 7), ("cas", [7, 8]), ("read", 8)))
    text = render_explanation(typed(StoredVerdict, verdict), history, proof, width=100, colour=False)
    assert text.startswith("VALID  ")
    assert '  "x": write 7 (0), cas 7 -> 8 (2), read 8 (4)\n' in text


def test_a_long_order_is_shown_by_its_beginning():
    verdict, history, proof = _decided(_calls(*[("write", n) for n in range(40)]))
    assert "and 28 more" in render_explanation(
        typed(StoredVerdict, verdict), history, proof, width=100, colour=False
    )


def test_the_certificate_is_named_where_it_was_written():
    verdict, _, _ = _decided(_calls(("write", 7)))
    verdict["checks"][0]["certificate"] = "p.json"
    assert "The certificate is in p.json: splitbrain verify p.json a.jsonl" in paragraph(
        typed(StoredVerdict, verdict)
    )
    verdict |= {"run": "store/kv/x"}
    verdict["checks"][0]["certificate"] = "certificates/linearizable.json"
    assert "store/kv/x/certificates/linearizable.json" in paragraph(typed(StoredVerdict, verdict))


def test_unknown_says_what_stopped_it_and_that_it_is_no_pass():
    verdict, _, _ = _decided(_calls(("write", 7)), timeout=0)
    told = paragraph(typed(StoredVerdict, verdict))
    assert "the time limit of 0 s was reached" in told
    assert "--time-limit" in told
    assert told.endswith("Unknown is neither a pass nor a violation.")


def test_a_long_story_is_told_line_by_line_and_summed_up_in_the_paragraph():
    lines = [{"process": process, "type": "invoke", "f": "write", "value": 1} for process in (0, 1)]
    rest = _calls(*[("write", 2), ("read", 1)] * 3)
    lines += [{**line, "process": line["process"] + 10} for line in rest]
    verdict, _, _ = _decided(lines)
    told = paragraph(typed(StoredVerdict, verdict))
    assert "had already taken effect" in told
    assert "When write 2" not in told.split("had already taken effect")[0] or told.count("When") <= 1
    assert "  1. " in render_explanation(typed(StoredVerdict, verdict), width=100, colour=False)


def test_other_violations_get_their_own_sentence_and_story(two_leaders):
    verdict, _, _ = _decided(_calls(("write", 7), ("write", 8), ("read", 7)))
    verdict["violations"] = [*verdict["violations"], two_leaders]
    text = render_explanation(typed(StoredVerdict, verdict), width=100, colour=False)
    assert "term): n1 and n3 were both elected leader of term 4." in text
    assert "1. n2 voted for n1 and for n3 in term 4." in text


def test_a_violation_that_notes_prove_is_explained_by_them(two_leaders):
    verdict = {"valid": False, "reason": "x", "checks": [], "violations": [two_leaders], "run": "store/x"}
    text = render_explanation(typed(StoredVerdict, verdict), width=100, colour=False)
    assert "n1    elected: it leads term 4" in text
    assert "n3    elected: it leads term 4" in text
