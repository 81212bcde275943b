"""Findings as text and JSON: frequency, first sighting, state, and the command that reproduces each."""

from __future__ import annotations

import shlex
from collections import Counter
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed

from ..errors import UsageError
from ..plugins.allowed_code import CODE, allowing
from ..store.directory import RunDirectory
from ..store.findings.configuration import in_words
from ..store.findings.nights import Night, last_gone
from ..store.findings.replay_runs import run_of_replay
from ..store.findings.states import CLOSED, OPEN_STATES, STATES, Sighting
from ..store.findings.titles import capitalized
from ..store.recognise import shrunk_runs
from ..support.server_settings import AT
from ..support.typed_json import to_json
from ..verdict import kind_in_words
from .card.text import command_line, joined
from .code_changes import changes_before, read_changes
from .described_finding import DescribedFinding, SeenAt
from .stored_story import read_story
from .text import number, plural, printable, terminal_width, wrap

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..store.findings.catalog import Finding


HEADING = "Failed runs that look alike are one finding. Under its title are its ID and its state."
MAX_DAMAGED_LISTED = 5
MAX_NIGHTS_LISTED = 7
MAX_SETTINGS_LISTED = 4
MAX_CHANGED_LINES = 60


def heading_of(finding: Finding) -> str:
    """Return a finding's title, capitalized for use as a heading in lists and pages."""
    return printable(capitalized(finding.title))


def state_of(finding: Finding, *, with_why: bool = True) -> str:
    """Describe the state of a finding, such as until when it is known, and the user's reason for that."""
    remark = finding.remark
    night = finding.nights[-1] if finding.nights else None
    why = f" ({remark.why})" if remark.why and with_why else ""
    gone = last_gone(finding.nights)
    gone_at = sighting(Sighting(gone.started, gone.revision)) if gone else ""
    fixed_on = f" on {remark.fixed_at:%Y-%m-%d}" if remark.fixed_at else ""
    after = f"its fix in {remark.fixed_by}" if remark.fixed_by else f"it was gone on {gone_at}"
    state = {
        "known": f"known until {remark.known_until}{why}",
        "overdue": f"was known until {remark.known_until}{why}",
        "fixed": f"fixed by {remark.fixed_by}{fixed_on}{why}",
        "gone": f"gone since {gone_at}",
        "returned": f"returned after {after}",
        "seeded": f"caused by the seeded bug {', '.join(finding.bugs)}",
    }.get(finding.state, finding.state)
    if finding.state == "new" and remark.fixed_by:
        return f"still failing, since this checkout lacks its fix in {remark.fixed_by}"
    if (
        night is None
        or finding.state in (*CLOSED, "seeded")
        or night.change in ("new", finding.state, "gone")
    ):
        return state
    return night.words if finding.state == "new" else f"{night.words}, {state}"


def _counted_as(finding: Finding) -> str:
    """Return the state, such as "new", under which a finding is counted in the totals.

    As in `state_of`, what the latest nightly campaign saw of the finding replaces "new".
    """
    if finding.state == "new" and finding.nights and finding.nights[-1].change != "gone":
        return finding.nights[-1].change
    return "caused by a seeded bug" if finding.state == "seeded" else finding.state


def night_in_words(night: Night) -> str:
    """Return sentences on what one campaign saw of a finding, in its replay and in its new runs."""
    counted = f"{night.runs:,} of {plural(night.of, 'run')} showed this failure." if night.of else ""
    return " ".join(filter(None, [night.reason, counted]))


def rate_of(finding: Finding) -> str:
    """Say how often a finding occurred."""
    common = finding.per_1000 >= 10
    rate = f"{finding.per_1000 / 10:.0f} %" if common else f"{number(round(finding.per_1000, 2))} in 1,000"
    return f"{finding.runs:,} of {plural(finding.of, 'run')} ({rate})"


def settings_of(finding: Finding) -> str:
    """Say with which settings a finding showed, and with which it didn't.

    The result is "" if its system was only ever tested with the defaults.
    """
    if not any(under.settings for under in finding.under):
        return ""
    shown = [
        f"with {in_words(under.settings)} ({under.runs:,} of {plural(under.of, 'run')})"
        for under in finding.under
        if under.runs
    ]
    absent = [
        f"with {in_words(under.settings)} ({plural(under.of, 'run')})"
        for under in finding.under
        if not under.runs
    ]
    sentences = [f"It showed {_some_of(shown, 'and')}."] if shown else []
    sentences += [f"It did not show {_some_of(absent, 'or')}."] if absent else []
    return printable(" ".join(sentences))


def _some_of(phrases: Sequence[str], conjunction: str) -> str:
    others = len(phrases) - MAX_SETTINGS_LISTED
    more = [f"with {plural(others, 'other setting')}"] if others > 0 else []
    return listed([*phrases[:MAX_SETTINGS_LISTED], *more], conjunction)


def sighting(when: Sighting) -> str:
    """Say when a finding was seen, and in which revision."""
    return when.at[:16].replace("T", " ") + (f" at commit {when.revision}" if when.revision else "")


def reproducibility(finding: Finding) -> str:
    """Say how often the replay shows a finding."""
    if finding.repeated is None:
        return "always (simulated)"
    shown, runs = finding.repeated
    how_often = "not tried again yet" if runs == 1 else f"in {shown} of {runs} runs"
    return f"{how_often} with the same seed and faults"


def story_of(replay: Path) -> str:
    """Return the story that was written beside a finding's smallest replay file; "" if it was not shrunk."""
    story = read_story(replay)
    return story.text if story else ""


def folder_of(finding: Finding) -> Path | None:
    """Return the folder of a finding's smallest failing run, or None if only a replay file is stored."""
    if not finding.replay.is_dir():
        return run_of_replay(finding.replay)
    return next(reversed(shrunk_runs(finding.replay)), finding.replay)


def allowing_its_code(finding: Finding) -> list[str]:
    """Return the option that lets a finding's replay run on a machine which has never allowed its code."""
    folder = folder_of(finding)
    return allowing_code_of(folder) if folder else []


def allowing_code_of(run: Path) -> list[str]:
    """Return the option that allows the copy of the user's code in a run, if it has one."""
    return list(allowing([str(run / CODE)] if (run / CODE).is_dir() else []))


def rows_of(finding: Finding) -> list[tuple[str, str]]:
    """Return the details of a finding as (name, text) rows."""
    rows = [
        ("state", state_of(finding)),
        ("frequency", rate_of(finding)),
        ("settings", settings_of(finding)),
        ("its mark", finding.scope.sentence if finding.scope and finding.state == "known" else ""),
        ("first seen", sighting(finding.first)),
        ("last seen", sighting(finding.last)),
        ("grouped by", finding.shape and f"the evidence ({finding.shape})"),
        ("merged with", ", ".join(finding.also)),
        ("reproduces", reproducibility(finding)),
    ]
    return [(name, printable(text)) for name, text in rows if text]


def render_findings(found: Sequence[Finding], damaged: Sequence[Mapping[str, Any]], store: str) -> str:
    """Return the findings of a store, first those that need attention, and the unreadable runs."""
    width = terminal_width()
    lines = [*wrap(HEADING, width), ""] if found else []
    for each in found:
        lines += [heading_of(each), f"    {each.id}  {printable(state_of(each))}"]
        lines += wrap(each.sentence, width, "    ")
        seen = f"Seen in {rate_of(each)}, most recently on {sighting(each.last)}. {settings_of(each)}"
        lines += wrap(seen.rstrip(), width, "    ")
        lines += [f"    {printable(each.command)}", ""]
    states = Counter(map(_counted_as, sorted(found, key=lambda each: STATES.index(each.state))))
    by_state = ", ".join(f"{count:,} {state}" for state, count in states.items())
    lines.append(f"{plural(len(found), 'finding')}{by_state and f': {by_state}'}.")
    if found and found[0].state in OPEN_STATES:
        lines.append(command_line("next", "findings", "show", found[0].id, "--store", store))
    if damaged:
        lines += ["", f"{plural(len(damaged), 'run')} can't be read:"]
        for run in damaged[:MAX_DAMAGED_LISTED]:
            lines += wrap(f"{store}/{run['path']}: {run['reason']}", width, "    ")
    return "\n".join(lines)


def render_finding(finding: Finding, runs: Sequence[Mapping[str, Any]], store: str) -> str:
    """Return the details of one finding, with its newest runs."""
    width = terminal_width()
    rows = rows_of(finding)
    rows += [("folder", str(folder))] if (folder := folder_of(finding)) else []
    longest = max(len(name) for name, _ in rows)
    story = read_story(finding.replay)
    return joined(
        [
            [heading_of(finding), f"{finding.id}  {kind_in_words(finding.kind)}"],
            story.brief.splitlines() if story and story.brief else wrap(finding.sentence, width),
            [line for name, text in rows for line in wrap(text, width, f"{name:<{longest}}  ")],
            _nights(finding.nights, width),
            changes_in_words(Path(store), finding),
            [
                finding.command,
                *(f"in your checkout: {each}" for each in bisect_command(Path(store), finding)),
            ],
            ["newest runs", *(f"    {store}/{printable(each['path'])}" for each in runs)],
        ]
    )


def bisect_command(store: Path, finding: Finding) -> list[str]:
    """Return a list with the `bisect` command that finds the commit which introduced a finding.

    The list is empty unless the finding comes from real processes on this machine, whose code is in the
    user's repository.
    """
    code = finding.replay / CODE
    if finding.is_simulated or not finding.last.revision or not code.is_dir():
        return []
    with suppress(UsageError, KeyError):
        spec = RunDirectory(finding.replay).read("run.json")["spec"]
        if not spec.get("hosts") and AT not in spec["settings"]:
            return [
                shlex.join(
                    ["splitbrain", "bisect", finding.id, "--store", str(store), *allowing([str(code)])]
                )
            ]
    return []


def render_shrunk(finding: Finding, replay: Path) -> str:
    """Return where the smallest run of a finding was written, and its brief story."""
    story = read_story(replay)
    brief = story.brief.splitlines() if story else []
    return joined([[f"{finding.id}: {replay}"], brief, [command_line("repeat", "replay", replay)]])


def _nights(nights: Sequence[Night], width: int) -> list[str]:
    lines = ["campaigns"] if nights else []
    for night in nights[-MAX_NIGHTS_LISTED:]:
        when = sighting(Sighting(night.started, night.revision))
        lines += wrap(f"{when}: {night.words}. {night_in_words(night)}", width, "    ", " " * 8)
    return lines


def changes_in_words(store: Path, finding: Finding) -> list[str]:
    """Return the first lines of the diff of the code just before the campaign in which a finding appeared."""
    if (file := changes_before(store, finding)) is None:
        return []
    lines = [f"    {printable(line)}".rstrip() for line in read_changes(file).splitlines()]
    more = [f"    {file} has {plural(len(lines) - MAX_CHANGED_LINES, 'more line')}."]
    shown = lines if len(lines) <= MAX_CHANGED_LINES else [*lines[:MAX_CHANGED_LINES], *more]
    return [
        ("what changed in the code just before this failure first showed (the bug may be older)"),
        *shown,
    ]


def describe_finding(finding: Finding) -> DescribedFinding:
    """Return a finding as `findings --json` prints it."""
    plain = (
        "id",
        "system",
        "kind",
        "shape",
        "sentence",
        "state",
        "runs",
        "of",
        "repeated",
        "command",
        "title",
    )
    return DescribedFinding(
        **{name: getattr(finding, name) for name in plain},
        remark=to_json(finding.remark),
        per_1000=round(finding.per_1000, 3),
        first=SeenAt(**finding.first._asdict()),
        last=SeenAt(**finding.last._asdict()),
        bugs=tuple(finding.bugs),
        settings=tuple(under._asdict() for under in finding.under),
        also=tuple(finding.also),
        replay=str(finding.replay),
        simulated=finding.is_simulated,
        nights=tuple(finding.nights),
    )
