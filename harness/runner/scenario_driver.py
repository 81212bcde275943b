"""Drives a scenario (a run whose steps a test gives), and then checks the system's service and data.

When the steps are over, all faults end and the system has its time to recover. The closing phase follows, in
which one usual client for each node sends:

1. the workload's final operations, such as the drain of a queue or the wait for its jobs;
2. a read of each key that the scenario has used (`scenario_reads.py`);
3. after a fault, the write of a new key, which leaves the scenario's own keys as they are. If the workload
   has final operations, a write comes before them, since they give up too soon to prove an outage;
4. the workload's usual operations, if it had none of the above.

The workload's usual operations don't come first, as in other runs, since they could overwrite a lost write or
repeat one of the test's values. `judging/closing.py` judges the service. Times are nanoseconds.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from itertools import count
from random import Random
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from .. import generators as gen
from ..generators.base import Wrapper
from ..judging.closing import adapters_mistake, awaits_nodes
from ..judging.rules.thresholds import MIN_REFUSALS, SETTLE, WAIT_FACTOR
from ..plugins.source_files import is_ours
from ..workloads.final import FIRST_PROBE, RETRY_SECONDS
from .job_drain import JobDrain
from .read_back import Round, visit_keys
from .scenario_reads import completions, final_operations, first_write, new_key, new_write, reads_of_keys
from .script_driver import ScriptDriver

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ..spec.ending import Ending
    from .ongoing_run import OngoingRun
    from .waits import Waits

SILENT_PATIENCES = 20
"""Final operations are cut short if they bring no new result for about this many liveness timeouts."""


class ScenarioDriver(ScriptDriver):
    """Drives a scenario, a run whose steps a test has given, and sends the final operations after them.

    `lines` is the run's growing history. `pass_notes_on` delivers the nodes' new notes to the workload, on
    backends where that doesn't happen by itself.
    """

    def __init__(
        self,
        run: OngoingRun,
        waits: Waits,
        lines: Sequence[Mapping[str, Any]],
        pass_notes_on: Callable[[], object] = lambda: None,
    ) -> None:
        super().__init__(run, waits)
        self._pass_notes_on = pass_notes_on
        self._lines = lines
        self._options = run.workload.settle(run.spec.workload_options)
        facts = run.facts()
        self._nodes = facts.system.served_by(facts.members)
        tied = run.spec.tied_threads or 0
        has_untied_threads = tied and run.spec.concurrency == 2 * tied and tied % len(self._nodes) == 0
        # A case that was shrunk since may have other threads.
        threads = range(tied, tied + len(self._nodes)) if has_untied_threads else range(run.spec.concurrency)
        self._threads = threads

    def drive(self) -> Ending:
        """Take the test's steps, let the system recover, and then check that it serves and has its data."""
        super().drive()
        return self.close()

    def close(self) -> Ending:
        """Send the final reads and writes that follow a test's steps, and return how the run went."""
        run = self.run
        if run.ending.healed is not None and not (run.stopped or run.loop.cut_short):
            self._send_all()
        self.wait_for_executions()
        run.record(cut=run.ending.cut or run.stopped)
        return run.ending_so_far()

    def _send_all(self) -> None:
        run = self.run
        workload = run.workload
        done = list(completions(self._lines))
        keys = list(run.recorder.keys.values())
        # The test's clients may have been impatient on purpose, but now they need answers.
        timeout = max(run.loop.interpreter.timeout, run.facts().recovery)
        functions = (*workload.functions, *workload.other_functions)
        run.loop.interpreter.longer_timeouts = dict.fromkeys(functions, timeout)
        self._longest_wait = WAIT_FACTOR * (run.facts().longest_liveness_timeout + MIN_REFUSALS * timeout)

        began = run.now()
        run.record(final=began, insisted=True)
        self._write_first(done)
        self._send_final_operations(done)
        if reads := reads_of_keys(workload, self._options, done):
            run.record(read_back=run.now(), keys=len(reads))
            self._visit([read["key"] for read in reads.values()], lambda key: reads[repr(key)])
            self._write_anew(keys)
        if not run.recorder.attempts.all.invoked_during(began, run.now()):
            self._send_usual_operations(keys)

    def _write_first(self, done: Sequence[gen.Completion]) -> None:
        """Write through each node before the final operations, and tell the workload which nodes refuse."""
        run = self.run
        workload = run.workload
        write = partial(first_write, workload, self._options, done, had_faults=run.facts().had_faults)
        numbers = count(FIRST_PROBE + FIRST_PROBE // 2)  # the final operations have numbers of their own
        if not is_ours(type(workload)) or (example := write(0)) is None:
            return
        began = run.now()
        may_be_refused = example["f"] == "transfer"  # for lack of money
        self._visit([example["key"]], lambda _key: write(next(numbers)), needs_ok=not may_be_refused)
        attempts = run.recorder.attempts.all.invoked_during(began, run.now())
        serving = {attempt.process % len(self._threads) for attempt in attempts if attempt.served}
        workload.expects_refusals = not serving
        workload.standbys = set(range(len(self._threads))) - serving if serving else ()

    def _send_final_operations(self, done: Sequence[gen.Completion]) -> None:
        run = self.run
        workload = run.workload
        for completion in done:
            workload.take_completion(completion)
        if workload.awaited_notes:
            JobDrain(run, self.waits).send(self._confined)
            return
        for operations in final_operations(workload, self._options, done, Random(f"{run.spec.seed}/final")):
            self._send(operations)

    def _confined(self, operations: gen.Liftable) -> gen.Generator:
        return _OnlyThreads(gen.lift(operations), self._threads, self._pass_notes_on)

    def _write_anew(self, keys: Sequence[Any]) -> None:
        """Write a new key through each node, if the scenario had faults.

        A user's workload is left out, since it may have values of another type.
        """
        workload = self.run.workload
        if not (keys and self.run.facts().had_faults and is_ours(type(workload))):
            return
        key = new_key(keys[-1], keys)
        numbers = count(FIRST_PROBE)
        if new_write(workload, self._options, key, 0) is not None:
            self._visit([key], lambda key: new_write(workload, self._options, key, next(numbers)))

    def _visit(self, keys: list[Any], operation: Callable[[Any], Any], *, needs_ok: bool = True) -> None:
        """Perform an operation on each key through each node, retrying until it is served or times out."""
        run = self.run
        began = run.now()
        patience = run.facts().liveness_timeout

        def must_go_on() -> bool:
            if run.now() >= began + self._longest_wait:
                return False
            so_far = run.recorder.attempts.all.invoked_during(began, run.now())
            return not so_far or awaits_nodes(run.facts(), so_far[0].kind, began)

        visits = Round(operation, keys[-1], patience, must_go_on, is_divided=False, needs_ok=needs_ok)
        self._send(visit_keys(keys, visits, concurrency=len(self._threads), nodes=len(self._nodes)))

    def _send_usual_operations(self, keys: Sequence[Any]) -> None:
        """Send the workload's ordinary operations on keys that the test didn't use, until one is served."""
        run = self.run
        began = run.now()

        def on_new_key(operation: gen.Invocation) -> gen.Invocation:
            return operation._replace(key=new_key(operation.key, keys))

        usual = run.workload.generator(self._options, Random(f"{run.spec.seed}/closing"))
        self._send(
            gen.delay(RETRY_SECONDS, gen.map_operations(on_new_key, usual)),
            until=lambda: (
                run.recorder.attempts.all.first_served(began) or run.now() >= began + self._longest_wait
            ),
        )

    def _send(self, operations: gen.Liftable, until: Callable[[], object] = lambda: False) -> None:
        """Run `operations` until they end, `until` holds, a node crashes, or they stop making progress."""
        run = self.run
        if run.stopped or self._is_adapter_broken():
            return
        began = run.now()
        silence = SILENT_PATIENCES * self._longest_wait // WAIT_FACTOR
        silence += round(run.workload.delivery_seconds * SECOND)
        interpreter = run.loop.interpreter

        def is_silent() -> bool:
            return run.now() >= max(began, run.recorder.last_news) + silence

        def is_over() -> object:
            if run.now() > began + SETTLE:
                run.measure_machine(run.now())
            return interpreter.done or until() or is_silent() or self._is_adapter_broken()

        run.recorder.watch_for_news()
        interpreter.go_on(self._confined(operations))
        self.waits.until("final", is_over)
        if is_silent():
            run.record(cut="the final operations brought no new result any more")
        run.loop.drain()

    def _is_adapter_broken(self) -> bool:
        last = next(reversed(self.run.recorder.attempts.all), None)
        return last is not None and last.is_adapters_mistake and bool(adapters_mistake(self.run.facts()))


@dataclass(frozen=True, slots=True)
class _OnlyThreads(Wrapper):
    """Wraps the generator `inner` so that it sees only some client threads, numbered from 0."""

    threads: range
    pass_notes_on: Callable[[], object]

    def op(self, context: gen.Context) -> gen.Answer:
        self.pass_notes_on()  # just now, since a replay's loop takes its turns at other times
        return Wrapper.op(self, self._narrow(context))

    def update(self, context: gen.Context, event: gen.Event) -> gen.Generator:
        return Wrapper.update(self, self._narrow(context), event)

    def _narrow(self, context: gen.Context) -> gen.Context:
        first = self.threads.start
        everyone = (1 << len(self.threads)) - 1
        # The interpreter's own draws depend on how often it has asked, which differs in a replay.
        draw = Random(context.time).getrandbits(64)
        processes = context.processes[first : self.threads.stop]
        return gen.Context(context.time, context.free >> first & everyone, everyone, processes, draw)
