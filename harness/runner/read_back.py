"""The last phase of a real run: every key is read through each node.

Linearizability allows any operation to fail. So a store that answers a damaged key with an error, for ever,
passes unless somebody insists. A client that can't read a key tries again for as long as the system may take
to recover, and in between reads a key that works. `recovery.py` judges what it saw.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ..generators import PENDING, Answer, Completion, Context, Event, Generator, Invocation, Pending

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from collections.abc import Generator as Coroutine

    Read = Mapping[str, Any]
    Script = Coroutine[tuple[Read, int], Completion, None]
    """Yields each read with the time before which it must not begin, and is sent its completion."""

RETRY = SECOND // 4
MAX_FAILING_KEYS = 5
"""With this many, a client stops to see whether they recover. If they don't, more would add nothing."""
MIN_ROUNDS = 3


@dataclass
class Reader:
    """One client's part. `control` is a read that is known to work.

    A key gets `patience` nanoseconds while that one succeeds, and the node `node_patience()` while it
    doesn't.
    """

    control: Read
    patience: int
    node_patience: Callable[[], int]

    def read_all(self, reads: Sequence[Read]) -> Script:
        """Perform each read until it succeeds, the last first, or give up."""
        ahead = list(reads)
        failing: list[Read] = []
        while ahead and not failing:
            while ahead and len(failing) < MAX_FAILING_KEYS:
                failing.append(ahead.pop())
                done = yield from self._attempt(failing[-1], failing)
            yield from self._insist(failing, done.time)

    def _attempt(
        self, read: Read, failing: list[Read]
    ) -> Coroutine[tuple[Read, int], Completion, Completion]:
        done = yield read, 0
        if done.type == "ok":
            failing.remove(read)
            self.control = read
        return done

    def _insist(self, failing: list[Read], now: int) -> Script:
        """Repeat the reads that failed, until none is left or patience has run out."""
        began = now
        while failing:
            done = yield self.control, now + RETRY
            now = done.time
            if done.type == "ok":
                break
            if now - began >= self.node_patience():
                return
        give_up, rounds = now + self.patience, 0
        while failing and (now <= give_up or rounds < MIN_ROUNDS):
            for read in list(failing):
                now = (yield from self._attempt(read, failing)).time
            if failing:
                now, rounds = (yield self.control, now + RETRY).time, rounds + 1


class Readers(Generator):
    """Runs `script(thread)` on each thread. Unlike other generators it changes in place."""

    def __init__(self, script: Callable[[int], Script], concurrency: int) -> None:
        self._scripts = {thread: script(thread) for thread in range(concurrency)}
        self._next = {thread: step for thread, own in self._scripts.items() if (step := next(own, None))}

    def op(self, context: Context) -> Answer:
        if not self._next:
            return None, self
        free = [(self._next[thread][1], thread) for thread in context.free_threads() if thread in self._next]
        if not free:
            return PENDING, self
        due, thread = min(free)
        if due > context.time:
            return Pending(due), self
        read = self._next[thread][0]
        process = context.processes[thread]
        return Invocation(read["f"], read["key"], read.get("value"), process, context.time), self

    def update(self, context: Context, event: Event) -> Generator:
        """Tell the thread's script how its read ended."""
        if isinstance(event, Completion):
            thread = context.thread_of(event.process)
            try:
                self._next[thread] = self._scripts[thread].send(event)
            except StopIteration:
                del self._next[thread]
        return self


def read_back(
    reads: Sequence[Read],
    control: Read,
    *,
    concurrency: int,
    nodes: int,
    patience: int,
    node_patience: Callable[[], int],
) -> Readers:
    """Return the generator. Thread i uses node i mod n, whose threads share the keys among them."""

    def script(thread: int) -> Script:
        sharing = len(range(thread % nodes, concurrency, nodes))
        own = reads[thread // nodes :: sharing]
        return Reader(control, patience, node_patience).read_all(own)

    return Readers(script, concurrency)
