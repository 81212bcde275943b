"""Repeats a stored witness, the transactions that showed an anomaly, on a fresh table."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..errors import UndecidedError, UsageError
from ..plugins import registry
from ..plugins.allowed_code import OPTION
from ..servers.endpoints import Endpoint
from .database import open_database
from .files import is_temporary
from .witnesses import read_witness, repeat, store_witness

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from ..store.directory import RunDirectory
    from ..verdict import Verdict
    from . import Engine
    from .stepper import Recording


def repeat_witness(directory: RunDirectory, store: Path, urls: Iterable[str]) -> tuple[Verdict, Recording]:
    """Repeat a stored witness, and store the new run. `urls` are the databases that the user has allowed."""
    record = read_witness(directory)
    spec = record.spec
    allowed = {each.url: each for each in map(Endpoint.parse, urls)}
    for url in record.endpoints:
        if url not in allowed:
            accepting = f", with --accept {','.join(spec.accept)}" if spec.accept else ""
            raise UsageError(
                f"{directory.path} would create a table in {spec.endpoint}{accepting}. If that is meant, add"
                f" {OPTION} for each of its URLs: {record.replay_command(directory.path)}"
            )
    _, engine = find_engine(spec.engine)
    endpoint = allowed[spec.endpoint] if record.endpoints else Endpoint.parse(spec.endpoint)
    if not record.endpoints and not is_temporary(engine, endpoint):
        raise UsageError(f"{directory.path} names no database of {engine.name}.")
    with open_database(
        engine, endpoint, allowed.get(spec.replica), accepted=spec.accept, reference=spec.engine
    ) as database:
        lacking = sorted({spec.level, *record.trial.needs} - {*database.levels, *database.kinds})
        if lacking:
            raise UsageError(
                f"{endpoint} doesn't support {lacking[0]}, which the recorded transactions need."
            )
        recording, finding = repeat(database, spec.level, record.trial, record.anomaly)
    if finding is None and recording.deviation:
        raise UndecidedError(
            f"The recorded transactions did not run in the planned order, because {recording.deviation}."
        )
    return store_witness(store, spec, record.anomaly, recording), recording


def find_engine(name: str) -> tuple[str, Engine]:
    """Return the name under which a stored run can find this database engine again, and the engine."""
    if ":" not in name and name not in registry.names("engines"):
        raise UsageError(
            f"There is no engine {name!r}; choose from {', '.join(registry.names('engines'))}, or give"
            " your own with --engine ./file.py:Class."
        )
    found = registry.find("engines", name)
    return (found.reference if ":" in name else name), found.make()
