"""The last step of a guess: what the reading leaves unexplained. No verdict is given while anything is.

A field is explained if it has a role, or if it can't bear on the verdict:

- it is the same throughout, or its name says who answered, when or how fast (`vocabulary.is_harmless`);
- it numbers the operations, repeats a field that has a role, or is a revision that never goes back;
- it has one word for all successful operations, and others only in timeouts or as a failure's message.

How a field correlates with the results is not weighed. That mistakes a store's bug for a harmless field, or a
refusal for a bug, as soon as a log is written in a style that nobody has thought of.

Each other field gets a `Question` that is *required*: only the user can settle it. Errors get an ordinary
one, which withholds a pass if it wouldn't hold with those errors as refusals.

A file in the native format needs no guess, so its further fields are only weighed (`questions.py`).
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING

from ..conventions import is_acknowledgement
from . import vocabulary
from .effects import tokens
from .guess_flags import NO, YES
from .guess_results import written_values
from .guess_times import NUMBER, intervals, overlaps
from .questions import MAX_WORDS, alternative_for, is_named_like_outcome, kind_of_call
from .reading import ANY, Alternative, Choice, Question
from .records import word_of
from .translation import Outcomes, whole_objects

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from .guess import Guess, GuessedCall

ANSWERED = ("ok", "absent", "mismatch")
MAX_OFFERED_WORDS = 3
"""If a field has more words, it is offered as an outcome as a whole, and not word by word."""
MAX_NAMED_ERRORS = 6
"""If a field has more different errors, they are asked about together."""


def ask_about_leftovers(guess: Guess) -> None:
    """Add a question for each field that is not explained, and for the errors that may be refusals."""
    if not guess.is_native:
        _set_reports_aside(guess)
    leftovers = _Leftovers(guess)
    for path in () if guess.is_native or ANY in guess.names.ignored else guess.table.paths:
        if functions := leftovers.unexplained_in(path):
            earlier = [each for each in guess.questions if each.path == path and each.assumed.ignored]
            guess.questions[:] = [each for each in guess.questions if each not in earlier]
            suspected = [one for each in earlier for one in each.alternatives]
            guess.questions.append(leftovers.question(path, functions, suspected))
    guess.questions += leftovers.possible_refusals()


def _set_reports_aside(guess: Guess) -> None:
    """Take the role `result` from a write's answers unless they are echoes, which models expect there."""
    if not guess.known_functions or not {"watch", "poll"}.isdisjoint(guess.calls):
        return  # a watch's events carry the revisions that writes return
    for function, calls in guess.calls.items():
        is_write = (
            vocabulary.kind_of(function) in ("write", "insert") and vocabulary.plain(function) != "append"
        )
        for path in guess.reading.fields("result", function) if is_write else ():
            pairs = zip(guess.answered(path, calls), calls, strict=True)
            echoes = [
                answer == guess.value_of("argument", call)
                for answer, call in pairs
                if type(answer) in (str, int) and answer != ""
                if not guess.reading.meaning(path, word_of(answer), function)
                and not is_acknowledgement(answer)
            ]
            is_guessed = guess.reading.role(path, function) == "result" and path not in guess.stated
            if is_guessed and 2 * sum(echoes) < len(echoes):
                del guess.reading.roles[path][function]
                guess.assign([path] * guess.tells_failures(path, function), "outcome", function)


def ask_about_results(guess: Guess, dropped: Collection[str]) -> Iterator[Question]:
    """Yield a question for each field with results that vary, of functions whose results go unchecked."""
    kinds = {vocabulary.kind_of(name) or name for name in dropped}
    functions = [each for each in guess.calls if (vocabulary.kind_of(each) or each) in kinds]
    for path in dict.fromkeys(path for each in functions for path in guess.reading.fields("result", each)):
        having = [each for each in functions if path in guess.reading.fields("result", each)]
        answers = [
            one for each in having for one in guess.answered(path, guess.calls[each]) if one is not None
        ]
        if len(set(map(word_of, answers))) > 1 or not tokens(answers).isdisjoint(written_values(guess)):
            yield _Leftovers(guess).question(path, having, ())


def _ignoring(guess: Guess, path: str, functions: Iterable[str]) -> Choice:
    """Return the options that ignore a field in some functions, and leave it its roles in the others."""
    name = guess.table.short_name(path)
    return Choice(
        ignored=tuple(f"{each}:{name}" for each in functions) if guess.reading.roles.get(path) else (name,)
    )


def _meanings_of_answer(guess: Guess, path: str, functions: Sequence[str]) -> Iterator[Alternative]:
    """Yield the roles that would check what writes answer in a field, as far as its values fit them."""
    name = guess.table.short_name(path)
    for function in functions:
        kind, subject = vocabulary.kind_of(function), vocabulary.with_article(function)
        answers = [each for each in guess.answered(path, guess.calls[function]) if each is not None]
        previous = Choice(fields=(("previous", name),))
        if kind == "add" and answers and all(type(each) is int for each in answers):
            yield Alternative(f"{name} is the total after {subject}", Choice(fields=(("total", name),)))
            yield Alternative(f"{name} is the total before {subject}", previous)
        elif kind in ("write", "delete", "cas") and not tokens(answers).isdisjoint(written_values(guess)):
            yield Alternative(f"{name} is the value that {subject} found", previous)


class _Leftovers:
    def __init__(self, guess: Guess) -> None:
        self._guess, self._table, self._reading = guess, guess.table, guess.reading
        self._outcomes = Outcomes(guess.table, guess.reading)
        self._answered = {
            function: [
                call
                for call in calls
                if call.end < inf and self._outcomes.of(call.answer, function)[0] in ANSWERED
            ]
            for function, calls in guess.calls.items()
        }
        # A model of the user's own gets these objects whole, and judges them itself.
        self._passed_on = [] if guess.known_functions else list(filter(None, whole_objects(guess.table)))

    def unexplained_in(self, path: str) -> list[str]:
        """Return the functions in which a field is not explained."""
        guess, table = self._guess, self._table
        if table.holds_only_objects(path) or any(path.startswith(f"{each}.") for each in self._passed_on):
            return []
        without_role = [each for each in guess.calls if self._has_no_role(path, each)]
        if without_role and self._cannot_matter(path):
            without_role = []
        return [
            function
            for function in guess.calls
            if (
                self._says_something(path, function)
                if function in without_role
                else self._has_unread_words(path, function)
            )
        ]

    def _has_no_role(self, path: str, function: str) -> bool:
        """Return whether neither a field nor an object around it has a role. The user may state `none`."""
        if self._reading.role(path, function) is not None:
            return False
        while path := path.rpartition(".")[0]:
            if self._reading.role(path, function) not in (None, "function", "function-event", "event"):
                return False
        return True

    def _cannot_matter(self, path: str) -> bool:
        if (
            vocabulary.is_harmless(path) or f"{path}.path" in self._reading.roles
        ):  # the rest of a URL is its host
            return True
        words, calls = self._table.words(path), [call for own in self._guess.calls.values() for call in own]
        used = {
            words[number] for call in calls for number in (call.request, call.answer) if number is not None
        }
        if len(used) == 1:
            return not (used <= set(NO) and is_named_like_outcome(path))
        if vocabulary.REVISION.exactly(path):
            return self._advances_with_time(path)
        clients = self._table.first_of(self._reading.fields("client"))
        numbers = {(str(clients[call.request]), words[call.request]) for call in calls}
        return vocabulary.is_serial_number(path) and len(numbers) == len(calls)

    def _advances_with_time(self, path: str) -> bool:
        """Return whether no answer's number is less than an earlier one of its key, and a write's is more."""
        guess, events = self._guess, []
        keys = [self._table.words(each) for each in self._reading.fields("key")]
        for function, calls in self._answered.items():
            for call, number in zip(calls, guess.answered(path, calls), strict=True):
                if type(number) is not int:
                    return False
                key = tuple(words[call.request] for words in keys)
                is_write = vocabulary.kind_of(function) == "write"
                events += [(call.start, False, key, number - is_write), (call.end, True, key, number)]
        latest: dict[tuple[str, ...], int] = {}
        for _, has_ended, key, number in sorted(events):
            if has_ended:
                latest[key] = max(number, latest.get(key, number))
            elif number < latest.get(key, number):
                return False
        return True

    def _says_something(self, path: str, function: str) -> bool:
        """Return whether a field without a role tells anything about the calls of a function."""
        guess, calls, answered = self._guess, self._guess.calls[function], self._answered[function]
        values = [*guess.asked(path, calls), *guess.answered(path, calls)]
        if all(each in (None, "", [], {}) for each in values):
            return False
        if not any(values) and self._reading.roles.get(path):
            return False  # Go writes the zero values of other functions' fields
        if self._is_repetition(path, function):
            return False
        words = self._table.words(path)
        usual = {(words[call.request], words[call.answer]) for call in answered if call.answer is not None}
        if len(usual) > 1 or not all(self._is_label(path, word, function) for pair in usual for word in pair):
            return True
        return any(
            (words[call.request], words[call.answer]) not in usual and not self._says_no_more(path, call)
            for call in calls
            if call.answer is not None and words[call.answer]
        )

    def _is_repetition(self, path: str, function: str) -> bool:
        """Return whether a field only repeats another, as an answer repeats its key or names its request."""
        guess, kind = self._guess, vocabulary.kind_of(function)
        calls = self._answered[function] or guess.calls[function]
        # A flag, and the first totals of a counter, may equal the arguments by chance.
        roles = ["key", "function", *["result"] * (kind == "read")]
        roles += ["argument"] * (kind != "add" or bool(self._reading.roles.get(path)))
        others = [each for role in roles for each in self._reading.fields(role, function)]
        others += filter(vocabulary.is_serial_number, self._table.paths if guess.has_events else ())
        originals = [side for other in others if other != path for side in self._sides(other, calls)]
        own = [side for side in self._sides(path, calls) if any(side)]
        is_flag = {word for side in own for word in side} <= {"", *NO, *YES}
        is_shared = bool(self._reading.roles.get(path))
        return bool(own) and (is_shared or not is_flag) and all(side in originals for side in own)

    def _sides(self, path: str, calls: Sequence[GuessedCall]) -> tuple[list[str], list[str]]:
        """Return the words of a field in the requests of some calls, and in their answers."""
        words = self._table.words(path)
        answers = ["" if call.answer is None else words[call.answer] for call in calls]
        return [words[call.request] for call in calls], answers

    def _is_label(self, path: str, word: str, function: str) -> bool:
        """Return whether the one word that a function's successful calls have in a field is no refusal."""
        parts = vocabulary.parts(word)
        if not word or vocabulary.meaning_of_status(word) in ("ok", "invoke"):
            return True
        if word in (*NO, *YES) or not parts or word.lstrip("-").isdigit():
            return False
        named = [part for part in parts if not vocabulary.function_in(part)]
        if len(named) < len(parts) and all(vocabulary.WORDS.get(part) in ("ok", "invoke") for part in named):
            return True  # such as "put done"
        is_asked = vocabulary.side(path) == "request" and vocabulary.kind_of(function) == "read"
        return is_asked or word in self._words_of_found_values(path)

    def _words_of_found_values(self, path: str) -> set[str]:
        """Return the words that a field has in the reads that returned a value."""
        words = self._table.words(path)
        return {
            words[number]
            for function, calls in self._answered.items()
            if vocabulary.kind_of(function) == "read"
            for call in calls
            if self._guess.value_of("result", call)
            for number in (call.request, call.answer)
            if number is not None
        }

    def _says_no_more(self, path: str, call: GuessedCall) -> bool:
        """Return whether a field can't change an outcome: the call timed out, or it says why that failed."""
        meaning, _, word = self._outcomes.of(call.answer, call.function)
        if meaning == "fail" and call.answer is not None:
            is_reason = vocabulary.MESSAGE.fits(path)
            is_reason = is_reason and not vocabulary.LOST_ANSWER.search(self._table.words(path)[call.answer])
            return is_reason or vocabulary.kind_of(call.function) == "read"
        return meaning == "info" or bool(vocabulary.LOST_ANSWER.search(word))

    def _has_unread_words(self, path: str, function: str) -> bool:
        """Return whether a field has a guessed role, under which different answers all count as success."""
        guess, role = self._guess, self._reading.role(path, function)
        if role not in ("outcome", "result") or vocabulary.kind_of(function) == "read":
            return False
        name = self._table.short_name(path)
        if guess.stated_reading.role(path, function) or f"{function}:{name}" in guess.names.ignored:
            return False
        words = self._table.words(path)
        successes = {
            words[call.answer]
            for call in self._answered[function]
            if call.answer is not None and self._outcomes.of(call.answer, function)[0] == "ok"
        }
        unstated = {word for word in successes if word and not guess.stated_meaning(path, word, function)}
        if role == "result":  # `translation.py` drops what a cas found; other results reach the model
            found = tokens(
                each
                for each in guess.answered(path, self._answered[function])
                if not isinstance(each, list | dict)
            )
            return (
                vocabulary.kind_of(function) == "cas" and path not in self._reading.outcomes and bool(found)
            )
        unfamiliar = {word for word in unstated if vocabulary.meaning_of_status(word) != "ok"}
        return len(unstated) > 1 and bool(
            unfamiliar - self._words_of_found_values(path) or unstated >= {"true", "false"}
        )

    def question(self, path: str, functions: Sequence[str], suspected: Sequence[Alternative]) -> Question:
        """Return the question about an unexplained field. `suspected` are meanings that earlier steps saw."""
        answers = [*suspected, *_meanings_of_answer(self._guess, path, functions)]
        is_data = len(answers) > len(suspected) or self._may_be_client(path)
        if not is_data or set(self._table.words(path)) <= {"", *NO, *YES}:
            answers += self._meanings_of_words(path, functions)
        name = self._table.short_name(path)
        answers += [
            Alternative(f"{name} is the {words}", Choice(fields=((role, name),)))
            for role, words, fits in (
                ("process", "client", self._may_be_client),
                ("time", "time", self._may_be_time),
                ("value", "value", self._may_be_value),
            )
            if fits(path)
        ]
        if not answers:
            answers = [
                Alternative(f"{name} tells how an operation ended", Choice(fields=(("outcome", name),)))
            ]
        distinct = {each.choice: each for each in reversed(answers)}
        offered = tuple(each for each in answers if distinct[each.choice] is each)
        return Question(path, _ignoring(self._guess, path, functions), offered, is_required=True)

    def _repeats(self, path: str) -> bool:
        return 2 * len(set(self._table.words(path))) <= len(self._table.records)

    def _may_be_value(self, path: str) -> bool:
        """Return whether a field of every write varies more than the one that the data made their value."""
        guess, writes = self._guess, self._guess.of_kind("write", "insert")
        chosen = self._reading.fields("argument", writes[0].function) if writes else []
        if not chosen or vocabulary.VALUE.fits(chosen[0]) or chosen[0] in guess.stated:
            return False
        own = guess.asked(path, writes)
        return None not in own and len(tokens(own)) > len(tokens(guess.asked(chosen[0], writes)))

    def _may_be_time(self, path: str) -> bool:
        if not self._guess.has_events or self._reading.fields("time"):
            return False
        return all(type(each) in NUMBER for each in self._table.stamps(path)) and not self._repeats(path)

    def _may_be_client(self, path: str) -> bool:
        words = self._table.words(path)
        if self._reading.fields("client") or not all(words) or not self._repeats(path):
            return False
        return not overlaps(words, intervals(self._table, self._reading))

    def _meanings_of_words(self, path: str, functions: Sequence[str]) -> Iterator[Alternative]:
        """Yield what each word of a field with few words may say about the calls that have it."""
        guess, words = self._guess, self._table.words(path)
        groups: dict[tuple[str, str], list[GuessedCall]] = {}
        for function in functions:
            answered = set(self._answered[function])
            for call in guess.calls[function]:
                word = "" if call.answer is None else words[call.answer]
                is_open = call in answered or (word and not self._says_no_more(path, call))
                if is_open and not guess.stated_meaning(path, word, function):
                    groups.setdefault((kind_of_call(guess, function), word), []).append(call)
        successes = self._words_of_found_values(path)
        successes -= (
            {"", *NO} if len(successes) == 1 else set()
        )  # Go's zero value, if reads don't use the field
        doubtful = {
            word for _, word in groups if word not in successes and vocabulary.meaning_of_status(word) != "ok"
        }
        has_few_words = len(doubtful) <= MAX_OFFERED_WORDS and len({word for _, word in groups}) <= MAX_WORDS
        rarest_first = sorted(groups.items(), key=lambda group: (len(group[1]), group[0]))
        for (kind, word), calls in rarest_first if has_few_words else ():
            has_values = kind == "read" and any(guess.value_of("result", call) for call in calls)
            is_omitted = not word and not any((kind, each) in groups for each in YES)
            if word in doubtful and not has_values and not is_omitted:
                for meaning in ({"read": "absent", "cas": "mismatch"}.get(kind, "fail"), "info"):
                    yield alternative_for(guess, path, word, meaning, calls)

    def possible_refusals(self) -> Iterator[Question]:
        """Yield a question for each error of a write that may be a refusal, and is not asked about yet."""
        guess, errors = self._guess, set[tuple[str, str]]()
        for function, calls in guess.calls.items():
            answers = {call.answer for call in calls if vocabulary.kind_of(function) != "read"}
            said = {self._outcomes.said(number, function) for number in answers if number is not None}
            errors.update(filter(None, (self._possible_refusal(each, function) for each in said)))
        asked = {spelling for each in guess.questions for spelling, _ in each.assumed.words}
        for path in dict.fromkeys(path for path, _ in sorted(errors)):
            name, words = self._table.short_name(path), sorted(word for own, word in errors if own == path)
            if len(words) > MAX_NAMED_ERRORS:
                words = sorted({word.partition(":")[0] for word in words})
            for word in words if len(words) <= MAX_NAMED_ERRORS else [ANY]:
                if asked.isdisjoint((word, word.partition(":")[0], f"{name}:{word}", f"{name}:{ANY}")):
                    refused, unknown = (
                        Choice(words=((f"{name}:{word}", each),)) for each in ("fail", "info")
                    )
                    having = f"any {name}" if word == ANY else f"{name} {word!r}"
                    answer = Alternative(f"operations with {having} certainly did not happen", refused)
                    yield Question(path, unknown, (answer,))

    def _possible_refusal(
        self, said: Sequence[tuple[str, str, str]], function: str
    ) -> tuple[str, str] | None:
        """Return the field and the word of an error, unless an answer was lost or the user has explained it.

        A bare flag such as Go's `"ok": false` stays a timeout: that is how Porcupine's users log one.
        """
        errors = [(path, word) for meaning, path, word in said if meaning == "error"]
        if any(meaning in ("info", "fail") for meaning, _, _ in said) or any(
            vocabulary.LOST_ANSWER.search(word) or self._guess.stated_meaning(path, word, function)
            for path, word in errors
        ):
            return None
        telling = [(path, word) for path, word in errors if word not in ("", *NO, *YES)]
        if self._guess.is_native:  # its clients choose between fail and info themselves
            telling = [(path, word) for path, word in telling if vocabulary.REFUSAL.search(word)]
        return max(telling, key=lambda each: self._reading.role(each[0], function) == "error", default=None)
