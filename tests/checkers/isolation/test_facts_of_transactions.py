"""What the explanation of an anomaly states as a fact is true of the whole history.

Each kind of statement has a pattern, and a function that looks the fact up in the drawn lines. The order of
two writes to a register is inferred and not observed, so it is left to the verifier.
"""

import json
import re
from collections import Counter
from math import inf
from types import SimpleNamespace

import pytest

from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.models import ListAppend, RwRegister
from splitbrain.histories import build_history
from tests.checkers.isolation.small_transactions import lines_of

LEVELS = ("strict-serializable", "strong-session-snapshot-isolation", "causal")
SHAPES = {
    "TXN": r"[Tt]ransaction (\d+)",
    "KEY": r"([xyz])",
    "VALUE": r"(null|\d+|\[[\d, ]*\])",
}
FACTS = {}


def fact(pattern):
    """Register a statement. The words of `SHAPES` in its pattern become arguments of the function."""

    def register(holds):
        FACTS[re.sub("|".join(SHAPES), lambda word: SHAPES[word[0]], pattern)] = holds
        return holds

    return register


def transactions_of(lines):
    """Return the transactions by the position of their invocation."""
    transactions = {}
    running = {}
    for position, line in enumerate(lines):
        if line["type"] == "invoke":
            running[line["process"]] = position
            continue
        returned = position if line["type"] == "ok" else inf
        transactions[running[line["process"]]] = SimpleNamespace(**line, returned=returned)
    return transactions


def written(transaction, key):
    return [value for f, its_key, value in transaction.value if f != "r" and its_key == key]


def reads(file, key):
    completed = (each for each in file.values() if each.type == "ok")
    return [value for each in completed for f, its_key, value in each.value if f == "r" and its_key == key]


def shows(found, value):
    return value in found if isinstance(found, list) else value == found


@fact(r"TXN read KEY = VALUE")
def has_read(file, reader, key, value):
    return file[reader].type == "ok" and ["r", key, value] in file[reader].value


@fact(r"TXN wrote KEY = VALUE")
def has_written(file, writer, key, value):
    return value in written(file[writer], key)


@fact(r"TXN appended VALUE to KEY")
def has_appended(file, writer, value, key):
    return value in written(file[writer], key)


@fact(r"Process (\d+) ran TXN before TXN")
def ran_in_turn(file, process, earlier, later):
    return file[earlier].process == file[later].process == process and earlier < later


@fact(r"TXN had returned when TXN was invoked")
def precedes(file, earlier, later):
    return file[earlier].returned < later


ORDER = r"appended VALUE to KEY, and transaction \d+ appended VALUE to ., which must have come later: "


@fact(ORDER + r"TXN read . = VALUE, with VALUE (before|but not) VALUE")
def read_shows_the_order(file, earlier, key, later, reader, found, first, relation, second):
    if (first, second) != (earlier, later) or not has_read(file, reader, key, found) or earlier not in found:
        return False
    return later in found[found.index(earlier) :] if relation == "before" else later not in found


@fact(
    r"TXN appended VALUE to KEY and was acknowledged, "
    r"but TXN began later and read . = VALUE, which lacks VALUE"
)
def is_missed_later(file, writer, value, key, reader, found, lacking):
    is_told_truly = value in written(file[writer], key) and has_read(file, reader, key, found)
    return is_told_truly and file[writer].returned < reader and value == lacking and value not in found


@fact(r"TXN wrote KEY = \d+, and TXN wrote . = VALUE, which must have come later")
def both_wrote_the_register(file, earlier, key, later, value):
    return earlier != later and bool(written(file[earlier], key)) and value in written(file[later], key)


@fact(r"= VALUE, and did not see that transaction \d+ appended VALUE")
def is_missed(_file, found, value):
    return value not in found


@fact(r"KEY = VALUE, the last of which TXN had appended")
def appended_the_last(file, key, found, writer):
    return found[-1] in written(file[writer], key)


@fact(r"KEY = VALUE, of which TXN had appended VALUE")
def appended_an_element(file, key, found, writer, value):
    return value in found and value in written(file[writer], key)


@fact(r"KEY = VALUE, which TXN had written")
def wrote_what_was_read(file, key, value, writer):
    return value in written(file[writer], key)


@fact(r"TXN, which wrote KEY too")
def wrote_the_key(file, writer, key):
    return bool(written(file[writer], key))


@fact(r"KEY = \[[\d, ]*\], and no transaction appended VALUE")
@fact(r"KEY = VALUE, but no transaction wrote that value")
def nothing_writes(file, key, value):
    return not any(value in written(each, key) for each in file.values())


@fact(r"= VALUE, but TXN appended VALUE to . and failed")
@fact(r"= VALUE, but TXN wrote . = VALUE and failed")
def shows_a_failed_write(file, found, writer, value):
    return file[writer].type == "fail" and shows(found, value)


@fact(r"appended VALUE to KEY, although TXN appended VALUE to . before it and failed")
def follows_a_failed_write(file, value, key, writer, failed):
    is_seen = any(value in found and failed in found[: found.index(value)] for found in reads(file, key))
    return is_seen and file[writer].type == "fail" and failed in written(file[writer], key)


@fact(r"KEY = VALUE, but TXN appended VALUE to . and then appended more")
@fact(r"KEY = VALUE, but TXN wrote . = VALUE and then overwrote it")
def shows_an_intermediate_write(file, key, found, writer, value):
    return shows(found, value) and value in written(file[writer], key)[:-1]


@fact(r"= VALUE, which holds VALUE twice")
def is_repeated(_file, found, value):
    return found.count(value) > 1


@fact(r"TXN read KEY = VALUE, although TXN appended VALUE to . only later")
@fact(r"TXN read KEY = VALUE, although TXN wrote . = VALUE only later")
def shows_a_later_write(file, reader, key, found, writer, value):
    actions = file[reader].value
    until = actions[: actions.index(["r", key, found]) + 1]
    return reader == writer and shows(found, value) and all(f == "r" or v != value for f, _, v in until)


@fact(r"TXN read KEY = VALUE, although TXN wrote . = VALUE before")
def hides_an_own_write(file, reader, key, found, writer, value):
    actions = file[writer].value
    return (
        reader == writer
        and found != value
        and ["r", key, found] in actions[actions.index(["w", key, value]) :]
    )


@fact(r"TXN wrote KEY = \d+ and TXN wrote . = \d+, and both had read the same value before")
def read_the_same(file, one, key, other):
    def read_by(transaction):
        return {value for f, its_key, value in transaction.value if f == "r" and its_key == key}

    return bool(read_by(file[one]) & read_by(file[other]))


@fact(r"TXN appended \d+ to KEY, and its read of that key did not show that transaction \d+ appended VALUE")
def read_without(file, reader, key, value):
    return any(f == "r" and its_key == key and value not in found for f, its_key, found in file[reader].value)


def sentences_about(lines, model):
    history = build_history(lines, keyed="no")
    for level in LEVELS:
        for violation in check_isolation(history, model, consistency=level).violations:
            sentences = (violation.summary, *violation.evidence["explanation"])
            # The transactions that a sentence names are shown with it, and no order is told as seen.
            named = {int(each) for each in re.findall(SHAPES["TXN"], " ".join(sentences))}
            assert named <= {each["position"] for each in violation.evidence["operations"]}, sentences
            assert not re.search("and later|after that", " ".join(sentences)), sentences
            yield from sentences


@pytest.mark.slow
@pytest.mark.seeds(fixed=400, seconds=45, least=2_000)
def test_each_fact_about_transactions_is_true_of_the_whole_history(seeds):
    met = Counter()
    false = {}
    for seed in seeds:
        for model in (ListAppend, RwRegister):
            lines = lines_of(seed, lists=model is ListAppend)
            file = transactions_of(lines)
            for sentence in set(sentences_about(lines, model)):
                for pattern, holds in FACTS.items():
                    for found in re.finditer(pattern, sentence):
                        met[holds] += 1
                        words = (
                            word if word[0].isalpha() and word != "null" else json.loads(word)
                            for word in found.groups()
                        )
                        if not holds(file, *words):
                            false.setdefault(
                                holds, f"{holds.__name__}, {model.name}, seed {seed}: {sentence}"
                            )
    assert not false, "\n".join(false.values())
    assert {holds.__name__ for holds in FACTS.values() if not met[holds]} == set()
