"""Weighs which of the fields without a role tell an outcome, by the effects of their calls.

Each word of such a field marks a group of calls. Three other readings of a group compete with "the field is
harmless": its calls were refused, they were never answered, or they found no value. Each begins with odds
that come from the field's name and shape. Every call that is seen or missed (`effects.py`) then multiplies
them by how much likelier that is under the other reading. So a field whose groups behave alike casts no
doubt, however it is called.

The effects can't tell in two cases. If a system applies the writes that it refuses, they look successful, so
a field that has the shape of a status is always asked about. And the reads of a counter show no single
addition, so the checker is left to try each group of those.

Only whether a cas matched, and whether a read found a value, is ever taken without asking. Writes that vanish
whenever a field has some value may well be the bug.

Fair odds make a `Question` only in a file of the native format, whose further fields are notes as a rule. Any
other log is asked about every field that is left (`leftovers.py`).
"""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from itertools import pairwise
from math import inf, log
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from . import vocabulary
from .effects import Effects
from .guess_flags import NO, YES
from .reading import ANY, Alternative, Choice, Question
from .translation import Outcomes
from .vocabulary import BOOKKEEPING, COUNT, ERROR, FLAGS, STATUS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .guess import Guess, GuessedCall

Groups: TypeAlias = "dict[str, dict[str, list[GuessedCall]]]"
"""The successful calls by "read", "cas" or "write", and by their word in a field."""
MAX_WORDS = 6
"""A field with more different words is data, unless most records lack it."""
MIN_NUMBERED = 4
"""Fewer records may have the codes 0, 1 and 2 in that order by chance."""
MIN_READS = 2
"""The word of a single read says nothing about a field."""
BROKEN = 0.1
"""How often a broken system is taken to lose a successful write, or to apply a refused one."""
NAMED_ODDS, RARE_ODDS, ODDS = 5.0, 0.2, 0.05
"""The first odds: of a field named like an outcome or used by cas alone, of a rare word, and of any other."""
RARE = 1 / 3
SLOW_FACTOR = 10
"""Multiplies the odds of "never answered" if each call of the group took longer than nearly all others."""
TOLD_FACTOR = 0.2
"""Multiplies them if the log has another field for that."""
ASKED_ODDS = 0.2
CERTAIN_ODDS = {"mismatch": 40.0, "absent": 0.4}
"""From these odds on, a meaning is taken. "No value" only turns a zero value into null."""
LIKELIHOOD = {
    "fail": {"seen": BROKEN / (1 - BROKEN), "missed": (1 - BROKEN) / BROKEN, "none": 1.0},
    "info": {"seen": 0.5 / (1 - BROKEN), "missed": 0.5 / BROKEN, "none": 1.0},
}
"""By meaning and effect: how much likelier a write has that effect than if it had succeeded."""
MOSTLY = 0.8


def find_questions(guess: Guess) -> None:
    """Ask about the fields without a role, or give them one where the data leave no doubt."""
    earlier = len(guess.questions)
    while _Weighing(guess).run():  # a field that was taken may settle the questions about others
        del guess.questions[earlier:]
    for function, calls in guess.calls.items():
        if vocabulary.plain(function) in ("acquire", "lock") and not guess.reading.fields("result", function):
            _ask_for_token(guess, function, calls)
    # A field that was asked about as a part of the key may since have turned out to be an outcome.
    outcomes = {*guess.reading.fields("outcome"), *guess.reading.fields("error")}
    outcomes.update(*(guess.reading.fields("outcome", function) for function in guess.calls))
    guess.questions[:] = [
        each for each in guess.questions if not (each.assumed.ignored and each.path in outcomes)
    ]


class _Certain(NamedTuple):
    """A meaning of a word that the data leave no doubt about. `odds` is a logarithm."""

    odds: float
    path: str
    word: str
    meaning: str
    calls: Sequence[GuessedCall]


class _Weighing:
    def __init__(self, guess: Guess) -> None:
        self._guess = guess
        self._certain: list[_Certain] = []

    @cached_property
    def _successful(self) -> list[GuessedCall]:
        outcomes = Outcomes(self._guess.table, self._guess.reading)
        calls = (call for calls in self._guess.calls.values() for call in calls)
        return [
            call for call in calls if call.end < inf and outcomes.of(call.answer, call.function)[0] == "ok"
        ]

    @cached_property
    def _effects(self) -> Effects:
        return Effects(self._guess, self._successful)

    @cached_property
    def _told(self) -> set[str]:
        """The meanings that the log has a field for already."""
        guess = self._guess
        told = {
            each
            for words in guess.reading.outcomes.values()
            for own in words.values()
            for each in own.values()
        }
        for function in guess.calls:
            if kind_of_call(guess, function) == "cas" and (
                guess.reading.fields("compared", function)
                or any(path in guess.reading.outcomes for path in guess.reading.fields("result", function))
            ):
                told.add("mismatch")
        return told | ({"info"} if "error" in told else set())

    def run(self) -> bool:
        """Weigh each field, and return whether one was given a role.

        Only the likeliest is. Others may fit the same calls by chance, and are weighed again without them.
        """
        guess = self._guess
        for path in guess.free():
            if (BOOKKEEPING.fits(path) and not is_named_like_outcome(path)) or guess.table.holds_only_objects(
                path
            ):
                continue
            calls = [call for name, own in guess.calls.items() if guess.is_free(path, name) for call in own]
            words = guess.words_of(path, calls)
            is_sparse = len(words) > MAX_WORDS
            if is_sparse and not _are_rare_texts(guess.answered(path, calls)):
                continue
            are_addresses = all(vocabulary.ADDRESS.fullmatch(word) for word in words if word)
            may_tell = is_named_like_outcome(path) or (
                len(words) > 1 and not _count_up(guess.table.words(path))
            )
            if may_tell and not are_addresses:
                self._weigh(path, self._groups(path, is_sparse=is_sparse))
        if self._certain:
            self._take(max(self._certain, key=lambda each: each.odds))
        return bool(self._certain)

    def _weigh(self, path: str, groups: Groups) -> None:
        """For each kind of call, note the reading of a field that is certain, or ask about likely ones."""
        guess, alternatives = self._guess, []
        for kind, own in groups.items():
            ranked = sorted(self._readings(path, kind, groups), reverse=True)
            odds, word, meaning = ranked[0] if ranked else (-inf, "", "")
            is_certain = meaning in CERTAIN_ODDS and odds >= log(CERTAIN_ODDS[meaning]) and len(own) == 2
            if is_certain and meaning not in self._told:  # a log has no need to say it twice
                self._certain.append(_Certain(odds, path, word, meaning, own[word]))
                continue
            # If one word of a flag says no, the other doesn't.
            likely = [
                each for each in ranked if each[0] >= log(ASKED_ODDS) and (each[1] == word or len(own) > 2)
            ]
            alternatives += [
                alternative_for(guess, path, word, meaning, own[word]) for _, word, meaning in likely
            ]
            offered = {each.choice for each in alternatives}
            alternatives += [
                each for each in self._without_effects(path, kind, groups) if each.choice not in offered
            ]
        if alternatives and guess.is_native:
            assumed = Choice(ignored=(guess.table.short_name(path),))
            if guess.reading.roles.get(path):  # --ignore would take that role away
                harmless = {spelling: "ok" for each in alternatives for spelling, _ in each.choice.words}
                assumed = Choice(words=tuple(harmless.items()))
            guess.questions.append(Question(path, assumed, tuple(alternatives)))

    def _without_effects(self, path: str, kind: str, groups: Groups) -> Iterator[Alternative]:
        """Yield the readings of a field for which the effects of its calls are no evidence."""
        if kind == "read" or "fail" in self._told:
            return
        own, success = groups[kind], self._word_of_success(groups)
        for word, calls in own.items():
            if success is not None:
                is_open = word != success
            else:
                is_open = len(own) > 1 and word not in groups.get("read", {}) and self._add_to_counter(calls)
            for meaning in ("mismatch" if kind == "cas" else "fail", "info") if is_open else ():
                alternative = alternative_for(self._guess, path, word, meaning, calls)
                yield alternative if success is not None else alternative._replace(only_excuses=True)

    def _word_of_success(self, groups: Groups) -> str | None:
        """Return the word that all reads with a value share with some writes, as in a status."""
        reads = groups.get("read", {})
        answered = [word for word, calls in reads.items() if any(map(self._found_value, calls))]
        if len(answered) != 1 or answered[0] in ("", ANY, *NO) or len(reads[answered[0]]) < MIN_READS:
            return None
        names_node = vocabulary.NODE_ROLE.fits(answered[0])
        return answered[0] if answered[0] in groups.get("write", {}) and not names_node else None

    def _add_to_counter(self, calls: Sequence[GuessedCall]) -> bool:
        results = (self._guess.value_of("result", read) for read in self._guess.of_kind("read"))
        return all(vocabulary.kind_of(call.function) == "add" for call in calls) and any(
            type(result) is int for result in results
        )

    def _readings(self, path: str, kind: str, groups: Groups) -> Iterator[tuple[float, str, str]]:
        """Yield the logarithm of the odds that a word has a meaning, with both."""
        own, reads = groups[kind], groups.get("read", {})
        elsewhere = [words for other, words in groups.items() if other != kind]
        is_cas_only = kind == "cas" and all(len(words) == 1 or words is reads for words in elsewhere)
        is_cas_only = is_cas_only and "mismatch" not in self._told
        for word, calls in own.items():
            is_used = len(reads) > 1 or word not in ("", *NO)  # else it may be the zero value of Go
            if is_used and any(self._found_value(call) for call in reads.get(word, ())):
                continue  # a read with this word returned a value
            is_special = is_cas_only and word != "" and all(word not in words for words in elsewhere)
            if (
                len(own) == 1
                and not is_special
                and not (word in NO and is_named_like_outcome(path) and kind != "read")
            ):
                continue
            others = [call for each, rest in own.items() if each != word for call in rest]
            says_no = FLAGS["refused"].fits(path) or word not in (*YES, "")
            is_suggested = (is_named_like_outcome(path) and word in NO) or (is_cas_only and says_no)
            is_rare = len(calls) <= RARE * (len(calls) + len(others)) or len(others) <= 1
            first = NAMED_ODDS if is_suggested else RARE_ODDS if is_rare else ODDS
            for meaning, evidence in self._evidence(kind, calls, others, reads.get(word, ())):
                is_told = meaning == "info" and meaning in self._told
                if is_suggested or evidence > 0 or meaning == "absent":
                    yield log(first * (TOLD_FACTOR if is_told else 1)) + evidence, word, meaning

    def _found_value(self, read: GuessedCall) -> bool:
        """Return whether a read is seen. If its result isn't empty, that needs no look at other calls."""
        results = (
            self._guess.answered(path, [read])[0] for path in self._guess.fields_of("result", read.function)
        )
        return any(results) or self._effects.of(read) == "seen"

    def _groups(self, path: str, *, is_sparse: bool) -> Groups:
        guess, words = self._guess, self._guess.table.words(path)
        kinds = {
            function: kind_of_call(guess, function)
            for function in guess.calls
            if guess.is_free(path, function)
        }
        groups: Groups = {}
        for call in self._successful:
            if call.function in kinds and call.answer is not None:
                word = ANY if words[call.answer] and is_sparse else words[call.answer]
                groups.setdefault(kinds[call.function], {}).setdefault(word, []).append(call)
        return groups

    def _evidence(
        self,
        kind: str,
        calls: Sequence[GuessedCall],
        others: Sequence[GuessedCall],
        reads: Sequence[GuessedCall],
    ) -> Iterator[tuple[str, float]]:
        """Yield each meaning that a group may have, with the logarithm of the evidence for it."""
        effects, rest = Counter(map(self._effects.of, calls)), Counter(map(self._effects.of, others))
        slow = log(SLOW_FACTOR) if _are_slow(calls, others) else 0.0
        if kind == "read":
            # An empty result is no surprise where the key may have had no value.
            if rest.keys() == {"seen"} and "absent" not in self._told:
                yield "absent", (effects["none"] + ("info" in self._told)) * log(1 / BROKEN)
            yield "info", slow + effects["missed"] * log(1 / BROKEN) + effects["none"] * log(RARE)
            return
        evidence = {
            meaning: sum(count * log(ratios[effect]) for effect, count in effects.items())
            for meaning, ratios in LIKELIHOOD.items()
        }
        if kind == "cas":  # few fields part the calls that are seen from those that are missed
            yield (
                "mismatch",
                evidence["fail"] + (min(rest["seen"], effects["missed"]) - rest["missed"]) * log(2),
            )
        else:
            yield "fail", evidence["fail"]
        unanswered = sum(self._effects.of(call) == "missed" for call in reads)
        yield "info", evidence["info"] + slow + unanswered * log(1 / BROKEN)

    def _take(self, certain: _Certain) -> None:
        guess = self._guess
        _, path, word, meaning, calls = certain
        for function in {call.function for call in calls}:
            guess.assign([path], "outcome", function)
            for each in guess.words_of(path, guess.calls[function]):
                guess.mean(path, each, meaning if each == word or (each and word == ANY) else "ok", function)
        said = alternative_for(guess, path, word, meaning, calls).words
        guess.remarks.append(f"the reads and writes show that {said}")


def kind_of_call(guess: Guess, function: str) -> str:
    """Return "read", "cas" for any conditional write, or "write"."""
    kind = vocabulary.kind_of(function)
    return (
        kind if kind in ("read", "cas") else "cas" if guess.reading.fields("version", function) else "write"
    )


def is_named_like_outcome(path: str) -> bool:
    return any(
        hint.fits(path) for hint in (COUNT, STATUS, ERROR, FLAGS["applied"], FLAGS["success"])
    ) and not (BOOKKEEPING.parts & set(vocabulary.parts(path)))


def _count_up(words: Sequence[str]) -> bool:
    """Return whether a field numbers the records. In a short log, it has as few words as an outcome."""
    try:
        return len(words) >= MIN_NUMBERED and all(b == a + 1 for a, b in pairwise(map(float, words)))
    except ValueError:
        return False


def _are_rare_texts(values: Sequence[Any]) -> bool:
    """Return whether values may be errors, which differ in their details."""
    present = [each for each in values if each not in (None, "")]
    return len(present) <= RARE * len(values) and all(type(each) is str for each in present)


def _are_slow(calls: Sequence[GuessedCall], others: Sequence[GuessedCall]) -> bool:
    lengths = sorted(call.end - call.start for call in others)
    return (
        len(lengths) > MAX_WORDS
        and min(call.end - call.start for call in calls) > lengths[len(lengths) * 9 // 10]
    )


def alternative_for(
    guess: Guess, path: str, word: str, meaning: str, calls: Sequence[GuessedCall]
) -> Alternative:
    """Return the reading in which a word of a field has a meaning for the functions of some calls."""
    name, functions = guess.table.short_name(path), sorted({call.function for call in calls})
    having = {"": f"without {name}", ANY: f"with {name}"}.get(word, f"with {name} {word}")
    what = {
        "absent": "found no value",
        "mismatch": "compared unequal",
        "fail": "was refused",
        "info": "may or may not have happened",
    }[meaning]
    choice = Choice(words=tuple((f"{function}:{name}:{word}", meaning) for function in functions))
    if word == "false" and meaning == "mismatch" and not guess.reading.roles.get(path):
        choice = Choice(fields=(("applied", name),))
    subject = vocabulary.with_article(" or ".join(functions))
    return Alternative(f"{subject} {having} {what}", choice, only_excuses=meaning == "info")


def _ask_for_token(guess: Guess, function: str, calls: Sequence[GuessedCall]) -> None:
    """Ask whether a number that comes with each lock, and mostly rises, is a fencing token."""
    for path in guess.free(None, function):
        numbers = [each for each in guess.answered(path, calls) if each is not None]
        if len(numbers) < 2 or not all(type(each) is int for each in numbers):
            continue
        rises = sum(one < other for one, other in pairwise(numbers)) >= MOSTLY * max(
            len(numbers) - 1, MAX_WORDS
        )
        if vocabulary.TOKEN.fits(path) or (rises and not BOOKKEEPING.fits(path) and path != "index"):
            name = guess.table.short_name(path)
            alternative = Alternative(f"{name} is a fencing token", Choice(fields=(("result", name),)))
            guess.questions.append(Question(path, Choice(ignored=(name,)), (alternative,)))
