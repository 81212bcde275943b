"""Replays the findings of earlier nights on today's code.

A search may not hit a rare failure twice, so its silence says nothing about a finding. A replay does. A
simulated finding is gone by the rule of `replay/regression.py`. A real run repeats only its faults, so a real
finding is never called gone, but "not seen in N tries".
"""

from __future__ import annotations

import tempfile
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ..errors import HarnessError, UndecidedError, UsageError, writing
from ..findings.catalog import CLOSED, SMALLEST, Finding, failing_change, findings_of_store
from ..findings.fingerprint import fingerprint, fingerprints
from ..findings.nights import Night, read_nights, record_nights
from ..plugins import registry
from ..plugins.allowed_code import allowed_urls, allowing
from ..plugins.revisions import revision_of
from ..replay.file import Expectation, Replay, read_replay
from ..replay.regression import retest
from ..report.findings import folder_of
from ..report.simulated_failure import write_failure
from ..runner.prepare import prepare, prepare_again
from ..simulation.stored_run import keep_case
from ..spec.record import read_record
from ..store.directory import RunDirectory, move_run
from ..support.subcommand import Subcommand

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..spec.run_spec import RunSpec
    from .execute import Campaign
    from .plan import Test

REAL_TRIES = 3
CLOSED_CPU_SECONDS = 2.0
"""For a finding that is gone or fixed. Only a failure is news then, and most show in the first run."""
TARGET_SETTINGS = ("server.at", "server.commands")
"""They say which running system a run contacts, and what it does to that."""


class Retest(NamedTuple):
    """A finding to replay. In a campaign, the replay takes the code of the `tests` that have its system."""

    finding: Finding
    tests: Sequence[Test] = ()


def is_worth_replaying(finding: Finding) -> bool:
    """Return whether a finding is open, or is closed and cheap to try."""
    return finding.state != "seeded" and (finding.is_simulated or finding.state not in CLOSED)


def due_retests(campaign: Campaign) -> list[Retest]:
    """Return the findings of a campaign's systems that it has yet to replay.

    Raises:
        UsageError: `findings.toml` is invalid.
    """
    name = campaign.folder.name
    done = {night.finding for night in read_nights(campaign.store) if night.campaign == name}
    tests: dict[str, list[Test]] = {}
    for test in campaign.tests:
        if not test.canary:
            tests.setdefault(registry.find("systems", test.system).value.name, []).append(test)
    due = []
    for finding in findings_of_store(campaign.store, without=name):
        fitting = [
            test for test in tests.get(finding.system, ()) if finding.is_simulated or not test.shares_machine
        ]
        is_earlier = finding.first.at < campaign.record.started
        if fitting and is_earlier and finding.id not in done and is_worth_replaying(finding):
            due.append(Retest(finding, fitting))
    return due


def replay_finding(
    store: Path, due: Retest, campaign: str = "", tell: Callable[[str], object] = lambda _: None
) -> Night | None:
    """Replay a finding, and record and return what it showed. None: it was closed, and stays so.

    Raises:
        UsageError: the store can't be written.
    """
    finding = due.finding
    started = datetime.now(UTC).isoformat(timespec="milliseconds")
    night = Night(finding=finding.id, campaign=campaign, started=started, change="not replayed")
    if finding.state not in CLOSED:
        tell(f"Replaying {finding.id}")
    try:
        night = (_simulated if finding.is_simulated else _real)(store, due, night)
    except (UsageError, UndecidedError, HarnessError) as error:  # the other findings still get their turn
        night = replace(night, reason=str(error))
    if finding.state in CLOSED and not night.showed:
        return None
    record_nights(store, [night])
    return night


def _simulated(store: Path, due: Retest, night: Night) -> Night:
    finding, replayed = due.finding, _replay_of(due.finding.replay)
    if due.tests:
        replayed = replace(replayed, case=replace(replayed.case, system=_nearest(replayed.case, due.tests)))
    night = replace(night, revision=revision_of(registry.find("systems", replayed.case.system).value))
    regression = retest(replayed, seconds=CLOSED_CPU_SECONDS if finding.state in CLOSED else None)
    night = replace(night, tries=regression.runs)
    if regression.result != "reproduced":
        verdict = regression.verdict
        return replace(night, change="gone" if verdict.valid is True else "not seen", reason=verdict.reason)
    case = regression.shown.case
    kept, run = keep_case(case, store, datetime.now(UTC), repeats=str(finding.replay))
    if kept.valid is not False:
        raise HarnessError(
            "Its replay failed once, and passed when it was repeated: a node is not deterministic."
        )
    showed = fingerprint(finding.system, kept.to_json()["violations"]).id
    if showed == finding.id and not regression.shown.same and finding.replay.parent == store / SMALLEST:
        write_failure(case, finding.replay)  # so that it repeats exactly with today's code
    night = _failed(night, finding, regression.shown.assessment.kinds, [showed], run)
    return replace(night, reason=regression.sentence or night.reason) if night.is_failing else night


def _replay_of(path: Path) -> Replay:
    """Read a replay file, or make one without a scenario for a run of an earlier release that has none."""
    if not path.is_dir():
        return read_replay(path)
    record = read_record(RunDirectory(path))
    trace = (record.outcome and record.outcome.trace) or ""
    return Replay(title="", expect=Expectation((), "", trace), effects=(), case=record.spec)


def _nearest(case: RunSpec, tests: Sequence[Test]) -> str:
    """Return the system of the tests that a case is of. Subclasses may share a name."""
    attribute = case.system.rpartition(":")[2]
    return max(
        (test.system for test in tests), key=lambda name: (name == case.system, name.endswith(attribute))
    )


def _real(store: Path, due: Retest, night: Night) -> Night:
    finding = due.finding
    run = folder_of(finding) or finding.replay
    spec = read_record(RunDirectory(run)).spec
    if due.tests and not any(_is_within(spec, test) for test in due.tests):
        raise UsageError("No test of the campaign has the code, backend, hosts and endpoints of its run.")
    night = replace(night, revision=revision_of(prepare_again(spec).resolved.system))
    words = ["replay", str(run), *allowing(spec.endpoints.values() if due.tests else allowed_urls())]
    longest = spec.plan.duration + spec.plan.recovery + spec.skip_idle / 1e9
    passed, why = 0, ""
    for tries in range(1, REAL_TRIES + 1):
        with writing(store), tempfile.TemporaryDirectory(prefix=".replay-", dir=store) as work:
            verdict = Subcommand(words, Path(work), longest).wait()
            if violations := verdict.get("violations"):
                made = RunDirectory(Path(verdict["run"]))
                kept = move_run(made, store, f"{made.path.name}-replay")
                showed = [each.id for each in fingerprints(finding.system, violations)]
                kinds = [each["kind"] for each in violations]
                return _failed(replace(night, tries=tries), finding, kinds, showed, kept)
        passed, why = passed + (verdict["valid"] is True), verdict["reason"]
    if not passed:
        return replace(night, reason=f"None of {REAL_TRIES} replays had a verdict: {why}")
    reason = "A real run repeats its faults but not its timing, so the bug may still be there."
    return replace(night, change="not seen", tries=passed, reason=reason)


def _is_within(spec: RunSpec, test: Test) -> bool:
    """Return whether a stored run touches only what a test does. A campaign must reach no other system."""
    own = prepare(test.options(seed=0)).spec
    return (spec.system, spec.on, spec.hosts) == (own.system, own.on, own.hosts) and all(
        spec.settings.get(name) == own.settings.get(name) for name in TARGET_SETTINGS
    )


def _failed(
    night: Night, finding: Finding, kinds: Sequence[str], showed: Sequence[str], run: RunDirectory
) -> Night:
    """Return the night of a replay that failed. Another kind of violation may hide the finding's own."""
    night = replace(night, showed=tuple(showed), where=f"{run.path.parent.name}/{run.path.name}")
    if finding.kind not in kinds:
        return replace(
            night, change="not replayed", reason=f"Its replay now fails in another way: {showed[0]}."
        )
    return replace(night, change=failing_change(finding), reason="Its replay fails.")
