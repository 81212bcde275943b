"""Turns anomalies into violations: the transactions involved, their edges, and a sentence for each edge."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..result import Violation
from ..values import name_of_key
from . import levels
from .cycles import REALTIME, Cycle, Edge
from .dependency_graph import PROCESS, RW, SEEN, UPDATE, WR, WW

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from splitbrain.histories.history import Operation

    from .inference import Flaw, Inference, Missed

WHY = {WW: "ww", WR: "wr", RW: "rw", UPDATE: "update", PROCESS: "process", REALTIME: "real-time"}
CYCLE_CLASSES = ("G0", "G1c", "G-single", "G-nonadjacent", "G2-item")
"""The classes of cycles, the most severe first."""
MISSING_A_CAUSE = "a read returned a value although it had seen a write that replaces it"
DISAGREEING = "clients disagree on the order of writes, which causal forbids also if they are concurrent"
"""The two rules of `causal`, which is causal convergence (Bouajjani et al. 2017)."""


def violation_of_cycle(cycle: Cycle, inference: Inference) -> Violation:
    """Return the `Violation` for a dependency cycle, with a sentence that explains each edge.

    An edge of the kind `SEEN` doesn't follow from a single read, so the verifier can't derive it. If the
    cycle has one, the evidence is marked `every_order`, and the verifier will try all orders of the
    transactions instead.
    """
    joined = _with_sessions_joined(cycle.edges)
    edges = [_edge(edge, inference) for edge in joined]
    path = " ".join(f"{edge['from']} -{edge['why']}->" for edge in edges)
    text = f"transactions {path} {edges[0]['from']} depend on each other in a cycle"
    if cycle.anomaly == "causality" and (seen := sum(edge.kind == SEEN for edge in joined)):
        text += f", because {DISAGREEING if seen > 1 else MISSING_A_CAUSE}"
    beside = [_edge(edge, inference) for edge in cycle.beside if edge not in cycle.edges]
    members = {end for edge in (*joined, *cycle.beside) for end in edge[:2]}
    violation = _violation(cycle.anomaly, text, members, edges, inference, beside)
    reads = [inference.cited_read(edge) for edge in (*joined, *cycle.beside)]
    violation = _with_reads(violation, inference, reads, inference.missed(joined))
    if any(edge.kind == SEEN for edge in cycle.edges):
        return replace(violation, evidence={**violation.evidence, "every_order": True})
    return violation


def _with_reads(
    violation: Violation, inference: Inference, reads: Iterable[int | None], missed: Missed | None
) -> Violation:
    """Return the violation with the further transactions that its explanation mentions added to the evidence.

    They are listed under `cited`, since they are no part of the anomaly or of its certificate.

    If `missed` is given, a read lacks an acknowledged write, and the summary then begins by saying so. In the
    evidence, `missed_by` is the position of that read, and `missed` that of the write.
    """
    transactions = inference.transactions
    actions = [
        *(read for read in reads if read is not None),
        *((missed.write, missed.read) if missed else ()),
    ]
    operations = {each["position"]: each for each in violation.evidence["operations"]}
    named = (transactions.history[int(transactions.owner[action])] for action in actions)
    cited = {each.invoke: described(each) for each in named if each.invoke not in operations}
    evidence = dict(violation.evidence)
    if cited:
        evidence["operations"] = [each for _, each in sorted((operations | cited).items())]
        evidence["cited"] = sorted(cited)
    if missed is None:
        return replace(violation, evidence=evidence)
    evidence["missed_by"] = int(transactions.invoke[transactions.owner[missed.read]])
    evidence["missed"] = int(transactions.invoke[transactions.owner[missed.write]])
    return Violation(violation.kind, f"{missed.sentence} {violation.summary}", evidence)


def members_of(violation: Violation) -> list[int]:
    """Return the positions of the transactions that make up an anomaly."""
    cited = violation.evidence.get("cited", ())
    return [each["position"] for each in violation.evidence["operations"] if each["position"] not in cited]


def _with_sessions_joined(edges: Sequence[Edge]) -> list[Edge]:
    """Replace each run of session edges by one edge: session order is transitive."""
    joined: list[Edge] = []
    for edge in edges:
        if joined and joined[-1].kind == edge.kind == PROCESS:
            joined[-1] = joined[-1]._replace(target=edge.target)
        else:
            joined.append(edge)
    return joined


def either(possibilities: Sequence[tuple[str, Violation]]) -> Violation:
    """Combine several violations, each of which holds under one order of the writes, into one violation.

    `possibilities` pairs each violation with its condition in words. The conditions must cover all possible
    orders.
    """
    violations = [violation for _, violation in possibilities]
    main = min(violations, key=lambda each: len(levels.ruled_out([each.kind])))
    operations = {each["position"]: each for one in violations for each in one.evidence["operations"]}
    explanation = [
        f"If {condition}: {' '.join(violation.evidence['explanation'])}"
        for condition, violation in possibilities
    ]
    evidence = {
        **main.evidence,
        "operations": [operations[position] for position in sorted(operations)],
        "explanation": explanation,
        "every_order": True,
    }
    evidence.pop("cited", None)
    if cited := operations.keys() - {position for one in violations for position in members_of(one)}:
        evidence["cited"] = sorted(cited)
    more = "Every other order of these writes also gives a cycle."
    name = _common_anomaly([each.kind for each in violations]) or main.kind
    summary = main.summary.replace(levels.in_words(main.kind), levels.in_words(name), 1)
    return Violation(name, f"{summary} {more}", evidence)


def _common_anomaly(anomalies: Sequence[str]) -> str | None:
    """Return one name for a set of cycles, such that a level which forbids that anomaly forbids them all.

    That is the mildest of the `anomalies`, with the suffix `-realtime` or `-process` if any of them has it.
    Returns None if one of them is not a cycle.
    """
    classes = [each.removesuffix(levels.REALTIME).removesuffix(levels.PROCESS) for each in anomalies]
    if not set(classes) <= set(CYCLE_CLASSES):
        return None
    suffixes = (
        suffix for suffix in (levels.REALTIME, levels.PROCESS) for each in anomalies if suffix in each
    )
    return max(classes, key=CYCLE_CLASSES.index) + next(suffixes, "")


def violation_of_flaw(flaw: Flaw, inference: Inference) -> Violation:
    """Return the violation of an anomaly that needs no cycle."""
    more = f" (the first of {flaw.times:,})" if flaw.times > 1 else ""
    found = _violation(flaw.anomaly, flaw.text + more, flaw.transactions, [], inference)
    found = _with_reads(found, inference, (), inference.missed(flaw))
    return Violation(found.kind, found.summary, {**found.evidence, "times": flaw.times}) if more else found


def _violation(
    anomaly: str,
    text: str,
    members: Iterable[int],
    edges: list[dict[str, Any]],
    inference: Inference,
    beside: Sequence[dict[str, Any]] = (),
) -> Violation:
    evidence = {
        "operations": [described(inference.transactions.history[each]) for each in sorted(members)],
        "edges": edges,
        "circle": edges,
        "explanation": [f"{edge['text'][0].upper()}{edge['text'][1:]}." for edge in (*edges, *beside)],
    }
    return Violation(anomaly, f"{levels.in_words(anomaly)}: {text}.", evidence)


def _edge(edge: Edge, inference: Inference) -> dict[str, Any]:
    invoke, history = inference.transactions.invoke, inference.transactions.history
    source = int(invoke[edge.source])
    target = int(invoke[edge.target])
    if edge.kind == REALTIME:
        text = f"transaction {source} had returned when transaction {target} was invoked"
    elif edge.kind == PROCESS:
        text = f"{history[edge.source].by} ran transaction {source} before transaction {target}"
    elif edge.kind == SEEN:
        return {"from": source, "to": target, **_seen(edge, inference)}
    else:
        text = inference.reason(edge)
    return {"from": source, "to": target, "why": WHY[edge.kind], "text": text}


def _seen(edge: Edge, inference: Inference) -> dict[str, str]:
    """Return the label and the explanation of a dependency edge of the kind `SEEN`.

    Such an edge arises when a transaction read one version of a key, although it had seen another transaction
    that also wrote that key.
    """
    transactions = inference.transactions
    reader = transactions.owner[edge.action]
    invoke = transactions.invoke
    initial = edge.source == reader
    writer = edge.target if initial else edge.source
    _, name = transactions.keys[transactions.key[edge.action]]
    saw = f"it saw transaction {invoke[writer]}, which wrote {name_of_key(name)} too"
    text = f"{inference.did(edge.action)}, although {saw}"
    return {"why": "rw" if initial else "seen", "text": text}


def described(operation: Operation) -> dict[str, Any]:
    """Return an operation in the JSON form that evidence uses."""
    return {
        "position": operation.invoke,
        "process": operation.process,
        "f": operation.f,
        "value": operation.value,
        "result": operation.result,
        "status": operation.status,
        "invoke": operation.invoke,
        "complete": operation.complete,
        "applied": operation.applied,
        **({} if operation.key is None else {"key": operation.key}),
    }
