"""The actions of a sweep's trials on a running cluster: call an operation, wait, and inject a fault.

Each method runs the main loop until it is done, so that a trial reads from top to bottom. Every wait has a
bound, and returns at once when the run is cut short.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...backends.base import CLIENTS
from ...faults.actions import restart_allowance
from ...faults.nemesis import AddFault
from ...faults.occurrence import FaultRecord
from ...faults.plan import PlannedFault
from ...faults.trials import HOLDS, KILL, TrialCall
from ...servers.idle.waits import IdleTime

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...backends.process_cluster import ProcessCluster
    from ...runner.loop import EventLoop
    from .script import Ordered, OrderedOperations
    from .traffic import Stopped, Traffic

TURN_NS = SECOND // 100
"""The longest sleep of the event loop during trials, and so how late a fault may be injected.

An intercepted message doesn't wake the loop.
"""
DOWN_SECONDS = 0.05
KILL_SECONDS = 10.0
FIRST_WORD_SECONDS = 15.0
"""The longest wait for a worker's first request. A worker has no port, so that shows that it has started."""


class Stage:
    """The cluster and the clients on which trials run, with every message between the nodes intercepted.

    `faults` records each fault at a message. The nemesis records kills.
    """

    def __init__(
        self, loop: EventLoop, cluster: ProcessCluster, traffic: Traffic, script: OrderedOperations
    ) -> None:
        self.faults: list[FaultRecord] = []
        self.now = cluster.now
        self._loop = loop
        self._cluster = cluster
        self._traffic = traffic
        self._script = script
        self._idle = IdleTime(loop, cluster)
        self._kills = 0
        self._killed: dict[str, int] = {}
        """The nodes that have not been seen back, and when each was killed."""
        loop.longest_sleep = TURN_NS

    @property
    def is_cut_short(self) -> bool:
        return bool(self._loop.cut_short)

    @property
    def operation_seconds(self) -> float:
        """An upper bound on the seconds that an operation can take: twice the clients' timeout."""
        return 2 * self._loop.interpreter.timeout / SECOND

    def begin(self, call: TrialCall, thread: int) -> Ordered:
        """Begin an operation."""
        self._loop.interpreter.go_on(self._script)
        return self._script.order(call, thread)

    def finish(self, ordered: Ordered) -> str:
        """Wait for an operation, and return its outcome."""
        self.wait(lambda: ordered.done is not None, self.operation_seconds)
        return ordered.outcome

    def call(self, call: TrialCall, thread: int) -> str:
        """Carry an operation out, and return its outcome."""
        return self.finish(self.begin(call, thread))

    def wait(self, is_over: Callable[[], object], seconds: float) -> bool:
        """Run the cluster until `is_over` holds or `seconds` have passed, and return whether it holds.

        Meanwhile, any message that a fault is to drop is dropped.
        """
        deadline = self.now() + round(seconds * SECOND)
        while True:
            self._run_until(lambda: self._doomed() is not None or is_over(), deadline)
            doomed = self._doomed()
            if doomed is None:
                return bool(is_over())
            self._lose(doomed)

    def watch(self, is_over: Callable[[], object], seconds: float) -> bool:
        """Run the cluster until `is_over` holds or `seconds` have passed, and return whether it holds.

        Unlike with `wait`, a message that a fault is to drop is only held back, until the next call of
        `wait`.
        """
        self._run_until(is_over, self.now() + round(seconds * SECOND))
        return bool(is_over())

    def pause(self, seconds: float) -> None:
        self.wait(lambda: False, seconds)

    def stall(self, seconds: float, is_over: Callable[[], bool] = lambda: False) -> None:
        """Let `seconds` pass on the nodes' clocks. `--skip-idle` skips the time in which all nodes sleep."""
        until = self.now() + round(seconds * SECOND)

        def skip_a_little() -> bool:
            self._idle.stall(until)
            return is_over()

        self.wait(skip_a_little, seconds)
        self._idle.stop()

    def release(self, held: Stopped) -> None:
        """Let a held message go on."""
        self._traffic.release(held)
        self._record(held)

    def await_workers(self) -> None:
        """Wait until each node without a port, such as a worker, has sent its first request.

        Containers are not waited for, since many never send one.
        """
        workers = [
            node
            for node, launch in self._cluster.launches.items()
            if not launch.get("port") and "container" not in launch
        ]
        self.wait(lambda: all(map(self._traffic.has_spoken, workers)), FIRST_WORD_SECONDS)

    def await_restarts(self, pollers: set[str]) -> bool:
        """Wait until all killed nodes are up again, and return whether they are. No operation may be open.

        A node with a role in `pollers` sends requests by itself, and counts as up only once it does so again.
        """
        loop = self._loop
        launches = self._cluster.launches
        restarting = [node for node, launch in launches.items() if launch.get("restart") == "always"]
        if not self.wait(
            lambda: all(self._cluster.listening[node] for node in restarting), FIRST_WORD_SECONDS
        ):
            return False
        if not self._killed:
            return True

        def all_poll_again() -> bool:
            killed = [node for node in self._killed if launches[node]["role"] in pollers]
            return all(self._traffic.has_spoken(node, since=self._killed[node]) for node in killed)

        def are_all_up() -> bool:
            self._idle.during_fault()
            return loop.nemesis.status.is_done

        self.wait(all_poll_again, FIRST_WORD_SECONDS)
        self.wait(are_all_up, KILL_SECONDS + restart_allowance(self._cluster) / SECOND)
        self._idle.stop()
        if not loop.cut_short and any(launches[node].get("port") for node in self._killed):
            loop.act(loop.interpreter.reconnect())  # their connections to the old process are dead
        self._killed.clear()
        return loop.nemesis.status.is_done and all(
            kill.has_ended for kill in loop.nemesis.status.occurrences.values()
        )

    def _run_until(self, is_over: Callable[[], object], deadline: int) -> None:
        self._loop.phase("trials", lambda now: bool(is_over()) or now >= deadline, by=(deadline,))

    def _doomed(self) -> Stopped | None:
        stopped = self._traffic.stopped
        if stopped is None or stopped.fault.fault in HOLDS:
            return None
        return stopped

    def _lose(self, stopped: Stopped) -> None:
        if stopped.fault.fault == KILL:
            self._kill(stopped.message.node)
        else:
            self._record(stopped)
        self._traffic.drop(stopped)

    def _kill(self, node: str) -> None:
        """Kill a node, and wait until it is dead. The nemesis starts it again."""
        nemesis = self._loop.nemesis
        self._kills += 1
        now = self.now()
        kill = PlannedFault(f"{KILL}-{self._kills}", KILL, DOWN_SECONDS, now / SECOND, target=(node,))
        nemesis.deliver(AddFault(kill), now)
        self._run_until(
            lambda: nemesis.status.occurrences[kill.id].began is not None,
            self.now() + round(KILL_SECONDS * SECOND),
        )
        self._killed[node] = self.now()

    def _record(self, stopped: Stopped) -> None:
        fault = stopped.fault
        message = stopped.message
        now = self.now()
        began = message.sent
        if fault.strikes_reply and message.answered is not None:
            began = message.answered
        self.faults.append(
            FaultRecord(
                id=f"{fault.fault}-{len(self.faults) + 1}",
                fault=fault.fault,
                nodes=tuple({message.node} - {CLIENTS}),
                triggered=True,
                triggered_by={"node": message.node, "effect": str(fault.at)},
                began=began,
                ended=now,
                cleared=now,
                took_effect=True,
                has_ended=True,
            )
        )
