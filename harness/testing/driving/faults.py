"""Begins and ends the faults of a driven cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...backends.sim.chosen_messages import Rule
from ...errors import UsageError
from ...faults.occurrence import Phase
from ...faults.plan import Trigger
from ...plugins import registry
from ...support.durations import as_seconds
from ...support.typed_json import from_json
from ..operations import Names, as_json
from ..simulating import named
from .messages import Messages

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...faults.base import Fault
    from ...faults.occurrence import Occurrence


class Faults(Messages):
    """Any fault by its name, and short forms of the usual ones."""

    def begin(
        self,
        fault: str | type[Fault],
        target: Names | None = None,
        *,
        seconds: float | str | None = None,
        when: str | Mapping[str, Any] | None = None,
        **parameters: Any,
    ) -> Occurrence:
        """Begin any fault that `splitbrain faults` lists for the simulator, and return it for `end`.

        Args:
            fault: its name, or its class.
            target: nodes, or a target as in a plan, such as "leader" or "one of acceptor".
            seconds: how long it lasts; by default until `end` or `heal`.
            when: an effect right after which it begins, such as "send vote", or a trigger as in a plan. By
                default the target is watched for that effect, and the node that performs it is hit.
            **parameters: those of the fault, such as `shape="bridge"` for a partition.

        Raises:
            UsageError: there is no such fault, or it does not fit the cluster.
            NeverHappened: it could not begin, as when its target is the leader and there is none.
        """
        __tracebackhide__ = True
        (name,), lent = named("faults", [fault])
        self._lent.update(lent)
        aim = target if target is None or isinstance(target, str) else self._members(target)
        trigger = None
        if isinstance(when, str):
            if isinstance(aim, tuple) and len(aim) > 1:
                raise UsageError("With `when`, the target must be one node, or one role.")
            trigger = Trigger(when, node=aim[0] if isinstance(aim, tuple) else aim or "any")
            aim = "triggered"
        elif when is not None:
            trigger = from_json(Trigger, when, "`when`")
        lasts = None if seconds is None else as_seconds(seconds, "`seconds`")
        with registry.lending(self._lent):
            begun = self._run.begin_fault(
                name, aim, as_json(parameters, "parameters"), seconds=lasts, when=trigger
            )
        self._faults.append(begun)
        if trigger is None:
            what = f"the fault {name} to begin"
            self.run_until(lambda: begun.phase not in (Phase.WAITING, Phase.BEGINNING), what=what)
            if begun.began is None:
                raise self._failure(f"The fault {name} did not begin. {begun.error}")
        return begun

    def end(self, *ended: Occurrence | Rule) -> None:
        """End faults, and wait until they are undone. Or end rules of `hold`, `drop` or `duplicate`.

        Messages that are held stay so until `deliver`.
        """
        __tracebackhide__ = True
        rules = self._run.messages.rules
        rules[:] = [rule for rule in rules if rule not in ended]
        faults = [fault for fault in ended if not isinstance(fault, Rule)]
        for fault in faults:
            if fault.phase is Phase.ARMED:
                raise UsageError(
                    f"{fault.entry.id} still waits for its trigger, so it can't end. Wait for it with "
                    "`run_until(lambda: fault.began)`."
                )
        self._run.end_faults(faults)
        what = f"the end of {' and '.join(fault.entry.id for fault in faults)}"

        def is_undone(fault: Occurrence) -> bool:
            # A node comes back only with the last fault that stops it.
            is_kept_down = fault.fault.stops_nodes and bool(self._stops_of(fault.nodes))
            return fault.phase is not Phase.ENDING or is_kept_down

        self.run_until(lambda: all(map(is_undone, faults)), what=what)

    def heal(self) -> None:
        """End all faults that are on, which restarts nodes too, and all rules about messages.

        Messages that are held stay so until `deliver`.
        """
        __tracebackhide__ = True
        self.end(*self._faults_on(), *self._run.messages.rules)

    def isolate(self, *nodes: str) -> Occurrence:
        """Cut the links between these nodes and all others. Clients still reach both sides."""
        __tracebackhide__ = True
        return self.begin("partition", nodes)

    def kill(self, *nodes: str) -> Occurrence:
        """Kill nodes. They keep all that they wrote, and stay down until `restart`."""
        __tracebackhide__ = True
        return self._stop("kill", nodes)

    def power_cut(self, *nodes: str) -> Occurrence:
        """Cut the power of nodes. They lose a random part of their unsynced writes, and stay down."""
        __tracebackhide__ = True
        return self._stop("power-cut", nodes)

    def restart(self, *nodes: str) -> None:
        """Start nodes again, and wait until they are up. One that is running is killed first."""
        __tracebackhide__ = True
        names = set(self._members(nodes))
        if running := [node for node in self.up if node in names]:
            self.kill(*running)
        stops = self._stops_of(names)
        for fault in stops:
            # A fault ends as a whole, so those of its nodes that are to stay down need a new one.
            if staying_down := [node for node in fault.nodes if node not in names and node not in self.up]:
                self.kill(*staying_down)
        self.end(*stops)
        self.run_until(lambda: names.issubset(self.up), what=f"the start of {' and '.join(sorted(names))}")

    def _stop(self, fault: str, nodes: Sequence[str]) -> Occurrence:
        __tracebackhide__ = True
        if not nodes:
            raise UsageError(f"Name the nodes for the {fault}.")
        return self.begin(fault, nodes)

    def _stops_of(self, nodes: Iterable[str]) -> list[Occurrence]:
        """Return the faults that keep any of these nodes down or paused."""
        names = set(nodes)
        return [fault for fault in self._faults_on() if fault.fault.stops_nodes and names & set(fault.nodes)]
