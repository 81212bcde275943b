"""A model of one's own: its evidence is as small and plain as that of ours, and calls may have a choice."""

import random

from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models import ILLEGAL, Model
from splitbrain.histories import build_history


class Largest(Model):
    """Keeps the largest number that was ever written."""

    name = "largest"
    functions = ("write", "read")
    initial = 0
    observers = frozenset({"read"})

    def step(self, state, call):
        if call.f == "write":
            return max(state, call.value)
        return state if not call.known or call.result == state else ILLEGAL

    def describe(self, call):
        return f"offered {call.value}" if call.f == "write" else f"saw {call.result}"

    def describe_state(self, state):
        return f"a record of {state}"


class Die(Model):
    """Shows one of six numbers after a throw, and the same until the next."""

    name = "die"
    functions = ("throw", "look")
    initial = 1

    def next_states(self, state, call):
        if call.f == "throw":
            return range(1, 7)
        return [state] if not call.known or call.result == state else []


def one_by_one(*calls):
    lines = []
    for number, (f, value, result) in enumerate(calls):
        lines.append({"process": number % 3, "type": "invoke", "f": f, "value": value})
        lines.append({"process": number % 3, "type": "ok", "f": f, "value": result})
    return build_history(lines, keyed="no")


def test_of_a_long_history_the_evidence_shows_the_few_calls_that_matter():
    rng = random.Random(1)
    calls = []
    largest = 0
    for _ in range(300):
        number = rng.randrange(1000)
        largest = max(largest, number)
        calls += [("write", number, number), ("read", None, largest)]
    calls += [("write", 2000, 2000), ("write", 5, 5), ("read", None, 5)]
    result = check_linearizable(one_by_one(*calls), Largest)
    assert result.valid is False
    evidence = result.violations[0].evidence
    assert [each["value"] for each in evidence["operations"]] == [5, None]
    assert "saw 5 (process 2, position 1204) came after offered 5" in result.reason
    assert "which left a record of 2000" in result.reason


def test_a_call_may_leave_one_of_several_states():
    seen = [("throw", None, None), ("look", None, 4), ("look", None, 4)]
    assert check_linearizable(one_by_one(*seen), Die).valid is True
    assert check_linearizable(one_by_one(*seen, ("look", None, 5)), Die).valid is False
    assert check_linearizable(one_by_one(*seen, ("throw", None, None), ("look", None, 5)), Die).valid is True
    assert check_linearizable(one_by_one(("look", None, 4)), Die).valid is False


def test_what_a_look_found_holds_for_every_order():
    """Two looks beside one throw: each may come before or after it, but not one before and after."""
    lines = [{"process": 0, "type": "invoke", "f": "throw", "value": None}]
    for result in (1, 3, 2):
        lines.append({"process": 1, "type": "invoke", "f": "look", "value": None})
        lines.append({"process": 1, "type": "ok", "f": "look", "value": result})
    assert check_linearizable(build_history(lines[:5]), Die).valid is True
    assert check_linearizable(build_history(lines), Die).valid is False
