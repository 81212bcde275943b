"""Takes stored sentences apart. No other module of the reports does that.

Checkers, also those of users, give their reasons as text, and a verdict's `reason` joins several such texts.
Whatever is cut off here is handed back, so that a card can show it in a row and loses nothing.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

HEADLINE_CHARACTERS = 140
"""What fits into two lines of 80 columns beside the verdict's word, however they are broken."""
NOTHING_SEEN = "No violation was seen."
NOT_TESTED = "Not tested: "

_SENTENCE_END = re.compile(r"(?<=[.?]) (?=[^a-z]|n\d|splitbrain)")
_CLAUSE_END = re.compile(r"(?<=.{24})[:;] ")
_LINEARIZED = re.compile(r"[\d,]+ completed operations?(?: on ([\d,]+ keys?))? ha(?:ve|s) a linearization\.")


def opening(text: str) -> tuple[str, str]:
    """Split a text into a headline and the rest: after its first sentence or, if that is long, a clause."""
    first, *rest = _SENTENCE_END.split(text.strip(), maxsplit=1)
    if len(first) > HEADLINE_CHARACTERS and (end := _CLAUSE_END.search(first)):
        return f"{first[: end.start()]}.", " ".join([first[end.end() :], *rest])
    return first, "".join(rest)


def without(text: str, told: Iterable[str]) -> str:
    """Return what is left of a text without the sentences that are `told` elsewhere."""
    for sentence in sorted(filter(None, told), key=len, reverse=True):
        text = text.replace(sentence, "")
    return " ".join(text.split())


def followed_by(headline: str, sentence: str) -> str:
    """Add a sentence to a headline, if there is room for it."""
    longer = f"{headline} {sentence}".strip()
    return longer if len(longer) <= HEADLINE_CHARACTERS else headline


def in_plain_words(reason: str, model: str | None) -> str:
    """Say "The history is linearizable" for the reason of that checker, and return any other as it is."""
    if not (match := _LINEARIZED.fullmatch(reason)):
        return reason
    about = ", ".join(filter(None, [model, match[1]]))
    return f"The history is linearizable{f' ({about})' if about else ''}."


def what_is_untested(caveat: str) -> str:
    """Return what a caveat names as not tested, or "" if it warns of something else."""
    return caveat.removeprefix(NOT_TESTED).removesuffix(".") if caveat.startswith(NOT_TESTED) else ""


def without_its_word(story: str) -> str:
    """Return the stored story of a simulated failure without the INVALID that a card has before it."""
    return re.sub("^INVALID", "", story).strip("\n")


def merged(summary: str, reason: str) -> str:
    """Return a violation's summary with what the verdict's reason adds to it. Either may quote the other."""
    if summary in reason:
        return reason
    return f"{summary} {without(reason, _SENTENCE_END.split(summary))}".strip()


def names_an_option(reason: str) -> bool:
    """Return whether a reason itself says which option of the command would settle it."""
    return " --" in reason
