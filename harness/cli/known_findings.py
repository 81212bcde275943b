"""What `splitbrain findings known` and `findings excuse` have to find out about a known finding."""

from __future__ import annotations

import os
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import click
from msgspec.json import decode

from ..errors import UsageError
from ..store.findings.catalog import findings
from ..store.findings.configuration import in_words
from ..store.findings.grouping import Grouping
from ..store.findings.lookup import find, runs_of
from ..store.findings.marks import Remark
from ..store.findings.outages import scope_of_outages
from ..store.findings.scope import ANY, Scope, Settings
from .runs import open_index

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ..store.findings.catalog import Finding
    from ..store.findings.known import Marks

DEFAULT = "default"
"""Stands for the default settings in `findings known --setting`."""


def what_to_mark(
    store: Path, name: str, wanted: Sequence[str], *, is_for_any: bool
) -> tuple[Finding | None, Scope | None, dict[str, Any]]:
    """Return the finding with this name, the scope that its mark gets, and the fields that describe its bug.

    The scope is the one which it already has, or else that of its stored runs. `wanted` are the values of
    `--setting`. A whole ID can be marked without its runs, and then the finding is None.
    """
    finding = None
    if store.is_dir():
        with open_index(store) as index:
            today = datetime.now(UTC).date()
            found = findings(index, today)
            grouping = Grouping(index, today)
            try:
                finding = find(found, name)
                runs = runs_of(index, finding)
            except UsageError:  # marking refuses a name that is no whole ID
                pass
    settings = ANY if is_for_any else _chosen(finding, wanted)
    if finding is None or not hasattr(os, "fork"):
        return finding, Scope(settings=settings), {"settings": settings} if settings else {}
    if not finding.is_proved:
        scope = finding.scope or scope_of_outages(finding.nights)
        scope = (scope or Scope())._replace(settings=settings) if settings else scope
        return finding, scope, scope._asdict() if scope else {}
    from ..search.known_bugs import completed_scope
    from ..search.known_runs import mark_seeds, newest_of_each_configuration

    scope = completed_scope(
        finding.id, grouping, store, is_marked=finding.state == "known", settings=settings
    )
    if scope is None:
        return finding, None, {}
    marks = replace(grouping.marks, remarks={**grouping.marks.remarks, finding.id: Remark(**scope._asdict())})
    covered = [run for run in runs if scope.covers(_settings_in(run))]
    controls = mark_seeds(finding.id, marks, [store / path for path in newest_of_each_configuration(covered)])
    return finding, scope, {**scope._asdict(), "controls": controls}


def _settings_in(run: dict[str, Any]) -> tuple[str, ...] | None:
    return decode(run["settings"], type=tuple[str, ...] | None)


def _chosen(finding: Finding | None, wanted: Sequence[str]) -> Settings:
    """Return the configurations that have all the `wanted` settings, of those that a finding showed with."""
    if not wanted:
        return None
    for word in wanted:
        if "=" not in word and tuple(wanted) != (DEFAULT,):
            raise UsageError(f"--setting takes NAME=VALUE, or only `{DEFAULT}`, not {word!r}.")
    exact = tuple(sorted(set(wanted) - {DEFAULT}))
    seen = [under.settings for under in finding.under if under.runs] if finding else []
    if finding is None or not seen or exact in seen:
        return (exact,)
    if fitting := [settings for settings in seen if exact and set(exact) <= set(settings)]:
        return tuple(sorted(fitting))
    shown = ", and with ".join(map(in_words, seen))
    raise UsageError(f"{finding.id} has not shown with {in_words(exact)}. It showed with {shown}.")


def doubts_about_known(store: Path, marks: Marks, since: str) -> list[str]:
    """Check that the runs `since` a time show only known bugs, and return why that may not be so.

    Nothing is run if a finding that is not known has shown too, since the test fails anyway.
    """
    from ..search.known_runs import doubts_about_known_run, newest_of_each_configuration

    with open_index(store) as index:
        found = findings(index, marks.today)
        shown = [finding for finding in found if finding.last.at >= since and finding.is_proved]
        if any(finding.state != "known" for finding in shown):
            return []
        recent = {
            finding.id: [run for run in runs_of(index, finding) if run["started"] >= since]
            for finding in shown
        }
    return [
        doubt
        for finding, runs in recent.items()
        for run in newest_of_each_configuration(runs)
        for doubt in doubts_about_known_run(
            finding, marks, store, run, lambda text: click.echo(text, err=True)
        )
    ]
