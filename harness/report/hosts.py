"""The results of `splitbrain hosts` for each host, as text and as JSON."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .text import plural

if TYPE_CHECKING:
    from collections.abc import Mapping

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
    """Return a line for each host: its problem, or what was found or cleaned there."""
    return "\n".join(
        f"{name}: {report.failure or (_cleaned if 'cleaned' in report.told else _checked)(report)}"
        for name, report in reports.items()
    )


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
    lacks = {FAULTS[name]: why for name, why in facts["faults"].items() if why is not None and name in FAULTS}
    if not facts["netem"]:
        lacks["tc, so proxies slow links down instead"] = facts.get(
            "tc", "This kernel has no netem, the Linux module that delays and drops packets."
        )
    return ", ".join(parts) + "".join(f"\n    no {what}: {why}" for what, why in lacks.items())
