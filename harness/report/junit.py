"""Writes JUnit XML, the format for test results that most CI systems read."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple
from xml.etree import ElementTree as ET

from ..errors import UsageError
from ..store.directory import RunDirectory
from ..store.stored_verdict import ReportedVerdict, StoredVerdict
from ..support.documents import Json, typed
from ..support.kept_secrets import known_secrets
from .card.of_run import card_of
from .card.text import as_text
from .text import printable

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .card.parts import Card

OUTCOMES = {"VALID": "", "INVALID": "failure", "MISSED": "failure", "UNKNOWN": "error"}
WIDTH = 1_000
"""No sentence is broken, since a CI system does that, and a secret must stay whole to be masked."""


class JunitCase(NamedTuple):
    """A test case. `outcome` is "failure", "error" or "skipped", and empty for a pass."""

    group: str
    name: str
    outcome: str = ""
    message: str = ""
    details: Sequence[str] = ()
    seconds: float | None = None
    kind: str = ""


class Suite(NamedTuple):
    """A test suite. Its time is that of its cases, unless `seconds` is given."""

    name: str
    cases: Sequence[JunitCase]
    seconds: float | None = None
    properties: Sequence[tuple[str, object]] = ()


def render_suites(suites: Suite | list[Suite]) -> str:
    """Return one suite, or a list of them, as an XML document."""
    if isinstance(suites, Suite):
        root = _suite(suites)
    else:
        root = ET.Element("testsuites")
        root.extend([_suite(each) for each in suites])
    ET.indent(root)
    return ET.tostring(root, encoding="unicode", xml_declaration=True) + "\n"


def _suite(suite: Suite) -> ET.Element:
    outcomes = [case.outcome for case in suite.cases]
    seconds = sum(case.seconds or 0 for case in suite.cases) if suite.seconds is None else suite.seconds
    element = ET.Element(
        "testsuite",
        name=printable(suite.name),
        tests=str(len(outcomes)),
        failures=str(outcomes.count("failure")),
        errors=str(outcomes.count("error")),
        skipped=str(outcomes.count("skipped")),
        time=f"{seconds:.3f}",
    )
    if suite.properties:
        properties = ET.SubElement(element, "properties")
        for name, value in suite.properties:
            ET.SubElement(properties, "property", name=printable(name), value=printable(str(value)))
    secrets = known_secrets()  # a CI job uploads this report

    def public(line: str) -> str:
        return printable(secrets.mask(line))

    for case in suite.cases:
        child = ET.SubElement(element, "testcase", classname=printable(case.group), name=printable(case.name))
        if case.seconds is not None:
            child.set("time", f"{case.seconds:.3f}")
        if case.outcome:
            kind = {"type": case.kind} if case.kind else {}
            outcome = ET.SubElement(child, case.outcome, kind, message=public(case.message))
            # GitLab shows only the text, and other services only the message.
            outcome.text = "\n".join(map(public, [case.message, *case.details]))
    return element


def render_junit(verdicts: Sequence[Json], cards: Sequence[Card] = ()) -> str:
    """Return a test case for each verdict. Those on runs and files need no `cards`, but a search does."""
    cards = cards or [card_of(typed(StoredVerdict, verdict)) for verdict in verdicts]
    cases = [
        _of_verdict(typed(ReportedVerdict, each), card) for each, card in zip(verdicts, cards, strict=True)
    ]
    return render_suites(Suite("splitbrain", cases))


def case_of(card: Card, group: str, name: str, seconds: float) -> JunitCase:
    """Return the test case of a card: a violation or a missed bound fails, and unknown is an error."""
    message = " ".join([card.headline, *card.lead[:1]])
    _, *details = as_text(card._replace(headline="", lead=card.lead[1:]), width=WIDTH, colour=False).split(
        "\n"
    )
    return JunitCase(group, name, OUTCOMES[card.word], message, details, seconds)


def _of_verdict(verdict: ReportedVerdict, card: Card) -> JunitCase:
    path = Path(str(verdict.file or verdict.run or f"explore/{verdict.system}"))
    name = (verdict.run and _what_ran(Path(verdict.run))) or path.name
    return case_of(card, str(path.parent), name, float(verdict.seconds))


def _what_ran(run: Path) -> str:
    """Name a run by what it tested, so that a CI system recognises the same test in the next build."""
    from ..spec.record import stored_record

    try:
        spec = stored_record(RunDirectory(run)).spec
    except UsageError:
        return ""  # its verdict says what is wrong with it
    faults = ", ".join(sorted(spec.faults)) or "no faults"
    bugs = f", bug {' and '.join(spec.bugs)}" if spec.bugs else ""
    return f"{spec.workload} on {spec.on}, {faults}{bugs}, seed {spec.seed}"
