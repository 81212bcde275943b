"""Jobs: whatever differs from what the input leads to is found, and named after what must have happened.

The verifier, which decides by code of its own, has to agree each time.
"""

from __future__ import annotations

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.checkers.protocols.jobs import Jobs
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.histories import build_history
from splitbrain.systems.properties import NodeNote, Run
from splitbrain.workloads.jobs import LINES

COUNT = "word-count", ["the cat", "the dog the"]
SORT = "sort", ["b", "a", "b"]
JOIN = "join", ["left k 1", "right k x", "left j 2", "right k y", "left"]


def checked(f, lines, output, kind="ok"):
    """Check one job, and have the verifier re-check the answer."""
    history = build_history(
        [
            {"process": 0, "type": "invoke", "f": f, "value": lines},
            {"process": 0, "type": kind, "f": f, "value": output},
        ]
    )
    notes = {"n1": [NodeNote("n1", 0, 0, "started", {})]}
    result = decide(Jobs(), Run(members=(), operations=history, notes=notes))
    if kind == "ok":
        verification = verify_notes(result.certificate, notes, history)
        assert verification.holds is True, verification.reason
    return result


@pytest.mark.parametrize(
    ("job", "output"),
    [
        (COUNT, [["dog", 1], ["the", 3], ["cat", 1]]),
        (SORT, ["a", "b", "b"]),
        (JOIN, [["k", "1", "y"], ["k", "1", "x"]]),
        (("word-count", []), []),
    ],
    ids=["word-count", "sort", "join", "nothing"],
)
def test_the_output_of_a_program_that_runs_alone_keeps_the_promise(job, output):
    assert checked(*job, output).valid is True


@pytest.mark.parametrize(
    ("job", "output", "kind", "told"),
    [
        (COUNT, [["dog", 1], ["the", 2], ["cat", 1]], "LOST", '"the" 2 times instead of 3 times'),
        (COUNT, [["the", 3], ["cat", 1]], "LOST", '"dog" never instead of once'),
        (COUNT, [["dog", 1], ["the", 4], ["cat", 1]], "DUP", '"the" 4 times instead of 3 times'),
        (COUNT, [["dog", 1], ["the", 3], ["cat", 1], ["dog", 1]], "DUP", 'two counts of "dog"'),
        (COUNT, [["dog", 1], ["the", 3], ["cow", 1]], "OUTPUT", "doesn't follow from its input"),
        (COUNT, [["dog", "1"]], "OUTPUT", "not a word count"),
        (COUNT, None, "OUTPUT", "not a list of records"),
        (SORT, ["a", "b"], "LOST", '"b" once instead of 2 times'),
        (SORT, ["a", "b", "b", "b"], "DUP", '"b" 3 times instead of 2 times'),
        (SORT, ["b", "a", "b"], "OUTPUT", "not in order"),
        (JOIN, [["k", "1", "x"]], "LOST", "instead of once"),
        (JOIN, [["k", "1", "x"], ["k", "1", "y"], ["k", "1", "x"]], "DUP", "2 times instead of once"),
        (JOIN, [["k", "1", "x"], ["k", "1", "y"], ["j", "2", "x"]], "OUTPUT", "doesn't follow"),
    ],
)
def test_any_other_output_breaks_it_and_says_how(job, output, kind, told):
    result = checked(*job, output)
    assert [each.kind for each in result.violations] == [kind]
    assert told in result.reason
    assert result.reason.endswith(".")


def test_nobody_knows_what_a_job_without_an_answer_would_have_returned():
    assert checked(*COUNT, None, kind="info").valid == "unknown"


@pytest.mark.costly
@given(st.sampled_from(sorted(LINES)), st.randoms(use_true_random=False), st.integers(0, 3))
def test_the_verifier_agrees_about_any_output(f, random, damage):
    lines = [LINES[f](Random(random.random())) for _ in range(random.randrange(7))]
    output = sorted(lines)
    if f == "word-count":
        words = " ".join(lines).split()
        output = [[word, words.count(word)] for word in sorted(set(words))]
    elif f == "join":
        rows = [line.split() for line in lines]
        output = [
            [a[1], a[2], b[2]] for a in rows for b in rows if a[:2] == ["left", b[1]] and b[0] == "right"
        ]
    for _ in range(damage if output else 0):
        at = random.randrange(len(output))
        output.insert(at, random.choice(output)) if random.random() < 0.5 else output.pop(at)
        if not output:
            break
    result = checked(f, lines, output)  # asserts that both say the same
    assert result.valid is True or damage
