"""The third step of a guess: the fields that tell how an operation ended, and what each of their words means.

A word that is not understood gets the meaning `error`, under which the operation may or may not have
happened. That invents no violation. It could hide one, so such a word also gets a `Question`.

A flag may be spelled `true`, `True`, `TRUE`, `t`, `yes` or 1.

An error such as `key not found`, or the status 404, means that a read or a delete found no value, unless
`--null null` is given. A timeout or a lost connection means that the outcome is unknown, and so does a bare
`"ok": false` on a write. Any other error, such as `not leader` or the status 503, may be a refusal. It counts
as a timeout, but a pass must also hold if it was a refusal. If a read saw such a write, the verdict asks
which it is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..coded import together
from . import vocabulary
from .guess_flags import NO, YES, read_count, read_flag
from .guess_results import written_values
from .reading import ANY, SKIP, Alternative, Choice, Question
from .records import is_blank, is_empty, token
from .vocabulary import COUNT, ERROR, FLAGS, STATUS

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Iterator, Mapping, Sequence

    from .guess import Guess

NO_OUTCOME = ("error", "info")
ANSWERS = ("result", "previous", "total")
"""The roles of fields that may hold a word such as "timeout" in place of a value."""
MAX_STATUSES = 12
"""A field with more different values than this is no status, unless most of them are familiar."""
MAX_QUESTIONS = 6
"""If a field has more unfamiliar values than this, the user is asked about them together."""


def guess_outcomes(guess: Guess) -> None:
    """Guess which fields of a log tell how each operation ended, and what each of their values means."""
    guess.assign([path for path in guess.free() if path in vocabulary.MARKS], "mark")
    for path in guess.reading.fields("event"):
        _read_statuses(guess, path)
    for path in _read_results(guess):
        _read_for_other_functions(guess, path)
    _read_flags_of_comparisons(guess)
    _read_errors_among_values(guess)
    flags = _flags(guess)
    # The option names the one field of errors, but a file may leave a further one open.
    errors = guess.reading.fields("error")
    for path in errors if errors and "error" in guess.mapped else [*errors, *_errors(guess, flags)]:
        guess.assign([path], "error")
        _read_errors(guess, path)
    for path in _statuses(guess, flags):
        guess.assign([path], "outcome")
        _read_statuses(guess, path)
    for path, kind in flags.items():
        read_flag(guess, path, kind)
    for path in filter(COUNT.fits, guess.free()):
        read_count(guess, path)
    for path in [path for path in guess.reading.outcomes if path not in guess.stated]:
        _distrust(guess, path)
    _read_renamed(guess)


def _unused(guess: Guess) -> list[str]:
    """Return the fields of answers that have no role for any function."""
    free = [path for path in guess.free() if not guess.reading.roles.get(path)]
    free = [path for path in free if guess.has_events or vocabulary.side(path) != "request"]
    return [
        path
        for path in free
        if all(guess.is_free(path, each) for each in guess.calls) or _reports(guess, path)
    ]


def _reports(guess: Guess, path: str) -> bool:
    """Return whether a field has a value in the answer to some kind of operation for which it has no role."""
    calls = (calls for function, calls in guess.calls.items() if guess.is_free(path, function))
    return not all(is_blank(guess.answered(path, function_calls)) for function_calls in calls)


def _flags(guess: Guess) -> dict[str, str]:
    """Return the fields that are flags, each with the name of its kind in `FLAGS`."""
    found = {}
    for path in _unused(guess):
        kind = next((kind for kind, hint in FLAGS.items() if hint.fits(path)), None)
        if kind and _is_flag(guess, path) and not (guess.has_events and _is_only_asked(guess, path)):
            found[path] = kind
    for flag_role in ("unknown", "found", "applied"):
        found |= dict.fromkeys(guess.mapped.get(flag_role, ()), flag_role)
    stated = [path for path in guess.mapped.get("type", ()) if not guess.has_events and _is_flag(guess, path)]
    stated += [path for path in guess.mapped.get("outcome", ()) if _is_flag(guess, path)]
    return found | dict.fromkeys(stated, "success")


def _is_flag(guess: Guess, path: str) -> bool:
    return guess.table.all_words(path) <= {"", *NO, *YES}


def _is_only_asked(guess: Guess, path: str) -> bool:
    return not any(word for calls in guess.calls.values() for word in guess.words_of(path, calls))


def _errors(guess: Guess, flags: dict[str, str]) -> list[str]:
    def is_error(path: str) -> bool:
        if not ERROR.fits(path) and (guess.table.is_opened(path) or STATUS.fits(path)):
            return False
        words = guess.table.words(path).counts()
        if ERROR.fits(path):
            is_about_retries = vocabulary.OF_RETRIES.fits(path) or COUNT.fits(path)
            return not is_about_retries and (path != "reason" or words[""] > 0 or len(words) > 1)
        # Under any name, a text that says "timed out" in a few records and nothing in the others is an error.
        return 2 * words[""] > len(words) and any(map(vocabulary.is_plainly_error, words))

    found = [
        path for path in _unused(guess) if path not in flags and not guess.is_sealed(path) and is_error(path)
    ]
    return [path for path in found if not any(path.startswith(f"{each}.") for each in found)]


def _statuses(guess: Guess, flags: dict[str, str]) -> list[str]:
    def is_status(path: str) -> bool:
        if guess.table.holds_only_objects(path) or guess.is_sealed(path) or _is_only_asked(guess, path):
            return False
        is_named = STATUS.exactly(path) or vocabulary.RESULT.exactly(path)
        words = _filled_words(guess, path) if is_named else guess.table.few_words(path)
        if not words:
            return False
        meanings = {word: vocabulary.meaning_of_status(word) for word in words}
        # An answer about one word of this field must not change how its other words are read.
        if not guess.is_renamed(path) or _is_flag(guess, path):
            meanings = {word: guess.stated_meaning(path, word) or meanings[word] for word in words}
        if all(word.isdigit() for word in words) and not STATUS.fits(path):
            return words.keys() <= vocabulary.USUAL_HTTP and "200" in words and len(words) > 1
        # A node's state is no status, although "leader" is a word of errors.
        clear = [word for word in words if meanings[word] == "ok" or vocabulary.is_status(word)]
        known = sum(words[word] for word in clear)
        is_code = STATUS.fits(path) and "0" in words
        is_unknown = vocabulary.plain(vocabulary.last_name(path)) in ("status", "outcome") and len(words) > 1
        is_few = len(words) <= MAX_STATUSES
        has_outcome = "ok" in meanings.values() or ("mismatch" in meanings.values() and not guess.is_native)
        is_mostly_known = 2 * known > words.total() and (has_outcome or STATUS.fits(path))
        return (is_named and bool(clear)) or is_mostly_known or (is_few and (is_code or is_unknown))

    stated = [] if guess.has_events else [path for path in guess.mapped.get("type", ()) if path not in flags]
    stated += [path for path in guess.reading.fields("outcome") if not _is_flag(guess, path)]
    found = [path for path in _unused(guess) if path not in flags and is_status(path)]
    return list(dict.fromkeys([*stated, *found]))


def _filled_words(guess: Guess, path: str) -> Counter[str]:
    counts = guess.table.words(path).counts()
    del counts[""]
    return counts


def _read_statuses(guess: Guess, path: str) -> None:
    counts = _filled_words(guess, path)
    known = {word: guess.reading.meaning(path, word) or _status(guess, path, word) for word in counts}
    for word in [word for word, meaning in known.items() if meaning is None]:
        is_no_response = word in ("0", "-1") and "200" in counts  # as HTTP clients log it
        known[word] = "error" if is_no_response else "ok" if _marks_values(guess, path, word) else None
    known |= dict.fromkeys(_word_of_success(guess, path, known), "ok")
    is_event = path in guess.reading.fields("event")
    for word, meaning in known.items():
        # In a whole operation, "invoke" is the last that was heard of it.
        guess.mean(path, word, "info" if meaning == "invoke" and not is_event else meaning or "error")
    _enter_by_function(guess, path, [word for word in counts if known[word] != "invoke"])
    _ask(guess, path, [word for word, meaning in known.items() if meaning is None], may_be_ok=True)
    for word in (word for word, meaning in known.items() if meaning == "fail"):
        if vocabulary.meaning_of_status(word) == "mismatch":
            _ask_whether_compared(guess, path, word)


def _ask_whether_compared(guess: Guess, path: str, word: str) -> None:
    """Add a question on whether a word such as `cas_failed` means any failure, or that the value differed."""
    if not any(guess.stated_meaning(path, word, function) for function in guess.functions_with(path, word)):
        name = guess.table.short_name(path)
        failed, unequal = (Choice(words=((f"{name}:{word}", said),)) for said in ("fail", "mismatch"))
        compared = Alternative(f"a cas with {name} {word} compared unequal", unequal)
        guess.questions.append(Question(path, failed, (compared,)))


def _marks_values(guess: Guess, path: str, word: str) -> bool:
    """Return whether a field has this `word` only in the answers to reads, all of which returned a value."""
    marked = guess.together(guess.calls.values()).answering(guess.table.words(path), word.__eq__)
    if not marked or any(vocabulary.kind_of(function) != "read" for function in marked.functions.distinct()):
        return False
    results = guess.reading.fields("result", marked.functions[0])
    return any(not any(map(is_empty, guess.answered(each, marked))) for each in results)


def _word_of_success(guess: Guess, path: str, known: Mapping[str, str | None]) -> list[str]:
    """Guess which unfamiliar value of a status field means success. Return it in a list, or [].

    It is the one that all reads with a result have. Failing that it is 0, or the only unfamiliar value.
    """
    unfamiliar = [word for word, meaning in known.items() if meaning is None]
    if not unfamiliar:
        return []
    with_values = guess.words_of_found_values(path, guess.of_kind("read"))
    with_values = {word for word in with_values if word and known[word] != "invoke"}
    if len(with_values) == 1:
        return [word for word in unfamiliar if word in with_values]
    if "ok" in known.values():
        return []
    return ["0"] if "0" in unfamiliar else unfamiliar if len(unfamiliar) == 1 else []


def _status(guess: Guess, path: str, word: str) -> str | None:
    both = vocabulary.event_in(word)
    is_flag = word in ("true", "false") and not guess.has_events
    flag = ("ok" if word == "true" else "error") if is_flag else None
    return (
        guess.stated_meaning(path, word) or flag or (both[1] if both else vocabulary.meaning_of_status(word))
    )


def _enter_by_function(guess: Guess, path: str, words: Sequence[str]) -> None:
    """Record what these values of a status field mean for each kind of operation, where that differs.

    The user's options come first. "Compared unequal" is accepted only for a conditional write, and "not
    found" also for a read or a delete. For other operations they count as errors.
    """
    for function, calls in guess.calls.items():
        for word in set(words).intersection(guess.words_of(path, calls)):
            general = guess.reading.meaning(path, word)
            meaning = guess.stated_meaning(path, word, function) or general or "error"
            is_read = vocabulary.kind_of(function) == "read"
            is_conditional = vocabulary.kind_of(function) == "cas" or guess.reading.fields(
                "version", function
            )
            may_find_nothing = vocabulary.kind_of(function) in ("read", "delete")
            if meaning == "absent" and may_find_nothing and guess.names.null == "null":
                meaning = "info"
            elif meaning in ("absent", "mismatch") and not guess.stated_meaning(path, word, function):
                fits = is_conditional or (meaning == "absent" and may_find_nothing)
                meaning = meaning if fits else "error"
                if not fits and not is_read:
                    guess.questions.append(_question(guess, path, [word], [function], may_be_ok=False))
            if meaning != general:
                guess.reading.outcomes[path][word][function] = meaning


def _read_errors(guess: Guess, path: str) -> None:
    words = list(_filled_words(guess, path))
    known = {word: vocabulary.meaning_of_error(word) for word in words}
    # Jepsen's clients choose between ok, fail and info themselves. A word such as "end" says less.
    is_told = any(
        guess.table.all_words(event) <= {"", "invoke", "ok", "fail", "info"}
        for event in guess.reading.fields("event")
    )
    for word, meaning in known.items():
        guess.mean(path, word, meaning or "error")
    if is_told:
        guess.reading.outcomes[path] = {ANY: {ANY: "ok"}}
    else:
        _enter_by_function(guess, path, words)
        _ask(guess, path, [word for word, meaning in known.items() if meaning is None], may_be_ok=False)


def _read_results(guess: Guess) -> list[str]:
    """Find the words among results that are outcomes: "ok" for a write, "timeout" for a read.

    Return the fields in which some function has only such words.
    """
    of_outcomes = []
    paths = {
        path for function in guess.calls for role in ANSWERS for path in guess.reading.fields(role, function)
    }
    written = None
    for path in sorted(paths):
        has_outcomes = False
        failed_reads = []
        for function, calls in guess.calls.items():
            if guess.reading.role(path, function) not in ANSWERS:
                continue
            texts = {each for each in guess.answered(path, calls).distinct() if type(each) is str and each}
            if guess.table.is_enum(path) and vocabulary.kind_of(function) != "read":
                texts = guess.words_of(path, calls).keys() - {""}
            known = {word: guess.stated_meaning(path, word, function) or _result_word(word) for word in texts}
            if not any(known.values()) or (guess.has_events and vocabulary.VALUE.exactly(path)):
                continue
            written = written_values(guess) if written is None else written
            known = {word: meaning for word, meaning in known.items() if token(word) not in written}
            is_read = vocabulary.kind_of(function) == "read"
            if not is_read and any(known.values()) and len(known) == len(texts) <= MAX_STATUSES:
                has_outcomes = True
                _ask_of_results(guess, path, function, [word for word in known if known[word] is None])
            elif is_read:
                known = {word: meaning for word, meaning in known.items() if meaning not in (None, "ok")}
                failed_reads += [(function, word) for word in known if known[word] != "absent"]
            else:
                known = {word: meaning for word, meaning in known.items() if meaning}
            for word, meaning in known.items():
                guess.mean(path, word, meaning or "error", function)
        of_outcomes += [path] * has_outcomes
        if not has_outcomes:
            _ask_of_failed_reads(guess, path, failed_reads)
    return of_outcomes


def _ask_of_failed_reads(guess: Guess, path: str, failed_reads: Sequence[tuple[str, str]]) -> None:
    """Ask whether each word that a read returned in place of a value is a value after all."""
    for function, word in failed_reads:
        if not guess.stated_meaning(path, word, function) and not vocabulary.TIMEOUT.search(word):
            spelling = f"{function}:{guess.table.short_name(path)}:{word}"
            alternative = Alternative(f"{word!r} is a value", Choice(words=((spelling, "ok"),)))
            guess.questions.append(Question(path, Choice(words=((spelling, "info"),)), (alternative,)))


def _read_for_other_functions(guess: Guess, path: str) -> None:
    """Use a field that tells how writes ended as the outcome of the other kinds of operation too.

    This applies to those for which the field has no role yet, and has familiar values such as "timeout".
    """
    for function, calls in guess.calls.items():
        words = guess.words_of(path, calls).keys() - {""}
        known = {
            word: guess.stated_meaning(path, word, function) or _result_word(word) for word in sorted(words)
        }
        if guess.is_free(path, function) and any(known.values()):
            guess.assign([path], "outcome", function)
            results = [f"{each}." for each in guess.reading.fields("result", function)]
            # In an enum, the variant that holds the result means success.
            holding = (word for word in words if any(each.startswith(f"{path}.{word}.") for each in results))
            known |= {word: known[word] or "ok" for word in holding}
            for word, meaning in known.items():
                guess.mean(path, word, meaning or "error", function)
            _ask_of_results(guess, path, function, [word for word in known if known[word] is None])


def _read_flags_of_comparisons(guess: Guess) -> None:
    """Interpret the result of a cas as whether it matched, if it is a boolean in any spelling.

    This is not done if the result, such as 0 or 1, is also a value that was written.
    """
    for function, calls in guess.calls.items():
        if vocabulary.kind_of(function) == "cas":
            for path in guess.reading.fields("result", function):
                words = guess.words_of(path, calls).keys() - {""}
                errors = sorted(words - {*NO, *YES})
                if errors and (len(errors) == len(words) or not all(word[0].isalpha() for word in errors)):
                    continue
                spelled = {
                    token(each) for each in guess.answered(path, calls).distinct() if type(each) in (str, int)
                }
                if not spelled or spelled.isdisjoint(written_values(guess)):
                    for word in sorted(words.difference(errors)):
                        guess.mean(path, word, "mismatch" if word in NO else "ok", function)
                    unfamiliar = [
                        word for word in errors if guess.reading.meaning(path, word, function) is None
                    ]
                    for word in unfamiliar:
                        guess.mean(path, word, "error", function)
                    _ask_of_results(guess, path, function, unfamiliar)


def _read_errors_among_values(guess: Guess) -> None:
    """Take a read's result for an error if other functions fail with that word in the same field."""
    for function, calls in guess.calls.items():
        if vocabulary.kind_of(function) == "read":
            for path in guess.reading.fields("result", function):
                for word, meanings in guess.reading.outcomes.get(path, {}).items():
                    is_error = (
                        word[:1].isalpha()
                        and word not in NO
                        and set(meanings.values()) <= {*NO_OUTCOME, "fail"}
                    )
                    if (
                        is_error
                        and not meanings.keys() & {function, ANY}
                        and word in guess.words_of(path, calls)
                    ):
                        guess.mean(path, word, "error", function)


def _result_word(word: str) -> str | None:
    meaning = vocabulary.meaning_of_status(word) if not word.isdigit() else None
    return None if meaning in ("invoke", SKIP) else meaning


def _ask_of_results(guess: Guess, path: str, function: str, words: Sequence[str]) -> None:
    for word in words:
        if not guess.stated_meaning(path, word, function):
            guess.questions.append(_question(guess, path, [word], [function], may_be_ok=True))


def _ask(guess: Guess, path: str, unfamiliar: Sequence[str], *, may_be_ok: bool) -> None:
    """Add a question for each unfamiliar word that the user hasn't explained."""
    functions: dict[str, list[str]] = {}
    for function, calls in guess.calls.items():
        for word in guess.words_of(path, calls).keys() & set(unfamiliar):
            is_settled = vocabulary.kind_of(function) == "read" and guess.names.null == "null"
            if not guess.stated_meaning(path, word, function) and not is_settled:
                functions.setdefault(word, []).append(function)
    groups: dict[str, list[str]] = {}
    for word in sorted(functions):
        groups.setdefault(word.partition(":")[0] if len(functions) > MAX_QUESTIONS else word, []).append(word)
    if len(groups) > MAX_QUESTIONS:
        groups = {ANY: sorted(functions)}
    for name, words in groups.items():
        having = list(dict.fromkeys(function for word in words for function in functions[word]))
        guess.questions.append(_question(guess, path, [name], having, may_be_ok=may_be_ok))


def _question(
    guess: Guess, path: str, words: Sequence[str], functions: Sequence[str], *, may_be_ok: bool
) -> Question:
    word = words[0]
    is_plain = guess.reading.role(path) == "error" and word != ANY and not word.lstrip("-").isdigit()
    spelling = word if is_plain else f"{guess.table.short_name(path)}:{word}"
    having = f"with the error {word!r}" if is_plain else f"with {guess.table.short_name(path)} {word}"
    kinds = {vocabulary.kind_of(function) for function in functions}

    def alternatives() -> Iterator[tuple[str, str]]:
        if kinds == {"cas"}:
            yield f"a cas {having} compared unequal", "mismatch"
        if kinds - {"read"}:
            yield f"operations {having} were refused", "fail"
        if "read" in kinds and "write" not in kinds and not _says_absent_otherwise(guess):
            yield f"reads {having} found no value", "absent"
        if may_be_ok:
            yield f"operations {having} succeeded", "ok"

    others = (
        Alternative(description, Choice(words=((spelling, meaning),)))
        for description, meaning in alternatives()
    )
    return Question(path, Choice(words=((spelling, "info"),)), tuple(others))


def _says_absent_otherwise(guess: Guess) -> bool:
    return any(
        "absent" in each.values() for words in guess.reading.outcomes.values() for each in words.values()
    )


def _distrust(guess: Guess, path: str) -> None:
    """Ask the user about a value that was guessed to mean "no answer", if reads with it returned real data.

    Data is real if a write has stored it. If not even the field's name suggests an outcome, that guess is
    dropped instead. Where reads return what no single write stores, as a bank's do, the user is asked if all
    reads would count as unanswered, although some have a result.
    """
    reading = guess.reading
    words = guess.table.words(path)
    suspects = dict[str, str]()
    of_all_reads = dict[str, str]()
    written = None
    for function, calls in guess.calls.items():
        results = reading.fields("result", function) if vocabulary.kind_of(function) == "read" else []
        if not results or path in results or reading.role(path, function) is None:
            continue
        failures = {
            word for word in reading.outcomes[path] if reading.meaning(path, word, function) in NO_OUTCOME
        }
        marked = calls.answering(words, failures.__contains__)
        are_all = len(marked) == len(calls.with_answer())
        for word, value in together(words.at(marked.answers), guess.values_of("result", marked)).distinct():
            if not is_empty(value):
                written = written_values(guess) if written is None else written
                if guess.stated_meaning(path, word, function):
                    continue
                if token(value) in written:
                    suspects[word] = function
                elif word in ("", *NO) and are_all:
                    of_all_reads[word] = function
    is_named = any(hint.exactly(path) for hint in (ERROR, STATUS, *FLAGS.values())) or path in reading.fields(
        "event"
    )
    if suspects and not is_named and not any(path in paths for paths in guess.mapped.values()):
        del reading.outcomes[path], reading.roles[path]
        guess.questions[:] = [each for each in guess.questions if each.path != path]
    else:
        name = guess.table.short_name(path)
        is_meant = reading.fields("event") == ["type"]  # Jepsen's info is meant
        doubtful = ({} if guess.is_native else of_all_reads) | ({} if is_meant else suspects)
        for word, function in doubtful.items():
            spelling = f"{function}:{name}:{word}"
            having = f"with {name} {word}" if word else f"without {name}"
            description = f"a {function} {having} returned the value that it shows"
            alternative = Alternative(description, Choice(words=((spelling, "ok"),)))
            guess.questions.append(Question(path, Choice(words=((spelling, "info"),)), (alternative,)))


def _read_renamed(guess: Guess) -> None:
    """Treat a field as an outcome if the user has explained some of its values, as with `--rename`.

    Its other values then mean success, unless they look like a timeout.
    """
    if guess.names.words or guess.names.reading:
        for path in guess.table.paths:
            for function, calls in guess.calls.items():
                is_outcome = guess.reading.role(path, function) == "outcome"
                if guess.reading.role(path, function) == "result" and vocabulary.kind_of(function) != "read":
                    for word in filter(str.isdigit, guess.words_of(path, calls)):
                        if meaning := guess.names.words.get(
                            f"{function}:{guess.table.short_name(path)}:{word}"
                        ):
                            guess.mean(path, word, meaning, function)
                if is_outcome or (guess.is_free(path, function) and guess.is_renamed(path)):
                    guess.assign([] if is_outcome else [path], "outcome", function)
                    for word in guess.words_of(path, calls):
                        if guess.reading.meaning(path, word, function) is None:
                            is_timeout = vocabulary.TIMEOUT.search(word) or _result_word(word) == "info"
                            guess.mean(path, word, "info" if is_timeout else "ok", function)
