"""Makes a real run once more without its faults, if its verdict depends on why nodes refuse.

`judging/controls.py` has the reasons. A running system gets no second run, since its owner has chosen how
long it is loaded. There the time before the first fault is the control.
"""

from __future__ import annotations

import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from ..errors import HarnessError
from ..judging.controls import consult_control, what_the_start_shows
from ..judging.second_runs import SecondRun
from ..store.directory import RunDirectory

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..judging.rules.facts import Facts
    from ..spec.run_spec import RunSpec
    from .loop import Watcher

WHY_A_CONTROL = "nodes refused requests: repeating the run without faults, to see if they always do"
WHY_A_REPEAT = "repeated, since nodes refuse by design"
NO_CONTROL = "A run without faults would show whether it refuses by design, but that run"


def explaining_the_repeat(watch: Watcher) -> Watcher:
    """Wrap a progress callback, so that it shows why a run is made again after its control."""
    return lambda phase, now, interpreter, nemesis: watch(
        WHY_A_REPEAT if phase == "main" else phase, now, interpreter, nemesis
    )


def make_control(
    spec: RunSpec, facts: Facts, directory: RunDirectory, perform: Callable[[RunSpec, RunDirectory], Facts]
) -> SecondRun:
    """Make the control of the run in `directory`, and keep what it shows with that run.

    `perform` carries a run out in a folder, and raises HarnessError or KeyboardInterrupt if it can't.
    """

    def in_a_folder(control: RunSpec) -> Facts:
        with tempfile.TemporaryDirectory(dir=directory.path, prefix=".control-") as folder:
            scratch = RunDirectory(Path(folder))
            scratch.nodes.mkdir()
            return perform(control, scratch)

    second_run = SecondRun(unsettled=f"{NO_CONTROL} was interrupted.")
    second_run.keep(directory)  # in case this process is killed
    try:
        second_run = (
            what_the_start_shows(facts) if spec.endpoints else consult_control(spec, facts, in_a_folder)
        )
    except HarnessError as error:
        second_run = SecondRun(unsettled=f"{NO_CONTROL} failed: {error}")
    except KeyboardInterrupt:
        return second_run
    second_run.keep(directory)
    return second_run
