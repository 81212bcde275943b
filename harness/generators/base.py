"""The generator protocol: an immutable value that decides which operation to invoke next.

A generator has two methods. `op(context)` returns an answer and the generator to use from then on:

- an `Invocation`: do this now, in that process;
- a `Pending`: nothing now; ask again after the next event, or at `until` if that comes first;
- `None`: exhausted for good.

`update(context, event)` reports that an operation was invoked or completed, and returns the updated
generator. Both are pure: the same value in the same context gives the same answer. Time, threads and the
choice among them come with the context. Any further randomness is a stream inside the value
(`splitbrain.support.random_streams`).

A thread is a client with at most one open operation. It appears in the history as a process, and gets a
new process number after an operation with an unknown outcome. Of 5 threads, thread 2 is process 2, 7, 12, ...

Plain values are generators too (`lift`): a dict is one operation, a list is its members in order, a function
of the context is called for a new generator until it returns None, and None is the exhausted generator.

The vocabulary is Jepsen's (`jepsen.generator`), with two differences. An operation never lies in the future:
a generator that waits for the clock is pending until an instant, so a driver can sleep exactly as long as
needed and never polls. And sets of threads are bit masks, so narrowing a context costs one `and`.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, TypeAlias

from ..errors import UsageError


class GeneratorError(UsageError):
    """A generator is ill-formed or can never make progress."""


class Invocation(NamedTuple):
    """An operation to begin: `time` is nanoseconds since the run began."""

    f: str
    key: Any
    value: Any
    process: int
    time: int


class Completion(NamedTuple):
    """How an operation ended: `type` is "ok", "fail" or "info"; `fields` as in the history line."""

    invocation: Invocation
    type: str
    value: Any
    time: int
    error: Any = None
    fields: Mapping[str, Any] = {}

    @property
    def process(self) -> int:
        """The process that invoked the operation."""
        return self.invocation.process


Event: TypeAlias = Invocation | Completion


class Pending(NamedTuple):
    """A generator's answer if it has no operation yet.

    It is asked again at the time `until`, in nanoseconds. If that is None, it is asked again when an
    operation begins or ends.
    """

    until: int | None = None


PENDING = Pending()
"""A generator's answer if it wants to be asked again when an operation begins or ends."""


class Context(NamedTuple):
    """What a generator is told about the run when it is asked for an operation.

    `threads` are the client threads that this generator may use, and `free` are those of them that are not
    waiting for an answer. Both are bit masks, in which bit i stands for thread i. `processes[i]` is the
    process number under which thread i appears in the history.

    `draw` is a random 64-bit number, which is new in every call. If your function needs randomness, seed
    `random.Random` with it.

    `wanted` names a kind of operation, one of the workload's `functions`, of which the run has had none since
    a fault began or ended. A generator that is free to choose should send that kind.
    """

    time: int
    free: int
    threads: int
    processes: tuple[int, ...]
    draw: int = 0
    wanted: str | None = None

    @classmethod
    def start(cls, concurrency: int, draw: int = 0) -> Context:
        """Return the context at time 0 in which all of `concurrency` threads are free."""
        everyone = (1 << concurrency) - 1
        return cls(0, everyone, everyone, tuple(range(concurrency)), draw)

    def free_thread(self) -> int:
        """Return a free client thread, chosen by the random number `draw`. At least one must be free."""
        free = self.free
        has_several = free & (free - 1)  # which clears the lowest bit
        if not has_several:
            return free.bit_length() - 1
        # Take the first free thread from a random one on, and wrap around. `x & -x` is the lowest bit of x.
        start = self.draw % len(self.processes)
        from_start = free >> start
        if from_start:
            return start + (from_start & -from_start).bit_length() - 1
        return (free & -free).bit_length() - 1

    def free_threads(self) -> list[int]:
        """Return all free client threads in cyclic order, starting at one chosen by the random `draw`."""
        count = len(self.processes)
        start = self.draw % count
        in_turn = (*range(start, count), *range(start))
        return [thread for thread in in_turn if self.free >> thread & 1]

    def invocation(self, f: str, key: Any = None, value: Any = None) -> Invocation:
        """Return an operation that begins now, on one of the free threads. At least one must be free."""
        return Invocation(f, key, value, self.processes[self.free_thread()], self.time)

    def thread_of(self, process: int) -> int:
        """Return the client thread that has, or once had, this process number."""
        return process % len(self.processes)

    def only(self, mask: int) -> Context:
        """Return this context narrowed to the threads in `mask`."""
        threads = self.threads & mask
        if threads == self.threads:
            return self
        return Context(self.time, self.free & mask, threads, self.processes, self.draw, self.wanted)


class Generator(ABC):
    """An immutable source of operations. Subclasses are frozen and hold only values."""

    __slots__ = ()

    @abstractmethod
    def op(self, context: Context) -> Answer:
        """Return an `Invocation`, a `Pending` or None (exhausted), and the generator to use from then on."""

    def update(self, context: Context, event: Event) -> Generator:
        """Return the generator to use after an operation began or ended. By default nothing changes."""
        del context, event
        return self


Answer: TypeAlias = tuple[Invocation | Pending | None, Generator]
Liftable: TypeAlias = "Generator | Mapping[str, Any] | Sequence[Any] | Callable[[Context], Any] | None"
"""Anything that is accepted in place of a generator: an operation, a sequence, a function or None."""


@dataclass(frozen=True, slots=True)
class Nothing(Generator):
    """A generator that has no operations."""

    def op(self, context: Context) -> Answer:
        del context
        return EXHAUSTED


NOTHING = Nothing()
"""The generator that has no operations. Return it as the next generator once yours is exhausted."""
EXHAUSTED: Answer = (None, NOTHING)
"""What `Generator.op` returns if the generator will never have another operation."""


@dataclass(frozen=True, slots=True)
class Wrapper(Generator):
    """A generator that passes every event on to `inner`, and is exhausted when `inner` is."""

    inner: Generator

    def op(self, context: Context) -> Answer:
        answer, inner = self.inner.op(context)
        if isinstance(answer, Invocation):
            return self.invoked(answer, inner)
        return EXHAUSTED if answer is None else (answer, self.around(inner))

    def invoked(self, invocation: Invocation, inner: Generator) -> Answer:
        """Return the result of `op` when `inner` has produced an operation. By default it is passed on."""
        return invocation, self.around(inner)

    def update(self, context: Context, event: Event) -> Generator:
        return self.around(self.inner.update(context, event))

    def around(self, inner: Generator) -> Generator:
        """Return a copy of this wrapper with another `inner`, or the wrapper itself if that is unchanged."""
        return self if inner is self.inner else replace(self, inner=inner)


@dataclass(frozen=True, slots=True)
class OneOperation(Generator):
    """A generator of a single operation, which goes to any free process, or waits for `process`."""

    f: str
    key: Any
    value: Any
    process: int | None

    def op(self, context: Context) -> Answer:
        if not context.free:
            return PENDING, self
        if self.process is None:
            thread = context.free_thread()
        else:
            thread = context.thread_of(self.process)
            is_replaced = context.processes[thread] != self.process  # as after a timeout
            if is_replaced or not context.threads >> thread & 1:
                return EXHAUSTED
            if not context.free >> thread & 1:
                return PENDING, self
        return Invocation(self.f, self.key, self.value, context.processes[thread], context.time), NOTHING


@dataclass(frozen=True, slots=True)
class InOrder(Wrapper):
    """Runs the generators in `items` one after another. `inner` is the current one, at `position`."""

    items: tuple[Any, ...]
    position: int

    def op(self, context: Context) -> Answer:
        position = self.position
        current = self.inner
        while True:
            answer, following = current.op(context)
            if answer is not None:
                if following is current and position == self.position:
                    return answer, self
                return answer, InOrder(following, self.items, position)
            position += 1
            if position >= len(self.items):
                return EXHAUSTED
            current = lift(self.items[position])


_MAX_EMPTY_GENERATORS = 1000
"""If a function returns this many empty generators in a row, that is an error.

It would probably never return anything else.
"""


@dataclass(frozen=True, slots=True)
class FromFunction(Wrapper):
    """Runs the generator that `function(context)` returns, and repeats until the function returns None."""

    function: Callable[[Context], Any]

    def op(self, context: Context) -> Answer:
        current = self.inner
        for _ in range(_MAX_EMPTY_GENERATORS):
            answer, following = current.op(context)
            if answer is not None:
                return answer, self.around(following)
            returned = self.function(context)
            if returned is None:
                return EXHAUSTED
            current = lift(returned)
        name = getattr(self.function, "__qualname__", repr(self.function))
        raise GeneratorError(
            f"The generator function {name} returned {_MAX_EMPTY_GENERATORS} empty generators in a row; "
            "return None to end it."
        )


_FIELDS = frozenset({"f", "key", "value", "process"})


def lift(value: Liftable) -> Generator:
    """Return `value` as a generator; it may be a dictionary, a list or a function.

    Raises:
        GeneratorError: it is none of the liftable kinds, or a dict that is not an operation.
    """
    if isinstance(value, Generator):
        return value
    if value is None:
        return NOTHING
    if isinstance(value, Mapping):
        if not isinstance(value.get("f"), str) or not _FIELDS.issuperset(value):
            raise GeneratorError(
                f"An operation is a dict with `f` (a name) and optionally `key`, `value` and `process`, "
                f"not {dict(value)!r}."
            )
        return OneOperation(value["f"], value.get("key"), value.get("value"), value.get("process"))
    if isinstance(value, (list, tuple)):
        return InOrder(lift(value[0]), tuple(value), 0) if value else NOTHING
    if callable(value):
        return FromFunction(NOTHING, value)
    raise GeneratorError(
        "A generator must be a Generator, a dict, a list, a function of the context or None, not "
        f"{value!r}. Convert an iterator to a list first: generators are immutable values."
    )


def replaced(generators: tuple[Generator, ...], position: int, new: Generator) -> tuple[Generator, ...]:
    """Return the generators with `new` at the index `position`; the same tuple if it is there already."""
    same = new is generators[position]
    return generators if same else (*generators[:position], new, *generators[position + 1 :])


def first_ready(
    generators: tuple[Generator, ...], turns: Iterable[tuple[int, Context]], waiting: Pending | None = None
) -> tuple[Invocation | Pending | None, int, tuple[Generator, ...]]:
    """Ask some of the `generators` in turn for an operation, until one of them has an operation.

    `turns` has the index of each generator to ask, and the context to give it. Return the answer, the index
    of the generator that gave it, and all updated generators. If none has an operation, the index is -1. The
    answer is then the `Pending` that ends first, `waiting` included, or None if there is no `Pending`.
    """
    for position, context in turns:
        answer, following = generators[position].op(context)
        generators = replaced(generators, position, following)
        if isinstance(answer, Invocation):
            return answer, position, generators
        if answer is not None and (waiting is None or _wake_time(answer) < _wake_time(waiting)):
            waiting = answer
    return waiting, -1, generators


def _wake_time(pending: Pending) -> float:
    return float("inf") if pending.until is None else pending.until
