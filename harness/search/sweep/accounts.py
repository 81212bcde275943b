"""The books of a sweep as its verdict has them: an *account* for each reason, and sentences on the doubts."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed

from ...runner.trials.labels.connection import PROTOCOLS
from .books import DOUBTS, IN_BYTES, MEANINGS, Books, Entry, Reason
from .novelty import WRITE_ROUNDS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...spec.trial_log import Link

ADVICE_ON_TIMERS = "Switch the periodic task off for the sweep, or let it run less than once a minute."


def books_as_json(books: Books, links: Sequence[Link]) -> dict[str, Any]:
    """Return the totals of each link, and the entries of each reason that has any."""
    accounts = []
    for reason in Reason:
        entries = [
            {"asker": entry.asker, "asked": entry.asked, "label": entry.label, "count": count}
            for entry, count in books.most_common()
            if entry.reason is reason
        ]
        if entries:
            accounts.append(
                {
                    "reason": reason.value,
                    "meaning": MEANINGS[reason],
                    "unit": "bytes" if reason in IN_BYTES else "messages",
                    "is_doubt": reason in DOUBTS,
                    "entries": entries,
                }
            )
    totals = [
        {
            "asker": link.asker,
            "asked": link.asked,
            "messages": link.requests + link.pushed,
            "unread_bytes": sum(link.unread.values()),
        }
        for link in links
    ]
    return {"links": totals, "accounts": accounts}


def doubts_of(books: Books) -> Iterator[str]:
    """Yield a sentence for each entry that withholds the pass, with what to do about it."""
    for entry in books:
        if entry.reason is Reason.UNREAD:
            yield sentence_on_unread(entry)
    for entry in books:
        message = f"`{entry.asker} > {entry.asked}: {entry.label}`"
        if entry.reason is Reason.UNSWEPT:
            yield (
                f"{message} may write, and was not swept: it came too seldom or too late to be aimed at. Let "
                "an operation cause it every time and at once, or name that one's set-up in `sweeps`."
            )
        elif entry.reason is Reason.AMBIGUOUS:
            yield (
                f"{message} may write. Both an operation and a periodic task seem to send it, and nothing "
                f"tells them apart. {ADVICE_ON_TIMERS}"
            )
        elif entry.reason is Reason.LONG_LOOP:
            yield (
                f"{message} may write, and only its first {WRITE_ROUNDS} rounds were swept. Give the "
                "operation fewer items for the test."
            )


def sentence_on_rivals_write(entry: Entry) -> str:
    return (
        f"`{entry.asker} > {entry.asked}: {entry.label}` may write, and was not swept: only a rival sent it. "
        "Let an operation cause it on every node, or name that one's set-up in `sweeps`."
    )


def sentence_on_unread(entry: Entry) -> str:
    sentence = f"What {entry.asker} asks of {entry.asked} was not swept: it is {entry.label}."
    if entry.label == "TLS":
        return f"{sentence} Switch TLS off for the test."
    readable = listed([protocol.name for protocol in PROTOCOLS], "or")
    return f"{sentence} Let it speak {readable} for the test, or test this link with `splitbrain run`."
