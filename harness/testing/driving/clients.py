"""The methods of `Cluster` that send client operations and an administrator's requests.

`ClientMethods` is a base class of `Cluster`, which a test runs step by step. It inherits `run_until`, which
lets time pass, and `begin` and `end`, which control faults. `_run` is the run, and `_case` describes that
run. `arguments.py` validates the operations, and `samples.py` supplies examples of valid ones.

An administrator's request is carried out as the fault `Administration`, so that it is recorded in the run's
plan and can be replayed. While a server is removed from the cluster, the plan has an entry without actions (a
`Span`). It only tells the checks that the server was not a member in that time.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from splitbrain.checkers.models.workloads import GSet

from ...backends.capabilities import is_adapter
from ...errors import UsageError
from ...faults.interventions import Removal
from ...judging.rules.attempts import READS, was_served
from ...plugins import registry
from ...plugins.source_files import is_ours
from ...servers.adapter import Servers
from ...simulation.administration import Administration
from ...support.durations import as_seconds
from ...support.server_records import ADAPTERS_MISTAKE
from ...workloads.sets import SetWorkload
from ..arguments import OddValue, as_it_is_kept, check_operation, odd_value_behind, written_values
from ..failures import CallMisusedError
from ..idle_steps import Place
from ..operations import Load, Names, Operation, as_json, listed
from ..samples import sample_operations
from .faults import Faults

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

BUSY_CLIENTS = 4
REPEAT_SECONDS = 0.1
"""The seconds that `call` pauses before it sends a read again."""


class ClientMethods(Faults):
    """The methods of `Cluster` that send clients' operations and an administrator's requests.

    Operations are recorded in the history, and requests are not.
    """

    def invoke(self, f: str, key: Any = None, value: Any = None, *, at: Names | None = None) -> Operation:
        """Begin an operation, and leave it open.

        With `at`, the client asks only that node, and tries again until its timeout if it is refused. Given
        several nodes, it knows only those, and asks the first one first. Without `at`, it is the system's
        usual client, which goes from node to node. If an adapter's client stays with one node, it is given
        one that no fault has hit, the leader if possible.
        """
        __tracebackhide__ = True
        return self._invoke(f, key, value, at, must_succeed=False)

    def _invoke(self, f: str, key: Any, value: Any, at: Names | None, *, must_succeed: bool) -> Operation:
        __tracebackhide__ = True
        key = as_json(key, "key")
        value = as_it_is_kept(self._resolved, f, as_json(value, "value"))
        if odd := check_operation(self._case, self._resolved, f, key, value):
            self._odd_values.append(OddValue(Place.of_caller(), odd, key, written_values(f, value)))
        nodes = () if at is None else (self._node(at),) if isinstance(at, str) else self._members(at)
        if at is not None and not nodes:
            raise UsageError("`at` names no node; leave it out for a client that knows them all.")
        for node in nodes:
            if node not in self.served:
                raise UsageError(f"{node} takes no operations; clients ask {', '.join(self.served)}.")
        if at is None and must_succeed and self._adapter_finds_the_leader and self.system.leaders:
            self.leader(self.served)  # during an election, its client might try a dead node and give up
        if f == "final-read" and self._may_read_stale_sets:
            f = "read"
        run = self._run
        operation = Operation(run.invoke(f, key, value, nodes, must_succeed=must_succeed), run.history)
        if is_adapter(self.system):
            self._steps.watch(lambda: _why_not_tested(operation))
            if at is not None and set(nodes).isdisjoint(self.up):
                self._sent_to_dead_nodes[operation] = nodes, len(self._faults)
        return operation

    @property
    def _adapter_finds_the_leader(self) -> bool:
        return issubclass(self.system, Servers) and self.system.finds_the_leader()

    @property
    def _may_read_stale_sets(self) -> bool:
        """Whether a test's `final-read` of a set is sent as an ordinary read, which may be stale.

        The reads that are really final follow after the test's block. A system that claims to be linearizable
        has another model, and must answer a `final-read` with every element at any time.
        """
        workload = self._resolved.workload
        can_read = "read" in workload.functions or issubclass(self.system, Servers)
        is_set = issubclass(workload, SetWorkload) and type(self._resolved.model) is GSet
        return is_set and can_read and self._closes()

    def wait(self, operation: Operation) -> Operation:
        """Let time pass until an operation has ended in any way, and return it."""
        __tracebackhide__ = True
        within = self._case.operation_timeout + 1
        self.run_until(lambda: operation.outcome, within=within, what=f"the end of {operation}")
        if operation.outcome == "ok" and operation in self._sent_to_dead_nodes:
            self._refuse_if_never_up(operation)
        return operation

    def _refuse_if_never_up(self, operation: Operation) -> None:
        """Raise `UsageError` if an operation succeeded although the nodes that it was sent to stayed down.

        The adapter's client must then have asked another node than the test named in `at`.
        """
        __tracebackhide__ = True
        nodes, faults_before = self._sent_to_dead_nodes[operation]
        if set(nodes).isdisjoint(self.up) and len(self._faults) == faults_before:
            raise UsageError(
                f"{operation} succeeded although {' and '.join(nodes)} was down, so the adapter's client has "
                "asked another node. For `at`, give the adapter a method `connect_directly(node, timeout)`."
            )

    def call(self, f: str, key: Any = None, value: Any = None, *, at: Names | None = None) -> Any:
        """Send an operation as `invoke` does, wait for its answer, and return the result.

        A cas that did not swap returns False. An adapter's read that ends with an error does no harm, so it
        is sent again for as long as the system's `recovery`, or the operation's timeout if that is longer.

        Raises:
            NeverHappened: it did not succeed.
            UsageError: the test or the adapter has a mistake.
        """
        __tracebackhide__ = True
        patience = max(self._case.operation_timeout, self.system.recovery)
        repeats_until = self.now + patience if self._may_repeat(f, value) else 0
        operation = self._call_once(f, key, value, at)
        while operation.outcome == "info" and self.now < repeats_until and not _why_not_tested(operation):
            self.run(REPEAT_SECONDS)
            operation = self._call_once(f, key, value, at)
        if odd := odd_value_behind([operation.completion], self._odd_values):
            raise CallMisusedError(str(odd))
        if operation.outcome == "ok":
            return operation.value
        if ADAPTERS_MISTAKE in operation.completion and not self._has_succeeded(f):
            raise CallMisusedError(operation.error)
        if f == "cas" and is_adapter(self.system) and was_served("fail", operation.error):
            return False  # the server has decided against it
        place = f" at {' or '.join(listed(at))}" if at else ""
        failure = self._failure(f"{operation}{place} ended as {operation.outcome}: {operation.error}.")
        if self._odd_values and self._odd_values[-1].place == Place.of_caller():
            raise CallMisusedError(f"{self._odd_values[-1].sentence}\n{failure}")
        raise failure

    def _has_succeeded(self, f: str) -> bool:
        """Return whether a method of the adapter has worked, so that an error in it is the server's."""
        return any(line["type"] == "ok" and line["f"] == f for line in self._seen.own_lines)

    def _call_once(self, f: str, key: Any, value: Any, at: Names | None) -> Operation:
        __tracebackhide__ = True
        return self.wait(self._invoke(f, key, value, at, must_succeed=True))

    def _may_repeat(self, f: str, value: Any) -> bool:
        """Return whether `call` may retry an operation, which it may only for a read through an adapter.

        Operations of the lock workload are never retried, since a client that loses its connection also
        loses its lock.
        """
        workload = self._resolved.workload
        if not (is_adapter(self.system) and is_ours(workload)) or workload.name == "lock":
            return False
        if f == "txn" and isinstance(value, list | tuple):
            return all(isinstance(step, list | tuple) and list(step[:1]) == ["r"] for step in value)
        return f in READS or f == "final-read"

    def keep_busy(self, operations: Iterable[Mapping[str, Any]], *, clients: int = BUSY_CLIENTS) -> Load:
        """Start background clients that send `operations` while the test lets time pass.

        Each client begins the next operation when its last one has ended. An operation is given as the
        arguments of `invoke`, such as `{"f": "read", "key": "x"}`, and the iterable may be endless.

        Pass the result to `end` to stop the clients. Its attribute `operations` lists those begun so far.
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

        Return the node's answer, or None if there was none after `within` seconds. The request is not
        recorded in the history.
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
        """Record in the plan that an administrator's request has removed a server, or has added it again.

        The checks then don't require the server to catch up while it may be out of the cluster.
        """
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
        """Return operations of the workload on one key, each as the arguments of `invoke` or `call`."""
        with registry.lending(self._lent):
            return sample_operations(self._case, self._resolved)


def _why_not_tested(operation: Operation) -> str:
    """Return a warning if an operation has failed in the adapter's own code, or else ""."""
    if ADAPTERS_MISTAKE not in operation.completion:
        return ""
    return f"The outcome of {operation} says nothing about the server: {operation.error}"
