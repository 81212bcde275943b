"""Sends the operations of clients, and the requests of an administrator, to a driven cluster.

A *driven cluster* is a cluster that a test runs step by step, through `Cluster`. This class is one layer
of it. From the layers below it uses `run_until`, which lets simulated time pass, and `begin` and `end` of
faults. `_run` is its run, and `_case` its description.

An administrator's request is carried out as a fault, `Administration`, so that it is in the run's plan and
replays. A *span* is an entry of the plan without actions, which only tells the judge that something is going
on.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec import UNSET
from msgspec.structs import replace

from ...backends.capabilities import SIM, check_simulable, is_adapter
from ...errors import UsageError, meant
from ...faults.interventions import Removal
from ...plugins import registry
from ...simulation.administration import Administration
from ...simulation.driven_run import sample_operations
from ...support.durations import as_seconds
from ...workloads.background_jobs import BackgroundJobs
from ..operations import Load, Names, Operation, as_json, listed
from .faults import Faults

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

BUSY_CLIENTS = 4


class Clients(Faults):
    """Operations, which are recorded in the history, and requests, which are not."""

    def invoke(self, f: str, key: Any = None, value: Any = None, *, at: Names | None = None) -> Operation:
        """Begin an operation, and leave it open.

        With `at`, the client asks only that node, and tries again until its timeout if it is refused. Given
        several nodes, it knows only those, and asks the first one first. Without `at`, it is the system's
        usual client, which goes from node to node. An adapter's client stays with one node, so it is given
        one that no fault has hit, the leader if possible.
        """
        __tracebackhide__ = True
        return self._invoke(f, key, value, at, must_succeed=False)

    def _invoke(self, f: str, key: Any, value: Any, at: Names | None, *, must_succeed: bool) -> Operation:
        __tracebackhide__ = True
        workload = self._resolved.workload
        known = (*workload.functions, *workload.other_functions, *workload.optional_functions)
        if f not in known:
            raise UsageError(
                f"The workload {workload.name} has no operation {f!r}{meant(str(f), known)}; it has "
                f"{', '.join(known)}. The cluster's `workload` can be {', '.join(self.system.workloads)}."
            )
        if issubclass(workload, BackgroundJobs) and not (key is None and isinstance(value, str)):
            raise UsageError(f'A job has a name and no key, as in call("{f}", value="job-1").')
        nodes = () if at is None else (self._node(at),) if isinstance(at, str) else self._members(at)
        if at is not None and not nodes:
            raise UsageError("`at` names no node; leave it out for a client that knows them all.")
        for node in nodes:
            if node not in self.served:
                raise UsageError(f"{node} takes no operations; clients ask {', '.join(self.served)}.")
        run = self._run
        line = run.invoke(f, as_json(key, "key"), as_json(value, "value"), nodes, must_succeed=must_succeed)
        return Operation(line, run.history)

    def wait(self, operation: Operation) -> Operation:
        """Let time pass until an operation has ended in any way, and return it."""
        __tracebackhide__ = True
        within = self._case.operation_timeout + 1
        self.run_until(lambda: operation.outcome, within=within, what=f"the end of {operation}")
        return operation

    def call(self, f: str, key: Any = None, value: Any = None, *, at: Names | None = None) -> Any:
        """Send an operation as `invoke` does, wait for its answer, and return the result.

        Raises:
            NeverHappened: it did not succeed.
        """
        __tracebackhide__ = True
        operation = self.wait(self._invoke(f, key, value, at, must_succeed=True))
        if operation.outcome != "ok":
            place = f" at {' or '.join(listed(at))}" if at else ""
            raise self._failure(f"{operation}{place} ended as {operation.outcome}: {operation.error}.")
        return operation.value

    def keep_busy(self, operations: Iterable[Mapping[str, Any]], *, clients: int = BUSY_CLIENTS) -> Load:
        """Let some clients send operations whenever time passes, each client one after another.

        An operation is given as the arguments of `invoke`, such as `{"f": "read", "key": "x"}`, and there
        may be no end to them. Return the load, for `end`. Its `operations` are those that were begun.
        """
        __tracebackhide__ = True
        free = len(self._run.free_threads(None))
        if not 0 < clients <= free:
            raise UsageError(f"`clients` must be from 1 to {free}, as many as are idle, and not {clients!r}.")
        load = Load(self.invoke, operations, clients)
        self._loads.append(load)
        self._steps.watch(lambda: "" if load.operations else "The busy clients sent no operation.")
        return load

    def administer(
        self, request: Mapping[str, Any], *, at: str, within: float | str = 1.0
    ) -> Mapping[str, Any] | None:
        """Send a node an administrator's request, such as `{"type": "remove_server", "server": "n3"}`.

        Return its answer, or None if none came `within` so many seconds. It is no part of the history.
        """
        __tracebackhide__ = True
        if is_adapter(self.system):
            raise UsageError(
                "A server takes no requests in splitbrain's own protocol. Give its adapter a `@maintenance` "
                "method and `begin` that, or connect to the server's `address`."
            )
        seconds = as_seconds(within, "`within`")
        asked = self.begin(
            Administration.name, self._node(at), seconds=seconds, request=request, within=seconds
        )
        self.end(asked)
        answer: Mapping[str, Any] | None = asked.observations[0].outcome.get("answer")
        self._follow_membership(request, answer)
        return answer

    def _follow_membership(self, request: Mapping[str, Any], answer: Mapping[str, Any] | None) -> None:
        """Tell the judge while a server may be outside the cluster, where it need not catch up."""
        server = request.get("server")
        if not self.system.membership or server not in self.nodes:
            return
        answered = None if answer is None else answer.get("type")
        # A removal without an answer may have taken effect too.
        if request.get("type") == "remove_server" and answered != "error" and server not in self._spans:
            self._begin_span(server, Removal, (server,))
        elif answered == "add_server_ok":
            self._end_spans([server])

    def sample_operations(self) -> list[dict[str, Any]]:
        """Return operations of the workload on one key, each as the arguments of `invoke`."""
        check_simulable(self.system, "`splitbrain run` writes the workload's operations to history.jsonl.")
        with registry.lending(self._lent):
            return sample_operations(replace(self._case, on=SIM, hosts=(), scenario=UNSET), self._resolved)
