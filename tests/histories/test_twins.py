"""However one history is written, it gets its verdict or one question, and never the opposite verdict.

A question offers the true answer, and that answer gives the right verdict.
"""

import re
from collections import Counter

import pytest

import splitbrain
from splitbrain.analysis.options import CheckOptions
from splitbrain.analysis.shown_reading import shown_reading

from .twins import answered, judge, questions_in, write_twin

HARD = {
    75: "a flag that another field explains",
    748: "a status that could be a part of the key",
    992: "clients that look like values",
    1111: "a field that is the value of writes alone",
    1152: "two fields of errors, of which one is open",
    1490: "True and False among the results of a table",
    1794: "a flag that agrees by chance with the result of a cas",
    1952: "a flag that agrees by chance with an error",
    2811: "a flag that is named like a key",
}
ASKED = {
    27: "a key with a made-up name",
    33: "a made-up flag of a cas, which has three answers",
    465: "two open fields",
    492: "a count that could be an outcome",
    2629: "a field of nodes that was taken for the value",
    2408: "two open fields, of which neither alone explains the violation",
}
SEEDS = [
    (*range(16), *HARD),
    pytest.param(range(16, 150), marks=pytest.mark.slow),
    pytest.param(range(150, 3000), marks=[pytest.mark.nightly, pytest.mark.timeout(1800)]),
]


@pytest.mark.parametrize("seeds", SEEDS)
def test_no_dialect_gets_the_opposite_verdict_and_true_answers_give_the_right_one(seeds, tmp_path):
    fates = Counter()
    for seed in seeds:
        twin = write_twin(seed, tmp_path)
        fate, said = judge(twin)
        fates[fate] += 1
        assert fate != "opposite", (seed, said)
        assert splitbrain.check(twin.log, reading=twin.reading).valid is twin.valid, seed
        if fate == "unknown":
            assert answered(twin).valid is twin.valid, (seed, said)
    assert fates["refused"] <= 0.05 * len(seeds)


@pytest.mark.parametrize("seed", ASKED, ids=ASKED.values())
def test_the_true_answers_to_a_question_give_the_right_verdict(seed, tmp_path):
    twin = write_twin(seed, tmp_path)
    assert judge(twin)[0] == "unknown"
    assert answered(twin).valid is twin.valid


def test_the_answer_about_one_field_settles_no_other_field(tmp_path):
    _, said = judge(write_twin(2408, tmp_path))
    fields = [set(re.findall("paxido|pool|qiduqo", str(question))) for question in questions_in(said)]
    assert fields == [{"paxido"}, {"pool"}, {"qiduqo"}]


@pytest.mark.parametrize("seeds", SEEDS[:2])
def test_confirming_the_meaning_of_one_word_changes_nothing(seeds, tmp_path):
    confirmed = 0
    for twin in (write_twin(seed, tmp_path) for seed in seeds):
        if shown_reading(twin.log, CheckOptions())[1] is not None:
            continue
        guessed = splitbrain.load_history(twin.log)
        for path, words in guessed.log.reading.outcomes.items():
            for word in (word for word, meanings in words.items() if meanings.keys() == {"*"}):
                rename = {f"{path}:{word}": words[word]["*"]}
                assert list(splitbrain.load_history(twin.log, rename=rename)) == list(guessed), (twin, rename)
                confirmed += 1
    assert confirmed > len(seeds)


@pytest.mark.parametrize("seeds", SEEDS)
def test_the_reading_that_is_shown_gives_the_same_history(seeds, tmp_path):
    for seed in seeds:
        twin = write_twin(seed, tmp_path)
        text, error = shown_reading(twin.log, CheckOptions())
        if error is None:
            guessed = splitbrain.load_history(twin.log)
            twin.reading.write_text(text)
            unedited = splitbrain.load_history(twin.log, reading=twin.reading)
            assert list(unedited) == list(guessed), seed
            assert set(unedited.log.questions) == set(guessed.log.questions), seed
            if guessed.log.questions:
                verdict = splitbrain.check(twin.log, reading=twin.reading)
                assert verdict.valid == splitbrain.check(twin.log).valid, seed
            twin.reading.write_text(re.sub(r'(?m)^# (?=\[outcomes|(".*"|[\w-]+) = )', "", text))
            stated = splitbrain.load_history(twin.log, reading=twin.reading)
            assert list(stated) == list(guessed), seed
            assert stated.log.questions == [], seed
