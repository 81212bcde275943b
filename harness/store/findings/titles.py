"""Titles a violation by its symptom, such as "lost write" or "crash in EntryCacheAppend".

A title names a fault only once shrinking has shown that the violation needs it. Titles are derived from the
stored evidence, so the runs of earlier releases have them too.

A violation is a dict with a `kind` and `evidence`. Its title is the first of these that exists: a symptom
read from the evidence (`_symptom`), the words for its kind (`BY_KIND`), and the kind itself. A wrong answer
(the kind LIN) has a witness, a few operations that no order explains, in these fields of the evidence:

    operations   the witness. Each has the `position` of its request in the history, and of its answer
                 (`complete`)
    stuck        the position of the blamed operation, whose result can't be explained
    start        the position of the operation at which the witness begins, or None for the initial state
    symptom      "lost write" or "stale read", if later operations show which it was
    value_from   where a value that nobody wrote to this key came from, if that is known
    title        the checker's own title, if it has one

One finding has many witnesses, so each title has a rank, and the one that says most is shown.
"""

from __future__ import annotations

import re
from collections import Counter
from textwrap import shorten
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.isolation import levels
from splitbrain.checkers.values import listed

from ...agent.exits import without_colours
from .crashes import cause_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from splitbrain.checkers.result import Violation

SYMPTOM = "symptom"
WRITTEN_AS_OFTEN = "written_as_often"
"""The judge notes here that writes explain each repeated value. Findings stored without it keep their IDs."""
LOST_WRITE, STALE_READ, MISSED_WRITE = "lost write", "stale read", "stale read or lost write"
UNWRITTEN = "read of a value that nobody wrote"
BY_SOURCE = {"another-key": "read of another key's value", "refused-write": "refused write took effect"}
NO_ORDER = "answers that contradict each other"
VAGUE = {NO_ORDER: 0, MISSED_WRITE: 1}
"""The ranks of the two vaguest titles. A finding shows the title with the highest rank among its runs."""
PRECISE, SEEN_BY_CLIENTS, SHRUNK = 2, 4, 8
"""The rank of a title that is not vague, and two bonuses that are added to a rank.

`SEEN_BY_CLIENTS` is for a title that says what clients saw, and `SHRUNK` for one that names the faults which
the bug needs.
"""
CLIENTS_SAW, UNNOTICED = "; clients saw: ", "; no effect on clients was found"
WORD = "WORD"
INTERNAL = ("AGR", "BALLOT", "ES", "LC", "LM", "SMS", "VALIDITY", WORD)
"""Kinds of violation inside a protocol, which clients need not notice."""
READS = ("read", "get")
OF_REGISTERS = frozenset({*READS, "write", "put", "append", "cas", "delete"})
MAX_MESSAGE_CHARACTERS = 70
_MODULES = re.compile(r"^([a-z_]+\.)+(?=[A-Z])")
"""Matches the module path before the name of an exception."""
BY_KIND = {
    "ADMIN": "confirmed change was not made",
    "AGR": "nodes decided on different values",
    "ASSERT": "failed assertion",
    "ATOM": "transaction not atomic",
    "BALANCE": "unbalanced load",
    "BALLOT": "two values proposed in one ballot",
    "BOUND": "clock outside its error bound",
    "CAUSAL": "effect dated before its cause",
    "COMMAND": "failed test command",
    "CONV": "replicas never converge",
    "CRASH": "crash",
    "DUP": "duplicate effect",
    "ES": "two leaders in one term",
    "LAG": "member does not catch up",
    "GROWTH": "log is not compacted",
    "IDLE": "worker takes no more jobs",
    "ISO": "isolation anomaly",
    "LC": "committed entry lost",
    "LIN": NO_ORDER,
    "LIVE": "outage",
    "LM": "replicas' logs differ",
    "LOG": "forbidden line in a log",
    "LOST": "lost request",
    "MONO": "time runs backwards",
    "MUTEX": "two holders of one lock",
    "OUTPUT": "wrong output of a job",
    "OWNER": "two owners of one shard",
    "PHANTOM": "job that nobody submitted",
    "SESSION": "stale read within a session",
    "SMS": "replicas apply different commands",
    "UNHEALTHY": "service stays unhealthy",
    "UNREADABLE": "unreadable key",
    "UNWRITABLE": "unwritable key",
    "VALIDITY": "chosen value that nobody proposed",
    WORD: "broken rule",
}
"""The default title for each kind of violation. Other kinds, such as `lost-write`, are their own title."""


class Title(NamedTuple):
    """A violation's title, such as "lost write", and a rank that says how informative the title is.

    A precise symptom ranks above a vague one. `SEEN_BY_CLIENTS` is added to the rank if the title says what
    clients saw, and `SHRUNK` if it names the faults that are needed.
    """

    text: str
    rank: int = 0


def ranked_title(violation: Violation) -> Title:
    """Return a short title for a violation, such as "lost write", and a rank of how informative it is."""
    kind = violation.kind
    evidence = violation.evidence
    symptom = _symptom(kind, evidence) or BY_KIND.get(kind) or kind.replace("-", " ")
    needs = evidence.get("signature", {}).get("needs")
    rank = VAGUE.get(symptom, PRECISE)
    return Title(f"{symptom} after {listed(needs)}", rank + SHRUNK) if needs else Title(symptom, rank)


def title_of(violation: Violation) -> str:
    """Return a short title, such as "lost write", for a violation."""
    return ranked_title(violation).text


def best_title(titles: Iterable[Title]) -> Title:
    """Return the most informative of `titles`: the commonest among those with the highest rank."""
    counts = Counter(titles)
    return max(counts, key=lambda title: (title.rank, counts[title]), default=Title(""))


def agreeing_with_title(violations: Sequence[Violation]) -> list[Violation]:
    """Return those violations of one finding that don't contradict the title chosen for the finding.

    Their own title is either the same or a vaguer one.
    """
    best = best_title(map(ranked_title, violations))
    return [found for found in violations if (own := ranked_title(found)) == best or own.rank < best.rank]


def capitalized(title: str) -> str:
    """Return `title` with its first letter in upper case, and the rest unchanged."""
    return title[:1].upper() + title[1:]


def _symptom(kind: str, evidence: Mapping[str, Any]) -> str:
    """Return a specific title for a violation, such as "two leaders in term 3", from its evidence.

    Returns "" if the evidence gives nothing more specific than the kind of violation.
    """
    if kind == "CRASH":
        return _crash(evidence)
    if kind == WORD and "word" in evidence:
        return f"broken rule {evidence['word']}"
    if kind == "ES":
        sources = (evidence, *(note.get("fields", {}) for note in evidence.get("notes", ())))
        return next((f"two leaders in term {fields['term']}" for fields in sources if "term" in fields), "")
    if kind in ("LIN", "ISO") and "anomaly" in evidence:
        name = str(evidence["anomaly"])
        # Only a read that has another append in the place of this one makes these. Others may just be stale.
        is_lost = "missed_by" in evidence and name.startswith(("G0", "incompatible-order"))
        return f"lost append ({name})" if is_lost else _anomaly(name)
    if is_alone(evidence) and evidence.get("value_from") in BY_SOURCE:
        return BY_SOURCE[evidence["value_from"]]
    return str(evidence.get("title") or _wrong_answer(evidence)) if kind == "LIN" else ""


def _crash(evidence: Mapping[str, Any]) -> str:
    cause = cause_of(str(evidence.get("status", "")), without_colours(str(evidence.get("log", ""))))
    # Every Erlang application that can't start ends in that module.
    if cause.frames and not cause.frames[0].startswith("application_master:"):
        return f"crash in {cause.frames[0]}"
    message = _MODULES.sub("", cause.plain_message.strip("-=#> "))
    message = shorten(message, MAX_MESSAGE_CHARACTERS, placeholder="…")
    return message and f"crash ({message})"


def _anomaly(name: str) -> str:
    """Title an anomaly of isolation. A suffix, as in `G-single-realtime`, names the order that it breaks."""
    plain = name.removesuffix(levels.PROCESS).removesuffix(levels.REALTIME)
    if plain != name:
        return f"{'stale read' if plain == 'G-single' else 'transactions out of order'} ({name})"
    if name == "incompatible-order":
        return "two reads of a list that disagree about its order"
    if name in levels.ANOMALIES:
        return levels.ANOMALIES[name] + f" ({name})" * name.startswith("G")
    return f"isolation anomaly ({name})" if name.startswith("G") else name.replace("-", " ")


def _wrong_answer(evidence: Mapping[str, Any]) -> str:
    if has_repeated_value(evidence):
        return "write applied twice"
    if missed_a_write(evidence):
        return str(evidence.get(SYMPTOM, MISSED_WRITE))
    if (blamed := _blamed(evidence)) is None:
        return ""
    if blamed.get("f") in READS:
        return UNWRITTEN if is_alone(evidence) else "read of a state that can't have existed at the time"
    if blamed.get("f") == "propose":
        return "a decision that contradicts another, or that nobody proposed"
    return f"impossible result of {blamed.get('f')}"


def _blamed(evidence: Mapping[str, Any]) -> Mapping[str, Any] | None:
    if (stuck := evidence.get("stuck")) is None:
        return None
    return next((op for op in evidence.get("operations", ()) if op["position"] == stuck), None)


def is_alone(evidence: Mapping[str, Any]) -> bool:
    """Return whether a witness is one operation, which is wrong whatever came before it."""
    return len(evidence.get("operations", ())) == 1 and evidence.get("start") is None


def missed_a_write(evidence: Mapping[str, Any]) -> bool:
    """Return whether the witness is a read or a cas that did not find what an earlier operation had left."""
    blamed = _blamed(evidence)
    if blamed is None or blamed.get("f") not in (*READS, "cas"):
        return False
    if "title" in evidence or has_repeated_value(evidence):
        return False
    operations = evidence["operations"]
    has_earlier = any(0 < (op.get("complete") or 0) < blamed["position"] for op in operations)
    is_of_register = all(op.get("f") in OF_REGISTERS for op in operations)
    return (has_earlier or evidence.get("start") is not None) and (is_of_register or "elements" in evidence)


def has_repeated_value(evidence: Mapping[str, Any]) -> bool:
    """Return whether the non-linearizable result contains a value twice, which no second write explains."""
    return not evidence.get(WRITTEN_AS_OFTEN) and bool(repeated_values(evidence))


def repeated_values(evidence: Mapping[str, Any]) -> dict[str, int]:
    """Return the values that the non-linearizable result contains more than once, with how often."""
    found = (_blamed(evidence) or {}).get("result")
    values = [operation.get("value") for operation in evidence.get("operations", ())]
    if isinstance(found, str):
        written = {value for value in values if isinstance(value, str) and value}
        # Split a text of appends into the written values. Try the longest first: "v1" is no part of "v10".
        found = re.findall("|".join(map(re.escape, sorted(written, key=len, reverse=True))) or "$^", found)
    counts = Counter(map(repr, found if isinstance(found, list) else ()))
    return {value: count for value, count in counts.items() if count > 1}
