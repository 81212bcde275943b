"""Guesses what a boolean field or a count of rows in a log says about the outcome of each kind of operation.

`false` is ambiguous. It may say that a read found nothing, that a cas compared unequal or that no answer
came. Go also writes it in the answers of operations that don't use the field.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from . import vocabulary
from .reading import Alternative, Choice, Question
from .records import is_empty

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .calls import Calls
    from .guess import Guess

NO, YES = ("false", "0"), ("true", "1")
DENIALS = {"applied": "mismatch", "found": "absent", "unknown": "info"}
"""For each boolean field that `--map` can name, the outcome that it distinguishes from success."""
MAX_UNCLEAR = 6
MIN_UNUSED = 3
"""If a log has at least this many writes, and a boolean field is false in all, then writes don't use it."""


def read_flag(guess: Guess, path: str, kind: str) -> None:
    used = guess.table.all_words(path)
    no = [word for word in NO if word in used] or [""]  # Go's `omitempty` and protobuf leave out false
    yes = [word for word in YES if word in used]
    for function, calls in guess.calls.items():
        own = vocabulary.kind_of(function)
        is_result = own == "read" and path in guess.reading.fields("result", function)
        if is_result or (path not in guess.stated and not guess.is_free(path, function)):
            continue
        if path in guess.mapped.get(kind, ()):
            meanings = _stated_flag(guess, path, kind, function)
        elif kind in ("unknown", "failed", "refused"):
            refusal = "mismatch" if own == "cas" else "fail"
            meanings = dict.fromkeys(yes, {"unknown": "info", "failed": "error"}.get(kind, refusal))
        elif kind in ("found", "not found"):
            words = no if kind == "found" else yes
            if own == "read" and not _returns_nothing(guess, path, words, calls):
                continue  # it may say that a cache had the value
            meanings = dict.fromkeys(words if own == "read" else (), "absent")
        elif kind == "applied":
            having = guess.words_of(path, calls).keys()
            is_used = own in ("cas", "lock") or (path == "applied" and bool(having & set(yes)) and no != [""])
            is_omitted = no == [""] and (
                not yes or (path == "applied" and "" in having and not having & set(yes))
            )
            meanings = dict.fromkeys(no if is_used and not is_omitted else (), "mismatch")
            meanings = _unless_never_logged(guess, path, function, meanings)
        else:
            meanings = _success(guess, path, function, no) if yes or no != [""] else {}
            meanings = _unless_never_logged(guess, path, function, meanings)
        if meanings or kind != "applied" or not guess.words_of(path, calls).keys() & set(yes):
            guess.assign([path], "outcome", function)
            for word in guess.words_of(path, calls):
                guess.mean(path, word, meanings.get(word, "ok"), function)


def _unless_never_logged(guess: Guess, path: str, function: str, meanings: dict[str, str]) -> dict[str, str]:
    """Return the `meanings` of a boolean field, after handling a cas or a lock that never has this field.

    Such operations may all have been refused, in a log that leaves out false, so the user is asked. But if
    they have a boolean field of their own, this one belongs to other operations, and {} is returned.
    """
    if meanings.get("") != "mismatch" or function in guess.functions_with(path):
        return meanings
    hints = (vocabulary.FLAGS["success"], vocabulary.FLAGS["applied"])
    flags = (each for each in guess.table.paths if any(hint.fits(each) for hint in hints))
    if any(guess.functions_with(each) == [function] for each in flags):
        return {}
    if not guess.stated_meaning(path, "", function):
        name = guess.table.short_name(path)
        yes, no = (Choice(words=((f"{function}:{name}:", said),)) for said in ("ok", "mismatch"))
        unused = Alternative(f"{name} says nothing about {vocabulary.with_article(function)}", yes)
        guess.questions.append(Question(path, no, (unused,)))
    return meanings


def _stated_flag(guess: Guess, path: str, kind: str, function: str) -> dict[str, str]:
    """Return the outcome for each value of a boolean field that the user has named, as in `--map found=F`.

    For a value that is unclear, a question to the user is added.
    """
    own = vocabulary.kind_of(function)
    calls = guess.calls[function]
    if (kind == "found" and own != "read") or (kind == "applied" and own == "read"):
        return {}
    words = guess.words_of(path, calls).keys()
    meanings = {word: _meaning_in_flag(word, kind) for word in sorted(words - {""})}
    is_conditional = kind == "found" or (kind == "applied" and own in ("cas", "lock"))
    if (
        kind == "applied"
        and not is_conditional
        and words <= set(NO)
        and guess.functions_with(path) != [function]
    ):
        return {}  # Go writes false for the functions that don't use a flag
    spells_no = any(_meaning_in_flag(word, kind) == DENIALS[kind] for word in guess.table.all_words(path))
    if "" in words and kind != "unknown" and not spells_no:
        if is_conditional:
            meanings[""] = DENIALS[kind]
        elif "ok" in meanings.values():  # it may have been refused, or have had no condition
            meanings[""] = None
    for word in [word for word, meaning in meanings.items() if meaning is None]:
        if not guess.stated_meaning(path, word, function):
            name = guess.table.short_name(path)
            yes, no = (Choice(words=((f"{function}:{name}:{word}", said),)) for said in ("ok", DENIALS[kind]))
            having = f"with {name} {word}" if word else f"without {name}"
            success = Alternative(f"{vocabulary.with_article(function)} {having} succeeded", yes)
            guess.questions.append(Question(path, no, (success,), is_required=True))
            if len(guess.questions) > MAX_UNCLEAR:
                break
    return {word: meaning or "info" for word, meaning in meanings.items()}


def _meaning_in_flag(word: str, kind: str) -> str | None:
    if word in (*NO, *YES):
        return DENIALS[kind] if (word in YES) == (kind == "unknown") else "ok"
    said = vocabulary.meaning_of_status(word)
    if said in ("absent", "mismatch", "fail") and kind != "unknown":
        return DENIALS[kind] if said != "fail" else said
    return said if said in ("ok", "info", "error") else None


def _returns_nothing(guess: Guess, path: str, words: Sequence[str], calls: Calls) -> bool:
    """Return whether no read that has one of the `words` in a field has found a value.

    An empty result is no value, and neither is the result -1, which some logs use for a missing key.
    """
    marked = calls.answering(guess.table.words(path), words.__contains__)
    results = (
        guess.answered(each, marked).distinct() for each in guess.reading.fields("result", calls.functions[0])
    )
    return all(is_empty(value) or value == -1 for values in results for value in values)


def _success(guess: Guess, path: str, function: str, no: Sequence[str]) -> dict[str, str]:
    """Guess what `false` in a field such as `ok` means for one kind of operation, such as "mismatch".

    Go also uses such a field for "found". Returns an outcome for each spelling of false in `no`, or {}
    if these operations don't use the field.
    """
    kind = vocabulary.kind_of(function)
    calls = guess.calls[function]
    own_words = guess.words_of(path, calls).keys()
    if not own_words & set(no) or (own_words == {""} and kind != "cas"):  # only other functions have the flag
        return {}
    of_writes = guess.words_of(path, guess.of_kind("write", "insert"))
    is_unused = of_writes.total() >= (1 if vocabulary.side(path) == "answer" or no == [""] else MIN_UNUSED)
    is_unused = is_unused and of_writes.keys() <= {"", *no}
    others = [
        each for each in (*guess.reading.fields("error"), *guess.reading.fields("outcome")) if each != path
    ]
    has_errors = any(guess.table.all_words(each) - {""} for each in others)
    unexplained = {each: _unexplained(guess, each, path, no, others) for each in guess.calls}
    fails_silently = any(
        vocabulary.kind_of(each) in ("write", "insert") for each in unexplained if unexplained[each]
    )
    own = {"read": "absent", "cas": "mismatch", "lock": "mismatch"}.get(kind or "")
    if own == "absent" and not _returns_nothing(guess, path, no, unexplained[function] or calls):
        own = None
    is_never_true = guess.words_of(path, calls).keys() <= {"", *no}
    if is_unused and (
        own is None or (is_never_true and kind == "read" and not _returns_nothing(guess, path, no, calls))
    ):
        return {} if is_never_true or kind == "delete" else dict.fromkeys(no, "error")
    if own and (is_unused or (has_errors and not fails_silently)):
        return dict.fromkeys(no, own)
    if own is None and kind != "read" and vocabulary.COMMITTED.fits(path):
        own = "fail"
    is_open = (own == "fail" or not fails_silently) and unexplained[function]
    if own and is_open and not guess.stated_meaning(path, no[0], function):
        name = guess.table.short_name(path)
        spelling = f"{function}:{name}:{no[0]}"
        what = "found no value" if own == "absent" else "was refused"
        said = f"{vocabulary.with_article(function)} with {name} {no[0] or 'missing'} {what}"
        alternative = Alternative(said, Choice(words=((spelling, own),)))
        guess.questions.append(Question(path, Choice(words=((spelling, "info"),)), (alternative,)))
    return dict.fromkeys(no, "error")


def _unexplained(guess: Guess, function: str, path: str, no: Sequence[str], others: Sequence[str]) -> Calls:
    """Return a function's finished calls with false in the field `path`, but no failure in the `others`."""
    calls = guess.calls[function].answering(guess.table.words(path), no.__contains__).ended()
    for other in others:
        calls = calls.answering(guess.table.words(other), partial(_is_no_failure, guess, other, function))
    return calls


def _is_no_failure(guess: Guess, path: str, function: str, word: str) -> bool:
    return guess.reading.meaning(path, word, function) in (None, "ok")


def read_count(guess: Guess, path: str) -> None:
    """Interpret a field that counts the affected rows: 0 means that a cas failed, or a read found nothing.

    For a plain write it is not interpreted, since a write may change no row if its value is there already.
    """
    if not guess.table.all_words(path) <= {"", *NO, *YES} or not guess.known_functions:
        return
    for function, calls in guess.calls.items():
        words = guess.words_of(path, calls)
        kind = vocabulary.kind_of(function)
        zero = [word for word in NO if word in words]
        is_found = kind == "read" and words.keys() & set(YES) and _returns_nothing(guess, path, zero, calls)
        if zero and (kind == "cas" or is_found):
            guess.assign([path], "outcome", function)
            for word in words:
                guess.mean(
                    path, word, "ok" if word not in zero else "absent" if is_found else "mismatch", function
                )
