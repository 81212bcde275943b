"""The base class of workloads: the operations to run, and the model that checks their results.

A workload of one's own is a subclass in one file, given as `--workload ./mine.py:Class`:

    from splitbrain import generators as gen
    from splitbrain.workloads.base import Workload

    class Reads(Workload):
        name = "reads"
        summary = "one key, read over and over"
        model = "register"
        functions = ("read",)

        def generator(self, options, random):
            return gen.repeat({"f": "read", "key": "x"})

The generator should go on for ever; the run limits its time and its rate. Everything that it draws
comes from `random` when it is built, so that a seed repeats it. Values that are written should be
unique over the whole run: then a stale read shows which write it saw, crashed operations are
free to check, and checking is nearly linear.

A run uses a workload in this order. `settle` completes the options. `generator` supplies the operations
during the faults and the recovery, and `final_generator` those after it. Then `read_back` and `write_back`
give the operations that try each key once more. Last, the history is checked against `model` and
`checked_properties`.

A function is the name of an operation, such as "read". A note is a node's report of its own state. An
adapter is the class that connects an unmodified server to the harness.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, ClassVar

from splitbrain.systems.renamed import Renamed

from ..errors import UsageError
from ..generators import PENDING, Answer, Completion, Context, Event, Generator
from .mix import Mix

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping
    from random import Random

    from ..generators import Liftable

WITHOUT_SESSIONS = frozenset(
    {
        "read",
        "write",
        "cas",
        "get",
        "put",
        "append",
        "delete",
        "list",
        "add",
        "enqueue",
        "dequeue",
        "txn",
        "transfer",
    }
)
"""The operations of built-in models that leave no state, such as a lock, in a client's connection."""
LOCKING = frozenset({"acquire", "lock"})
"""The operations after which a client's connection may hold a lock, in a workload without a model."""


class Workload(ABC):
    """The base class of workloads, which say what operations the clients send and how those are checked.

    `generator` makes the operations. List the kinds of operation that it sends in `functions`. A run is
    UNKNOWN if one of those kinds was never tried during a fault, unless chance explains that. `options` has
    the names and the defaults of what users can change with `--workload-option`.
    """

    name: ClassVar[str]
    summary: ClassVar[str]
    model: ClassVar[str] = ""
    """The name of the model that checks the history. Without a model, linearizability is not checked."""
    initial: ClassVar[Any] = None
    """The initial value of each key, if it differs from the model's."""
    assume: ClassVar[str | None] = None
    """What the checker of transactions may assume about the order of each register's values.

    The choices are those of `check --assume`, and come from Jepsen's checker Elle. With "linearizable-keys"
    or "sequential-keys", each key by itself is taken to be linearizable or sequentially consistent. With
    "wfr-keys", a value that a transaction writes is taken to be newer than one that it has read before.
    """
    functions: ClassVar[tuple[str, ...]]
    other_functions: ClassVar[tuple[str, ...]] = ()
    """Operations that come only at the end or after certain replies. No sanity check requires them."""
    optional_functions: ClassVar[tuple[str, ...]] = ()
    """Operations that the workload sends only to an adapter that has a method for them."""
    checked_properties: ClassVar[tuple[str, ...]] = ()
    """The properties checked in every run. Without a `model` they replace linearizability."""
    promises = Renamed()
    usual_promises: ClassVar[tuple[str, ...]] = ()
    """Further properties to check by default, if the system claims only a level of consistency."""
    awaited_notes: ClassVar[tuple[str, ...]] = ()
    """The kinds of notes that `take_note` gets during a run."""
    options: ClassVar[Mapping[str, Any]] = {}
    wide_options: ClassVar[Mapping[str, Any]] = {}
    """Defaults that override `options` in runs that also send unusual operations (`mix.py`)."""
    cannot_show: ClassVar[str] = ""
    """The kinds of bugs that a user might expect this workload to find, but that it can't."""
    same_operations_as: ClassVar[str] = ""
    """The name of another workload that sends the same operations.

    A system that supports that workload can also be tested with this one.
    """
    slow_functions: ClassVar[tuple[str, ...]] = ()
    """Final operations whose work grows with the run, such as reading a whole set. They get more time."""
    longest_silence: ClassVar[float] = 30.0
    """Seconds for which the final operations may go on without a new result, before they are cut short."""
    most_operations: ClassVar[int] = 240
    """Roughly how many operations each run of a search has. Longer runs rarely find more bugs."""
    needs_every_answer: ClassVar[bool] = False
    """Whether the workload's model counts an error or a timeout as a violation in a run without faults."""
    run_mix: Mix = Mix()
    """Whether a built-in workload draws only its usual operations, or unusual ones too. A run sets it."""
    supported: Collection[str] = ()
    """Those of the `optional_functions` that the system has. A run sets it."""
    expects_refusals: bool = False
    """Whether some nodes will refuse the final operations, as followers may. The run sets it."""
    standbys: Collection[int] = ()
    """The client threads whose nodes refuse writes while other nodes accept them.

    A scenario in pytest sets this before the final operations.
    """
    catch_up_seconds: float = 0.0
    """How long `final_generator` may wait for replicas. A run sets it to the system's `recovery`."""
    outage_seconds: float = 12.0
    """How long `final_generator` should retry a failing operation. A run sets it by the system's claims."""
    delivery_seconds: float = 60.0
    """How long `final_generator` should wait for missing data. A run sets it by the system's claims."""

    @abstractmethod
    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return an endless generator of operations. `options` are the user's, completed by the defaults."""

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return the operations to send at the end, after all faults have healed; by default none."""
        return None

    @classmethod
    def has_final_operations(cls) -> bool:
        """Return whether the workload has operations for the end of a run, such as reading a whole set."""
        return cls.final_generator is not Workload.final_generator

    def until_ready(self, options: Mapping[str, Any]) -> Liftable:
        """Return operations that are repeated until the system serves again, or None if there are none.

        They are used with `--skip-idle`, which may skip the idle time between them.
        """
        return None

    def take_note(self, node: str, kind: str, fields: Mapping[str, Any]) -> None:  # noqa: B027  few need it
        """Receive a note of a kind in `awaited_notes`, so that generators can wait for what nodes do."""

    def take_completion(self, done: Completion) -> None:  # noqa: B027  as above
        """Receive the completion of an operation that a test sent itself, before `final_generator` runs."""

    def wait_at_least_until(self, time: int) -> None:  # noqa: B027  as above
        """Tell the workload that the system has until this time of the run to recover, with `--skip-idle`."""

    def may_reconnect(self) -> bool:
        """Return whether a run may close a client's connection between two of its operations.

        It does so after the faults and after a broken connection, unless `functions` has `acquire` or `lock`.
        Override this if a connection holds something else, or if those operations leave nothing in it.
        """
        if self.model:
            return WITHOUT_SESSIONS.issuperset(self.functions)
        return LOCKING.isdisjoint(self.functions)

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """Return the operation with which a run reads a key at its very end, or None for none."""
        f = {"register": "read", "cas-register": "read", "kv": "get"}.get(self.model)
        return {"f": f, "key": key} if f in self.functions else None

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> Mapping[str, Any] | None:
        """Return the operation that writes a key once more after `read_back`, or None.

        Only built-in workloads are asked. `number` is different in each call, and so makes the value unique.
        """
        if self.model in ("register", "cas-register") and "write" in self.functions:
            return {"f": "write", "key": key, "value": number}
        if self.model == "kv" and "put" in self.functions:
            return {"f": "put", "key": key, "value": f"v{number}"}
        return None

    def other_writes(self, number: int) -> Mapping[str, Any]:
        """Return further operations that change a key, as a mapping from each one's name to a value for it.

        The operation that `write_back` returns is not among them. Different values of `number` must give
        different values. By default there are none.
        """
        return {}

    @classmethod
    def name_among(cls, listed: Collection[str]) -> str:
        """Return the name by which an adapter refers to this workload, given the workloads that it `listed`.

        That is the workload's own name, unless the adapter doesn't list it and `same_operations_as` names
        another workload with the same operations.
        """
        return cls.name if cls.name in listed else cls.same_operations_as or cls.name

    def settle(self, options: Mapping[str, Any]) -> dict[str, Any]:
        """Return the user's workload options, with the default for each option that was left out.

        Raises:
            UsageError: there is no such option, or its value is of another type than the default.
        """
        for name, value in options.items():
            if name not in self.options:
                known = ", ".join(sorted(self.options)) or "none"
                raise UsageError(f"The workload {self.name} has no option {name!r}; it has: {known}.")
            wanted_type = type(self.options[name])
            fits = isinstance(value, (int, float)) if wanted_type is float else isinstance(value, wanted_type)
            if not fits or (isinstance(value, bool) and wanted_type is not bool):
                raise UsageError(
                    f"The option {name!r} of the workload {self.name} must be a value like "
                    f"{self.options[name]!r}, not {value!r}."
                )
        return {**self.options, **(self.wide_options if self.run_mix.is_wide else {}), **options}


class Operations(Generator):
    """A base class for a workload's generator whose operations may go to any free client thread.

    A subclass implements `next` to make an operation, and may override `after` to react to completions.
    """

    __slots__ = ()

    def op(self, context: Context) -> Answer:
        return self.next(context) if context.free else (PENDING, self)

    @abstractmethod
    def next(self, context: Context) -> Answer:
        """Return the next operation and generator, as `op` does. This is called only if a thread is free."""

    def update(self, context: Context, event: Event) -> Generator:
        return self.after(event) if isinstance(event, Completion) else self

    def after(self, done: Completion) -> Generator:
        """Return the generator to use after an operation has completed. By default it is unchanged."""
        return self


def at_least(options: Mapping[str, Any], **least: int) -> None:
    """Raise `UsageError` if an option is below its minimum."""
    for name, bound in least.items():
        if options[name] < bound:
            raise UsageError(
                f"The option {name!r} of a workload must be at least {bound}, not {options[name]}."
            )
