"""Judges what the examiner has asked for in vain at the end of a run (`runner/examiner`)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.result import Violation
from splitbrain.checkers.values import listed

from ...steps import Step
from ...verdict import Cause
from .objections import Charge, Doubt, Finding, Silence, seconds

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .facts import Facts


def judge_unanswered(facts: Facts) -> Iterator[Finding]:
    """Yield a charge for nodes that no new connection reaches, and a doubt for locks that stay taken."""
    if deaf := facts.ending.deaf_nodes:
        summary = (
            f"{listed(deaf.names)} did not recover: no read on a new, direct connection succeeded there for "
            f"{seconds(deaf.end - deaf.start)} after the faults, although one did before them. The last "
            f"error was: {deaf.error.removesuffix('.')}."
        )
        evidence = {"time": deaf.start, "to": deaf.end, "nodes": list(deaf.names), "errors": deaf.error}
        yield Charge(Violation("LIVE", summary, evidence), Silence(0, deaf.end, deaf.names))
    if lost := facts.ending.lost_locks:
        locks = f"the lock{'s' * (len(lost.names) > 1)} {listed(lost.names)}"
        yield Doubt(
            Cause.DID_NOT_SERVE,
            f"Nobody could acquire {locks} in the last {seconds(lost.end - lost.start)}, although the "
            "clients had released their locks and closed their connections.",
            Step("if a lock may outlive its client for longer, raise `recovery` to a third of that time"),
        )
