"""What shrinking a real run has shown, in words. It repeats the run with fewer and shorter faults."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ..faults.plan import MOVED, SERVED, PlannedFault
from ..judging.remarks.disk_faults import describe_point
from ..search.real.shrink_run import ShrinkStep, size_of
from ..search.shrink.files import CONTROL_RUNS
from ..support.server_settings import DISK, SPARE
from .text import plural, printable

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..search.real.results import PlanSize, Shrunk

MAX_FAULTS_LISTED = 5
SHRINKING = (
    "Shrinking the failure: the test is repeated with fewer and shorter faults, to see which it needs."
)


def size_in_words(size: PlanSize, faults: Sequence[PlannedFault] = ()) -> str:
    """Say how large a plan is. A single fault is named, if `faults` has it."""
    if len(faults) == 1:
        return f"{faults[0].fault} for {faults[0].lasts:g} s in a test of {size.seconds:g} s"
    count = plural(size.faults, "fault") if size.faults else "no faults"
    return f"{count} in a test of {size.seconds:g} s"


def what_is_needed(shrunk: Shrunk) -> str:
    """Say that each fault of a shrunk plan matters, if that was shown."""
    if not shrunk.needs:
        return ""
    if len(shrunk.faults) == 1:
        return "Without the fault, the violation did not occur."
    return "Each of the faults matters: with any one left out, the violation did not occur."


def which_files(shrunk: Shrunk) -> str:
    """Return a sentence on which files have to lose unsynced data for a failure to occur, or ""."""
    files = shrunk.harmful_files
    if files is None:
        return ""
    if not files:
        return "The violation also occurred when the disk lost nothing, so the server's sudden end is enough."
    names = listed([f"`{printable(pattern)}`" for pattern in files])
    return (
        f"The violation occurred when only {names} could lose unsynced data, and in none of {CONTROL_RUNS} "
        "runs in which no file could."
    )


def on_ext4(shrunk: Shrunk) -> str:
    """Return a sentence on whether a shrunk failure also shows on a disk like ext4, or "" if untried."""
    if not shrunk.on_ext4:
        return ""
    failed, tried = shrunk.on_ext4
    showed = f"It also showed in {failed} of" if failed else "It did not show in"
    return f"{showed} {plural(tried, 'run')} on a disk like ext4 with its default options (--disk ext4)."


def fault_in_words(fault: PlannedFault) -> str:
    """Describe one fault, such as "at 2 s, for 1.5 s: kill (n1)".

    A fault begins `at` a time, or `when` a trigger fires. A trigger with `follows` names a call on the disk.
    The triggers `SERVED` and `MOVED` belong to a fault that follows whichever node serves the clients.
    """
    target = fault.target
    when = fault.when
    named = target if isinstance(target, str) else ", ".join(target or ())
    parameters = (f"{name} {value}" for name, value in fault.parameters.items())
    details = ", ".join(filter(None, [named, *parameters]))
    moment = f"at {when.effect}" if when else f"at {fault.at:g} s"
    if when and "follows" in when.where:
        moment = describe_point(when.effect, when.where)
    if when and when.effect in (SERVED, MOVED):
        moves = "following the serving node" if when.effect == SERVED else "at some of its moves"
        return f"from {when.after:g} s to {when.until:g} s, {moves}: {fault.fault}"
    line = f"{moment}, for {fault.lasts:g} s: {fault.fault}"
    return f"{line} ({details})" if details else line


def render_shrink_step(step: ShrinkStep) -> str:
    """Return the line of progress for one run of a shrink."""
    if step.error:
        return f"run {step.number}: {step.error}"
    size = size_in_words(size_of(step.plan), step.plan.faults)
    disk = f" on {step.settings[DISK]}" if DISK in step.settings else ""
    if SPARE in step.settings:
        disk += f" with --spare {shlex.quote(step.settings[SPARE])}"
    outcome = "recurred" if step.failed else "did not recur"
    return f"run {step.number}: {size}{disk}: the violation {outcome}{f'. {step.other}' * bool(step.other)}"
