"""Keeps the facts of a real run while it goes on, so that the runner can ask the judge whether to wait."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..judging.gather import Homes, claims_of, is_end_of_job, only_reads
from ..judging.rules.attempts import Attempt, Attempts
from ..judging.rules.facts import Facts
from ..servers.adapter import ADAPTERS_MISTAKE
from .interpreter import NEMESIS, Recorder

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..backends.lives import NodeRecord
    from ..faults.occurrence import FaultRecord
    from ..spec.ending import Ending
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec


class FactRecorder:
    """Stands between the interpreter and the journal of a real run, and keeps what the judge will need."""

    def __init__(self, journal: Recorder, spec: RunSpec, resolved: Resolved) -> None:
        self.attempts = Attempts()
        self.keys: dict[str, Any] = {}
        """The keys of all operations by their `repr`, in the order of their first use."""
        self.moves: list[int] = []
        self._journal, self._claims = journal, claims_of(spec, resolved)
        self._homes = Homes(spec, resolved, self.moves)
        self._open: dict[int, Mapping[str, Any]] = {}
        self._injected: dict[str, int] = {}
        self._jobs: dict[str, list[int]] = {}
        self._results: set[int] | None = None
        self._last_news = 0

    def append(self, line: Mapping[str, Any], /) -> int:
        """Journal a line of the history, take note of it, and return its position."""
        position = self._journal.append(line)
        if line["process"] == NEMESIS:
            if isinstance(line["value"], dict) and line["value"].get("phase") == "begin":
                self._injected[line["value"]["id"]] = line["time"]
        elif line["type"] == "invoke":
            self._open[line["process"]] = line
            if "key" in line:
                self.keys.setdefault(repr(line["key"]), line["key"])
        else:
            self._completed(self._open.pop(line["process"]), line)
        return position

    def _completed(self, invocation: Mapping[str, Any], line: Mapping[str, Any]) -> None:
        attempt = Attempt(
            node=self._homes.of(line["process"], invocation["time"], line),
            f=line["f"],
            key=line.get("key"),
            invoked=invocation["time"],
            ended=line["time"],
            status=line["type"],
            error=line.get("error"),
            only_reads=only_reads(line["f"], invocation["value"]),
            applied=line.get("applied") is not False,
            is_adapters_mistake=ADAPTERS_MISTAKE in line,
        )
        self.attempts.add(attempt)
        if self._results is not None and attempt.served:
            result = hash(repr((attempt.f, attempt.node, attempt.key, line["value"])))
            if result not in self._results:
                self._results.add(result)
                self._last_news = attempt.ended

    def take_note(self, node: str, kind: str, fields: Mapping[str, Any], now: int) -> None:
        """Hear a note of a node."""
        if is_end_of_job(kind, fields):
            self._jobs.setdefault(node, []).append(now)

    def last_news(self) -> int:
        """Return when an operation last had a result that none had before, counting from the first call."""
        if self._results is None:
            self._results = set()
        return self._last_news

    def facts(
        self, now: int, faults: Sequence[FaultRecord], nodes: Mapping[str, NodeRecord], ending: Ending
    ) -> Facts:
        """Return the facts so far."""
        return Facts(
            **self._claims,
            attempts=self.attempts,
            now=now,
            faults=faults,
            injected=self._injected,
            nodes=nodes,
            ending=ending,
            jobs=self._jobs,
        )
