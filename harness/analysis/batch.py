"""Batch checking: expands folders and patterns into history files, and checks them in parallel.

Each worker is forked from this process after the checkers are loaded. If the system kills a worker, usually
for its memory, only the file that it was checking has no verdict.
"""

from __future__ import annotations

import os
from dataclasses import replace
from glob import glob, has_magic
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple, Unpack

from splitbrain.histories.directories import PACKED, holds_history
from splitbrain.histories.errors import HistoryError, NoHistoryError

from ..errors import HARNESS, UNKNOWN, USAGE, UsageError
from ..store.recognise import is_run
from ..verdict import Verdict, failed
from .options import CheckKeywords, CheckOptions
from .pipeline import Watch, check_source

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from splitbrain.checkers.models import Model


EXTENSIONS = (".jsonl", ".json", ".edn", ".csv", ".log", ".txt")
"""In a folder, files with these endings may be histories. Reading them shows which are."""
PARALLEL_MIN_BYTES = 2_000_000
"""Total size in bytes from which workers pay off. Each takes 0.1 s to start."""
SERIAL_SECONDS = 1.0
"""Seconds for which a smaller batch is checked in this process before workers take the rest."""
KILLED = (
    "The process that checked the file was killed, probably for lack of memory;"
    " --max-memory stops a check before that."
)


class Batch(NamedTuple):
    """The paths to check. Those in `found` were found in folders, and may not be histories."""

    paths: list[Path]
    found: frozenset[Path]


def check_all(
    paths: str | os.PathLike[str] | Iterable[str | os.PathLike[str]],
    model: str | type[Model] | Model | None = None,
    **options: Unpack[CheckKeywords],
) -> Iterator[Verdict]:
    """Check files, runs, folders and patterns on all cores, and yield their verdicts in order.

    The arguments are those of `check`. A file that can't be read gets a verdict whose `error` is "usage". A
    file in a folder that is not a history is left out.

    Raises:
        UsageError: an option is wrong, a folder holds no history, or a pattern matches nothing.
    """
    listed = [paths] if isinstance(paths, str | os.PathLike) else paths
    batch = find_histories([Path(each) for each in listed])
    verdicts = check_batch(batch, CheckOptions.of(model, **options))
    return (verdict for verdict in verdicts if verdict is not None)


def find_histories(paths: Sequence[Path]) -> Batch:
    """Expand files, runs, other tools' directories, folders and patterns into the paths to check.

    Raises:
        UsageError: a folder has no possible history, or a pattern matches nothing.
    """
    chosen: list[Path] = []
    found: set[Path] = set()
    for path in paths:
        if path.is_dir() and not is_run(path) and not holds_history(path):
            inside = list(_inside(path))
            if not inside:
                raise UsageError(
                    f"{path} holds no history: no run, and no file that ends in {', '.join(EXTENSIONS)}."
                )
            chosen += inside
            found.update(inside)
        elif has_magic(str(path)) and not path.exists():
            fitting = sorted(glob(str(path), recursive=True))  # noqa: PTH207 - Path.glob takes no absolute pattern
            if not fitting:
                raise UsageError(f"No file matches {path}.")
            chosen += map(Path, fitting)
        else:
            chosen.append(path)
    return Batch(chosen, frozenset(found))


def _inside(folder: Path) -> Iterator[Path]:
    """Yield the histories below a folder in the order of their names; links to folders are not followed."""
    for path in sorted(folder.iterdir()):
        if path.name.startswith("."):
            continue
        if path.is_dir():
            if path.is_symlink():
                continue  # Jepsen's `latest` links to a test that is also listed by name
            if is_run(path) or holds_history(path):
                yield path
            else:
                yield from _inside(path)
        elif path.name.endswith(tuple(f"{ending}{packed}" for ending in EXTENSIONS for packed in PACKED)):
            yield path


def check_batch(
    batch: Batch,
    options: CheckOptions,
    *,
    watch: Watch | None = None,
    waiting: Callable[[int], None] | None = None,
    certificates: bool = True,
    jobs: int | None = None,
) -> Iterator[Verdict | None]:
    """Yield the verdict on each path in order, or None for a file of a folder that is not a history.

    `waiting` is called with the number of verdicts so far whenever none has come for some seconds. At most
    `jobs` files are checked at a time.
    """
    job = _Checks(batch, options, watch, certificates)
    paths = batch.paths
    done = 0
    serial_left = SERIAL_SECONDS if sum(map(_size, paths)) < PARALLEL_MIN_BYTES else 0
    while done < len(paths) and (serial_left > 0 or done == len(paths) - 1):
        began = monotonic()
        checked = job.check(done)
        done = done + 1
        serial_left = serial_left - (monotonic() - began)
        yield checked
    if done == len(paths):
        return
    from ..support.resources import workers
    from ..support.workers import Pool

    count = min(workers(jobs), len(paths) - done)
    if count < 2 or not hasattr(os, "fork"):
        yield from map(job.check, range(done, len(paths)))
        return

    def lost(number: int, _sentence: str) -> Verdict:
        return failed(KILLED, UNKNOWN, str(paths[number]))

    early: dict[int, Verdict | None] = {}

    def silent() -> None:
        if waiting is not None:
            waiting(done)

    with Pool(job, count, lost=lost, start="fork", handful=1, longest=None) as pool:
        for number, verdict in pool.results(range(done, len(paths)), silent):
            early[number] = verdict
            while done in early:
                yield early.pop(done)
                done += 1


def _size(path: Path) -> int:
    files = path.glob("history.*") if path.is_dir() else [path]
    return sum(each.stat().st_size for each in files if each.is_file())


class _Checks(NamedTuple):
    """The job that the worker processes run: checking the files of `batch`, each given by its index."""

    batch: Batch
    options: CheckOptions
    watch: Watch | None
    certificates: bool

    def prepare(self) -> Callable[[int], Verdict | None]:
        return self.check

    def check(self, number: int) -> Verdict | None:
        """Check one file. An error becomes its verdict, so that the other files are still checked."""
        path = self.batch.paths[number]
        try:
            verdict = check_source(path, self.options, self.watch)
        except (UsageError, HistoryError) as error:
            is_other_file = path in self.batch.found and isinstance(error, NoHistoryError)
            return None if is_other_file else failed(str(error), USAGE, str(path))
        except Exception:  # noqa: BLE001  a bug of ours must not pass for a verdict, whatever it is
            import traceback

            traceback.print_exc()
            return failed(
                "splitbrain itself failed; see the traceback on standard error.", HARNESS, str(path)
            )
        checks = [each if self.certificates else replace(each, certificate=None) for each in verdict.checks]
        return replace(verdict, checks=checks, history=None)
