"""What an explanation states as a fact is true of the whole history, and not only of the shrunk witness.

Each kind of statement has a pattern, and a function that looks the fact up in the drawn history.
"""

import json
import re
from collections import Counter
from itertools import compress, product

import pytest

from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.histories import build_history
from splitbrain.report.witness.view import witness_of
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
    *("bank", "overdraft-bank", "consensus"),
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
        self.every = {operation.invoke: operation for operation in history}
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


@fact(r"^The balances add up to VALUE in a readCALL, but to VALUE (?:at the start|in an earlier readCALL)")
def totals_differ(file, wrong, read, right, earlier):
    if earlier is not None and file.at[earlier].returned > read:
        return False
    return sum(file.at[read].result.values()) == wrong != right == sum(balances_at(file, earlier).values())


def balances_at(file, read):
    return TYPES["bank"].opening if read is None else file.at[read].result


def balances_after(file, earlier, read, without=None):
    """Yield the balances that each choice of whole transfers leaves between two reads."""
    since = -1 if earlier is None else earlier
    settled = -1 if earlier is None else file.at[earlier].returned
    transfers = [call for call in file.calls if call.f == "transfer" and call.invoked != without]
    possible = [call for call in transfers if since < call.returned and call.invoked < file.at[read].returned]
    choices = ([1] if settled < call.invoked and call.returned < read else [0, 1] for call in possible)
    for choice in product(*choices):
        balances = Counter(balances_at(file, earlier))
        for call in compress(possible, choice):
            balances[call.value["from"]] -= call.value["amount"]
            balances[call.value["to"]] += call.value["amount"]
        yield balances


TWO_READS = r"in a readCALL, but to \S+ (?:at the start|in an earlier readCALL)\. "


@fact(TWO_READS + r"The balances show the transfer ofCALL.*, as (debited|credited), but not")
def one_half_was_applied(file, read, earlier, transfer, half):
    moved = file.every[transfer].value
    side = {moved["to"]: moved["amount"]} if half == "credited" else {moved["from"]: -moved["amount"]}
    return any(
        {account: balances[account] + side.get(account, 0) for account in "ab"} == file.at[read].result
        for balances in balances_after(file, earlier, read, without=transfer)
    )


@fact(r"add up to VALUE .*, but to VALUE .* The difference is the amount of the transfer ofCALL")
def amount_is_the_difference(file, wrong, right, transfer):
    return file.every[transfer].value["amount"] == abs(wrong - right)


@fact(TWO_READS + r'No choice of the transfers explains the balance of "(\w)"')
def no_transfers_explain(file, read, earlier, account):
    found = file.at[read].result[account]
    return all(balances[account] != found for balances in balances_after(file, earlier, read))


@fact(r"told that VALUE was chosen as the valueCALL, and (a later one|another) that VALUE wasCALL")
def two_values_were_told(file, value, first, which, other_value, second):
    told = (text(file.at[first].result), text(file.at[second].result))
    is_in_order = which == "another" or file.at[first].returned < second
    return is_in_order and told == (text(value), text(other_value)) and told[0] != told[1]


@fact(r"told that VALUE was chosen as the valueCALL, but by then nobody had proposed it")
def was_not_proposed(file, value, told):
    begun = (call for call in file.calls if call.invoked < file.at[told].returned)
    return text(file.at[told].result) == text(value) and all(
        text(call.value) != text(value) for call in begun
    )


def parsed(word):
    return json.loads(word) if word and re.fullmatch(SHAPES["VALUE"], word) else word


def facts_about(name, seed):
    """Yield each fact in the explanation of a drawn history: its function, its sentence, and its truth."""
    data_type = TYPES[name]
    history = build_history(lines_of(data_type, drawn(f"{name} {seed}"), reuse=False), keyed="no")
    opening = data_type.options if "bank" in name else {}
    for violation in check_linearizable(history, MODELS[data_type.model], keyed="no", **opening).violations:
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


@pytest.mark.costly
@pytest.mark.parametrize("name", ["bank", "consensus"])
def test_the_words_of_a_workload_are_true(name):
    facts = [found for seed in range(300) for found in facts_about(name, seed)]
    assert [sentence for _, sentence, is_true in facts if not is_true] == []
    wanted = (
        {totals_differ, one_half_was_applied} if "bank" in name else {two_values_were_told, was_not_proposed}
    )
    assert wanted <= {holds for holds, _, _ in facts}


@pytest.mark.costly
def test_only_an_operation_without_an_outcome_is_drawn_as_one_that_may_still_take_effect():
    name = "register, unique values"
    drawn_as = set()
    for seed in range(300):
        history = build_history(lines_of(TYPES[name], drawn(f"{name} {seed}"), reuse=False), keyed="no")
        status = {operation.invoke: operation.status for operation in history}
        for violation in check_linearizable(history, MODELS[TYPES[name].model], keyed="no").violations:
            witness = witness_of(violation.to_json())
            events = (*witness.operations, *witness.cited)
            drawn_as |= {(status[event.position], event.complete is None, event.failed) for event in events}
    assert drawn_as <= {("ok", False, False), ("info", True, False), ("fail", False, True)}
    assert ("fail", False, True) in drawn_as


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
