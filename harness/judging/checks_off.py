"""Lists the checks that were off in a run, although its user may well have expected them.

The list is `Facts.checks_off`. A pass prints it after "Not tested:", together with the tolerated faults that
never came (`remarks/not_tested.py`), and a search or a campaign repeats it. It changes no verdict. Each entry
is a clause that names what was off, and the line or the option that turns it on.
"""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed
from splitbrain.systems.external import WHOLE_PROGRAM
from splitbrain.systems.invariant import name_of
from splitbrain.systems.program import TOLERATED

from ..backends.capabilities import can, is_simulated
from ..backends.sim.invariant_records import Checking
from ..faults.base import tolerates_line
from ..faults.kinds.process import Kill, PowerCut
from ..plugins.source_files import is_ours
from .inherited_invariants import checking_of, invariants_of
from .log_growth import has_kept_too_long_a_log

if TYPE_CHECKING:
    from splitbrain.systems.system import System

    from .finished_run import FinishedRun

KEPT_LOG = "the length of its log, which grew beyond the inherited limit (set `bounded_log = True`)"
THREAD_SWITCHES = "races between threads, since none was interrupted (`splitbrain explore` does that)"


def checks_off(run: FinishedRun) -> list[str]:
    """Return a clause for each check that was off in a run of a user's system."""
    system = run.resolved.system
    if is_ours(system):
        return []
    clauses = [
        _inherited_rules(system) if is_simulated(run.spec.on) else _rules_on_processes(system),
        _skipped_rules(system),
        KEPT_LOG if has_kept_too_long_a_log(system, chain(*run.notes.values())) else "",
        _crashes(run),
        THREAD_SWITCHES if run.outcome.had_threads and not _preemption(run) else "",
    ]
    return [clause for clause in clauses if clause]


def _inherited_rules(system: type[System]) -> str:
    off = [rule for rule in invariants_of(system) if checking_of(system, rule) is Checking.PREMISE]
    if not off:
        return ""
    names = listed([name_of(rule) for rule in off])
    return f"the inherited rule{'s' * (len(off) > 1)} {names} ({_line_that_adds(system, PowerCut.name)})"


def _rules_on_processes(system: type[System]) -> str:
    """Name the built-in invariants, which only the simulator checks. The user's own get a remark."""
    return "the inherited invariants (use --on sim)" if any(map(is_ours, invariants_of(system))) else ""


def _skipped_rules(system: type[System]) -> str:
    names = [name for name in map(name_of, invariants_of(system)) if name in system.skipped_invariants]
    return f"{listed(names)} (see `skipped_invariants`)" if names else ""


def _crashes(run: FinishedRun) -> str:
    """Say that nothing killed a program that keeps files, because its class has left `tolerates` out.

    Only the simulator sees which files a program writes, so on processes any such program is told.
    """
    system = run.resolved.system
    may_keep_files = run.outcome.wrote_files or not is_simulated(run.spec.on)
    is_a_program = any(can(role.node, WHOLE_PROGRAM) for role in system.roles.values())
    was_killed = not {Kill.name, PowerCut.name}.isdisjoint(fault.fault for fault in run.outcome.faults)
    if system.tolerates is not TOLERATED or was_killed or not (is_a_program and may_keep_files):
        return ""
    return f"its files, since nothing killed it ({_line_that_adds(system, Kill.name, PowerCut.name)})"


def _preemption(run: FinishedRun) -> object:
    return {**run.resolved.system.settings, **run.spec.settings}.get("preemption")


def _line_that_adds(system: type[System], *faults: str) -> str:
    return f"set `{tolerates_line(system, faults)}`"
