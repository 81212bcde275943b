"""Reports the crashes of the processes that a node's program has started, such as its workers.

A master replaces a worker that has crashed, so the node neither exits nor stops serving. This module follows
each fork (`process_events.py`) to know whose a process is. Where the kernel reports none, it tells the
controller of each node that has children, so that the verdict doesn't vouch for them.
"""

from __future__ import annotations

import os
import signal
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from . import process_tree
from .node_process import describe_status
from .process_events import Exit, Fork, ProcessEvents

if TYPE_CHECKING:
    from collections.abc import Callable

    from .event_loop import Loop
    from .node_process import Incarnation, NodeProcess

LOOK_SECONDS = 0.1
"""How often events are read. A crash is reported one look later, when its parent has had time to log it."""


@dataclass
class _Family:
    """The processes of one incarnation."""

    node: NodeProcess
    incarnation: Incarnation
    branches: dict[int, int] = field(default_factory=dict)
    """For each descendant of the node's process, the direct child of that process from which it descends."""
    crashes: list[tuple[Exit, bool]] = field(default_factory=list)
    """The crashes of descendants that were not reported yet, each with whether the node was up by then."""
    reported: set[tuple[bool, bool]] = field(default_factory=set)
    is_hidden: bool = False

    def take(self, event: Fork | Exit) -> None:
        if isinstance(event, Exit):
            if process_tree.is_crash(event.status) and event.pid in self.branches:
                self.crashes.append((event, self.incarnation.ready is not None))
        elif event.parent == self.incarnation.pid:
            self.branches[event.child] = event.child
        elif event.parent in self.branches:
            self.branches[event.child] = self.branches[event.parent]
        else:
            self.branches.pop(event.child, None)  # its ID has gone to a stranger

    def is_child_of_program(self, pid: int) -> bool:
        """Return whether a process was started by the node's program, as a worker is.

        The program itself doesn't count, nor does what its launcher runs beside it, such as a health check.
        """
        program = self.node.program_pid(self.incarnation)
        if program == self.incarnation.pid:
            return True
        return (
            program in self.branches and pid != program and self.branches.get(pid) == self.branches[program]
        )


class Children:
    """Watches the nodes of one supervisor. `tell` writes to the controller."""

    def __init__(self, loop: Loop, tell: Callable[[dict[str, Any]], None]) -> None:
        self._loop = loop
        self._tell = tell
        self._families: dict[str, _Family] = {}
        self._events: ProcessEvents | None = None
        with suppress(OSError):
            self._events = ProcessEvents()
        loop.after(LOOK_SECONDS, self._look)

    def started(self, node: NodeProcess, incarnation: Incarnation) -> None:
        self._families[node.name] = _Family(node, incarnation)

    def ended(self, node: NodeProcess) -> None:
        """Report any remaining crashes of a node's child processes, after the node's process has ended."""
        self._read_events()
        family = self._families.pop(node.name)
        for pid, status in family.incarnation.crashes.items():
            family.take(Exit(pid, status))
        self._report(family)

    def _look(self) -> None:
        for family in self._families.values():
            self._report(family)
        self._read_events()
        self._loop.after(LOOK_SECONDS, self._look)

    def _read_events(self) -> None:
        if self._events:
            for event in self._events.read():
                for family in self._families.values():
                    family.take(event)

    def _report(self, family: _Family) -> None:
        node = family.node
        program = family.node.program_pid(family.incarnation)
        is_blind = self._events is None or self._events.has_gaps
        if is_blind and not family.is_hidden and program and process_tree.has_had_children(program):
            family.is_hidden = True
            self._tell({"children": {"node": node.name, "hidden": True}})
        for crash, was_up in family.crashes:
            # One of each sort is enough, and a loop of crashes can't keep this process busy with backtraces.
            sort = was_up, os.WTERMSIG(crash.status) == signal.SIGABRT
            if sort not in family.reported and family.is_child_of_program(crash.pid):
                family.reported.add(sort)
                said = {"status": describe_status(crash.status), "log": node.log_end(family.incarnation)}
                self._tell({"children": {"node": node.name, "crash": {**said, "was_up": was_up}}})
        family.crashes.clear()
