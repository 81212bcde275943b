"""Host maintenance outside runs: checking that hosts are usable, and cleaning up leftovers."""

from __future__ import annotations

import selectors
import tempfile
import time
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from ...agent.examine import reach
from ...agent.time_limits import VARIABLE, stretched
from .clocks import Answer, read_answer
from .failures import HostFailure, check_setup_factor
from .logins import Logins
from .remote import Host, HostIdentities
from .ssh import find
from .supplier import Supplier
from .supplies import Supplies

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from .inventory import NamedHost

KEEP_ALIVE_SECONDS = 10.0
CLOCK_READINGS = 5
"""Clock readings per host. The one with the shortest round trip is used."""


@dataclass
class Report:
    """The result for one host: its agent's report, or the reason why it is unusable."""

    told: Mapping[str, Any] = field(default_factory=dict)
    clock: Answer | None = None
    failure: HostFailure | None = None


class PlannedTest(NamedTuple):
    """What a run would need of the hosts, so that they can be checked without running it.

    `supplies` are the files and packages, `homes` has each node's host, and `needs` has the capabilities that
    the faults require.
    """

    supplies: Supplies
    homes: Mapping[str, str]
    needs: Collection[str]


def visit(
    wanted: Sequence[NamedHost], task: Callable[[Sequence[Host]], Mapping[str, Report]]
) -> dict[str, Report]:
    """Run a task, `check` or `clean`, on the hosts that can be tried; return a report for every host."""
    found, unknown = find(wanted)
    reports = {**{name: Report(failure=failure) for name, failure in unknown.items()}, **task(found)}
    return {each.name: reports[each.name] for each in wanted}


class AdminTask:
    """Runs agents in a mode other than `serve` on several hosts until it is closed."""

    def __init__(self, hosts: Sequence[Host], mode: str, patience: float) -> None:
        check_setup_factor()
        self.hosts = {host.name: host for host in hosts}
        self.said: dict[str, dict[str, Any]] = {name: {} for name in self.hosts}
        self.clocks: dict[str, list[Answer]] = {name: [] for name in self.hosts}
        self._patience = patience
        self._renewed = time.monotonic()
        self._folder = tempfile.TemporaryDirectory()
        self._selector = selectors.DefaultSelector()
        self.logins = Logins(
            hosts,
            run=f"{mode}-{time.time_ns():x}",
            mode=mode,
            source=None,
            folder=Path(self._folder.name),
            selector=self._selector,
            clock=time.monotonic_ns,
            patience=patience,
            first=lambda host: {mode: {"ports": host.ports}},
            heard=self._heard,
            ended=lambda _host: None,
            wants_sudo=mode == "examine",
        )

    def log_in(self) -> Mapping[str, HostFailure]:
        """Wait for all logins, and return why some failed."""
        while self.logins.advance():
            self.turn()
        return self.logins.failures

    def close(self) -> None:
        self.logins.close()
        self._selector.close()
        self._folder.cleanup()

    def _heard(self, host: str, message: dict[str, Any]) -> None:
        if "alive" in message:
            now = time.monotonic_ns()
            self.clocks[host].append(read_answer(**message["alive"], received=now, wall_now=time.time_ns()))
        else:
            self.said[host].update(message)

    def has_said(self, answer: str, host: str) -> bool:
        return answer in self.said[host]

    def turn(self) -> None:
        for key, mask in self._selector.select(0.1):
            key.data(mask)

    def turn_and_renew(self) -> None:
        """Handle the hosts' messages, and renew the agents' leases so that they wait for slower hosts."""
        self.turn()
        if time.monotonic() > self._renewed + KEEP_ALIVE_SECONDS:
            self._renewed = time.monotonic()
            for remote in self.logins.remotes.values():
                remote.pipe.write({"lease": {"sent": time.monotonic_ns()}})

    def ask(self, questions: Mapping[str, dict[str, Any]], answered: Callable[[str], bool]) -> None:
        """Send requests to hosts, and wait until each has answered or timed out."""
        for name, question in questions.items():
            self.logins.remotes[name].pipe.write(question)
        deadline = time.monotonic() + stretched(self._patience)
        while time.monotonic() < deadline and not all(map(answered, questions)):
            self.turn()


def clean(hosts: Sequence[Host], patience: float) -> Mapping[str, Report]:
    """Remove the leftovers of earlier runs from all hosts. Each step may take `patience` seconds."""
    with closing(AdminTask(hosts, "clean", patience)) as task:
        failures = task.log_in()
        return {
            name: Report(answers.get("cleaned", {}), failure=failures.get(name))
            for name, answers in task.said.items()
        }


def check(hosts: Sequence[Host], patience: float, test: PlannedTest | None = None) -> Mapping[str, Report]:
    """Check all hosts and their connectivity in parallel. Each step may take `patience` seconds.

    With a `test`, its supplies are put on the hosts as for a run, and a host that lacks some fails.
    """
    supplies, homes, needs = test or PlannedTest(Supplies(), {}, ())
    supplier = Supplier(supplies, homes, needs, tries_clocks=True)
    with closing(AdminTask(hosts, "examine", patience)) as task:
        failures = task.log_in()
        usable = [name for name in task.hosts if name not in failures]
        for count in range(1, CLOCK_READINGS + 1):
            questions = {name: {"lease": {"sent": time.monotonic_ns()}} for name in usable}
            task.ask(questions, lambda name, count=count: len(task.clocks[name]) == count)  # type: ignore[misc]
        lacks = supplier.look(task.logins.remotes, task.turn_and_renew)
        supplier.upload()
        failures = task.logins.failures
        usable = [name for name in task.hosts if name not in failures]
        unreached = _connect(task, usable, supplier)
        met = HostIdentities()
        reports = {name: Report(failure=failure) for name, failure in failures.items()}
        for name in usable:
            examined = task.said[name]["examined"] | task.said[name].get("finished", {})
            clock = min(task.clocks[name], key=lambda answer: answer.margin, default=None)
            failure = _failure(task.hosts[name], examined, met, unreached.get(name, {}))
            if name in lacks:
                examined["packages"] = lacks[name].packages
                failure = failure or lacks[name].failure()
            reports[name] = Report(examined, clock, failure)
        return {name: reports[name] for name in task.hosts}


def _connect(task: AdminTask, usable: Sequence[str], supplier: Supplier) -> Mapping[str, Mapping[str, str]]:
    """Have the hosts test their connections to each other, and which faults they can inject.

    Return, for each host, the machines that can't connect to it, each with the reason.
    """
    places = {name: (task.hosts[name].address, task.said[name]["examined"]["port"]) for name in usable}
    places = {name: place for name, place in places.items() if place[1] is not None}
    task.ask(
        {name: {"reach": {"name": name, "places": places}} for name in places},
        partial(task.has_said, "reached"),
    )
    probes = {
        name: {"finish": {"name": name, "places": places, "clock_files": supplier.site(name)["clock_files"]}}
        for name in places
    }
    task.ask(probes, partial(task.has_said, "finished"))
    found = {"this machine": reach(places), **{name: task.said[name].get("reached", {}) for name in usable}}
    return {
        host: {name: why for name, reached in found.items() if (why := reached.get(host)) is not None}
        for host in places
    }


def _failure(
    host: Host, examined: Mapping[str, Any], met: HostIdentities, unreached: Mapping[str, str]
) -> HostFailure | None:
    """Return the reason, if any, why a host is unusable although the login succeeded."""
    if failure := met.meet(host, examined["identity"]):
        return failure
    first, last = host.ports
    if examined["port"] is None:
        why = f"no port is free between {first} and {last}"
        return HostFailure("ports", why, "Choose another range with ports=FIRST-LAST.")
    if unreached:
        why = " and ".join(f"{name} can't connect ({reason})" for name, reason in unreached.items())
        return HostFailure(
            "ports",
            f"{host.address} port {examined['port']}: {why}",
            f"Open ports {first} to {last} on the host, or choose others (address=IP ports=FIRST-LAST).",
        )
    if "faults" not in examined:
        advice = f"If the host is only slow, set {VARIABLE}."
        return HostFailure("faults", "their test did not end in time", advice, passing=True)
    return None
