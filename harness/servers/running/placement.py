"""Stands in for the host agents when the nodes are already running, so no root or namespace is needed.

`Endpoints` takes the orders that a cluster would send to an agent, and carries out each on a thread of this
process. Before it changes anything, it writes to a record (`undo.py`) what will have to be undone.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Event, Lock, Thread
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...backends.parts import Placement
from ...errors import UsageError
from ..endpoints import scrubber
from .cleaning import remove_data
from .commands import BASELINE_SECONDS, ProbeBaseline, Shell, begin, end, failure_of
from .settings import commands_of, endpoints_of
from .undo import CLEAN

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ...plugins.registry import Shipment
    from .undo import UndoRecord

HERE = "localhost"
LOG = "commands.log"
POLL_INTERVAL = SECOND // 100
COMMANDS_OF_A_STEP = 4
"""How many commands may run one after another when a fault begins, for the time limit of that step.

They are the last probe before the faults, a probe, the fault's command and another probe.
"""


class Endpoints(Placement):
    """Carries out a run's fault commands against a running system, and undoes what is left at the end.

    The first of the `nodes` are the system's endpoints, in order. Any other node runs the `--load` command.
    `planned` names the faults of the run.
    """

    def __init__(self, nodes: Sequence[str], record: UndoRecord, planned: Collection[str]) -> None:
        super().__init__(dict.fromkeys(nodes, HERE))
        self.record = record
        self._keys: set[str] = set()
        self._lists_keys = True
        self._endpoints = dict(zip(nodes, endpoints_of(record.settings), strict=False))
        self._commands = {
            name: command for name, command in commands_of(record.settings).items() if name in planned
        }
        self._on: dict[str, tuple[str, str]] = {}
        """The fault's name and its node, for each injected fault that has yet to be ended."""
        self._baseline: ProbeBaseline | None = None
        self._folder = str(Path.cwd())
        self._was_refused = False
        self._threads: list[Thread] = []
        self._reports: SimpleQueue[dict[str, Any]] = SimpleQueue()
        self._is_closing = Event()
        self._saving = Lock()

    def enter(self) -> None:
        try:
            self.record.claim()
            self.record.save()
        except (OSError, RuntimeError, UsageError) as error:
            raise UsageError(
                f"The file that lists what this run has to undo can't be written: "
                f"{error.__cause__ or error}. Set XDG_STATE_HOME to a folder of yours."
            ) from error
        self.cluster.directory.mkdir(parents=True, exist_ok=True)
        longest = max((fault.timeout for fault in self._commands.values()), default=0.0)
        self.cluster.startup = max(self.cluster.startup, COMMANDS_OF_A_STEP * longest + BASELINE_SECONDS)

    def start_agents(self, shipment: Shipment) -> Mapping[str, Any]:
        del shipment
        self.agents[HERE] = self  # type: ignore[assignment]  # a cluster only writes to its agents
        return {}

    def address(self, host: str) -> str:
        return host

    def check(self, *, is_starting: bool) -> None:
        """Do nothing: there is no agent to lose."""

    def note_data(self) -> None:
        """Save in the undo record that the clients are about to create data."""
        with self._saving:
            self.record.note_keys(())
            self.record.has_data = True
            self.record.save()

    def note_key(self, key: str) -> None:
        """Note a key that a client is about to use, so that it can be removed by its name."""
        if key in self._keys:
            return
        self._keys.add(key)
        try:
            if self._lists_keys:
                self.record.note_keys([key])
        except OSError:  # a full disk
            self._lists_keys = False
            self.record.forget_keys()

    def note_refusal(self) -> None:
        """Note that the clients were not allowed to create data, so a refusal to remove it is expected."""
        self._was_refused = True

    # Orders.

    def write(self, message: Mapping[str, Any]) -> None:
        """Take an order that is meant for an agent: report the nodes as up, or run a command on a thread."""
        if "ping" in message:
            self.cluster.heard(HERE, {"pong": True})
            return
        if "open" in message:
            probes = {name: fault for name, fault in self._commands.items() if fault.probe is not None}
            self._baseline = ProbeBaseline(probes, self._shell(next(iter(self._endpoints))), self._is_closing)
            for node in self.homes:
                self.cluster.heard(HERE, {"started": {"node": node}})
                self.cluster.heard(HERE, {"up": {"node": node, "pid": 0, "client": 0}})
            return
        self._threads = [thread for thread in self._threads if thread.is_alive()]
        self._threads.append(Thread(target=self._carry_out, args=(message["do"],), daemon=True))
        self._threads[-1].start()

    def pump(self) -> int | None:
        is_busy = any(thread.is_alive() for thread in self._threads)
        try:
            while True:
                self.cluster.heard(HERE, {"done": self._reports.get_nowait()})
        except Empty:
            return self.cluster.clock() + POLL_INTERVAL if is_busy else None

    def _carry_out(self, order: Mapping[str, Any]) -> None:
        outcome: dict[str, Any] = {}
        error = None
        try:
            if order["action"] == "Execute":
                outcome = self._shell(order["node"]).run(
                    order["command"][-1], order["timeout"], self._is_closing
                )
            elif order["action"] != "RunCommand":
                error = (
                    "A running system has only the faults that you define with --begin, so it can't have "
                    f"{order['action']}."
                )
            elif order["step"] == "begin" and self.record.undo.keys() - self._on.keys():
                error = "The fault was not begun, because an earlier fault could not be ended."
            elif order["step"] == "begin":
                outcome = self._begin(order["fault"], order["name"], order["node"])
            else:
                outcome, error = self._end(order["fault"])
        except UsageError as failure:
            error = str(failure)
        self._reports.put({"ticket": order["ticket"], "outcome": outcome, "error": error})

    def _begin(self, fault: str, name: str, node: str) -> dict[str, Any]:
        assert self._baseline is not None
        commands = self._commands[name]
        is_steady = self._baseline.is_steady(name)
        with self._saving:
            if commands.end is not None:
                undo = {"command": commands.end, "timeout": commands.timeout, "folder": self._folder}
                self.record.undo[fault] = {**undo, "environment": self._variables(node)}
                self.record.save()
            self._on[fault] = name, node
        return begin(commands, self._shell(node), self._is_closing, is_steady=is_steady)

    def _end(self, fault: str) -> tuple[dict[str, Any], str | None]:
        """Return the outcome of the ending command, and a sentence if it failed."""
        if fault not in self._on:
            return {}, None
        name, node = self._on[fault]
        outcome = end(self._commands[name], self._shell(node))
        with self._saving:
            del self._on[fault]
            if outcome["code"] != 0:
                return outcome, f"{failure_of(str(self._commands[name].end), outcome)}."
            self.record.undo.pop(fault, None)
            with suppress(UsageError):  # at worst, the fault is ended twice
                self.record.save()
        return outcome, None

    def _variables(self, node: str) -> dict[str, str]:
        """Return the environment variables that tell a command its endpoint. `--load` gets the first one."""
        names = list(self._endpoints)
        node = node if node in names else names[0]
        endpoint = self._endpoints[node]
        return {
            "SPLITBRAIN_NODE": node,
            "SPLITBRAIN_NUMBER": str(names.index(node) + 1),
            "SPLITBRAIN_HOST": endpoint.host,
            "SPLITBRAIN_PORT": str(endpoint.port or self.cluster.launches[node]["port"]),
            "SPLITBRAIN_URL": endpoint.url,
            "SPLITBRAIN_GUEST": self.record.data_name,
        }

    def _shell(self, node: str) -> Shell:
        variables = self._variables(node)
        password = self._endpoints[variables["SPLITBRAIN_NODE"]].password
        scrub = scrubber(self._endpoints.values())
        return Shell(self._folder, variables, password, scrub, self.cluster.directory / LOG)

    # The end.

    def close(self) -> None:
        """End each fault that is still on, as after a second Ctrl-C or an error, and remove our data."""
        self._is_closing.set()
        self.agents.clear()
        try:
            for thread in (*self._threads, *(self._baseline.threads if self._baseline else ())):
                thread.join()
            for fault in list(self._on):
                self._end(fault)
            left = [*self.record.faults_left(), *(self._remove_data() if self.record.has_data else ())]
            self.left_behind = (*left, CLEAN) if self.record.has_data or self.record.undo else tuple(left)
        finally:
            self.record.release()

    def _remove_data(self) -> list[str]:
        """Remove the test's data from the running system, and return sentences on what is still there."""
        removal = remove_data(self.record, sorted(self._keys))
        left = [*self.record.data_left(), *removal.failures] if removal.failures else []
        self.record.was_found = removal.was_found
        # After a refusal, or without the means, `splitbrain clean` could do no better.
        is_hopeless = (self._was_refused and not removal.was_found) or not removal.is_possible
        self.record.has_data = bool(removal.failures) and not is_hopeless
        self.record.save()
        return [*left, *removal.kept]
