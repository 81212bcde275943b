"""The determinism check: runs a case here and in fresh processes, and compares the traces.

A *case* is the specification of one simulated run, and its *trace* has a line for each event of the run:
"time kind node peer message fields". `compare_traces` is the entry point.

A node runs differently in another process if it reads the clock, global randomness or an address, iterates
over a set to make a decision, or keeps state in a module or class. Its failures then can't be replayed or
shrunk. The other processes use other hash seeds and run the case twice, which exposes state that outlives a
run. Digests are compared first. If they differ, the first differing trace entry is reported with the source
line that is the likely cause (`nondeterminism.py`, `global_state.py`). State outside the nodes is reported
even if the traces are equal, since another case may read what this one only wrote.

Of a long run, only the first 200,000 entries are compared. Otherwise the check would triple its time.

    python -m splitbrain.simulation.determinism

is the other process. It reads a case, and then requests about it, as lines of JSON:

    digests    run the case twice; answer with the digests of the traces, and the globals that changed
    lines N    the entries of the Nth of those traces
    suspects   the calls of clocks, global randomness and the like that a run makes
    places     the globals that a run changes
    changes    for some such globals, the source lines that change them
"""

from __future__ import annotations

import json
import logging
import os
import signal
import subprocess
import sys
from ast import literal_eval
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from functools import cached_property, partial
from hashlib import blake2b
from itertools import zip_longest
from typing import TYPE_CHECKING, Any, TextIO

from splitbrain.histories.gc_pause import collection_rare
from splitbrain.systems.external import OWN_PROCESS

from ..backends.capabilities import any_can
from ..backends.sim.trace import MAX_LINES
from ..errors import HarnessError, UsageError
from ..spec.resolve import Resolved, resolve
from ..spec.run_spec import RunSpec
from ..support.hash_seed import hash_seed_of
from ..support.terminal import PlainStream
from ..support.typed_json import from_json, to_json
from .global_state import Place, changed_by, changing_lines
from .nondeterminism import watched
from .programs import has_python_programs
from .simulate import simulate

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ..backends.sim.trace import Trace

HASH_SEEDS = ("1", "2")
"""Hash seeds of the other processes. There are two, since a small set may keep its order under one."""
PROGRAM_HINT = (
    "The program is not deterministic. It must take the time from `now` and randomness from `random`, "
    "not depend on the order of a hash map or of threads, and forget everything at `start` if it is "
    "reusable. `splitbrain conformance` shows the event that it answers in two ways."
)
SHOWN_CHARS = 100
NOTHING = "(the trace ended)"


@dataclass(frozen=True)
class Divergence:
    """The first difference between two runs of a case.

    `step` is the index in the trace, `time` is in virtual nanoseconds, `here` and `there` are the entries,
    and `hint` is the likely cause. The entries are equal if nodes keep global state that did not affect
    this run.
    """

    step: int
    time: int
    node: str
    here: str
    there: str
    hint: str

    def sentence(self) -> str:
        """Return it as text of a few lines."""
        if self.here == self.there:
            return self.hint
        differing = (at for at, (one, other) in enumerate(zip_longest(self.here, self.there)) if one != other)
        start = max(0, next(differing) - SHOWN_CHARS // 2)
        here, there = (_excerpt(entry, start) for entry in (self.here, self.there))
        return (
            f"The same simulated test ran differently a second time, first at step {self.step}, "
            f"{self.time / 1e9:.6f} s, on {self.node or 'no node'}:\n  one run:   {here}\n  the other: "
            f"{there}\n{self.hint}"
        )


def _excerpt(entry: str, start: int) -> str:
    """Return the head of a trace entry, and its part from `start` on. An entry may hold a whole file."""
    if len(entry) <= 2 * SHOWN_CHARS:
        return entry
    head = entry[:start] if start <= SHOWN_CHARS // 2 else f"{entry[: SHOWN_CHARS // 2]}..."
    return f"{head}{entry[start : start + SHOWN_CHARS]}{'...' * (start + SHOWN_CHARS < len(entry))}"


def compare_traces(
    case: RunSpec,
    resolved: Resolved | None = None,
    *,
    hash_seeds: Sequence[str] = HASH_SEEDS,
    here: Callable[[], Trace | None] | None = None,
) -> Divergence | None:
    """Return the first step in which a case runs differently in another process, or None.

    `here` runs the case in this process meanwhile, and returns its trace, which must keep "lines". If it
    returns None, nothing is compared.
    """
    resolved = resolved or resolve(case)
    if has_python_programs(resolved.system):  # the case pins their hash seed, so one other process is enough
        hash_seeds = [hash_seed_of(case.settings) for _ in hash_seeds[:1]]
    # If the nodes are processes of their own, we can't look into them for the cause.
    has_own_processes = any_can(resolved.classes.values(), OWN_PROCESS)
    with ExitStack() as stack:
        others = [stack.enter_context(closing(_OtherProcess(case, seed, "digests"))) for seed in hash_seeds]
        trace = _record_trace(case, resolved) if here is None else here()
        if trace is None:
            return None
        digest = _digest_of_lines(trace)
        for other in others:
            for run, other_digest in enumerate(other.first["digests"]):
                if other_digest != digest:
                    find_cause = partial(_find_likely_cause, case, other)
                    hint = (lambda: PROGRAM_HINT) if has_own_processes else find_cause
                    return first_difference(trace.lines, other.ask("lines", run), hint)
        has_changed_globals = any(other.first["places"] for other in others)
        changes = outside(case) if has_changed_globals else []
        return Divergence(0, 0, "", "", "", explain_outside(changes)) if changes else None


def first_difference(here: Sequence[str], there: Sequence[str], hint: Callable[[], str]) -> Divergence | None:
    """Return where the lines of a trace differ from those of another one, None if nowhere."""
    for step, (one, other) in enumerate(zip_longest(here, there, fillvalue=NOTHING)):
        if one != other:
            time, _, node, _ = here[min(step, len(here) - 1)].split(" ", 3)
            return Divergence(
                step, literal_eval(time), node, one, other, _describe_exception(here, there) + hint()
            )
    return None


def compare_here(case: RunSpec, resolved: Resolved) -> Divergence | None:
    """Run a case twice in this process, and return the first step that differs, or None.

    That finds clocks, unseeded randomness and state that outlives a run, but no dependence on the hash seed.
    """
    traces: list[Trace] = []
    has_own_processes = any_can(resolved.classes.values(), OWN_PROCESS)
    classes = () if has_own_processes else resolved.classes.values()
    changed_globals = changed_by(lambda: traces.append(_record_trace(case, resolved)), classes)
    traces.append(_record_trace(case, resolved))
    if has_own_processes:
        hint = PROGRAM_HINT
    elif changed_globals:
        hint = explain_outside([f"`{place.name}` is changed" for place in changed_globals])
    else:
        hint = "Both runs were in one process, so the node reads a real clock or unseeded randomness."
    divergence = first_difference(traces[0].lines, traces[1].lines, lambda: hint)
    return Divergence(0, 0, "", "", "", hint) if changed_globals and divergence is None else divergence


def _record_trace(case: RunSpec, resolved: Resolved) -> Trace:
    """Run a case until it ends or its trace has `MAX_LINES` lines, and return the trace."""
    traces: list[Trace | None] = []  # `prepare` puts the growing trace here, for `interrupted` to watch
    trace = simulate(
        case,
        resolved,
        trace=True,
        keep="lines",
        prepare=lambda world: traces.append(world.trace),
        interrupted=lambda: traces[0] is not None and len(traces[0].lines) == MAX_LINES,
    ).trace
    assert trace is not None
    trace.digest()  # which completes its lines
    return trace


def _digest_of_lines(trace: Trace) -> str:
    """Return the digest of the part of a trace that is compared: all of it, or its first `MAX_LINES`."""
    whole = trace.digest()
    if len(trace.lines) < MAX_LINES:
        return whole
    return blake2b("\n".join(trace.lines).encode("utf-8", "surrogatepass")).hexdigest()


def _describe_exception(here: Sequence[str], there: Sequence[str]) -> str:
    """Return a line about the first exception in either trace: it may matter more than the difference."""
    for line in (*here, *there):
        _, kind, rest = line.split(" ", 2)
        if kind == "raised":
            node, _, _, status = rest.split(" ", 3)
            return f"In one of the runs {node} {literal_eval(status)}.\n"
    return ""


def _find_likely_cause(case: RunSpec, other: _OtherProcess) -> str:
    """Return the likely cause of a divergence, by ruling out one cause after another.

    1. If two fresh processes with one hash seed differ, the code reads a clock, randomness or the like. The
       profiled calls (`suspects`) say where. A call of `hash` is a cause even if the processes agree.
    2. Otherwise, a global that the run changes is the cause.
    3. Otherwise, if this process has the other's hash seed, a library keeps state between runs.
    4. Otherwise only the hash seed is left.
    """
    with closing(_OtherProcess(case, other.hash_seed, "digests")) as again:
        is_repeatable = again.first["digests"] == other.first["digests"]
    suspects = other.ask("suspects")
    if suspects and (not is_repeatable or any("hash" in suspect for suspect in suspects)):
        return (
            f"Likely cause: {'; '.join(suspects)}. A node must take the time from `now`, and its randomness "
            "from the seed of `Started`."
        )
    if not is_repeatable:
        return (
            "Two fresh processes differ even with the same hash seed: the code reads a clock, the global "
            "random state, addresses (`id`, a default `repr`), files or the environment."
        )
    changes = outside(case, other.hash_seed)
    if changes:
        return explain_outside(changes)
    if other.hash_seed == os.environ.get("PYTHONHASHSEED"):
        return (
            "Fresh processes agree, so an installed library keeps state between runs: name it in `packages`."
        )
    return (
        "The difference depends on PYTHONHASHSEED: a decision depends on the iteration order of a set (or "
        "of a dict made from one); use a list or `sorted`."
    )


def outside(case: RunSpec, hash_seed: str = HASH_SEEDS[0]) -> list[str]:
    """Describe each global that a run changes, with the source line that changes it."""
    # Each question needs a fresh process: a second run may not change a global that the first has filled.
    with closing(_OtherProcess(case, hash_seed, "places")) as fresh:
        places = fresh.first
    if not places:
        return []
    with closing(_OtherProcess(case, hash_seed, "changes", places)) as fresh:
        return list(fresh.first)


def explain_outside(kept: Sequence[str]) -> str:
    """Return the explanation of why global state is a problem."""
    return (
        f"State is kept outside the node: {'; '.join(kept)}. Unlike real nodes, simulated nodes share such "
        "state and keep it through crashes; keep it in `self`."
    )


_started_early: list[tuple[dict[str, str], subprocess.Popen[str]]] = []
"""The processes that still wait for their case, each with its environment."""


@contextmanager
def other_process_started() -> Iterator[None]:
    """Start the process of the next check now, so that it does its imports while the caller works."""
    environment = _environment(HASH_SEEDS[0])
    _started_early.append((environment, _start_process(environment)))
    try:
        yield
    finally:
        while _started_early:
            _, unused = _started_early.pop()
            unused.kill()
            unused.communicate()


def _process_with(hash_seed: str) -> subprocess.Popen[str]:
    """Return a fresh process. An early one won't do if the environment has changed since, as by a build."""
    environment = _environment(hash_seed)
    if _started_early and _started_early[-1][0] == environment:
        return _started_early.pop()[1]
    return _start_process(environment)


def _environment(hash_seed: str) -> dict[str, str]:
    return {**os.environ, "PYTHONHASHSEED": hash_seed}


def _start_process(environment: dict[str, str]) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [sys.executable, "-m", "splitbrain.simulation.determinism"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        encoding="utf-8",
        errors="surrogatepass",
        env=environment,
    )


class _OtherProcess:
    """A fresh process with its own hash seed that answers requests about a case."""

    def __init__(self, case: RunSpec, hash_seed: str, *request: Any) -> None:
        self.hash_seed = hash_seed
        self._process = _process_with(hash_seed)
        self._send(to_json(case))
        self._send(request)

    @cached_property
    def first(self) -> Any:
        """The answer to the request that it was started with."""
        return self.hear()

    def ask(self, *request: Any) -> list[str]:
        self._send(request)
        return list(self.hear())

    def hear(self) -> Any:
        """Return the next answer.

        Raises:
            HarnessError: it died, or could not run the case.
        """
        assert self._process.stdout is not None
        line = self._process.stdout.readline()
        if not line:
            raise HarnessError(
                "The process that repeats a simulation, to check that it is deterministic, died during a run."
            )
        answer = json.loads(line)
        if "error" in answer:
            raise HarnessError(f"A run could not be repeated in another process: {answer['error']}")
        return answer["answer"]

    def close(self) -> None:
        self._process.terminate()  # unlike a kill, it lets the nodes of a run clean up
        self._process.communicate()

    def _send(self, document: Any) -> None:
        assert self._process.stdin is not None
        try:
            self._process.stdin.write(json.dumps(document) + "\n")
            self._process.stdin.flush()
        except BrokenPipeError as error:
            raise HarnessError(
                "The process that repeats a simulation, to check that it is deterministic, died before the "
                "run began."
            ) from error


@collection_rare()
def serve(requests: TextIO, answers: TextIO) -> None:
    """Take the case of the first line, and answer what each further line asks about it."""
    for answer in _answer_requests(requests):
        answers.write(json.dumps(answer) + "\n")
        answers.flush()


def _answer_requests(requests: TextIO) -> Iterator[dict[str, Any]]:
    first = requests.readline()
    if not first:  # the command has ended without a case
        return
    try:
        case = from_json(RunSpec, json.loads(first), "the case")
        resolved = resolve(case)
        traces: list[Trace] = []

        run = partial(simulate, case, resolved)
        for line in requests:
            request, *arguments = json.loads(line)
            answer: Any
            if request == "digests":
                classes = resolved.classes.values()
                places = changed_by(lambda: traces.append(_record_trace(case, resolved)), classes)
                if not has_python_programs(resolved.system):  # their modules are new in each run
                    traces.append(_record_trace(case, resolved))
                answer = {"digests": [*map(_digest_of_lines, traces)], "places": places}
            elif request == "lines":
                answer = traces[arguments[0]].lines
            elif request == "suspects":
                answer = [str(suspect) for suspect in watched(run)]
            elif request == "places":
                answer = changed_by(run, resolved.classes.values())
            else:
                answer = _describe_changes(run, [Place(*fields) for fields in arguments[0]])
            yield {"answer": answer}
    except (UsageError, HarnessError) as error:
        yield {"error": str(error)}


def _describe_changes(run: Callable[[], object], places: Sequence[Place]) -> list[str]:
    lines = changing_lines(run, places)
    return [
        f"`{place.name}` is changed" + (f" at {lines[place]}" if place in lines else "") for place in places
    ]


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for the command, which then ends this process
    logging.getLogger("splitbrain").setLevel(logging.ERROR)  # the command has given its warnings already
    protocol, sys.stdout = sys.stdout, PlainStream(sys.stderr)  # a node's prints are no answers
    serve(sys.stdin, protocol)
