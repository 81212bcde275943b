"""Exactly-once requests: what is lost or repeated is found, and what a crash excuses is not.

The verifier, which decides by code of its own, has to agree each time.
"""

from __future__ import annotations

import pytest

from splitbrain.checkers.protocols.exactly_once import ExactlyOnce
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.histories import build_history
from splitbrain.systems.properties import NodeNote, Run


def checked(kind, *notes):
    """Check one request g1 that ended so, after these notes: (node, kind, fields, noted again)."""
    history = build_history(
        [
            {"process": 0, "type": "invoke", "f": "request", "key": "g1", "value": None},
            {"process": 0, "type": kind, "f": "request", "key": "g1", "value": None},
        ]
    )
    own = {}
    for time, (node, what, fields, *again) in enumerate([*notes, executed("s9", "another")]):
        of_node = own.setdefault(node, [])
        of_node.append(NodeNote(node, len(of_node), time, what, fields, bool(again)))
    result = decide(ExactlyOnce(), Run(members=(), operations=history, notes=own))
    if kind == "ok" or result.valid is False:
        verification = verify_notes(result.certificate, own, history)
        assert verification.holds is True, verification.reason
    return result


def executed(node, key="g1", *again):
    return node, "executed", {"key": key}, *again


def balancer(kind, server="s1"):
    return "lb", kind, {"key": "g1", "to": server} if kind == "routed" else {"server": server}


AGAIN = executed("s1", "g1", "again")


@pytest.mark.parametrize(
    ("kind", "notes"),
    [
        ("ok", [executed("s1")]),
        ("ok", [executed("s1"), AGAIN, AGAIN]),
        ("ok", [AGAIN]),
        ("info", []),
        ("info", [executed("s1")]),
        ("fail", []),
        ("info", [balancer("routed"), balancer("ejected")]),
        ("info", [balancer("ejected"), balancer("readmitted"), balancer("routed")]),
        ("info", [balancer("ejected"), balancer("routed", "s2")]),
        ("info", [balancer("ejected"), ("lb", "started", {}), balancer("routed")]),
        ("ok", [balancer("ejected"), balancer("routed"), executed("s1")]),
    ],
    ids=[
        "once",
        "recovered twice",
        "noted only by a later life",
        "in doubt and not done",
        "in doubt and done",
        "refused",
        "the server was gone later",
        "the server was back",
        "another server was gone",
        "another life of the balancer",
        "the server answered after all",
    ],
)
def test_a_request_may_be_carried_out_once_or_be_in_doubt(kind, notes):
    assert checked(kind, *notes).valid is True


@pytest.mark.parametrize(
    ("kind", "notes", "violation", "told"),
    [
        ("ok", [executed("s1"), executed("s2")], "DUP", "by s1 and by s2"),
        ("info", [executed("s1"), executed("s1")], "DUP", "by s1 twice"),
        ("ok", [AGAIN, executed("s1")], "DUP", "by s1 twice"),
        ("ok", [], "LOST", "no server had executed it"),
        ("info", [balancer("ejected"), balancer("routed")], "LOST", "to s1, which it had already ejected"),
    ],
)
def test_a_request_that_was_lost_or_repeated_is_found(kind, notes, violation, told):
    result = checked(kind, *notes)
    assert [each.kind for each in result.violations] == [violation]
    assert told in result.reason
