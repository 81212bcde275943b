"""Runs trials at each isolation level of a database, counts their anomalies, and gives the verdict.

The known shapes are always tried, however short the time, and each gets three attempts to run as planned.
With fewer `--runs` than there are shapes, a pass is UNKNOWN. Real time is not judged, so a stale read alone
is no anomaly.

A reader on a replica gets the strongest level that the replica offers. A hot standby of PostgreSQL offers
only `REPEATABLE READ`, so beside serializable writers it shows the read-only anomaly.

In `--json`, each of the `levels` of `sql` has `trials`, the definitions that `held`, and for each of its
`anomalies` how often it was `seen`, whether it was `tried`, whether it is `forbidden` or `documented`, and
its `witness`.
"""

from __future__ import annotations

import math
import time
from collections import Counter
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from splitbrain.checkers.isolation.levels import implied
from splitbrain.checkers.isolation.predicates.names import ANOMALIES, in_words
from splitbrain.checkers.result import CheckResult
from splitbrain.checkers.values import listed

from ..errors import UsageError, meant
from ..verdict import conclude
from .scripts import as_text
from .stepper import step_through
from .trials import ANOMALY_OF_SHAPE, Schedule, shapes, trials
from .witnesses import ATTEMPTS, DEFINITIONS, Spec, SqlFinding, finding_of, store_witness, witness_of

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence
    from pathlib import Path

    from ..verdict import Verdict
    from .database import Database
    from .engines import Engine
    from .stepper import Recording, Transcript

VERSION = 1
"""The version of the table's format in JSON."""
POSSIBLE = tuple(
    name for name in ANOMALIES if name not in ("G-nonadjacent", "session-order", "real-time-order")
)
"""The anomalies that a trial can show. A long fork takes four transactions, and trials don't judge time."""


class SqlWitness(NamedTuple):
    """A stored trial that shows an anomaly. It `is_forbidden` if it breaks the definition of its level."""

    script: Transcript
    verdict: Verdict
    is_forbidden: bool


@dataclass
class Column:
    """The results of testing one isolation level, which form one column of the printed table."""

    level: str
    definition: str
    documented: Collection[str]
    is_expected: bool
    """Whether the overall verdict depends on this isolation level."""
    required: int
    """How many trials it takes to try each known shape once."""
    shapes_left: set[Schedule]
    """The known shapes that have not run as planned."""
    trials: int = 0
    """How many trials ran as planned, or showed an anomaly."""
    deviation: str = ""
    """Why a trial last departed from its planned interleaving, if any did."""
    contended: int = 0
    """The trials in which two transactions committed."""
    has_written: bool = False
    """Whether a trial that counts has committed a write. Without one, nothing was tried."""
    seen: Counter[str] = field(default_factory=Counter)
    forbidden: set[str] = field(default_factory=set)
    """The anomalies of the trials that broke the definition."""
    broken: set[str] = field(default_factory=set)
    """The definitions that some trial broke, other than by documented behaviour."""
    witnesses: dict[str, SqlWitness] = field(default_factory=dict)

    def forbids(self, anomaly: str) -> bool:
        """Return whether the claimed formal level forbids `anomaly`, or was violated by a trial with it."""
        weakest = ANOMALIES[anomaly].forbidden_from
        return anomaly in self.forbidden or not implied(self.definition).isdisjoint(weakest)

    @property
    def untried(self) -> list[str]:
        """The anomalies that were not seen, and for which a standard trial has not yet run as planned."""
        left = {ANOMALY_OF_SHAPE[each] for each in self.shapes_left}
        return [each for each in POSSIBLE if not self.seen[each] and (each in left or not self.has_written)]

    @property
    def why_untried(self) -> str:
        """A sentence on what kept some anomalies from being tried, unless there were just too few trials."""
        if self.untried and self.deviation:
            names = listed([in_words(each) for each in self.untried]) if self.has_written else "any anomaly"
            why = f"the trials did not run as planned, because {self.deviation}"
            return f"{self.level} was not tried for {names}: {why}."
        if self.trials >= self.required and not self.has_written:
            return f"{self.level} was not tried: no transaction committed a write."
        return ""

    @property
    def held(self) -> list[str]:
        """The strongest formal isolation levels that no trial broke, and whose anomalies were all tried."""
        untested = {level for each in self.untried for level in ANOMALIES[each].forbidden_from}
        kept = [
            each for each in DEFINITIONS if each not in self.broken and untested.isdisjoint(implied(each))
        ]
        return [each for each in kept if not any(each in implied(other) - {other} for other in kept)]

    def result(self) -> CheckResult:
        """Return the verdict on whether this isolation level satisfies the formal level claimed for it."""
        bad = [each for each in POSSIBLE if each in self.forbidden and each not in self.documented]
        shown = [each for each in bad if each in self.witnesses and self.witnesses[each].is_forbidden]

        def result(valid: Any, reason: str, violations: Sequence[Any] = ()) -> CheckResult:
            return CheckResult(f"{self.level}={self.definition}", valid, "trials", reason, violations)

        if shown:
            violations = [each for name in shown for each in self.witnesses[name].verdict.violations]
            found = listed([in_words(each) for each in shown])
            return result(
                False, f"{self.level} violates {self.definition}. Its trials showed: {found}.", violations
            )
        if bad:
            return result(
                "unknown",
                f"{self.level} violated {self.definition} in a trial, by {in_words(bad[0])}, but that did not"
                " repeat on a fresh table.",
            )
        if self.why_untried:
            return result("unknown", self.why_untried)
        if self.untried:
            return result(
                "unknown",
                f"{self.level} had only {self.trials} trials, and it takes {self.required} to try each "
                "anomaly once.",
            )
        if not self.contended:
            return result("unknown", f"At {self.level} no two transactions committed, so nothing was tested.")
        documented = [in_words(each) for each in POSSIBLE if each in self.forbidden]
        but = f", apart from documented behaviour: {listed(documented)}" if documented else ""
        return result(True, f"{self.level} satisfied {self.definition} in {self.trials:,} trials{but}.")

    def to_json(self) -> dict[str, Any]:
        def cell(anomaly: str) -> dict[str, Any]:
            witness = self.witnesses.get(anomaly)
            return {
                "seen": self.seen[anomaly],
                "tried": anomaly not in self.untried,
                "forbidden": anomaly in self.forbidden if self.seen[anomaly] else self.forbids(anomaly),
                "documented": anomaly in self.documented,
                "witness": witness
                and {
                    "run": witness.verdict.run,
                    "replay": witness.verdict.replay,
                    "script": as_text(witness.script),
                },
            }

        return {
            "level": self.level,
            "definition": self.definition,
            "expected": self.is_expected,
            "trials": self.trials,
            "contended": self.contended,
            "held": self.held,
            "anomalies": {name: cell(name) for name in POSSIBLE},
        }


@dataclass(frozen=True)
class Survey:
    """The results for one database: which anomalies each of its isolation levels showed.

    `where` is the spec that its witnesses are stored with, apart from their isolation level.
    """

    where: Spec
    columns: Sequence[Column]
    remarks: Sequence[str]

    @property
    def verdict(self) -> Verdict:
        checks = [each.result() for each in self.columns if each.is_expected]
        return conclude(checks, model="closed-predicate", remarks=self.remarks)

    def to_json(self) -> dict[str, Any]:
        """Return the verdict, with the table as `sql`."""
        table = {
            "version": VERSION,
            "engine": self.where.engine,
            "endpoint": self.where.endpoint,
            "replica": self.where.replica or None,
            "seed": self.where.seed,
            "anomalies": {name: ANOMALIES[name]._asdict() for name in POSSIBLE},
            "levels": [each.to_json() for each in self.columns],
        }
        return {**self.verdict.to_json(), "sql": table}


def level_named(engine: Engine, name: str) -> str:
    """Return the level of an engine that a user means, however it is spelt.

    Raises:
        UsageError: it has no such level.
    """
    known = {_plain(each): each for each in engine.levels}
    if _plain(name) not in known:
        raise UsageError(f"{engine.name} has no level {name!r}; choose from {', '.join(known)}.")
    return known[_plain(name)]


def expectations(engine: Engine, asked: Sequence[str]) -> dict[str, str]:
    """Parse `--consistency`, and return the formal level that each named isolation level must satisfy.

    Each value is `LEVEL=DEFINITION` or `DEFINITION`. A definition alone applies to the engine's level that
    claims it, or else to the strongest level. Many engines call snapshot isolation repeatable read.

    Raises:
        UsageError: a level or a definition doesn't exist, or a level is named twice.
    """
    expected: dict[str, str] = {}
    for each in asked:
        name, _, definition = map(_plain, each.rpartition("="))
        if definition not in DEFINITIONS:
            raise UsageError(
                f"--consistency: there is no definition {definition!r}{meant(definition, DEFINITIONS)};"
                f" choose from {', '.join(DEFINITIONS)}."
            )
        wanted = (definition, "repeatable-read") if definition == "snapshot-isolation" else (definition,)
        own = (level for one in wanted for level, claim in engine.levels.items() if claim == one)
        level = level_named(engine, name) if name else next(own, [*engine.levels][-1])
        if expected.setdefault(level, definition) != definition:
            raise UsageError(f"--consistency names two definitions for {level}; give one.")
    return expected


def _plain(name: str) -> str:
    return "-".join(name.lower().replace("_", " ").split())


@dataclass(frozen=True)
class Surveyor:
    """Tests the isolation levels of a database, and collects which anomalies each one shows.

    Each level gets `trials` trials, or a share of `seconds`. A level that the verdict depends on gets a
    double share.
    """

    database: Database
    where: Spec
    store: Path
    trials: float = math.inf
    seconds: float = math.inf
    report: Callable[[Column], None] = lambda _column: None
    """Is told of each level that is finished."""

    def survey(self, levels: Collection[str], expected: Mapping[str, str]) -> Survey:
        """Test the isolation `levels`, or all if none are given, and return the results.

        `expected` gives the formal level that each must satisfy. If it is empty, the strongest level must
        satisfy the one that its engine claims for it.

        Raises:
            UsageError: the database refuses a level that was asked for.
            UndecidedError: it stops answering.
        """
        database = self.database
        engine = self.database.engine
        chosen = [each for each in database.levels if not levels or each in levels or each in expected]
        by_default = [each for each in engine.levels if not levels or each in levels][-1]
        stated = set(expected)
        expected = expected or {by_default: engine.levels[by_default]}
        for level in {*levels, *expected} - database.levels.keys():
            why = next(each for each in database.remarks if each.startswith(level))
            raise UsageError(f"{why} Name another level with --consistency.")
        columns = []
        deadline = time.monotonic() + self.seconds
        weights = [1 + (level in expected) for level in chosen]
        for place, level in enumerate(chosen):
            definition = expected.get(level, engine.levels[level])
            known = shapes(database.kinds)
            documented = [*engine.documented.get(level, ())]
            documented += () if level in stated else engine.documented_by_default.get(level, ())
            column = Column(level, definition, documented, level in expected, len(known), set(known))
            share = (deadline - time.monotonic()) * weights[place] / sum(weights[place:])
            self._fill(column, time.monotonic() + share)
            self.report(column)
            columns.append(column)
        untried = [each.why_untried for each in columns if each.why_untried and not each.is_expected]
        return Survey(self.where, columns, [*database.remarks, *untried])

    def _fill(self, column: Column, deadline: float) -> None:
        attempts = Counter[tuple[str, bool]]()
        deviations = 0
        for place, trial in enumerate(trials(self.database.kinds, Random(self.where.seed))):
            if place < min(column.required, self.trials):
                # A known shape may be the only one of its anomaly, so it gets more patience and attempts.
                if any(self._try(column, trial, attempts, careful=True) for _ in range(ATTEMPTS)):
                    column.shapes_left.discard(trial)
            elif (
                column.untried or max(column.trials, deviations) >= self.trials or time.monotonic() > deadline
            ):
                return
            else:
                deviations += not self._try(column, trial, attempts, careful=False)

    def _try(
        self, column: Column, trial: Schedule, attempts: Counter[tuple[str, bool]], *, careful: bool
    ) -> bool:
        """Run a trial, add its result to `column`, and return whether it ran as planned.

        A trial that did not run as planned is counted only if it shows an anomaly.
        """
        database = self.database
        if len(trial.programs) > database.most_open:
            column.deviation = f"only {database.most_open} of our transactions can be open at a time"
            return False
        database.reset(database.table)
        recording = step_through(database, column.level, trial, database.table, careful=careful)
        finding = finding_of(recording)
        column.deviation = recording.deviation or column.deviation
        if finding or not recording.deviation:
            column.trials += 1
            column.contended += recording.commits > 1
            column.has_written |= recording.has_written
        if finding:
            anomaly = finding.anomaly
            is_forbidden = column.definition in finding.breaks
            column.seen[anomaly] += 1
            column.forbidden.update([anomaly] * is_forbidden)
            # Write skew keeps a level from being called serializable, even if it is documented by default.
            is_documented = anomaly in database.engine.documented.get(column.level, ())
            column.broken.update(() if is_documented else finding.breaks)
            known = column.witnesses.get(anomaly)
            is_news = known is None or is_forbidden > known.is_forbidden
            if is_news and attempts[anomaly, is_forbidden] < ATTEMPTS:
                attempts[anomaly, is_forbidden] += 1
                self._find_witness(
                    column, recording, SqlFinding(anomaly, finding.breaks & {column.definition})
                )
        return not recording.deviation

    def _find_witness(self, column: Column, recording: Recording, finding: SqlFinding) -> None:
        if repeated := witness_of(self.database, column.level, recording.trial, finding):
            consistency = column.definition if finding.breaks else "serializable"
            spec = replace(self.where, level=column.level, consistency=consistency)
            verdict = store_witness(self.store, spec, finding.anomaly, repeated)
            column.witnesses[finding.anomaly] = SqlWitness(repeated.script, verdict, bool(finding.breaks))
