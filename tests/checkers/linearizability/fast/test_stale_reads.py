"""A stale read of a value that was written once is refuted without a search, also among repeated values."""

import pytest

from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models import CasRegister
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history


def history_of(story):
    """Return a history from steps such as w5 and r5. "w5(" only invokes, and "w5)" completes that write."""
    lines = []
    for step in story.split():
        name = step.strip("()")
        call = {
            "process": int(name[1]),
            "f": {"w": "write", "r": "read"}[name[0]],
            "value": int(name[1]) or None,
        }
        call["process"] += 10 * (name[0] == "r")
        asked = {**call, "type": "invoke", **({"value": None} if name[0] == "r" else {})}
        lines += [asked] * (step[-1] != ")") + [{**call, "type": "ok"}] * (step[-1] != "(")
    return build_history(lines)


REPEATED = "w1 r1 w2 w1 r1 w2("


@pytest.mark.parametrize("story", [f"{REPEATED} w5 w6 r5", f"{REPEATED} w5( r5 w1 r5", f"{REPEATED} r0"])
def test_it_is_refuted_without_a_search(story):
    history = history_of(story)
    result = check_linearizable(history, CasRegister, method="fast")
    assert (result.valid, result.method) == (False, "necessary-conditions")
    assert verify(result.certificate, history).holds is True


@pytest.mark.parametrize(
    "ending", ["w5 w6( r5 w6)", "w5( w6 w5) r5", "w5( w6 r5", "w5 w6( r5", "w5 w6 w5 r5", "w5 r5( w6 r5)"]
)
def test_a_read_that_some_order_explains_is_not_refuted(ending):
    result = check_linearizable(history_of(f"{REPEATED} {ending}"), CasRegister)
    assert result.valid is True
    assert "report this bug" not in result.reason
