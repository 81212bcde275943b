"""The runs of a store as a table, a comparison of two, JUnit XML and GitHub annotations."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from ..errors import UsageError
from ..store.directory import RunDirectory
from ..store.stored_verdict import word_of
from .card.of_run import card_of
from .card.parts import Card, NextStep, Row, command
from .card.text import joined
from .junit import JunitCase, Suite, case_of, render_suites
from .measurements import measured_rows
from .text import as_json, plural, printable, shorten, terminal_width, wrap
from .verdict import legend

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

    from ..store.stored_verdict import StoredVerdict

NOT_PASSED = ("invalid", "unknown", "damaged", "running", "missed")
MAX_VALUE_CHARS = 160


def render_runs(
    runs: Sequence[Mapping[str, Any]],
    counts: Mapping[str, int],
    store: str,
    *,
    width: int | None = None,
) -> str:
    """Return a line for each run, with the reason of one that did not pass, and the totals."""
    width = terminal_width() if width is None else width
    lines: list[str] = []
    paths = [f"{store}/{printable(each['path'])}" for each in runs]
    longest = max(map(len, paths), default=0)
    words = max((len(verdict_of(each)) for each in runs), default=0)
    for path, each in zip(paths, runs, strict=True):
        lines.append(f"{verdict_of(each):<{words}}  {path:<{longest}}  {printable(what(each))}".rstrip())
        if each["verdict"] in NOT_PASSED:
            lines += wrap(shorten(printable(_titled_reason(each)), 3 * width), width, "    ", "    ")
    total = sum(counts.values())
    by_verdict = ", ".join(f"{count:,} {word}" for word, count in counts.items() if count)
    shown = f" The newest {len(runs):,} runs are listed." if 0 < len(runs) < total else ""
    kinds = legend((kind for each in runs for kind in each["kinds"].split()), width)
    return joined([lines, kinds, [f"{plural(total, 'run')}{by_verdict and f': {by_verdict}'}.{shown}"]])


def verdict_of(run: Mapping[str, Any]) -> str:
    """Return a run's verdict and the kinds of its violations."""
    return f"{run['verdict']} {run['kinds']}".strip()


def _titled_reason(run: Mapping[str, Any]) -> str:
    return f"{run['heading']}. {run['reason']}" if run.get("heading") else str(run["reason"])


def what(run: Mapping[str, Any]) -> str:
    """Describe a run's workload, backend and seeded bugs."""
    bugs = f" with the seeded bug {run['bugs'].replace(' ', ' and ')}" if run["bugs"] else ""
    return f"{run['workload']} on {run['backend']}{bugs}" if run.get("workload") else ""


def differences(one: Mapping[str, Any], other: Mapping[str, Any]) -> list[tuple[str, str, str]]:
    """Return the differences between two documents, each as its name and both values.

    Names of nested values are joined by dots. Lists are compared as a whole.
    """
    flat = dict(_flat(one)), dict(_flat(other))
    names = [*flat[0], *(name for name in flat[1] if name not in flat[0])]
    return [
        (name, _short(flat[0], name), _short(flat[1], name))
        for name in names
        if flat[0].get(name) != flat[1].get(name)
    ]


def _short(document: Mapping[str, Any], name: str) -> str:
    value = document.get(name, "")
    if isinstance(value, list) and all(isinstance(each, str) for each in value):
        value = ", ".join(value) or "none"
    return (
        shorten(printable(value), MAX_VALUE_CHARS)
        if isinstance(value, str)
        else as_json(value, MAX_VALUE_CHARS)
    )


def _flat(document: Mapping[str, Any], before: str = "") -> Iterator[tuple[str, Any]]:
    for name, value in document.items():
        if isinstance(value, dict) and value:
            yield from _flat(value, f"{before}{name}.")
        else:
            yield f"{before}{name}", value


def describe(record: Mapping[str, Any], verdict: StoredVerdict) -> dict[str, Any]:
    """Return what two runs are compared by: what was run, how it ended, and what was measured."""
    spec = {name: value for name, value in record["spec"].items() if name not in ("plan", "environment")}
    plan = record["spec"].get("plan", {})
    faults = [f"{each.get('fault')} {_moment(each)}" for each in plan.get("faults", ())]
    return {
        **spec,
        "members": [each[0] for each in spec.get("members", ())],
        "duration": plan.get("duration"),
        "faults": faults,
        "splitbrain": record.get("splitbrain"),
        "python": record.get("python"),
        "platform": record.get("platform"),
        "verdict": word_of(verdict).lower(),
        "reason": verdict.reason,
        "violations": sorted({each.kind for each in verdict.violations}),
        "failed sanity checks": [check.gate for check in verdict.gates if not check.held],
        **{f"measured: {name}": figure for name, figure in measured_rows(verdict.measurements)},
    }


def _moment(fault: Mapping[str, Any]) -> str:
    when = fault.get("when")
    return f"at {fault.get('at')} s" if when is None else f"at {when.get('effect')!r}"


def card_of_listed(run: Mapping[str, Any], store: Path) -> Card:
    """Return the card of a run in the index. One that has no verdict gets the index's words on why."""
    folder = store / run["path"]
    if run["verdict"] not in ("damaged", "running"):
        with suppress(UsageError):
            verdict = RunDirectory(folder).read_verdict()
            # The store may have been moved, as the artifact of a job is.
            replay = verdict.replay and verdict.replay.replace(str(verdict.run), str(folder))
            return card_of(replace(verdict, run=str(folder), replay=replay))
    step = NextStep(command=command("report", folder))
    return Card("UNKNOWN", str(run["reason"]), steps=[step], places=[Row("run", str(folder))])


def render_junit(runs: Sequence[Mapping[str, Any]], store: Path) -> str:
    """Return the runs of a store as JUnit's XML, which CI systems show: a test case for each run."""
    systems = sorted({each["system"] for each in runs})
    suites = [
        Suite(name, [_test_case(each, store) for each in runs if each["system"] == name]) for name in systems
    ]
    return render_suites(suites).rstrip()


def _test_case(run: Mapping[str, Any], store: Path) -> JunitCase:
    card = card_of_listed(run, store) if run["verdict"] in NOT_PASSED else Card("VALID", "")
    name = f"{what(run) or 'run'}, seed {run['seed']}"
    case = case_of(card, f"splitbrain.{run['system']}", name, run["seconds"] or 0)
    return case._replace(
        outcome="skipped" if case.outcome and run.get("is_known") else case.outcome,
        details=[*case.details, *run.get("story", "").splitlines()],
        kind=verdict_of(run),
    )


def render_annotations(runs: Sequence[Mapping[str, Any]], store: Path) -> str:
    """Return a line for each run that did not pass, as an annotation for GitHub Actions."""
    return "\n".join(
        _annotation(each, card_of_listed(each, store)) for each in runs if each["verdict"] in NOT_PASSED
    )


def _annotation(run: Mapping[str, Any], card: Card) -> str:
    level = "error" if run["verdict"] == "invalid" else "warning"
    heading = run.get("heading") or verdict_of(run)
    if run.get("is_known"):
        level = "notice"
        heading += " (a known finding)"
    title = _escaped(f"{run['system']}: {heading}", ",:")
    steps = [f"Next: {': '.join(filter(None, step))}" for step in card.steps[:1]]
    told = " ".join([card.headline, *card.lead[:1]])
    message = "%0A".join(
        map(_escaped, [f"{run['path']}: {told}", *steps, *run.get("story", "").splitlines()])
    )
    return f"::{level} title={title}::{message}"


def _escaped(text: str, more: str = "") -> str:
    """Escape what ends a line or a field of a workflow command."""
    escaped = printable(text).replace("%", "%25")
    for each in more:
        escaped = escaped.replace(each, f"%{ord(each):02X}")
    return escaped
