"""The supervisor's implementation of actions on nodes and links. Each action is idempotent.

An action that must wait (for a process to be reaped, stopped or ready) leaves its ticket with the node, and
is completed by a later event. Each event also completes the tickets whose condition has become impossible, so
every ticket is completed exactly once.
"""

from __future__ import annotations

import signal
from collections import defaultdict, deque
from functools import partial
from typing import TYPE_CHECKING, Any, cast

from .clock_readings import ClockReadings
from .disk.crash_points import is_disk_effect
from .hostile import HostileClient

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from .node_process import Incarnation, NodeProcess
    from .servers.process import ServerProcess
    from .supervisor import Supervisor


class Actions:
    """Tickets in progress."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._deaths: dict[str, list[int]] = defaultdict(list)
        self._starts: dict[str, list[int]] = defaultdict(list)
        self._stops: dict[str, deque[tuple[int, bool]]] = defaultdict(deque)
        """Queued pauses (true) and resumes. Each waits until the previous one is observed.

        Otherwise a SIGCONT could discard a pending SIGSTOP, which would never be observed.
        """
        self._hostile: dict[str, HostileClient] = {}
        self.clocks = ClockReadings(supervisor.loop, self._done)

    def begin(self, command: dict[str, Any]) -> None:
        """Begin the action of a `do` command; `done` follows, now or later."""
        getattr(self, "_" + command["action"])(command["ticket"], command)

    def _done(self, ticket: int, outcome: dict[str, Any], error: str | None = None) -> None:
        self._supervisor.pipe.write({"done": {"ticket": ticket, "outcome": outcome, "error": error}})

    def _node(self, command: dict[str, Any]) -> NodeProcess:
        return self._supervisor.nodes[command["node"]]

    # Processes

    def _Kill(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._end(ticket, self._node(command), "kill", None)

    def _PowerCut(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._end(ticket, self._node(command), "power-cut", command)

    def _end(self, ticket: int, node: NodeProcess, how: str, cut: dict[str, Any] | None) -> None:
        incarnation = node.incarnation
        if incarnation is None:
            node.is_due = False  # the fault holds it down, whatever its restart policy says
            outcome: dict[str, Any] = {"pid": node.last_pid}
            if cut is not None:
                outcome |= {"unsynced": 0, "kept": 0, "torn": False}
            self._done(ticket, outcome)
            return
        self._deaths[node.name].append(ticket)
        if incarnation.ending is None:
            incarnation.ending = how
            incarnation.cut = cut
            self.failed_to_start(node.name, f"{node.name} was killed while it started.")
        node.devices.tell_disk("freeze")  # a sync in progress must not finish
        node.signal(signal.SIGKILL)

    def died(self, node: NodeProcess, incarnation: Incarnation) -> None:
        """Handle a reaped incarnation: update its disk, then complete the waiting tickets."""
        outcome: dict[str, Any] = {"pid": incarnation.pid, **node.evidence()}
        error = None
        try:
            outcome |= node.devices.settle(incarnation.cut)
            outcome |= node.save_folder(incarnation) if incarnation.ending in ("kill", "power-cut") else {}
        except (OSError, ValueError) as problem:
            error = f"The disk of {node.name} could not be updated after the node died: {problem}."
        for ticket in self._deaths.pop(node.name, ()):
            self._done(ticket, outcome, error)
        self.clocks.died(node)
        self.advance_pauses(node)
        if self._starts.get(node.name) and incarnation.ending in ("kill", "power-cut"):
            self._supervisor.start(node)  # the restart was requested before the old incarnation was reaped

    def _Restart(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        node = self._node(command)
        incarnation = node.incarnation
        if incarnation is not None and incarnation.ready is not None and incarnation.ending is None:
            self._done(ticket, {"pid": incarnation.pid})
            return
        self._starts[node.name].append(ticket)
        if incarnation is None:
            self._supervisor.start(node)

    def started(self, node: str, pid: int) -> None:
        """Complete the restarts that waited for the node."""
        self._supervisor.nodes[node].devices.tell_disk("ready")
        for ticket in self._starts.pop(node, ()):
            self._done(ticket, {"pid": pid})

    def failed_to_start(self, node: str, sentence: str) -> None:
        """Fail the restarts that waited for the node."""
        for ticket in self._starts.pop(node, ()):
            self._done(ticket, {"pid": None}, sentence)

    def gave_up(self, node: str, status: str) -> None:
        """A node refused to start on a bad disk, which is no error."""
        for ticket in self._starts.pop(node, ()):
            self._done(ticket, {"pid": None, "gave_up": status})

    def _Pause(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._ask_to_stop(ticket, self._node(command), stopped=True)

    def _Resume(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._ask_to_stop(ticket, self._node(command), stopped=False)

    def _ask_to_stop(self, ticket: int, node: NodeProcess, *, stopped: bool) -> None:
        waiting = self._stops[node.name]
        waiting.append((ticket, stopped))
        if len(waiting) == 1:
            self.advance_pauses(node)

    def advance_pauses(self, node: NodeProcess) -> None:
        """Complete the pauses and resumes that the last observed state satisfies; begin the next."""
        waiting = self._stops[node.name]
        while waiting:
            ticket, stopped = waiting[0]
            incarnation = node.incarnation
            if incarnation is None or incarnation.ending is not None:
                self._done(ticket, {"pid": node.last_pid, "stopped": False})
            elif incarnation.stopped == stopped:
                self._done(ticket, {"pid": incarnation.pid, "stopped": stopped, **node.evidence()})
            else:
                node.signal(signal.SIGSTOP if stopped else signal.SIGCONT)
                return
            waiting.popleft()

    def _ChangeBuild(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._server(command).change_build(partial(self._done, ticket), upgraded=command["upgraded"])

    def _Terminate(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._server(command).terminate(partial(self._done, ticket), wait=command["wait"])

    def _RunCommand(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._server(command).run_fault(command, partial(self._done, ticket))

    def _Execute(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # as above, for `CommandClients`
        self._server(command).execute(command["command"], command["timeout"], partial(self._done, ticket))

    def _server(self, command: dict[str, Any]) -> ServerProcess:
        """Return the node of an action that the controller sends to servers only."""
        return cast("ServerProcess", self._node(command))

    # Triggers

    def _Arm(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        node = self._node(command)
        trigger = {name: command[name] for name in ("trigger", "effect", "where", "skip")}
        if is_disk_effect(command["effect"]):  # the disk keeps it, also while the node is down
            node.devices.tell_disk("arm", **trigger)
            self._done(ticket, {"armed": node.devices.disk is not None})
            return
        node.armed[command["trigger"]] = trigger
        self._done(ticket, {"armed": node.tell({"arm": trigger})})

    def _Disarm(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        node = self._node(command)
        node.armed.pop(command["trigger"], None)
        node.devices.tell_disk("disarm", trigger=command["trigger"])
        self._done(ticket, {"disarmed": node.tell({"disarm": command["trigger"]})})

    def _Release(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        node = self._node(command)
        node.devices.tell_disk("resume")
        self._done(ticket, {"released": node.tell({"resume": True})})

    def forward_disk_event(self, node: NodeProcess, event: dict[str, Any]) -> None:
        """Pass an event of a node's disk on to the controller."""
        if "points" in event:
            self._supervisor.pipe.write({"points": {"node": node.name, "seen": event["points"]}})
            return
        if node.incarnation is not None and event["triggered"]["effect"]:
            # The node is held in its recovery, and the fault can't strike before its restart is answered.
            for ticket in self._starts.pop(node.name, ()):
                self._done(ticket, {"pid": node.incarnation.pid, "held": True})
        self._supervisor.pipe.write({"triggered": {"node": node.name, **event["triggered"]}})

    # Clocks and disks

    def _SetClock(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        node, rate, offset = self._node(command), command["rate"], command["offset"]
        if node.devices.clock is None:
            self._done(ticket, {}, f"{node.name} uses the host's clock, which can't be set.")
            return
        node.devices.clock.set(rate, offset, self._supervisor.loop.clock())
        self.clocks.confirm(ticket, node, rate, offset)

    def _SetDisk(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        settings = {name: command[name] for name in ("lose_syncs", "delay", "full")}
        self._or_error(ticket, lambda: self._node(command).devices.set_disk(**settings))

    def _SpoilDisk(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        devices = self._node(command).devices
        self._or_error(ticket, lambda: devices.spoil(command["how"], command["seed"], command["file"]))

    def _FailCall(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._or_error(ticket, lambda: self._node(command).devices.fail_call(command["error"]))

    # Links

    def _SetLinks(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        links = self._supervisor.links
        self._or_error(ticket, lambda: links.lay(command["fault"], command["links"]))

    def _ClearLinks(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._or_error(ticket, lambda: self._supervisor.links.lift(command["fault"]))

    def _LinkCounters(self, ticket: int, _command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        self._or_error(ticket, self._supervisor.links.counts)

    def _or_error(self, ticket: int, do: Callable[[], Mapping[str, Any] | None]) -> None:
        try:
            self._done(ticket, dict(do() or {}))
        except OSError as error:
            self._done(ticket, {}, str(error))

    def _Harass(self, ticket: int, command: dict[str, Any]) -> None:  # noqa: N802  # named by the action's class
        """Start or stop a hostile client on a node, and report its counts so far."""
        node, supervisor = self._node(command), self._supervisor
        former = self._hostile.pop(node.name, None)
        if former is not None:
            former.stop()
        if command["bodies"]:
            hostile = HostileClient(supervisor.loop, node, list(supervisor.nodes), command["bodies"])
            self._hostile[node.name] = hostile
            hostile.go_on()
        fared = (0, 0) if former is None else (former.tried, former.refused)
        self._done(ticket, {"tried": fared[0], "refused": fared[1]})
