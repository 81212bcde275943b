"""The supervisor's implementation of actions on nodes and links. Each action is idempotent.

The controller sends each action with a ticket, a number that comes back in the `done` message with its
outcome. An action that must wait (for a process to be reaped, stopped or ready) leaves its ticket in a list
of its node, and is completed by a later event. Each event also completes the tickets whose condition has
become impossible, so every ticket is completed exactly once.

The supervisor runs on the nodes' host, as the parent of their processes. The controller is the process
that drives the test. An incarnation is one process of a node, from its start until it is reaped, so
`node.incarnation` is None while the node is down. An incarnation is `ready` once it has said so, and
`stopped` while it is paused. Its `ending` says why it is about to die, if it was asked to.

    action            its ticket waits in   until the supervisor calls
    Kill, PowerCut    _awaiting_death       died
    Restart           _awaiting_start       started
    Pause, Resume     _pause_queues         advance_pauses
"""

from __future__ import annotations

import signal
from collections import defaultdict, deque
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from . import process_tree
from .clock.readings import ClockReadings
from .disk.crash_points import is_disk_effect
from .hostile import HostileClient
from .network.removed_rules import ENDED_EARLY

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .node_process import Incarnation, NodeProcess
    from .servers.process import ServerProcess
    from .supervisor import Supervisor


class _PauseOrResume(NamedTuple):
    ticket: int
    stops: bool


class Actions:
    """Carries out the controller's actions on one host, and tracks those that have not finished yet."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._awaiting_death: dict[str, list[int]] = defaultdict(list)
        """By node, the tickets of kills and power cuts that wait for its process to be reaped."""
        self._awaiting_start: dict[str, list[int]] = defaultdict(list)
        """By node, the tickets of restarts that wait for it to be ready."""
        self._pause_queues: dict[str, deque[_PauseOrResume]] = defaultdict(deque)
        """Queued pauses and resumes. Each waits until the previous one is observed.

        Otherwise a SIGCONT could discard a pending SIGSTOP, which would never be observed.
        """
        self._paused: dict[str, list[int]] = {}
        """The processes of each paused node that were seen stopped."""
        self._early_ends: dict[int, str] = {}
        """For each action (by ticket) that ends a fault which had ended early, the reason why it had."""
        self._hostile: dict[str, HostileClient] = {}
        self.clocks = ClockReadings(supervisor.loop, self._complete)

    def begin(self, command: dict[str, Any]) -> None:  # noqa: C901  a case for each action
        """Begin an action that the controller has ordered. The reply `done` is sent now or later."""
        ticket = command["ticket"]
        node = self._supervisor.nodes.get(command.get("node", ""))
        done = partial(self._complete, ticket)
        server = cast("ServerProcess", node)  # the controller sends the actions that use it to servers only
        match command["action"]:
            case "Kill" if node:
                self._kill(ticket, node, "kill", None)
            case "PowerCut" if node:
                self._kill(ticket, node, "power-cut", command)
            case "Restart" if node:
                self._restart(ticket, node)
            case "Pause" | "Resume" if node:
                self._pause_or_resume(ticket, node, stopped=command["action"] == "Pause")
            case "SetClock" if node:
                self._set_clock(ticket, node, command["rate"], command["offset"])
            case "ChangeBuild":
                server.change_build(done, upgraded=command["upgraded"])
            case "Terminate":
                server.terminate(done, wait=command["wait"])
            case "RunCommand":
                server.run_fault(command, done)
            case "Execute":
                server.execute(command["command"], command["timeout"], done)
            case _:
                try:
                    outcome = self._act_on_node(node, command) if node else self._act_on_links(command)
                    done(dict(outcome or {}))
                except OSError as error:
                    done({}, str(error))

    def _act_on_node(self, node: NodeProcess, command: dict[str, Any]) -> Mapping[str, Any]:  # noqa: PLR0911  as above
        """Carry out one of the actions on a node that finish at once, and return its outcome."""
        devices = node.devices
        match command["action"]:
            # A trigger waits for an effect, such as a message or a disk call, and holds the node there until
            # "Release", so that a fault can strike at that very point.
            case "Arm":
                trigger = {name: command[name] for name in ("trigger", "effect", "where", "skip")}
                if is_disk_effect(command["effect"]):  # the disk keeps it, also while the node is down
                    devices.tell_disk("arm", **trigger)
                    return {"armed": devices.disk is not None}
                node.armed[command["trigger"]] = trigger
                return {"armed": node.tell({"arm": trigger})}
            case "Disarm":
                node.armed.pop(command["trigger"], None)
                devices.tell_disk("disarm", trigger=command["trigger"])
                return {"disarmed": node.tell({"disarm": command["trigger"]})}
            case "Release":
                devices.tell_disk("resume")
                return {"released": node.tell({"resume": True})}
            case "SetDisk":
                return devices.set_disk(**{name: command[name] for name in ("lose_syncs", "delay", "full")})
            case "SpoilDisk":
                return devices.spoil(command["how"], command["seed"], command["file"])
            case "FailCall":
                return devices.fail_call(command["error"])
            case "Harass":
                return self._harass(node, command["bodies"])
        raise ValueError(f"Unknown action {command}")

    def _act_on_links(self, command: dict[str, Any]) -> Mapping[str, Any] | None:
        match command["action"]:
            case "SetLinks":
                self._supervisor.links.lay(command["fault"], command["links"])
                return None
            case "ClearLinks":
                return self._supervisor.links.lift(command["fault"])
            case "LinkCounters":
                return self._supervisor.links.counts()
        raise ValueError(f"Unknown action {command}")

    def _complete(self, ticket: int, outcome: dict[str, Any], error: str | None = None) -> None:
        if ticket in self._early_ends:
            outcome = {**outcome, ENDED_EARLY: [self._early_ends.pop(ticket)]}
        self._supervisor.pipe.write({"done": {"ticket": ticket, "outcome": outcome, "error": error}})

    def _kill(self, ticket: int, node: NodeProcess, how: str, power_cut: dict[str, Any] | None) -> None:
        """Kill a node, and complete the action once the node's process is dead.

        For a power cut, `power_cut` is the controller's command. `died` then drops unsynced data as it says.
        """
        incarnation = node.incarnation
        if incarnation is None:
            node.is_due = False  # the fault holds it down, whatever its restart policy says
            lost = {} if power_cut is None else {"unsynced": 0, "kept": 0, "torn": False}
            self._complete(ticket, {"pid": node.last_pid, **lost})
            return
        self._awaiting_death[node.name].append(ticket)
        if incarnation.ending is None:
            incarnation.ending = how
            incarnation.cut = power_cut
            self.started(node.name, {}, f"{node.name} was killed while it started.")
        node.devices.tell_disk("freeze")  # a sync in progress must not finish
        node.signal(signal.SIGKILL)

    def died(self, node: NodeProcess, incarnation: Incarnation) -> None:
        """Update a node's disk after its process was reaped, and complete the actions that waited."""
        outcome: dict[str, Any] = {"pid": incarnation.pid, **node.evidence()}
        error = None
        try:
            outcome |= node.devices.settle(incarnation.cut)
            outcome |= node.save_folder(incarnation) if incarnation.ending in ("kill", "power-cut") else {}
        except (OSError, ValueError) as problem:
            error = f"The disk of {node.name} could not be updated after the node died: {problem}."
        for ticket in self._awaiting_death.pop(node.name, ()):
            self._complete(ticket, outcome, error)
        self._paused.pop(node.name, None)
        self.clocks.died(node)
        self.advance_pauses(node)
        if self._awaiting_start.get(node.name) and incarnation.ending in ("kill", "power-cut"):
            self._supervisor.start(node)  # the restart was requested before the old incarnation was reaped

    def _restart(self, ticket: int, node: NodeProcess) -> None:
        """Start a node unless it is up. If it is starting or being killed, only wait until it is up."""
        incarnation = node.incarnation
        if incarnation is not None and incarnation.ready is not None and incarnation.ending is None:
            self._complete(ticket, {"pid": incarnation.pid})
            return
        self._awaiting_start[node.name].append(ticket)
        if incarnation is None:
            self._supervisor.start(node)

    def started(self, node: str, outcome: dict[str, Any], error: str | None = None) -> None:
        """Report the `Restart` actions that waited for a node as done.

        `outcome` has the node's new `pid`, or none if the node did not come up.
        """
        for ticket in self._awaiting_start.pop(node, ()):
            self._complete(ticket, {"pid": None, **outcome}, error)

    def _pause_or_resume(self, ticket: int, node: NodeProcess, *, stopped: bool) -> None:
        if not stopped:
            self._check_still_paused(ticket, node)
        self._pause_queues[node.name].append(_PauseOrResume(ticket, stopped))
        if len(self._pause_queues[node.name]) == 1:
            self.advance_pauses(node)

    def _note_paused(self, node: NodeProcess, incarnation: Incarnation) -> None:
        """Remember which of a node's processes are stopped, to detect if something else resumes them."""
        self._paused.pop(node.name, None)
        if incarnation.stopped:
            tree = [incarnation.pid, *process_tree.descendants(incarnation.pid)]
            self._paused[node.name] = list(filter(process_tree.is_stopped, tree))

    def _check_still_paused(self, ticket: int, node: NodeProcess) -> None:
        """Before a resume, record that the fault ended early if something else has ended the pause."""
        paused = self._paused.pop(node.name, ())
        is_being_killed = node.incarnation is None or node.incarnation.ending is not None
        if not is_being_killed and any(map(process_tree.is_running, paused)):
            self._early_ends[ticket] = f"something else let {node.name} continue (SIGCONT)"

    def advance_pauses(self, node: NodeProcess) -> None:
        """Continue with a node's queued `Pause` and `Resume` actions, after its process has changed state.

        Each action whose state the process has reached is reported as done. Then the signal for the next
        action is sent.
        """
        waiting = self._pause_queues[node.name]
        while waiting:
            ticket, stopped = waiting[0]
            incarnation = node.incarnation
            if incarnation is None or incarnation.ending is not None:
                self._complete(ticket, {"pid": node.last_pid, "stopped": False})
            elif incarnation.stopped == stopped:
                self._note_paused(node, incarnation)
                self._complete(ticket, {"pid": incarnation.pid, "stopped": stopped, **node.evidence()})
            else:
                node.signal(signal.SIGSTOP if stopped else signal.SIGCONT)
                return
            waiting.popleft()

    def forward_disk_event(self, node: NodeProcess, event: dict[str, Any]) -> None:
        """Pass an event of a node's disk on to the controller."""
        if "points" in event:
            self._supervisor.pipe.write({"points": {"node": node.name, "seen": event["points"]}})
            return
        if node.incarnation is not None and event["triggered"]["effect"]:
            # The node is held in its recovery, and the fault can't strike before its restart is answered.
            self.started(node.name, {"pid": node.incarnation.pid, "held": True})
        self._supervisor.pipe.write({"triggered": {"node": node.name, **event["triggered"]}})

    def _set_clock(self, ticket: int, node: NodeProcess, rate: float, offset: float) -> None:
        if node.devices.clock is None:
            self._complete(ticket, {}, f"{node.name} uses the host's clock, which can't be set.")
            return
        node.devices.clock.set(rate, offset, self._supervisor.loop.clock())
        self.clocks.confirm(ticket, node, rate, offset)

    def _harass(self, node: NodeProcess, bodies: list[dict[str, Any]]) -> dict[str, int]:
        """Start or stop a hostile client on a node, and return the counts of the previous client."""
        former = self._hostile.pop(node.name, None)
        if former is not None:
            former.stop()
        if bodies:
            hostile = HostileClient(self._supervisor.loop, node, list(self._supervisor.nodes), bodies)
            self._hostile[node.name] = hostile
            hostile.go_on()
        return {"tried": former.tried if former else 0, "refused": len(former.refused) if former else 0}
