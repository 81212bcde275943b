"""Each anomaly of a watch or a lease is found and named, and what is allowed is not reported."""

import json

import pytest

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.models import ModelMismatch, choose
from splitbrain.checkers.models.workloads import Leases, Watches
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history


def op(f, key=None, value=None, result=None, *, by=0, end="ok", at=None):
    """Return the two lines of an operation. `at` is when it began and ended, in seconds."""
    who = {"process": by, "f": f, **({} if key is None else {"key": key})}
    lines = [{**who, "type": "invoke", "value": value}, {**who, "type": end, "value": result}]
    if at is not None:
        for line, seconds in zip(lines, at if isinstance(at, tuple) else (at, at), strict=True):
            line["time"] = round(seconds * 1e9)
    return lines


def around(outer, *inner):
    return [outer[0], *(line for each in inner for line in each), outer[1]]


def checked(model, operations):
    """Return the result, after the verifier has agreed and refused the opposite."""
    history = build_history([line for each in operations for line in each])
    result = check_history(history, model)
    valid = {"kind": "workload-valid", "model": model.name, "keyed": True, "operations": len(history)}
    assert verify(valid, history).holds is (result.valid is True), result.reason
    if result.certificate is not None:
        assert verify(json.loads(json.dumps(result.certificate)), history).holds is True, result.reason
    return result


def judged(model, operations):
    result = checked(model, operations)
    return {each.kind for each in result.violations} or result.valid


def watch(start, by=1, **more):
    return op("watch", None, start, start, by=by, **more)


def poll(*events, by=1, **more):
    return op("poll", result=list(events), by=by, **more)


def compacted(oldest):
    return op("poll", result={"compacted": oldest}, by=1)


A, B, C, D = [2, "x", 1], [3, "x", None], [7, "y", 2], [8, "y", None]
WRITTEN = [op("put", "x", 1, 2), op("delete", "x", None, 3), op("put", "y", 2, 7)]
DOUBT = op("delete", "y", by=5, end="info")
WATCHES = {
    "all in order": ([*WRITTEN, watch(1), poll(A), poll(), poll(B, C)], True),
    "a late start": ([*WRITTEN, watch(4), poll(C)], True),
    "from now": ([*WRITTEN, watch(None), poll(B, C)], True),
    "a new watch repeats": ([*WRITTEN, watch(1), poll(A, B), watch(2), poll(A, B, C)], True),
    "resumed after a compaction": ([*WRITTEN, watch(1), compacted(3), watch(3), poll(B, C)], True),
    "a deletion of nothing": ([*WRITTEN, op("delete", "z"), watch(7), poll(C)], True),
    "a write in doubt": ([*WRITTEN, DOUBT, watch(7), poll(C, D), watch(8), poll(D)], True),
    "a failed poll loses nothing": ([*WRITTEN, watch(1), poll(A), poll(end="fail"), poll(B, C)], True),
    "no event": ([*WRITTEN, watch(1), poll()], "unknown"),
    "the last write is not delivered yet": ([*WRITTEN, watch(1), poll(A, B)], "unknown"),
    "a gap": ([*WRITTEN, watch(1), poll(A), poll(C)], {"missed-event"}),
    "a gap from now": ([*WRITTEN, watch(None), poll(A, C)], {"missed-event"}),
    "a gap after a failed poll": ([*WRITTEN, watch(1), poll(A), poll(end="fail"), poll(C)], {"missed-event"}),
    "the start is missed": ([*WRITTEN, watch(3), poll(C)], {"missed-event"}),
    "only another watch saw it": (
        [*WRITTEN, DOUBT, op("put", "z", 3, 9), watch(8, 2), poll(D, by=2), watch(7), poll(C, [9, "z", 3])],
        {"missed-event"},
    ),
    "twice": ([*WRITTEN, watch(1), poll(A, B, C), poll(C)], {"duplicate-event"}),
    "back in time": ([*WRITTEN, watch(1), poll(A, B, C), poll(A, B)], {"duplicate-event"}),
    "swapped": ([*WRITTEN, watch(1), poll(A, C, B)], {"out-of-order-event"}),
    "before the start": ([*WRITTEN, watch(3), poll(A, B, C)], {"out-of-order-event"}),
    "never written": ([*WRITTEN, watch(7), poll(C, [8, "y", 9])], {"unexpected-event"}),
    "an invented event is not missed": (
        [*WRITTEN, watch(4), poll([5, "y", 9], C), watch(4), poll(C)],
        {"unexpected-event"},
    ),
    "a failed write": ([*WRITTEN, op("delete", "y", end="fail"), watch(7), poll(C, D)], {"unexpected-event"}),
    "a later write": ([*WRITTEN, watch(7), poll(C, D), DOUBT], {"unexpected-event"}),
    "one write, two revisions": ([*WRITTEN, watch(7), poll(C, [8, "y", 2])], {"unexpected-event"}),
    "one doubt, two revisions": ([*WRITTEN, DOUBT, watch(8), poll(D, [9, "y", None])], {"unexpected-event"}),
    "another change": ([*WRITTEN, watch(7), poll([7, "y", 1])], {"conflicting-revision"}),
    "revisions go back": ([*WRITTEN, op("put", "z", 3, 5), watch(7), poll(C)], {"nonmonotonic-revision"}),
    "concurrent writes": ([around(op("put", "x", 1, 2, by=3), WRITTEN[2]), watch(1), poll(A, C)], True),
    "from the future": ([watch(1), poll(A), *WRITTEN[:1]], {"nonmonotonic-revision"}),
    "a write in doubt goes back": (
        [*WRITTEN, op("put", "z", 3, by=5, end="info"), watch(4), poll([5, "z", 3], C)],
        {"nonmonotonic-revision"},
    ),
    "from 0, and late": ([watch(0), *WRITTEN, poll(B, C)], {"missed-event"}),
    "polls without a watch": ([*WRITTEN, watch(1), poll(A, B, C), poll(A, C, by=2)], "unknown"),
    "one key": ([*WRITTEN, op("watch", "y", 1, 1, by=1), poll(C)], True),
    "another key": ([*WRITTEN, op("watch", "y", 1, 1, by=1), poll(A, C)], {"unexpected-event"}),
    "a key is not found": ([*WRITTEN, op("delete", "y"), watch(7), poll(C)], {"lost-write"}),
    "but may be deleted": ([*WRITTEN, DOUBT, op("delete", "y"), watch(7), poll(C)], "unknown"),
    "compacted behind it": ([*WRITTEN, watch(1), poll(A, B, C), compacted(3)], {"false-compaction"}),
    "not compacted": ([*WRITTEN, watch(3), compacted(3), watch(7), poll(C)], {"false-compaction"}),
    "compacted somewhere": ([*WRITTEN, watch(3), compacted(None), watch(7), poll(C)], True),
}


def grant(at, key="k", **more):
    return op("grant", key, 10, "id", at=at, **more)


def renew(at, alive=True, key="k", **more):  # noqa: FBT002  the operation's result
    return op("renew", key, "id", alive, at=at, **more)


def revoke(at, key="k", **more):
    return op("revoke", key, "id", "id", at=at, **more)


def keys(at, *found, by=1):
    return op("leased-keys", result=list(found), at=at, by=by)


HELD = [grant(0), renew(8), keys(15, "k")]
LEASES = {
    "kept and expired": ([*HELD, keys(18)], True),
    "late, but in the end": ([*HELD, keys(500, "k"), keys(501)], True),
    "within the clocks' tolerance": ([*HELD, keys(17.1)], True),
    "a slow answer": ([*HELD, keys((16, 18))], True),
    "a slow renewal": ([grant(0), renew((3, 9)), keys(11, "k"), keys(13)], True),
    "a renewal in doubt": ([*HELD, renew(16, by=2, end="info"), keys(18)], True),
    "revoked": ([*HELD, grant(16, "l"), revoke(16, "l"), keys(18)], True),
    "perhaps revoked": ([*HELD, grant(16, "l"), revoke(16, "l", by=2, end="info"), keys(18)], True),
    "a read during the grant": ([around(grant(0), keys(0)), *HELD[1:], keys(18)], True),
    "a key that is put long after its lease was granted": (
        [*HELD, keys(18), grant(20, "l", by=2, end="info"), keys(27), keys(28, "l"), keys(30)],
        True,
    ),
    "never gone": (HELD, "unknown"),
    "never renewed": ([grant(0), keys(5, "k"), keys(11)], "unknown"),
    "never left to expire": ([*HELD, revoke(16), keys(17)], "unknown"),
    "granted twice": ([*HELD, grant(16), keys(17)], "unknown"),
    "no times": ([grant(None), keys(None)], "unknown"),
    "gone after the grant": ([grant(0), keys(1)], {"early-expiry"}),
    "gone after a renewal": ([*HELD, keys(16.9)], {"early-expiry"}),
    "a failed revocation": ([*HELD, revoke(15, end="fail"), keys(16)], {"early-expiry"}),
    "a later revocation": ([*HELD, keys(16), revoke(16)], {"early-expiry"}),
    "renewed while gone": ([*HELD, around(keys((30, 32)), renew(31))], {"early-expiry"}),
    "renewed when gone": ([*HELD, keys(30), keys(31), renew(32), keys(33)], {"revived-lease"}),
    "a timed-out grant comes back": (
        [*HELD, grant(16, "l", by=2, end="info"), keys(17, "l"), keys(30), keys(31, "l")],
        {"surviving-key"},
    ),
    "a timed-out grant never goes": ([*HELD, grant(16, "l", by=2, end="info"), keys(600, "l")], "unknown"),
    "a failed grant is tried again": ([grant(0, end="fail"), *HELD, keys(18)], True),
    "another lease's id": ([*HELD, op("renew", "k", "other", result=False, at=16), keys(18)], "unknown"),
    "renewed and never granted": ([*HELD, renew(16, key="l"), keys(18)], {"unexpected-value"}),
    "refused in time": ([*HELD, renew(16, alive=False), keys(30)], {"refused-renewal"}),
    "refused and gone": ([*HELD, renew(16, alive=False), keys(16)], {"early-expiry"}),
    "back again": ([*HELD, keys(18), keys(19, "k")], {"surviving-key"}),
    "there after a revocation": ([*HELD, revoke(16), keys(17, "k")], {"surviving-key"}),
    "there after expiry": ([*HELD, renew(19, alive=False), keys(20, "k")], {"surviving-key"}),
    "there during a revocation": (
        [*HELD, grant(16, "l"), around(revoke(16, "l"), keys(16, "k", "l")), keys(18)],
        True,
    ),
    "never granted": ([*HELD, keys(18, "l")], {"unexpected-value"}),
    "a failed grant": ([grant(0, end="fail"), keys(1, "k")], {"aborted-read"}),
}


@pytest.mark.parametrize("case", WATCHES)
def test_a_watch_is_ordered_unique_reliable_and_resumable(case):
    assert judged(Watches, WATCHES[case][0]) == WATCHES[case][1]


@pytest.mark.parametrize("case", LEASES)
def test_a_lease_is_judged_by_certain_bounds(case):
    assert judged(Leases, LEASES[case][0]) == LEASES[case][1]


@pytest.mark.parametrize(("left", "expected"), [((), True), (("b",), {"surviving-key"})])
def test_the_keys_of_one_lease_go_together(left, expected):
    shared = [op("grant", "a", 10, 7, at=20), op("grant", "b", 10, 7, at=21), op("revoke", "a", 7, 7, at=22)]
    assert judged(Leases, [*HELD, keys(18), *shared, keys(23, *left), keys(40)]) == expected


def test_a_watch_that_delivers_one_of_two_changes_of_a_revision_misses_a_part_of_it():
    together = around(op("put", "z", 3, 2, by=3), WRITTEN[0])
    result = checked(Watches, [together, *WRITTEN[1:], watch(1), poll(A, B, C)])
    assert "went from revision 2 to 3 and missed a part of revision 2" in result.reason


def test_witnesses_speak_of_revisions_and_of_seconds():
    assert checked(Watches, WATCHES["the start is missed"][0]).reason == (
        "The watch of process 1 at position 6, opened at revision 3, began with revision 7 and missed"
        ' revision 3: the deletion of "x", according to the delete of process 0 at position 2.'
    )
    assert checked(Leases, LEASES["gone after a renewal"][0]).reason == (
        'The lease of "k" lasts 10 s, but the leased-keys of process 1 at position 6 found the key gone at'
        " most 8.90 s after the renew of process 0 at position 2, which was acknowledged."
    )


@pytest.mark.parametrize(("cases", "model"), [(WATCHES["a gap"], "watch"), (LEASES["revoked"], "lease")])
def test_the_model_is_guessed(cases, model):
    assert choose(build_history([line for each in cases[0] for line in each])) == model


@pytest.mark.parametrize(
    ("model", "operation", "says"),
    [
        (Watches, op("put", "x", 1, "2"), "its revision"),
        (Watches, poll(["2", "x", 1]), "revision, key, value"),
        (Watches, watch("now"), "a revision or null"),
        (Leases, op("grant", "k", 0, "id"), "time to live"),
        (Leases, renew(0, "yes"), "true or false"),
        (Leases, op("leased-keys", result=3), "list"),
    ],
)
def test_a_result_of_another_shape_is_refused(model, operation, says):
    with pytest.raises(ModelMismatch, match=says):
        checked(model, [operation])
