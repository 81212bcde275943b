"""A finding is titled by what clients saw, and has one ID however they met it."""

from hashlib import sha256

import pytest

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.histories import build_history
from splitbrain.judging.symptoms import with_symptoms
from splitbrain.migrations.findings import as_stale_read, current_id
from splitbrain.plugins import registry
from splitbrain.report.verdict import render_verdict
from splitbrain.store.findings.fingerprint import fingerprint, title_of_run
from splitbrain.store.findings.titles import BY_KIND, best_title, title_of
from splitbrain.store.stored_verdict import StoredVerdict
from splitbrain.support.documents import typed
from splitbrain.verdict import KINDS, conclude
from tests.findings.violations import violation_of, violations_of


def violation(story, **signature):
    """Check operations that follow each other, each by a client of its own."""
    lines = []
    for process, step in enumerate(story.split(", ")):
        f, *numbers = step.split()
        value = [*map(int, numbers)] if f == "cas" else int(numbers[0])
        line = {"process": process, "f": f, "value": value}
        lines += [{**line, "type": "invoke", "value": None if f == "read" else value}, {**line, "type": "ok"}]
    history = build_history(lines)
    result = check_history(history, registry.find("models", "cas-register").value())
    found = with_symptoms(result, history).violations[0].to_json()
    found["evidence"] |= {"signature": signature} if signature else {}
    return found


def crash(status, shape="Assertion failed < append"):
    log = "server: log.c:7: append: Assertion `index > 0' failed."
    evidence = {"status": status, "log": log, "signature": {"shape": shape, "seen": 1}}
    return {"kind": "CRASH", "summary": "n1 exited.", "evidence": evidence}


def digest(*parts):
    return sha256("\n".join(parts).encode()).hexdigest()


LOST = "write 1, write 2, read 1"


@pytest.mark.parametrize(
    ("story", "title"),
    [
        (LOST, "lost write"),
        (f"{LOST}, read 1, write 3", "lost write"),
        ("write 1, write 2, cas 1 3, write 4", "lost write"),
        (f"{LOST}, read 2", "stale read"),
        (f"{LOST}, write 3, read 1", "stale read"),
        (f"{LOST}, write 3, read 3", "stale read or lost write"),
        (f"{LOST}, read 1, write 2, read 2", "lost write"),
        ("read 7", "read of a value that nobody wrote"),
    ],
)
def test_the_title_says_what_became_of_the_write(story, title):
    assert title_of(violation_of(violation(story))) == title


def test_every_kind_has_a_title_and_two_leaders_have_their_term():
    assert BY_KIND.keys() == KINDS.keys()
    assert title_of(violation_of({"kind": "ES", "evidence": {"term": 15}})) == "two leaders in term 15"


def test_only_a_fault_that_is_needed_is_in_the_title():
    assert title_of(violation_of(violation(LOST, shape="read"))) == "lost write"
    assert title_of(violation_of(violation(LOST, shape="read", needs=["kill"]))) == "lost write after kill"


@pytest.mark.parametrize("system", ["db", "my_db", "my-db"])
def test_a_read_and_a_cas_meet_one_lost_write_and_the_old_ids_lead_there(system):
    by_read = fingerprint(system, violations_of([violation(LOST, shape="read")])).id
    assert (
        by_read
        == fingerprint(
            system, violations_of([violation("write 1, write 2, cas 1 3", shape="cas applied")])
        ).id
    )
    symptom = digest(system, "LIN", "real-time value")[:6]
    signature = digest("cas refused", "False")[:4]
    assert current_id(f"{system.replace('_', '-')}-lin-{symptom}-{signature}") == by_read
    unwritten = fingerprint(system, violations_of([violation("read 7", shape="read")])).id
    assert unwritten != by_read == as_stale_read(unwritten)


def test_a_system_whose_name_an_id_does_not_show_keeps_its_ids():
    assert (
        fingerprint("MyDB", violations_of([violation(LOST)])).id
        == f"mydb-lin-{digest('MyDB', 'LIN', 'real-time value')[:6]}"
    )


def test_how_a_process_ended_counts_only_if_nothing_else_is_known():
    statuses = ("exit status 1", "exit status 2")
    assert len({fingerprint("db", violations_of([crash(status)])).id for status in statuses}) == 1
    assert (
        len({fingerprint("db", violations_of([crash(status, "exit status _")])).id for status in statuses})
        == 2
    )


def test_a_crash_does_not_hide_lost_data():
    violations = [crash("signal 6"), violation(LOST, shape="read", seen=2)]
    assert title_of_run(violations_of(violations)) == "Crash in append; lost write"
    verdict = {"valid": False, "run": "r", "reason": "n1 exited.", "violations": violations}
    assert render_verdict(typed(StoredVerdict, verdict), colour=False).startswith(
        "INVALID  Crash in append; lost write."
    )


def in_order(violations):
    found = [Violation(**violation) for violation in violations]
    return conclude([CheckResult("linearizable", False, "", "", found)]).to_json()["violations"]


def test_the_witness_with_ordinary_values_is_shown():
    huge = violation(f"write {2**62}, write 2, read {2**62}")
    plain = violation(LOST)
    assert in_order([huge, plain]) == [plain, huge]


def test_the_title_of_a_broken_protocol_says_what_clients_saw_in_any_of_its_runs():
    leaders = {"kind": "ES", "evidence": {"term": 2, "notes": [{"kind": "elected"}]}}
    unnoticed, outage, lost = (
        fingerprint("raft", violations_of([leaders, *effects])).ranked_title
        for effects in ([], [{"kind": "LIVE"}], [violation(LOST)])
    )
    assert unnoticed.text == "two leaders in term 2; no effect on clients was found"
    assert outage.text == "two leaders in term 2; clients saw: outage"
    assert best_title([unnoticed, unnoticed, lost]).text == "two leaders in term 2; clients saw: lost write"


@pytest.mark.parametrize(
    ("anomaly", "shape"), [("duplicate-elements", "repeated"), ("G-single-realtime", ""), ("G1a", "")]
)
def test_transactions_and_single_operations_share_the_finding_of_a_symptom(anomaly, shape):
    found = fingerprint("db", violations_of([{"kind": "LIN", "evidence": {"anomaly": anomaly}}]))
    assert found.shape == shape
    assert found.id == current_id(f"db-lin-{digest('db', 'LIN', anomaly)[:6]}")


def test_a_lost_entry_is_one_finding_whichever_notes_show_it_and_the_old_ids_lead_there():
    for shape in ("committed elected", "committed appended truncated acknowledged"):
        notes = [{"kind": kind} for kind in shape.split()]
        found = fingerprint("raft", violations_of([{"kind": "LC", "evidence": {"notes": notes}}]))
        assert found.id == f"raft-lc-{digest('raft', 'LC', 'committed elected')[:6]}"
        assert found.id == current_id(f"raft-lc-{digest('raft', 'LC', shape)[:6]}")


@pytest.mark.parametrize("signature", [{}, {"shape": "read", "seen": 1}])
def test_the_title_of_a_run_agrees_with_the_witness_below_it(signature):
    violations = [violation(story, **signature) for story in (f"{LOST}, read 2", LOST, LOST)]
    assert title_of_run(violations_of(violations)).lower() == title_of(violation_of(in_order(violations)[0]))
