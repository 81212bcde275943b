"""Stores whose answers name a revision: the revisions say the order, and lost calls fill what is missing."""

import pytest

from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models.etcd import Etcd
from splitbrain.histories import build_history

ALL = {"key": "a", "range_end": "z"}


def put(key, value):
    return "put", {"key": key, "value": value}


def found(revision, **cells):
    """Return the answer of a range; each cell is (value, mod_revision, version)."""
    names = ("value", "mod_revision", "version")
    kvs = [{"key": key, **dict(zip(names, cell, strict=False))} for key, cell in cells.items()]
    return {"revision": revision, "kvs": kvs}


def check(lost, calls, **options):
    """Check calls one after the other, beside others that began before them and never returned."""
    lines = [
        {"process": 9 + number, "type": "invoke", "f": f, "value": value}
        for number, (f, value) in enumerate(lost)
    ]
    for (f, value), answer in calls:
        lines.append({"process": 0, "type": "invoke", "f": f, "value": value})
        lines.append({"process": 0, "type": "ok", "f": f, "value": answer})
    return check_linearizable(build_history(lines, keyed="no"), Etcd, **options)


def test_lost_changes_take_the_revisions_that_are_missing():
    lost = [put("b", "1"), put("a", "2"), put("b", "3"), ("delete", {"key": "a"})]
    calls = [(put("a", "1"), {"revision": 2}), (("range", ALL), found(5, b=("3", 5, 2)))]
    result = check(lost, calls)
    assert (result.valid, result.method) == (True, "revisions")


def test_a_lost_update_takes_effect_only_where_its_comparison_holds():
    update = {"compare": [{"key": "a", "mod_revision": 2}], "success": [{"put": {"key": "a", "value": "2"}}]}
    first = (put("a", "1"), {"revision": 2})
    assert check([("txn", update)], [first, (("range", ALL), found(3, a=("2", 3, 2)))]).valid is True
    again = [first, (put("a", "1"), {"revision": 3}), (("range", ALL), found(4, a=("2", 4, 3)))]
    assert check([("txn", update)], again).valid is False


@pytest.mark.parametrize(
    ("answers", "words"),
    [
        ([2, 2], "both took revision 2"),
        ([3, 2], "had returned with revision 3 before"),
        ([2, 9], "but too few changes can have happened by then to reach it"),
    ],
)
def test_revisions_that_contradict_each_other_are_named(answers, words):
    calls = [(put("a", str(number)), {"revision": each}) for number, each in enumerate(answers)]
    assert words in check([put("b", "1")], calls).reason


def test_a_store_that_began_later_detects_nobody_but_asks_for_its_beginning():
    calls = [(put("a", "1"), {"revision": 500}), (("range", ALL), found(500, a=("1", 500, 1)))]
    result = check([], calls)
    assert result.valid == "unknown"
    assert "--initial" in result.reason
    assert check([], calls, initial={"revision": 499, "kvs": []}).valid is True


@pytest.mark.costly
def test_a_wrong_answer_behind_many_lost_calls_is_refuted_at_once():
    """What led there doesn't matter once a read has told the whole store."""
    lost = [put(key, str(number)) for number, key in enumerate("ab" * 10)]
    seen = (("range", ALL), found(12, a=("18", 12, 6), b=("19", 11, 5)))
    assert check(lost, [seen]).valid is True
    wrong = (("range", ALL), found(13, a=("y", 13, 7), b=("19", 11, 5)))
    assert check(lost, [seen, (put("a", "x"), {"revision": 13}), wrong]).valid is False


def test_an_answer_may_leave_out_what_the_client_did_not_record():
    calls = [(put("a", "1"), None), (("range", {"key": "a"}), {"kvs": [{"key": "a", "value": "1"}]})]
    assert check([], calls).valid is True
    assert check([], [calls[0], (calls[1][0], {"kvs": []})]).valid is False


def test_to_revoke_a_lease_deletes_what_is_under_it_then():
    leased = [
        (("put", {"key": "a", "value": "1", "lease": 7}), {"revision": 2}),
        (("put", {"key": "b", "value": "1", "lease": 7}), {"revision": 3}),
        (put("b", "2"), {"revision": 4}),
        (("revoke", {"lease": 7}), {"revision": 5}),
    ]
    assert check([], [*leased, (("range", ALL), found(5, b=("2", 4, 2)))]).valid is True
    assert check([], [*leased, (("range", ALL), found(5, a=("1", 2, 1), b=("2", 4, 2)))]).valid is False
    # Lost, it may have happened or not.
    lost = [("revoke", {"lease": 7})]
    for answer in (found(5, b=("2", 4, 2)), found(4, a=("1", 2, 1), b=("2", 4, 2))):
        assert check(lost, [*leased[:3], (("range", ALL), answer)]).valid is True
    assert check(lost, [*leased[:3], (("range", ALL), found(5, a=("1", 2, 1)))]).valid is False
