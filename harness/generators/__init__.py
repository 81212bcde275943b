"""Compose a workload from small generators, which say what the clients send next. The names are Jepsen's.

To try a generator without a cluster, pass it to `simulate`, which answers each operation after ten
nanoseconds. The examples below call it through two helpers. `invoked` returns the operations that were sent,
and `ops` lists them as text:

>>> from random import Random
>>> from splitbrain import generators as gen
>>> from splitbrain.generators.dry_run import crashing, simulate
>>> def invoked(generator, *how, **options):
...     events = simulate(generator, *how, **options)
...     return [event for event in events if isinstance(event, gen.Invocation)]
>>> def ops(generator, *how, **options):
...     sent = invoked(generator, *how, **options)
...     return " ".join(f"{op.f}{op.value or ''}" for op in sent)

Ordinary Python values are generators. A dictionary gives one operation: `f` is its name, and it may have a
`key` and a `value`. A list gives the operations of its members in turn. A function is called again and again,
and each value that it returns is used as a generator, until it returns `None`.

>>> write = [{"f": "w", "value": number} for number in range(1, 10)]
>>> ops([{"f": "read"}, write[:2], {"f": "read"}])
'read w1 w2 read'
>>> ops(lambda context: {"f": "late"} if context.time < 30 else None, concurrency=1)
'late late late'

The following functions decide how often an operation comes:

>>> ops(gen.limit(3, write)), ops(gen.once(write))
('w1 w2 w3', 'w1')
>>> ops(gen.repeat(write, 3))
'w1 w1 w1'
>>> ops(gen.cycle(write[:2], 2))
'w1 w2 w1 w2'
>>> ops(gen.until_ok(gen.repeat({"f": "ping"})), concurrency=1)
'ping'
>>> len(invoked(gen.process_limit(5, gen.repeat({"f": "ping"})), crashing, concurrency=2))
5

These functions choose among several generators:

>>> reads = gen.repeat({"f": "r"})
>>> ops(gen.limit(12, gen.mix([reads, write], Random(1), weights=[2, 1])))
'w1 r w2 r w3 r r w4 r r r r'
>>> ops(gen.flip_flop(reads, write[:3]))
'r w1 r w2 r w3 r'
>>> ops(gen.any_of([gen.sleep(1), {"f": "slow"}], {"f": "quick"}))
'quick slow'

These functions decide when an operation comes. Their times are in seconds:

>>> [op.time / 1e9 for op in invoked(gen.time_limit(1, gen.delay(0.3, reads)))]
[0.0, 0.3, 0.6, 0.9]
>>> apart = invoked(gen.limit(1000, gen.stagger(0.5, reads, Random(1))))
>>> round(apart[-1].time / 1e9 / 1000, 1)
0.5

Each client is a thread, which has one operation in progress at a time. The following functions say which
thread does what, and make threads wait for each other:

>>> def by_process(generator, **options):  # only for these examples: which process sends what
...     return sorted((op.process, op.f) for op in invoked(generator, **options))
>>> by_process(gen.limit(6, gen.reserve(2, reads, write)), concurrency=3)
[(0, 'r'), (0, 'r'), (1, 'r'), (1, 'r'), (2, 'w'), (2, 'w')]
>>> by_process(gen.each_thread([{"f": "hello"}, {"f": "bye"}]))
[(0, 'bye'), (0, 'hello'), (1, 'bye'), (1, 'hello')]
>>> set(by_process(gen.on_threads([0, 2], gen.limit(9, reads)), concurrency=4)) == {(0, "r"), (2, "r")}
True
>>> [(op.time, op.f) for op in invoked(gen.phases(write[:3], {"f": "last"}))]
[(0, 'w'), (0, 'w'), (10, 'w'), (20, 'last')]
>>> ops(gen.then(write[:3], {"f": "last"})) == ops([write[:3], gen.synchronize({"f": "last"})])
True

These functions change operations, or leave some out:

>>> ops(gen.map_operations(lambda op: op._replace(value=10 * op.value), write[:3]))
'w10 w20 w30'
>>> ops(gen.filter_operations(lambda op: op.value % 2, write))
'w1 w3 w5 w7 w9'

If the next operation depends on earlier answers, write a class. A generator never changes, so each of its
methods returns the generator to use from then on. `op` is asked for the next operation, and `update` is told
whenever an operation begins or ends:

>>> from dataclasses import dataclass
>>> @dataclass(frozen=True)
... class CountUp(gen.Generator):
...     last: int = 0  # write one more than was written last
...
...     def op(self, context):
...         if not context.free:
...             return gen.PENDING, self
...         return context.invocation("w", "x", self.last + 1), self
...
...     def update(self, context, event):
...         return CountUp(event.value) if isinstance(event, gen.Completion) else self
>>> ops(gen.limit(4, CountUp()), concurrency=1)
'w1 w2 w3 w4'
"""

from .base import (
    PENDING,
    Answer,
    Completion,
    Context,
    Event,
    Generator,
    GeneratorError,
    Invocation,
    Liftable,
    Pending,
    lift,
)
from .bounds import cycle, limit, once, process_limit, repeat, until_ok
from .choice import any_of, flip_flop, mix
from .threads import each_thread, on_threads, phases, reserve, synchronize, then
from .timing import delay, filter_operations, map_operations, sleep, stagger, time_limit

__all__ = [
    "PENDING",
    "Answer",
    "Completion",
    "Context",
    "Event",
    "Generator",
    "GeneratorError",
    "Invocation",
    "Liftable",
    "Pending",
    "any_of",
    "cycle",
    "delay",
    "each_thread",
    "filter_operations",
    "flip_flop",
    "lift",
    "limit",
    "map_operations",
    "mix",
    "on_threads",
    "once",
    "phases",
    "process_limit",
    "repeat",
    "reserve",
    "sleep",
    "stagger",
    "synchronize",
    "then",
    "time_limit",
    "until_ok",
]
