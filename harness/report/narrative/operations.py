"""The lines of a story about client operations: requests, attempts and results."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ..text import number, shorten
from .messages import CITED, OPERATION, RELATED, Sentence
from .phrases import say_fields
from .values import say_value

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .events import RunEvents, ToldAttempt, ToldOperation

MAX_VALUE_CHARS = 30
MAX_TOLD_ATTEMPTS = 3
"""If an unanswered operation had more attempts than this, a story gives only their number."""
LAST_ORDER = 1e18
READS = ("read", "get")
HIDDEN_FIELDS = ("type", "in_reply_to", "msg_id")


def operation_sentences(events: RunEvents) -> list[Sentence]:
    """Return a story's lines for the start and the end of each operation.

    An operation in the violation's evidence also gets a line for the node's reply.
    """
    sentences: list[Sentence] = []
    about = [each.key for each in events.operations if each.cited]
    for each in events.operations:
        rank = CITED if each.cited else RELATED if each.key in about else OPERATION
        first = each.attempts[0].node if each.attempts else None
        order = each.attempts[0].request.order - 0.5 if each.attempts else -1.0
        begins = f"{name(each)} asks{f' {first}' if first else ''}: {asked(each)}"
        sentences.append(Sentence(each.begin, rank, begins, {"operation": 1}, order, each.position, "begin"))
        served = answering(each)
        if each.cited and served is not None and served.answer is not None:
            answer = served.answer
            fields = {key: value for key, value in answer.body.items() if key not in HIDDEN_FIELDS}
            text = f"{served.node} answers {name(each)}: {answer.type}{say_fields(fields)}"
            sentences.append(Sentence(answer.sent, rank, text, {}, answer.order, each.position, "answer"))
        if each.end is not None:
            order = served.answer.ended_order + 0.5 if served and served.answer else LAST_ORDER
            ends = f"{name(each)} is told {outcome_in_words(each)}{by_whom(each)}"
            sentences.append(Sentence(each.end, rank, ends, {}, order, each.position, "end"))
    return sentences


def whole(operation: ToldOperation) -> str:
    """Describe an operation's request and result in one line, for when nothing happened between them."""
    if operation.end is None:
        return f"{name(operation)} asks: {asked(operation)}"
    took = (operation.end - operation.begin) / SECOND * 1000
    text = (
        f"{name(operation)} asks {asked(operation)}, is told "
        f"{outcome_in_words(operation)}{by_whom(operation)}"
    )
    return f"{text} ({number(float(f'{took:.3g}'))} ms)" if took else text


def name(operation: ToldOperation) -> str:
    """Return the name of an operation in a story."""
    return f"{client_in_words(operation.client)} (position {operation.position})"


def client_in_words(address: str) -> str:
    """Name the client with the address `c3` as verdicts do: "process 3"."""
    return f"process {address.removeprefix('c')}"


def asked(operation: ToldOperation) -> str:
    """Return what a client asked, such as `write 7 (k1)`."""
    value = operation.value
    if operation.f == "cas" and isinstance(value, (list, tuple)) and len(value) == 2:
        what = f" {say_value(value[0], MAX_VALUE_CHARS)} -> {say_value(value[1], MAX_VALUE_CHARS)}"
    else:
        what = "" if value is None else f" {say_value(value, MAX_VALUE_CHARS)}"
    key = "" if operation.key is None else f" ({_plain(operation.key)})"
    return f"{operation.f}{what}{key}"


def outcome_in_words(operation: ToldOperation) -> str:
    """Describe the result of an operation."""
    if operation.status == "ok":
        if operation.f in READS or operation.result not in (None, operation.value):
            return say_value(operation.result, MAX_VALUE_CHARS)
        return "ok" if operation.applied else "ok, unequal"
    if operation.status == "info" and len(operation.attempts) > MAX_TOLD_ATTEMPTS:
        return "nothing definite"
    error = "" if operation.error is None else f": {shorten(_plain(operation.error), 60)}"
    return f"that it failed{error}" if operation.status == "fail" else f"nothing definite{error}"


def answering(operation: ToldOperation) -> ToldAttempt | None:
    """Return the request of an operation that got its final answer, or None if the outcome is unknown."""
    if operation.status not in ("ok", "fail"):
        return None
    done = [each for each in operation.attempts if each.answer is not None]
    return done[-1] if done else None


def by_whom(operation: ToldOperation) -> str:
    """Say which node answered, and what became of the other attempts."""
    served = answering(operation)
    if served is None and len(operation.attempts) > MAX_TOLD_ATTEMPTS:
        return f" ({len(operation.attempts)} attempts)"
    if operation.status == "fail":
        asked_of = Counter(each.node for each in operation.attempts)
        return f", having asked {_listed(asked_of)}" if len(operation.attempts) > 1 else ""
    others = [each for each in operation.attempts if each is not served]
    refusals = Counter(each.node for each in others if each.answer is not None)
    down = Counter(each.node for each in others if each.request.lost == "refused")
    silent = Counter(each.node for each in others if each.answer is None and each.request.lost != "refused")
    parts = []
    if refusals:
        reason = _reason([each for each in others if each.answer is not None])
        parts.append(f"{_listed(refusals)} refused{reason}")
    if down:
        parts.append(f"{_listed(down)} {'was' if len(down) == 1 else 'were'} down")
    if silent:
        parts.append(f"{_listed(silent)} did not answer")
    after = f"{' after' if served else ';'} {', '.join(parts)}" if parts else ""
    return f" by {served.node}{after}" if served else after


def _reason(refused: Sequence[ToldAttempt]) -> str:
    """Return the error text with which nodes refused requests, in parentheses, or "" if their texts differ.

    Texts that differ only in the node's own name count as the same.
    """
    texts = {
        str(each.answer.body.get("text", "")).replace(each.node, "it") for each in refused if each.answer
    }
    text = next(iter(texts)) if len(texts) == 1 else ""
    return f" ({shorten(text, 40)})" if text else ""


def _listed(nodes: Counter[str]) -> str:
    return ", ".join(f"{node} (asked {count} times)" if count > 1 else node for node, count in nodes.items())


def _plain(value: object) -> str:
    return value if isinstance(value, str) else say_value(value, MAX_VALUE_CHARS)
