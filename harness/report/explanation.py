"""Why a verdict is what it is: one paragraph, then the evidence line by line."""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.isolation.evidence import described
from splitbrain.checkers.isolation.levels import DEFAULT, LEVELS, OF_REGISTERS
from splitbrain.checkers.verifier.models import MODELS
from splitbrain.checkers.verifier.workloads.check import WORKLOADS

from .text import as_json, colours_wanted, plural, printable, shorten, terminal_width, wrap
from .verdict import WORDS, coloured, render_notes, what_was_checked
from .witness_text import label_of, render_witness

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.histories import History

TOLD = 4
"""A story of more sentences than this is told line by line, and the paragraph ends with its last two."""
KEYS_SHOWN, CALLS_SHOWN = 5, 12
EDGES_SHOWN = 24
INDENT = "  "
REPLAYED = (
    "A linearization is an order in which whoever had returned when another was invoked comes before it, and "
    "which gives every result that was recorded when it is replayed one operation at a time."
)
WEAKER = {*LEVELS, *OF_REGISTERS, *WORKLOADS} - {DEFAULT}
"""The checkers whose proof is no linearization."""
OPEN = "Unknown is neither a pass nor a violation."
OWN_MODEL = "`splitbrain verify` can't re-check this verdict: it knows the built-in models, and not your own."
MORE = "A higher limit (--timeout, --max-memory) may help."


def paragraph(verdict: Mapping[str, Any], *, with_proof: bool = True) -> str:
    """Say in one paragraph what contradicts itself, what proves a pass, or what stopped the search.

    `with_proof`: of a pass also where the certificate is.
    """
    if verdict["valid"] is True:
        weaker = [check["checker"] for check in verdict["checks"] if check["checker"] in WEAKER]
        proof = [where_the_proof_is(verdict)] if with_proof else []
        return " ".join([verdict["reason"], *([] if weaker else [REPLAYED]), *proof])
    if verdict["valid"] == "unknown":
        budget = f" {MORE}" if "limit of" in verdict["reason"] else ""
        return f"{verdict['reason']}{budget} {OPEN}"
    first, *others = verdict["violations"] or [{"summary": verdict["reason"]}]
    story = list((first.get("evidence") or {}).get("explanation", ()))
    told = story if len(story) <= TOLD else story[-2:]
    more = f"{plural(len(others), 'more violation')} {'is' if len(others) == 1 else 'are'} told below."
    return " ".join([first["summary"], *told, *([more] if others else [])])


def render_explanation(
    verdict: Mapping[str, Any],
    history: History | None = None,
    proof: Mapping[str, Any] | None = None,
    *,
    width: int | None = None,
    colour: bool | None = None,
) -> str:
    """Return the paragraph and the evidence as text.

    `history` and `proof`, where there are any, show the order of a valid history.
    """
    width = terminal_width() if width is None else width
    word = WORDS.get(verdict["valid"], WORDS["unknown"])
    lines = wrap(paragraph(verdict), width, f"{word[0]}  ", INDENT)
    sections = [
        [
            *coloured(lines, word, colour=colours_wanted() if colour is None else colour),
            *what_was_checked(verdict, width),
        ],
    ]
    for number, violation in enumerate(verdict.get("violations", ())):
        sections += _violation(violation, width, headed=number > 0)
    if verdict["valid"] is True and history is not None and proof is not None:
        sections.append(list(_orders(history, proof, width)))
    if verdict["valid"] is False:
        sections.append(wrap(where_the_proof_is(verdict), width))
    return "\n\n".join("\n".join(section) for section in sections if section)


def where_the_proof_is(verdict: Mapping[str, Any]) -> str:
    """Say where the certificate is, or how to get it."""
    file = verdict.get("run") or verdict.get("file")
    certificates = [check["certificate"] for check in verdict["checks"] if check.get("certificate")]
    if "model" in verdict and verdict["model"] not in (*MODELS, *WORKLOADS):
        return OWN_MODEL
    if verdict.get("run") and certificates:
        paths = " and ".join(f"{file}/{each}" for each in certificates)
        return f"Certificates for `splitbrain verify`: {paths}."
    if certificates:
        return f"The certificate is in {certificates[0]}: splitbrain verify {certificates[0]} {file}"
    return "--certificate PROOF writes the certificate, which `splitbrain verify PROOF FILE` re-checks."


def _violation(violation: Mapping[str, Any], width: int, *, headed: bool) -> Iterator[list[str]]:
    evidence = violation.get("evidence") or {}
    story = evidence.get("explanation", ())
    lines = wrap(f"{violation.get('kind')}: {violation.get('summary')}", width) if headed else []
    if "operations" in evidence:
        whole = headed or len(story) > TOLD
        shown = evidence if whole else {**evidence, "explanation": ()}
        picture = render_witness(shown, width - len(INDENT)).split("\n")
        yield [*lines, *([""] if lines else []), *(f"{INDENT}{line}".rstrip() for line in picture)]
        yield list(_forced(evidence, width))
    elif "notes" in evidence:
        cited = render_notes(evidence, width - len(INDENT)).split("\n")
        yield [*lines, *([""] if lines else []), *(f"{INDENT}{line}".rstrip() for line in cited)]
    elif headed or evidence:
        yield [*lines, *(line for sentence in story for line in wrap(str(sentence), width, f"{INDENT}- "))]


def _forced(evidence: Mapping[str, Any], width: int) -> Iterator[str]:
    """Tell why one operation comes before another; a star marks those that run in a circle."""
    cycle = [(edge["from"], edge["to"], edge["why"]) for edge in evidence.get("circle", ())]
    edges = sorted(
        evidence.get("edges", ()), key=lambda edge: (edge["from"], edge["to"], edge["why"]) not in cycle
    )
    if not edges or ("cut" in evidence and not cycle):
        return  # real time alone says nothing that the picture doesn't
    circular = ", where * marks a cycle" if cycle else ""
    yield from wrap(f"What must come before what (by position){circular}:", width)
    for edge in edges[:EDGES_SHOWN]:
        star = "*" if (edge["from"], edge["to"], edge["why"]) in cycle else " "
        head = f" {star} {edge['from']} before {edge['to']}: "
        yield from wrap(f"{edge['text']} ({edge['why']})", width, head)
    if len(edges) > EDGES_SHOWN:
        yield f"   and {len(edges) - EDGES_SHOWN} more"


def _orders(history: History, proof: Mapping[str, Any], width: int) -> Iterator[str]:
    """Show how each key's order begins."""
    keys: Sequence[Mapping[str, Any]] = proof.get("keys", ())
    if "order" in proof:
        keys = [{"order": proof["order"]}]
    if keys:
        yield "The order, by its first operations:"
    for each in keys[:KEYS_SHOWN]:
        order = each["order"]
        named = bool(proof.get("keyed"))
        calls = [_label(history, position, key_told=named) for position in order[:CALLS_SHOWN]]
        more = len(order) - len(calls)
        rest = [f"and {more:,} more"] if more > 0 else []
        name = f"{INDENT}{printable(as_json(each['key']))}: " if named else INDENT
        yield from wrap(", ".join([*calls, *rest]), width, name)
    if len(keys) > KEYS_SHOWN:
        yield f"{INDENT}and {plural(len(keys) - KEYS_SHOWN, 'more key')}"


def _label(history: History, position: int, *, key_told: bool) -> str:
    operation = described(history[bisect_left(history.invoke, position)])
    if key_told:
        operation.pop("key", None)
    return shorten(f"{label_of(operation)} ({position})", 60)
