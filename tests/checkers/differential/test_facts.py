"""What an explanation states as a fact is true of the whole history, and not only of the shrunk witness.

Each kind of statement has a pattern, and a function that looks the fact up in the drawn history.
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

NAMES = (
    *("register", "register, unique values", "cas-register", "cas-register, unique values"),
    *("fifo-queue", "fifo-queue, unique values", "queue, unique values", "stack, unique values"),
    *(
        "priority-queue, unique values",
        "grow-set",
        "grow-set, unique values",
        "counter",
        "counter, one number",
    ),
)
PUTS, TAKES = ("write", "add", "enqueue", "push", "insert"), ("dequeue", "pop", "poll")
SHAPES = {
    "VALUE": r"(null|true|-?\d+)",
    "CALL": r"[^().]*?(?:\(found nothing\) )?\((?:process \d+, )?position (\d+)\)",
}
FACTS = {}


def fact(pattern):
    """Register a statement. In its pattern, VALUE is a value and CALL an operation with its position."""

    def register(holds):
        FACTS[re.sub("VALUE|CALL", lambda word: SHAPES[word[0]], pattern)] = holds
        return holds

    return register


class File:
    """The operations of a history that did not fail, and the span of its witness."""

    def __init__(self, history, evidence):
        self.calls = calls_of(history)
        self.at = {call.invoked: call for call in self.calls}
        named = (self.at[each["position"]] for each in evidence["operations"])
        self.end = max(call.returned for call in named if call.known and call.f not in PUTS)
        self.start = -1 if evidence["start"] is None else evidence["start"]

    def storing(self, value, before=float("inf")):
        """Return the calls that may have stored a value, and began before a position."""
        stores = [(call, call.value) for call in self.calls if call.f in PUTS]
        swaps = (call for call in self.calls if call.f == "cas" and call.applied)
        stores += [(call, call.value[1]) for call in swaps if call.value[0] != call.value[1]]
        return [call for call, stored in stores if text(stored) == text(value) and call.invoked < before]

    def removing(self, value):
        return [
            call
            for call in self.calls
            if call.f in TAKES and call.returned < self.end and call.result == value
        ]

    @property
    def additions(self):
        """Those that can have taken effect between the start of the witness and its end."""
        adds = (call for call in self.calls if call.f == "add" and call.value)
        return [call for call in adds if self.start < call.returned and call.invoked < self.end]


@fact(r"so VALUE was never stored")
@fact(r"observed VALUE, which (?:no operation writes|only a)")
@fact(r"contains VALUE, which no operation adds")
@fact(r"is VALUE, and no operation writes \S+?\.$")
def nothing_stores(file, value):
    return not file.storing(value)


@fact(r"CALL found VALUE, which no other operation had written by then")
def was_not_yet_written(file, position, value):
    return not file.storing(value, file.at[position].returned)


@fact(r"Only CALL writes VALUE\.")
def one_call_stores(file, position, value):
    return file.storing(value) == [file.at[position]]


@fact(r"CALL and CALL both replaced VALUE, which was stored only once( by then)?")
def was_stored_once(file, one, other, value, by_then):
    end = max(file.at[one].returned, file.at[other].returned) if by_then else float("inf")
    return len(file.storing(value, end)) + (value is None) == 1 or file.start >= 0


@fact(r"CALL had returned before CALL, the first to write that value, was invoked")
def comes_from_the_future(file, reader, writer):
    first = file.at[writer]
    value = first.value[1] if first.f == "cas" else first.value
    return file.at[reader].returned < writer and not file.storing(value, writer)


@fact(r"^CALL had returned (?:before|when) CALL was invoked")
@fact(r"add of CALL had returned before process \d+ began to read CALL")
def precedes(file, earlier, later):
    return file.at[earlier].returned < later


@fact(r"overwritten by CALL before process \d+ began CALL")
def was_overwritten(file, writer, reader):
    """The write had returned, or another call had shown its value."""
    write = file.at[writer]
    value = write.value[1] if write.f == "cas" else write.value
    shows = (call for call in file.calls if value in (call.result, *(call.value if call.f == "cas" else ())))
    return writer < reader and any(call.returned < reader for call in (write, *shows))


@fact(r"was overwritten before process \d+ began CALL, yet it \w+ \S+ CALL (?:found|left) VALUE")
def something_overwrote(file, reader, start, value):
    return file.at[start].returned < reader and bool(file.storing(value, file.at[start].returned))


@fact(r"CALL (?:came|was invoked) after CALL")
def follows(file, later, earlier):
    return file.at[earlier].returned < later


@fact(r"No( other)? operation can have written VALUE by then")
def was_not_written_again(file, other, value):
    return len(file.storing(value, file.end)) <= bool(other)


@fact(r"CALL needs VALUE, but no concurrent or crashed operation writes it")
def is_not_written_meanwhile(file, position, value):
    needing = file.at[position]
    return all(call.returned < position for call in file.storing(value, needing.returned))


@fact(r"CALL needs VALUE, but every operation that wrote it meanwhile had already taken effect")
def is_not_written_any_more(file, position, value):
    end = file.at[position].returned
    return all(call.returned < end for call in file.storing(value, end))


@fact(r"CALL returned a value that nothing had inserted by then")
def was_not_inserted(file, position):
    return not file.storing(file.at[position].result, file.at[position].returned)


@fact(r"CALL and CALL both removed a value that had been inserted once by then")
def was_inserted_once(file, one, other):
    one, other = file.at[one], file.at[other]
    return (
        one.result == other.result and len(file.storing(one.result, max(one.returned, other.returned))) == 1
    )


@fact(r"^VALUE was certainly present once .* no completed operation had removed it by then")
@fact(r"No completed operation had removed VALUE by then")
def was_not_removed(file, value):
    return not file.removing(value)


@fact(r"every addition meanwhile adds VALUE")
def amounts_are_equal(file, amount):
    return {call.value for call in file.additions} <= {amount}


@fact(r"nothing was added meanwhile")
def nothing_was_added(file):
    return not file.additions


@fact(r"CALL found \d+ additions?, but (\d+) additions? had begun and returned before it was invoked")
def so_many_had_returned(file, read, count):
    return sum(call.returned < read for call in file.additions) >= count


@fact(r"CALL found \d+ additions?, but only (\d+) additions? can have taken effect by then")
def so_few_had_begun(file, read, count):
    return sum(call.invoked < file.at[read].returned for call in file.additions) <= count


@fact(r"CALL was invoked after that, but lacks VALUE, (and no|though a) later read contains it")
def comes_back(file, read, value, word):
    later = (call for call in file.calls if call.f == "read" and call.known and call.invoked > read)
    return any(text(value) in map(text, call.result) for call in later) is (word == "though a")


def parsed(word):
    return json.loads(word) if word and re.fullmatch(SHAPES["VALUE"], word) else word


def facts_about(name, seed):
    """Yield each fact in the explanation of a drawn history: its function, its sentence, and its truth."""
    data_type = TYPES[name]
    history = build_history(lines_of(data_type, drawn(f"{name} {seed}"), reuse=False), keyed="no")
    for violation in check_linearizable(history, MODELS[data_type.model], keyed="no").violations:
        file = File(history, violation.evidence)
        for sentence in (violation.summary, *violation.evidence["explanation"]):
            for pattern, holds in FACTS.items():
                if found := re.search(pattern, sentence):
                    yield holds, sentence, holds(file, *map(parsed, found.groups()))


@pytest.mark.parametrize(
    ("seed", "holds"),
    [(177539843, was_stored_once), (887169467, is_not_written_any_more)],
    ids=["a value is stored again later", "a concurrent write has returned"],
)
def test_a_fact_is_true_where_the_witness_alone_suggests_more(seed, holds):
    facts = {each: is_true for each, _, is_true in facts_about("cas-register", seed)}
    assert holds in facts
    assert all(facts.values())


@pytest.mark.slow
@pytest.mark.seeds(fixed=300, seconds=45, least=1_500)
def test_each_fact_of_an_explanation_is_true_of_the_whole_history(seeds):
    met = Counter()
    false = {}
    for seed in seeds:
        for name in NAMES:
            for holds, sentence, is_true in facts_about(name, seed):
                met[holds] += 1
                if not is_true:
                    false.setdefault(holds.__name__, f"{holds.__name__}, {name}, seed {seed}: {sentence}")
    assert not false, "\n".join(false.values())
    rare = {is_not_written_any_more, something_overwrote}
    assert {holds.__name__ for holds in FACTS.values() if not met[holds] and holds not in rare} == set()
