"""The methods of `Cluster` that begin and end faults.

`Faults` is a base class of `Cluster`, which a test runs step by step. It inherits `run_until`, which lets
time pass, and `_members`, which turns names of nodes and roles into nodes. `_run` is the run.

All methods go through `begin` and `end`. An `Occurrence` is one fault of the run. Its `Phase` is ARMED while
it waits for a trigger, then WAITING and BEGINNING, ON while it is active, and ENDING while it is undone.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from splitbrain.systems.system import node_classes

from ...backends.sim.chosen_messages import Rule
from ...errors import UsageError
from ...faults.interventions import EarlyTimeout, Forgery, NewDisk
from ...faults.kinds.partition import Partition
from ...faults.kinds.process import Blackout, PowerCut, StrictPowerCut
from ...faults.occurrence import Phase
from ...faults.plan import Trigger
from ...plugins import registry
from ...support.durations import as_seconds
from ...support.typed_json import from_json
from ..idle_steps import why_fault_never_came, why_fault_was_idle
from ..message_types import why_dropped
from ..operations import Load, Names, as_json
from ..simulating import named, require_findable
from .messages import Messages

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ...faults.base import Fault
    from ...faults.occurrence import Occurrence
    from ...faults.plan import Target

POWER_CUTS = (PowerCut.name, StrictPowerCut.name, Blackout.name)


class Faults(Messages):
    """The methods of `Cluster` that begin and end any fault by name, with short forms for the usual ones."""

    def begin(
        self,
        fault: str | type[Fault],
        target: Names | None = None,
        *,
        seconds: float | str | None = None,
        when: str | Mapping[str, Any] | None = None,
        **parameters: Any,
    ) -> Occurrence:
        """Begin any fault that `splitbrain faults` lists, or one of an adapter's, and return it for `end`.

        Args:
            fault: its name, or its class.
            target: nodes, or a target as in a plan, such as "leader" or "one of acceptor".
            seconds: how long it lasts; by default until `end` or `heal`.
            when: an effect right after which it begins, such as "send vote", or a trigger as in a plan. By
                default the target is watched for that effect, and the node that performs it is hit.
            **parameters: those of the fault, such as `shape="bridge"` for a partition. A power cut loses
                all that was not synced, unless it is given `keep` or `tear`.

        Raises:
            UsageError: there is no such fault, or it does not fit the cluster.
            NeverHappened: it could not begin, as when its target is the leader and there is none.
        """
        __tracebackhide__ = True
        down = frozenset(self.nodes).difference(self.up)
        begun = self._begin(fault, target, seconds, when, parameters)
        self._steps.watch(
            lambda: why_fault_was_idle(begun, down, self._node_records(), is_real=self._is_real)
        )
        self._awaited_faults.watch(lambda: why_fault_never_came(begun))
        return begun

    def _begin(
        self,
        fault: str | type[Fault],
        target: Names | None,
        seconds: float | str | None,
        when: str | Mapping[str, Any] | None,
        parameters: Mapping[str, Any],
    ) -> Occurrence:
        """Begin a fault as `begin` does, but without a warning if it turns out to do nothing."""
        __tracebackhide__ = True
        # A fault that is given as a class is lent to the registry, so that the plan can name it.
        (name,), lent = named("faults", [fault])
        if self._is_real:
            require_findable(lent.values())
        self._lent.update(lent)
        planned_target = target if target is None or isinstance(target, str) else self._members(target)
        trigger = None
        if isinstance(when, str):
            trigger = Trigger(when, node=_node_to_watch(planned_target))
            planned_target = "triggered"  # the fault hits whichever node fires the trigger
        elif when is not None:
            trigger = from_json(Trigger, when, "`when`")
        if trigger is not None and trigger.effect.startswith("send "):
            self._check_type(trigger.effect.removeprefix("send "))
        lasts = None if seconds is None else as_seconds(seconds, "`seconds`")
        if name in POWER_CUTS and not parameters.get("tear"):
            parameters = {"keep": 0, **parameters}
        with registry.lending(self._lent):
            begun = self._run.begin_fault(
                name, planned_target, as_json(parameters, "parameters"), seconds=lasts, when=trigger
            )
        self._faults.append(begun)
        if trigger is None:
            self._wait_until_on(begun, name)
        return begun

    def _wait_until_on(self, fault: Occurrence, name: str) -> None:
        """Let time pass until a fault is on. Raises `NeverHappened` if it could not begin."""
        __tracebackhide__ = True
        what = f"the fault {name} to begin"
        self.run_until(lambda: fault.phase not in (Phase.WAITING, Phase.BEGINNING), what=what)
        if fault.began is None:
            raise self._failure(f"The fault {name} did not begin. {fault.error}")

    def end(self, *ended: Occurrence | Rule | Load) -> None:
        """End the given faults, message rules or `keep_busy` clients, and wait until the faults are undone.

        Messages that a rule has held back stay held until `deliver`.
        """
        __tracebackhide__ = True
        rules = self._rules
        rules[:] = [rule for rule in rules if rule not in ended]
        self._loads = [load for load in self._loads if load not in ended]
        faults = [fault for fault in ended if not isinstance(fault, Rule | Load)]
        for fault in faults:
            if fault.phase is Phase.ARMED:
                raise UsageError(
                    f"{fault.entry.id} still waits for its trigger, so it can't end. Wait for it with "
                    "`run_until(lambda: fault.began)`."
                )
        # Each rule has an entry in the plan, its span, which tells the judge that it is on.
        self._end_spans(rule for rule in ended if isinstance(rule, Rule))
        self._run.end_faults(faults)
        what = f"the end of {' and '.join(fault.entry.id for fault in faults)}"

        def is_undone(fault: Occurrence) -> bool:
            # A node comes back only with the last fault that stops it.
            is_kept_down = fault.fault.stops_nodes and bool(self._faults_stopping(fault.nodes))
            return fault.phase is not Phase.ENDING or is_kept_down

        self.run_until(lambda: all(map(is_undone, faults)), what=what)

    def heal(self) -> None:
        """End all active faults, and all rules made by `hold`, `drop` and `duplicate`.

        Nodes that a fault has stopped are restarted. Messages that were held back stay held until `deliver`.
        """
        __tracebackhide__ = True
        self.end(*self._faults_on(), *self._rules)

    def isolate(self, *nodes: str) -> Occurrence:
        """Cut the links between these nodes and all others. Clients still reach both sides."""
        __tracebackhide__ = True
        return self.begin("partition", nodes)

    def isolate_only(self, *nodes: str) -> Occurrence:
        """Isolate these nodes in place of all earlier partitions, which end once the new one is on."""
        __tracebackhide__ = True
        earlier = self._partitions()
        begun = self.isolate(*nodes)
        self.end(*earlier)
        return begun

    def reconnect(self) -> None:
        """End all partitions. Other faults and the rules about messages stay."""
        __tracebackhide__ = True
        self.end(*self._partitions())

    def kill(self, *nodes: str) -> Occurrence:
        """Kill nodes. They keep all that they wrote, and stay down until `restart`."""
        __tracebackhide__ = True
        return self._stop("kill", nodes)

    def power_cut(self, *nodes: str, keep: int | None = 0) -> Occurrence:
        """Cut the power of nodes, which stay down. Each loses all that it has not synced.

        In simulation, the first `keep` unsynced writes survive. With `keep=None` a random part survives, and
        a write may be torn.
        """
        __tracebackhide__ = True
        if keep:
            self._simulation("Choosing the writes to `keep`")
        return self._stop("power-cut", nodes, keep=keep)

    def replace_disk(self, *nodes: str) -> None:
        """Restart nodes with empty disks, as new machines that have the old names.

        Remove them from the cluster first with `administer`, and add them again afterwards. For a disk that
        is lost by accident, begin the fault "wiped-disk".
        """
        __tracebackhide__ = True
        self._simulation("`replace_disk`")
        self._stop(NewDisk.name, nodes)
        self.restart(*nodes)

    def restart(self, *nodes: str) -> None:
        """Start nodes again, and wait until they are up. One that is running is killed first."""
        __tracebackhide__ = True
        names = set(self._members(nodes))
        if running := [node for node in self.up if node in names]:
            self.kill(*running)
        stops = self._faults_stopping(names)
        for fault in stops:
            # A fault ends as a whole, so those of its nodes that are to stay down need a new one.
            if staying_down := [node for node in fault.nodes if node not in names and node not in self.up]:
                self._begin("kill", staying_down, None, None, {})
        self.end(*stops)
        self.run_until(lambda: names.issubset(self.up), what=f"the start of {' and '.join(sorted(names))}")

    def time_out(self, node: str, timer: str) -> None:
        """Make one of a node's timers fire now, such as its election timeout.

        `timer` is a name that `timers` lists. If you leave out the timer's arguments, the timer of that name
        that is due first is chosen.

        The node's clock jumps to the time of that timer, while its other timers still fire when they would
        have. A protocol that relies on clocks, as for a lease, need not survive that.

        Raises:
            UsageError: the node does not run, or has no such timer.
        """
        __tracebackhide__ = True
        world = self._simulation("`time_out`").world
        timers = self.timers(node)
        if not world.processes.hosts[self._node(node)].running:
            raise UsageError(f"{node} is down or paused, so none of its timers can run out.")
        # A timer is listed as its name, followed by a space and its arguments if it has any.
        matching = [name for name in timers if timer in (name, name.partition(" ")[0])]
        if not matching:
            raise UsageError(
                f"{node} has not set a timer {timer!r}; it has set {', '.join(timers) or 'none'}."
            )
        chosen = timer if timer in timers else matching[0]
        self.end(self.begin(EarlyTimeout.name, [node], timer=chosen))

    def forge(self, body: Mapping[str, Any], *, source: str, dest: str) -> None:
        """Send a message in the name of a node, which knows nothing of it. It travels like any other.

        The run is judged as usual, so a message that no node would send can make a correct system fail.
        """
        __tracebackhide__ = True
        self._simulation("`forge`")
        if not _is_message(body):
            raise UsageError(f"A message is a dict with a `type`, and not {body!r}.")
        if self._uses_sockets:
            raise UsageError("These nodes use sockets, whose messages can't be forged.")
        self._check_type(body["type"])
        receiver = self._node(dest)
        role = next(member.role for member in self._resolved.members(self._case) if member.name == receiver)
        sent = as_json(body, "message")
        if why := why_dropped(node_classes(self.system, self._case.bugs)[role], sent):
            raise UsageError(f"{receiver} would drop that message, because {why}; `sent()` shows real ones.")
        self.end(self.begin(Forgery.name, self._node(source), dest=receiver, body=sent))

    def _partitions(self) -> list[Occurrence]:
        return [fault for fault in self._faults_on() if isinstance(fault.fault, Partition)]

    def _stop(self, fault: str, nodes: Sequence[str], **parameters: Any) -> Occurrence:
        __tracebackhide__ = True
        if not nodes:
            raise UsageError(f"Name the nodes for the {fault}.")
        return self.begin(fault, nodes, **parameters)

    def _faults_stopping(self, nodes: Iterable[str]) -> list[Occurrence]:
        """Return the faults that keep any of these nodes down or paused."""
        names = set(nodes)
        return [fault for fault in self._faults_on() if fault.fault.stops_nodes and names & set(fault.nodes)]


def _node_to_watch(target: Target) -> str:
    """Return the node or role to watch for a fault's trigger, given the `target` passed to `begin`.

    Without a target this is "any". Raises `UsageError` if the target has several nodes.
    """
    __tracebackhide__ = True
    if not isinstance(target, tuple):
        return target or "any"
    if len(target) > 1:
        raise UsageError("With `when`, the target must be one node, or one role.")
    return target[0]


def _is_message(body: object) -> bool:
    return isinstance(body, Mapping) and isinstance(body.get("type"), str)
