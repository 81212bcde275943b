"""The results of `splitbrain hosts` for each host, as text and as JSON."""

from __future__ import annotations

import shlex
from collections import defaultdict
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed

from .text import plural

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from ..backends.hosts.admin import Report

FAULTS = {
    "udp": "servers",
    "cut": "partitions and lossy links",
    "packets": "slow links or lost replies of servers",
    "clocks": "clock faults",
    "disks": "disk faults",
    "cut-and-disks": "disk faults together with partitions",
}
"""The faults that each capability of a host enables."""


def render_hosts(reports: Mapping[str, Report]) -> str:
    """Return what was found or cleaned on each host, and then each problem once, with its hosts."""
    lines = []
    hosts_by_problem = defaultdict(list)
    for name, report in reports.items():
        if report.failure is not None:
            problems = [str(report.failure)]
        elif "cleaned" in report.told:
            lines.append(f"{name}: {_cleaned(report)}")
            problems = []
        else:
            lines.append(f"{name}: {_checked(report)}")
            problems = _lacks(report)
        for problem in problems:
            hosts_by_problem[problem].append(name)
    lines += [f"{listed(names)}: {problem}" for problem, names in hosts_by_problem.items()]
    return "\n".join(lines)


def usable_in_words(reports: Mapping[str, Report], *, is_refused: bool) -> str:
    """Return the last sentence of a check. `is_refused` says that a system's nodes could not be started."""
    if unusable := [name for name, report in reports.items() if report.failure is not None]:
        return f"{listed(unusable)} can't be used."
    hosts = "The host is" if len(reports) == 1 else f"All {len(reports)} hosts are"
    if is_refused:
        return f"{hosts} reachable, but not usable for this system."
    is_limited = any(_missing_faults(report) for report in reports.values())
    return f"{hosts} usable{', except for the faults named above' * is_limited}."


def render_made_hosts(file: Path, config: Path, addresses: Mapping[str, str]) -> str:
    """Say which hosts `hosts create` has made, and give the commands for them."""
    names = listed([f"{name} ({address})" for name, address in addresses.items()])
    lines = [
        f"Made {names}, and listed {'them' if len(addresses) > 1 else 'it'} in {file}.",
        f"check:  {shlex.join(['splitbrain', 'hosts', 'check', '--hosts', str(file)])}",
        f"log in: {shlex.join(['ssh', '-F', str(config), next(iter(addresses))])}",
        f"remove: {shlex.join(['splitbrain', 'hosts', 'remove', str(file)])}",
    ]
    return "\n".join(lines)


def hosts_document(reports: Mapping[str, Report]) -> dict[str, Any]:
    """Return the reports as JSON."""
    return {"hosts": {name: _document(report) for name, report in reports.items()}}


def _document(report: Report) -> dict[str, Any]:
    failure = None if report.failure is None else report.failure._asdict()
    if failure is not None:
        failure["remedy"] = failure.pop("advice")
    document = {**report.told, "trouble": failure}
    if report.clock is not None:
        document["clock"] = {"ahead": report.clock.wall / 1e9, "margin": report.clock.margin / 1e9}
    return document


def _cleaned(report: Report) -> str:
    cleaned, going_on = report.told["cleaned"], report.told["going_on"]
    done = f"cleaned up after {plural(len(cleaned), 'run')}" if cleaned else "nothing to clean up"
    return done + "".join(f"; {run} is still running" for run in going_on)


def _checked(report: Report) -> str:
    facts, clock = report.told, report.clock
    parts = [f"Python {facts['python']}", f"user {facts['user']}", f"{facts['free'] / 1e9:.1f} GB free"]
    if clock is not None:
        parts.append(f"clock {clock.wall / 1e6:+.1f} ms (give or take {clock.margin / 1e6:.1f})")
    return ", ".join(parts)


def _missing_faults(report: Report) -> list[str]:
    reasons = report.told["faults"].items()
    return [f"no {FAULTS[name]}: {why}" for name, why in reasons if why is not None and name in FAULTS]


def _lacks(report: Report) -> list[str]:
    """Return a line for each thing that a usable host can't do."""
    lacks = _missing_faults(report)
    if not report.told["netem"]:
        why = report.told.get(
            "tc", "This kernel has no netem, the Linux module that delays and drops packets."
        )
        lacks.append(f"proxies slow links down in place of tc. {why}")
    return lacks
