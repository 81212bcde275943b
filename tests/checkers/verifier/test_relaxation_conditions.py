"""Each condition of a relaxation is needed: without it, a linearizable history would be refuted."""

import pytest

from splitbrain.checkers.verifier import verify


def one_by_one(*operations):
    """Completed operations one after the other: (f, value, result[, fields])."""
    return [
        line
        for f, value, result, *extra in operations
        for line in ((0, "invoke", f, value), (0, "ok", f, result, *extra))
    ]


UNEQUAL = {"applied": False}

CONDITIONS = {
    "the operation in `past` completed": (
        [
            *one_by_one(("write", 1, 1)),
            (1, "invoke", "write", 2),
            (1, "info", "write", 2),
            *one_by_one(("read", None, 1)),
        ],
        {"past": 2, "kept": [4]},
        "not known to have completed",
    ),
    "an unequal cas fixes no state": (
        one_by_one(("write", 2, 2), ("cas", [1, 5], [1, 5], UNEQUAL), ("read", None, 2)),
        {"past": 2, "kept": [4]},
        "is not known",
    ),
    "an append fixes no state": (
        one_by_one(("append", "a", "a"), ("append", "b", "b"), ("get", None, "ab")),
        {"past": 2, "kept": [4], "model": "kv"},
        "is not known",
    ),
    "what ran beside `past` is optional": (
        [
            (0, "invoke", "write", 1),
            (1, "invoke", "write", 2),
            (0, "ok", "write", 1),
            (1, "ok", "write", 2),
            *one_by_one(("read", None, 2)),
        ],
        {"past": 1, "kept": [0, 4]},
        'must be "crashed"',
    ),
    "what began before `past` and ran on isn't past": (
        [
            (0, "invoke", "write", 2),
            (1, "invoke", "write", 1),
            (1, "ok", "write", 1),
            (0, "ok", "write", 2),
            *one_by_one(("read", None, 2)),
        ],
        {"past": 1, "kept": [4]},
        "may have observed it",
    ),
    "what returned while `past` ran isn't past": (
        [
            (1, "invoke", "write", 1),
            (0, "invoke", "write", 2),
            (0, "ok", "write", 2),
            (1, "ok", "write", 1),
            *one_by_one(("read", None, 2)),
        ],
        {"past": 0, "kept": [4]},
        "may have observed it",
    ),
    "an indeterminate operation is never past": (
        [(1, "invoke", "write", 2), (1, "info", "write", 2), *one_by_one(("write", 1, 1), ("read", None, 2))],
        {"past": 2, "kept": [4]},
        "may have observed it",
    ),
    "what comes after `past` isn't past": (
        one_by_one(("write", 1, 1), ("write", 2, 2), ("read", None, 2)),
        {"past": 0, "kept": [4]},
        "may have observed it",
    ),
    "what still ran at `future` is optional": (
        [
            (0, "invoke", "read", None),
            *((1, *line[1:]) for line in one_by_one(("write", 1, 1))),
            (0, "ok", "read", 1),
        ],
        {"future": 0, "kept": [0]},
        'must be "crashed"',
    ),
    "what had begun by `future` isn't forgotten": (
        [(1, "invoke", "write", 1), *one_by_one(("read", None, 1)), (1, "ok", "write", 1)],
        {"future": 2, "kept": [1]},
        "may have observed it",
    ),
    "a string that begins with a written one is carried on by appends": (
        one_by_one(("put", "a", "a"), ("append", "b", "b"), ("get", None, "ab")),
        {"kept": [2, 4], "model": "kv"},
        "may have observed it",
    ),
    "a missing key is an empty string to an append": (
        one_by_one(("put", "a", "a"), ("delete", None, None), ("append", "b", "b"), ("get", None, "b")),
        {"kept": [0, 4, 6], "model": "kv"},
        "may have observed it",
    ),
    "a piece in the middle is a part": (
        one_by_one(("append", "a", "a"), ("append", "b", "b"), ("get", None, "ab")),
        {"kept": [2, 4], "model": "kv"},
        "may have observed it",
    ),
    "a piece at the end is a part where no append remains": (
        one_by_one(("put", "a", "a"), ("append", "b", "b"), ("get", None, "ab")),
        {"kept": [0, 4], "model": "kv"},
        "may have observed it",
    ),
    "a dropped delete is a new base": (
        one_by_one(("put", "a", "a"), ("delete", None, None), ("append", "ab", "ab"), ("get", None, "ab")),
        {"past": 0, "kept": [6], "model": "kv"},
        "may have observed it",
    ),
    "a remaining delete is a new base": (
        one_by_one(("put", "a", "a"), ("delete", None, None), ("append", "ab", "ab"), ("get", None, "ab")),
        {"past": 0, "kept": [2, 6], "model": "kv"},
        "may have observed it",
    ),
    "appends want strings to remain": (
        one_by_one(("put", 1, 1), ("put", "a", "a"), ("append", "b", "b")),
        {"kept": [0, 4], "model": "kv"},
        "nothing can be appended",
    ),
    "appends want a string to begin with": (
        one_by_one(("put", 1, 1), ("put", "a", "a"), ("append", "b", "b")),
        {"past": 0, "kept": [4], "model": "kv"},
        "nothing can be appended",
    ),
    "an unequal cas sees what is dropped": (
        one_by_one(("write", 1, 1), ("write", 2, 2), ("cas", [1, 5], [1, 5], UNEQUAL)),
        {"past": 0, "kept": [4]},
        "may depend on it",
    ),
    "only operations that do the same take turns": (
        [
            (1, "invoke", "write", 1),
            (1, "info", "write", 1),
            (2, "invoke", "write", 2),
            (2, "info", "write", 2),
            *one_by_one(("read", None, 2), ("read", None, 1)),
        ],
        {"kept": [0, 2, 4, 6]},
        "have a legal order",
    ),
}
"""Each condition: a linearizable history, a certificate that breaks only that condition, and its refusal."""


@pytest.mark.parametrize("condition", CONDITIONS)
def test_a_certificate_that_breaks_a_condition_is_refused(written, refuted_by, linearizable, condition):
    lines, certificate, refusal = CONDITIONS[condition]
    certificate = dict(certificate)
    history = written(*lines)
    assert linearizable(history)
    verification = verify(refuted_by(certificate.pop("kept"), **certificate), history)
    assert verification.holds is False
    assert refusal in verification.reason
