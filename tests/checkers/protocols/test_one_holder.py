"""One holder: a write inside another client's critical section is found. The verifier has to agree."""

from itertools import count
from random import Random

import pytest

from splitbrain.checkers.protocols.one_holder import OneHolder
from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.verifier import verify_notes
from splitbrain.histories import build_history
from splitbrain.systems.properties import Run

NOTES = {"n1": []}  # a server notes nothing
WORDS = {"a": "acquire", "r": "read", "w": "write", "x": "release"}
BOTH_WROTE = "8a 8r 8w 8x 9a 9r 9w 9x "


def checked(script):
    """Check steps such as `1w` (process 1 writes), `1w-` (it fails), `1a?` (taken), `1w(` and `1w)`."""
    lines = []
    numbers = count(1)
    for step in script.split():
        f = WORDS[step[1]]
        line = {
            "process": int(step[0]),
            "f": f,
            "key": "l0",
            "value": next(numbers) if f == "write" else None,
        }
        if step[2:] != ")":
            lines.append({**line, "type": "invoke"})
        if step[2:] != "(":
            answer = {"value": step[2:] != "?"} if f == "acquire" else {}
            lines.append({**line, "type": "fail" if step[2:] == "-" else "ok", **answer})
    history = build_history(lines)
    result = decide(OneHolder(), Run(members=(), operations=history, notes=NOTES))
    if result.valid != "unknown":
        verification = verify_notes(result.certificate, NOTES, history)
        assert verification.holds is True, verification.reason
    return result


@pytest.mark.parametrize(
    "script",
    [
        pytest.param("1a 1r 2a 2r 2w 2x 1w 1x", id="a lease that ran out"),
        pytest.param("1a 1r 2a 2r 1w 2w", id="a lock that excludes nobody"),
        pytest.param("1a 1r 2a 2r 2w 1r 1w", id="a later read excuses nothing"),
        pytest.param("1a 1r 2a 2r 2w( 1w 2w)", id="either write falls into the other section"),
        pytest.param("1a 1r 2a 2w 1w", id="the new holder did not read"),
        pytest.param("1a 2a 2w 1w", id="neither read"),
        pytest.param("1a 1r 1w 2a 2w 1w", id="the former holder writes a second time"),
    ],
)
def test_a_write_inside_another_critical_section_is_a_violation(script):
    result = checked(script)
    assert result.valid is False
    assert result.violations[0].kind == "MUTEX"
    assert "had two holders" in result.reason


@pytest.mark.parametrize(
    "script",
    [
        pytest.param("1a 1r 2a? 1w 1x 2a 2r 2w", id="one after the other"),
        pytest.param("1a 1r 2a 2r 2w 2x 1w- 1x", id="the former holder is fenced off"),
        pytest.param("1a 1r 2a 1w 2r 2w", id="the former holder wrote before the new one read"),
        pytest.param("1a 1r 2a 2r( 1w 2r) 2w", id="it may have written before"),
        pytest.param("1a 2a 1w 2w", id="without reads, the former holder wrote first"),
        pytest.param("1a 1r 2a 2w( 1w 2w)", id="a write without a read may have come last"),
    ],
)
def test_what_proves_no_overwrite_is_valid(script):
    assert checked(BOTH_WROTE + script).valid is True


def test_a_lock_that_never_changed_hands_tested_nothing():
    assert checked("1a 1r 1w 1x 2a? 1a 1r 1w 1x").valid == "unknown"


@pytest.mark.costly
def test_checker_and_verifier_agree_on_random_schedules():
    random = Random(1)
    verdicts = set()
    for _ in range(200):
        ahead = {process: [f"{process}{f}{end}" for f in "arwx" for end in "()"] for process in (1, 2, 3)}
        steps = []
        while ahead:
            process = random.choice(list(ahead))
            steps += [ahead[process].pop(0) for _ in range(random.randint(1, len(ahead[process])))]
            if not ahead[process]:
                del ahead[process]
        verdicts.add(checked(" ".join(steps)).valid)
    assert verdicts == {True, False}
