"""Each step of a search's explanation is true of its witness, also while operations are open.

A step says which states were possible when an operation returned. The oracle tries every order of the
witness's operations up to that moment, in which each open operation may or may not have taken effect.
"""

import json
import re
from collections import Counter

import pytest

from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.histories import build_history
from tests.checkers.differential.sequential_types import TYPES, text
from tests.checkers.differential.small_histories import calls_of, drawn, lines_of
from tests.checkers.differential.whole_checker import MODELS

NAMES = ("register", "cas-register", "cas-register, unique values", "kv, strings")
STEP = re.compile(
    r"(?P<when>When|Just before) .*?position (?P<position>\d+)\) returned, "
    r"(?:the \w+ could only be|the operations named here could only have left) (?P<states>.+?)"
    r"(?P<unless>, unless an operation that was still open had changed it)?(?:; that requires .*)?\.$"
)


def possible_states(data_type, calls, start, moment, *, with_open):
    """Return the states after each order of all calls that had returned by a position, and some open ones.

    Without `with_open`, an order ends with a call that had returned: open ones only come before that.
    """
    begun = [call for call in calls if call.invoked < moment]
    due = frozenset(call.invoked for call in begun if call.returned <= moment)
    found = set()
    waiting = [(frozenset(), start)]
    seen = set(waiting)
    while waiting:
        placed, state = waiting.pop()
        if due <= placed:
            found.add(state)
            if not with_open:
                continue
        left = [call for call in begun if call.invoked not in placed]
        for call in (each for each in left if not any(other.returned < each.invoked for other in left)):
            for outcome in data_type.outcomes(state, call.f, call.value, call.process):
                fits = outcome.applied is call.applied and data_type.matches(call.result, outcome)
                after = (placed | {call.invoked}, outcome.state)
                if (fits or not call.known) and after not in seen:
                    seen.add(after)
                    waiting.append(after)
    return found


def changed_by_open_calls(data_type, calls, states, moment):
    """Return some states, and all into which the calls that were open at a position can change them."""
    still_open = [call for call in calls if call.returned > moment]
    return {
        after
        for state in states
        for after in possible_states(data_type, still_open, state, moment, with_open=True)
    }


def steps_of(name, seed):
    """Yield each step that names its states: its words, whether it is qualified, and whether it is true."""
    data_type = TYPES[name]
    history = build_history(lines_of(data_type, drawn(f"{name} {seed}"), reuse=False), keyed="no")
    result = check_linearizable(history, MODELS[data_type.model], keyed="no", method="configurations")
    for evidence in (each.evidence for each in result.violations if each.evidence["start"] is None):
        shown = {each["position"]: each for each in evidence["operations"]}
        calls = [call for call in calls_of(history) if call.invoked in shown]
        for step in filter(None, map(STEP.match, evidence["explanation"])):
            if "other" in step["states"]:
                continue
            said = {text(each) for each in json.loads(f"[{step['states'].replace(' or ', ', ')}]")}
            subject = next(call for call in calls if call.invoked == int(step["position"]))
            others = calls if step["when"] == "When" else [call for call in calls if call != subject]
            with_open = not step["unless"]
            possible = possible_states(
                data_type, others, data_type.initial, subject.returned, with_open=with_open
            )
            if step["unless"]:
                said = changed_by_open_calls(data_type, others, said, subject.returned)
            yield step[0], bool(step["unless"]), possible <= said


@pytest.mark.slow
@pytest.mark.seeds(fixed=600, seconds=20, least=1_500)
def test_each_step_names_all_states_that_were_possible(seeds):
    met = Counter()
    false = []
    for seed in seeds:
        for name in NAMES:
            for sentence, is_qualified, is_true in steps_of(name, seed):
                met[is_qualified] += 1
                false += [] if is_true else [f"{name}, seed {seed}: {sentence}"]
    assert not false, "\n".join([str(met), *false])
    assert met[True]
    assert met[False]


@pytest.mark.parametrize(
    ("name", "seed"), [("cas-register, unique values", 48200055), ("cas-register", 48202535)]
)
def test_an_open_call_may_change_a_named_state_before_a_cas_compares_unequal(name, seed):
    """Such a cas returns last, but leaves whatever the open call had made of the state."""
    assert {(is_qualified, is_true) for _, is_qualified, is_true in steps_of(name, seed)} == {(True, True)}
