"""Replays the folder of a stored run in a test, with the tries and the verdict of `splitbrain replay`."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from ..backends.capabilities import NETNS
from ..commands.console import Console
from ..commands.replay import replay
from ..commands.replayed import Replayed, ReplayOptions
from ..errors import MISSED, UsageError
from ..report.verdict import render_verdict
from ..runner.signals import passing_interrupts_on
from ..search.replay.places import moved
from ..servers.endpoints import remember_secrets, secrets_forgotten
from ..servers.running.urls import endpoints_in
from ..spec.record import read_record
from ..sql.witnesses import read_witness
from ..store.directory import RunDirectory
from ..store.recognise import is_sql_witness
from .deploying import WIDTH, in_words
from .failures import Inconclusive, SimulationFailure, ViolationFound
from .real.failures import RealStore

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ..verdict import Verdict


def replay_run(path: Path, *, on: str | None, seconds: float | None, urls: Sequence[str]) -> str:
    """Replay a stored run, and return the reason why it passes. `urls` are the systems that it may write to.

    It raises what `replay` raises. The new runs are kept only if it fails, or pytest's option names a folder.
    """
    __tracebackhide__ = True
    directory = RunDirectory(path)
    store = RealStore(None)
    with passing_interrupts_on(), secrets_forgotten():
        for url in urls:
            remember_secrets(url)
        try:
            verdict = _repeat(directory, store.path, on, seconds, urls)
        except UsageError:
            store.discard()
            raise
        if verdict.valid is not True or verdict.exit_code == MISSED:
            raise _failure(verdict, directory)
    store.discard()
    return verdict.reason


def _repeat(
    directory: RunDirectory, store: Path, on: str | None, seconds: float | None, urls: Sequence[str]
) -> Verdict:
    if is_sql_witness(directory.path):
        if on is not None:
            raise UsageError("`on` is not for a witness of `splitbrain sql`.")
        _require_allowed(read_witness(directory).endpoints, urls, directory)
    else:
        spec = read_record(directory).spec
        _require_allowed(spec.endpoints.values(), urls, directory)
        moved(spec, on, directory.path)  # its refusal names no flag
    options = ReplayOptions(on=on, seconds=seconds, urls=urls, is_recorded=False, way_to_move=f'on="{NETNS}"')
    replayed = replay(directory.path, options, store, Console(print))
    assert isinstance(replayed, Replayed)
    return replayed.verdict


def _require_allowed(endpoints: Iterable[str], urls: Sequence[str], directory: RunDirectory) -> None:
    """Refuse to write to a running system that only the stored run names, and not the test."""
    allowed = {endpoint.url for url in urls for endpoint in endpoints_in(url)}
    if others := [url for url in endpoints if url not in allowed]:
        raise UsageError(
            f"{directory.path} would write to a running system, and run any commands that it has recorded. "
            f"If that is meant, pass allow={others!r}, with any passwords."
        )


def _failure(verdict: Verdict, replayed: RunDirectory) -> SimulationFailure:
    last = RunDirectory(replayed.path if verdict.run is None else Path(verdict.run))
    record = None if is_sql_witness(last.path) else read_record(last)
    words = in_words(verdict, record) if record else render_verdict(verdict.stored, width=WIDTH, colour=False)
    text = f"The replay of {replayed.path} did not pass.\n{words}"
    if verdict.valid is False:
        kinds = tuple(dict.fromkeys(violation.kind for violation in verdict.violations))
        return ViolationFound(text, kinds=kinds, seed=None, narrative=words, path=last.path)
    return SimulationFailure(text) if verdict.valid is True else Inconclusive(text)
