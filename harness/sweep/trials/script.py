"""Connects a sweep's trials to the clients: a generator for operations on demand, and a history recorder."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...generators import Answer, Completion, Context, Event, Generator, Invocation, Pending

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...faults.trials import TrialCall
    from ...runner.interpreter import Recorder


@dataclass
class Ordered:
    """An operation that a trial has asked a client to run, with its completion once it has ended."""

    call: TrialCall
    done: Completion | None = None

    @property
    def outcome(self) -> str:
        """The operation's outcome: "ok", "fail" or "info", or "" while it is still in progress."""
        if self.done is None:
            return ""
        return self.done.type


class OrderedOperations(Generator):
    """A generator that yields the operations which are passed to `order`. Unlike most, it is mutable.

    `listener` is told of each operation as if it had yielded it, so that a workload can track its state.
    """

    def __init__(self, listener: Generator) -> None:
        self._listener = listener
        self._waiting: dict[int, Ordered] = {}
        self._open: dict[int, Ordered] = {}

    def order(self, call: TrialCall, thread: int) -> Ordered:
        """Have a thread begin an operation as soon as it is free."""
        self._waiting[thread] = Ordered(call)
        return self._waiting[thread]

    def op(self, context: Context) -> Answer:
        for thread in context.free_threads():
            if thread in self._waiting:
                self._open[thread] = self._waiting.pop(thread)
                call = self._open[thread].call
                return Invocation(call.f, call.key, call.value, context.processes[thread], context.time), self
        return Pending(context.time + SECOND), self

    def update(self, context: Context, event: Event) -> Generator:
        self._listener = self._listener.update(context, event)
        if isinstance(event, Completion):
            self._open.pop(context.thread_of(event.process)).done = event
        return self


class KeptHistory:
    """Passes the lines of the history on, and keeps them for the checks between trials."""

    def __init__(self, recorder: Recorder) -> None:
        self.lines: list[Mapping[str, Any]] = []
        self._recorder = recorder
        self._aside: list[Mapping[str, Any]] | None = None

    def append(self, line: Mapping[str, Any], /) -> int:
        if self._aside is not None:
            self._aside.append(line)
        else:
            self._recorder.append(line)
            self.lines.append(line)
        return len(self.lines) - 1

    @contextmanager
    def aside(self) -> Iterator[list[Mapping[str, Any]]]:
        """Divert the history lines that are written during the block into a list, and yield that list."""
        self._aside = []
        try:
            yield self._aside
        finally:
            self._aside = None
