"""Late is not lost: what a set's final reads lack is named by what the other reads have."""

import pytest

from splitbrain import build_history
from splitbrain.checkers.decide import check_history
from splitbrain.checkers.models.workloads import GSet, PromptSet
from splitbrain.checkers.verifier import verify


def history_of(*reads):
    """Return the adds of 1 and 2, and then some final reads, each a process and its result."""
    calls = [
        (9, "add", 1, 1),
        (9, "add", 2, 2),
        *((process, "final-read", None, found) for process, found in reads),
    ]
    return build_history(
        {"process": process, "type": kind, "f": f, "value": value}
        for process, f, given, found in calls
        for kind, value in (("invoke", given), ("ok", found))
    )


@pytest.mark.parametrize(
    ("reads", "eventual", "linearizable"),
    [
        ([(0, [1, 2]), (1, [1, 2])], None, None),
        ([(0, [1]), (1, [2]), (0, [1, 2]), (1, [1, 2])], None, "late-elements"),
        ([(0, [1, 2]), (1, [1])], "missing-elements", "missing-elements"),
        ([(0, [1]), (1, [2])], "missing-elements", "missing-elements"),
        ([(0, [1]), (1, [1]), (0, [1]), (1, [1])], "lost-write", "lost-write"),
        ([(0, [1, 2]), (0, [1])], "lost-write", "lost-write"),
    ],
)
def test_an_element_that_another_read_has_is_never_called_lost(reads, eventual, linearizable):
    history = history_of(*reads)
    for model, anomaly in ((GSet(), eventual), (PromptSet(), linearizable)):
        result = check_history(history, model)
        assert [each.kind for each in result.violations[:1]] == ([anomaly] if anomaly else [])
        assert ("is lost" in result.reason) == (anomaly == "lost-write")
        assert verify(result.certificate, history).holds
