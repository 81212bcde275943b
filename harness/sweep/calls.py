"""Finds the operations of a workload by a dry run of its generator, and makes calls of them on fresh keys."""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property
from itertools import count, cycle
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from ..errors import UsageError
from ..faults.trials import Trial, TrialCall
from ..generators import Invocation, Liftable
from ..generators.dry_run import simulate
from ..servers.compose.commands import kind_of
from ..servers.compose.workload import Load, TestCommands

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..runner.prepare import Prepared
    from ..workloads.base import Workload
    from .grid import TrialOutline

SAMPLED = 5_000
"""How many operations a dry run of the workload generates as samples.

Each value is used once in a run, so even a rare operation needs a few hundred.
"""
SAMPLED_FINALS = 200
SEQUENCE_LENGTH, SEQUENCE_CALLS = 24, 96
"""How many of the workload's calls are replayed on one key, and in all."""
FIRST_KEY = 700_001
"""The number of the first key that trials use.

No ordinary run gets that high. So a trial's messages can be recognised by the number in them
(`trials/owners.py`).
"""


class Sampled(NamedTuple):
    """A reference to one of the calls that were sampled from a workload's generator in a dry run.

    It is the call with this `number` among those of the operation `name`.
    """

    name: str
    number: int


class Calls:
    """A workload's operations by name, with sample calls of each from a dry run of its generator."""

    def __init__(self, usual: Prepared) -> None:
        self._workload = workload = usual.resolved.workload()
        self._options = options = workload.settle(usual.spec.workload_options)
        self._samples: dict[str, list[TrialCall]] = defaultdict(list)
        self._order: list[Sampled] = []
        """The sampled calls, as the workload made them."""
        self.setup: list[TrialCall] = []
        """What a cluster needs once, before any other operation."""
        self.has_several_nodes = len(usual.resolved.served(usual.spec)) > 1
        """Whether an operation can be sent to a second node."""
        self._sample()
        self._keys = {name: {repr(call.key) for call in calls} for name, calls in self._samples.items()}
        self._repeats_values = {
            name
            for name, calls in self._samples.items()
            if len({repr(call.value) for call in calls}) < len(calls)
        }
        """The operations whose values repeat in the workload, and so may be sent again.

        Checkers rely on each value of any other operation being sent only once.
        """
        self.finals = self._sample_finals()
        self.has_fresh_keys = self._allows_fresh_keys()
        self.names = list(self._samples)
        read_back = workload.read_back(None, options)
        self.known_reads = {name for name in self.names if read_back and read_back["f"] == name}

    def _sample(self) -> None:
        calls = _dry_run(self._workload, self._workload.generator(self._options, Random(0)), SAMPLED)
        for call in calls:
            if call.f in self._workload.functions:
                break
            self.setup.append(call)
        for f in self._workload.functions:
            if own := [call for call in calls if call.f == f]:
                self._samples[f] = own
        numbers = {name: count() for name in self._samples}
        self._order = [Sampled(call.f, next(numbers[call.f])) for call in calls if call.f in numbers]

    def _sample_finals(self) -> list[TrialCall]:
        """Return the workload's final operations, unless they are a drain, which waits for real workers."""
        workload = self._workload
        if workload.awaited_notes:
            return []
        return _dry_run(workload, workload.final_generator(self._options, Random(0)), SAMPLED_FINALS)

    def _allows_fresh_keys(self) -> bool:
        """Return whether trials may use new keys instead of the workload's own.

        They may not if the workload's final operations name its keys, since those would never check the new
        ones.
        """
        audited = {repr(call.key) for call in self.finals}
        return all(keys.isdisjoint(audited) for keys in self._keys.values())

    @property
    def missing(self) -> list[str]:
        """The workload's operations that its generator yields only after certain replies."""
        sampled = {calls[0].f for calls in self._samples.values()}
        return [f for f in self._workload.functions if f not in sampled]

    def on_same_key(self, name: str) -> list[str]:
        """Return the operations that the workload may run on the same key as `name`, with `name` first."""
        if self._workload.awaited_notes:
            return []  # each job is a key of its own
        others = (other for other in self.names if self._keys[other] & self._keys[name])
        return list(dict.fromkeys([name, *others]))

    @cached_property
    def sequences(self) -> list[list[Sampled]]:
        """Sequences of three or more calls that the workload makes on one key."""
        if self._workload.awaited_notes:
            return []
        by_key: dict[str, list[Sampled]] = defaultdict(list)
        for sampled in self._order:
            by_key[repr(self._samples[sampled.name][sampled.number].key)].append(sampled)
        # Random calls may never happen to be in the order in which the workload lists its operations.
        listed = [
            [Sampled(name, turn % len(self._samples[name])) for turn in (0, 1) for name in names]
            for names in dict.fromkeys(
                tuple(name for name in self.names if name in self.on_same_key(first)) for first in self.names
            )
            if self._order
        ]
        pieces = [
            calls[start : start + SEQUENCE_LENGTH]
            for start in range(0, SEQUENCE_CALLS, SEQUENCE_LENGTH)
            for calls in by_key.values()
        ]
        distinct: dict[str, list[Sampled]] = {}
        for sequence in (*listed, *pieces):
            if len(sequence) > 2 and sum(map(len, distinct.values())) < SEQUENCE_CALLS:
                calls = [(name, self._samples[name][number].value) for name, number in sequence]
                distinct.setdefault(repr(calls), sequence)
        return list(distinct.values())

    @property
    def has_results(self) -> bool:
        """Whether the workload's operations return anything from which a refusal could be recognised."""
        return not self._workload.awaited_notes

    def may_overlap(self, name: str, rival: str) -> bool:  # noqa: ARG002  for subclasses
        return True

    def starts_afresh(self, name: str) -> bool:
        """Return whether each trial of the operation `name` gets a new key or job, and so shares no data."""
        has_plain_key = isinstance(self._samples[name][0].key, str | int)
        return bool(self._workload.awaited_notes) or (self.has_fresh_keys and has_plain_key)

    def has_several_keys(self, name: str) -> bool:
        return len(self._keys.get(name, ())) > 1

    def takes_value(self, name: str) -> bool:
        return name in self._samples and self._samples[name][0].value is not None

    def trials(self, scripts: Sequence[TrialOutline]) -> tuple[Trial, ...]:
        """Turn the outlines `scripts` into the trials of one run, by filling in keys and values.

        Each trial gets a key of its own, unless its outline continues the previous one.
        """
        samples = {name: cycle(calls) for name, calls in self._samples.items()}
        numbers = count(FIRST_KEY)
        trials = list[Trial]()
        for script in scripts:
            if not script.goes_on:
                number = next(numbers)
                key = self._key_for(script, number)
            trial = self._trial(script, key, number, samples)
            if script.has_two_keys:
                second = next(numbers)
                trial = _with_rival_of(
                    trial, self._trial(script, self._key_for(script, second), second, samples)
                )
            trials.append(trial if trials else replace(trial, before=(*self.setup, *trial.before)))
        return tuple(trials)

    def _key_for(self, script: TrialOutline, number: int) -> Any:
        keys = list({repr(call.key): call.key for call in self._samples[script.operation]}.values())
        key = keys[(number - FIRST_KEY) % len(keys)]
        return _fresh(key, number) if self.has_fresh_keys and not script.on_own_key else key

    def _trial(
        self, script: TrialOutline, key: Any, number: int, samples: Mapping[str, Iterator[TrialCall]]
    ) -> Trial:
        written: list[Any] = []

        def call(name: str, sample: int | None = None) -> TrialCall:
            if name not in samples:  # one of the `other_functions`, which `sweeps` may name
                return TrialCall(name, key)
            if sample is not None and name in self._repeats_values:
                made = self._with_key(self._samples[name][sample], key, number)
            else:
                made = self._with_key(next(samples[name]), key, number)
            if made.f == "write":
                written.append(made.value)
            elif made.f == "cas" and written:  # the value that it expected was that of another key
                return TrialCall(made.f, key, [written[0], made.value[1]])
            return made

        names = (*script.before, script.operation)
        *before, operation = map(call, names, (*[None] * (len(names) - len(script.samples)), *script.samples))
        rival = None
        if script.rival is not None:
            rival = call(script.rival)
        return Trial(
            before=tuple(before),
            operation=operation,
            rival=rival,
            faults=script.faults,
            reads=tuple(map(call, script.reads)),
            then=tuple(map(call, script.then)),
            listens=script.listens,
            rest=script.rest,
            nodes=script.nodes,
            # Checkers rely on each value being sent once.
            repeats=script.repeats if operation.value is None or operation.f in self._repeats_values else 0,
        )

    def _with_key(self, sample: TrialCall, key: Any, number: int) -> TrialCall:
        if self._workload.awaited_notes:
            return TrialCall(sample.f, value=_fresh(sample.value, number))
        if sample.key is None:
            return sample
        return TrialCall(sample.f, key, sample.value)


class CommandCalls(Calls):
    """The test commands of a compose project. Each is an operation, and chooses its own keys."""

    def __init__(self, usual: Prepared) -> None:
        super().__init__(usual)
        self.has_several_nodes = False  # each command has its container

    def _sample(self) -> None:
        for node, command in self._options["commands"]:
            if kind_of(command) == "first":
                self.setup.append(TrialCall("first", command, node))
            elif kind_of(command) in ("parallel_driver", "serial_driver", "anytime"):
                self._samples[command].append(TrialCall("run", command, node))

    def _allows_fresh_keys(self) -> bool:
        return False

    @property
    def missing(self) -> list[str]:
        """The commands that can't be swept: singleton drivers, which may run only once on a cluster."""
        return [command for _, command in self._options["commands"] if kind_of(command) == "singleton_driver"]

    @property
    def has_results(self) -> bool:
        return False

    def on_same_key(self, name: str) -> list[str]:
        return list(dict.fromkeys([name, *self.names]))

    def may_overlap(self, name: str, rival: str) -> bool:
        kinds = {kind_of(name), kind_of(rival)}
        return "anytime" in kinds or "serial_driver" not in kinds

    def _with_key(self, sample: TrialCall, key: Any, number: int) -> TrialCall:  # noqa: ARG002  its key is the command
        return sample


class LoadCalls(CommandCalls):
    """Treats the user's `--load` command as one operation, which never runs concurrently with itself."""

    def _sample(self) -> None:
        call = TrialCall("load", value=self._options["node"])
        self.setup.append(call)  # only what has worked in a run must work at its end
        self._samples["load"].append(call)

    @property
    def missing(self) -> list[str]:
        return []

    def may_overlap(self, name: str, rival: str) -> bool:  # noqa: ARG002  there is one operation
        return False


def calls_of(usual: Prepared) -> Calls:
    """Return the operations of a run's workload.

    Raises:
        UsageError: its generator can't run without real replies.
    """
    if issubclass(usual.resolved.workload, TestCommands):
        return CommandCalls(usual)
    if issubclass(usual.resolved.workload, Load):
        return LoadCalls(usual)
    return Calls(usual)


def _with_rival_of(trial: Trial, other: Trial) -> Trial:
    """Return `trial` with the competing operation of the trial `other`.

    The calls that set up and read the key of `other` are added too.
    """
    return replace(
        trial,
        before=(*other.before, *trial.before),
        rival=other.rival,
        reads=(*trial.reads, *other.reads),
        then=(*trial.then, *other.then),
    )


def _dry_run(workload: Workload, generator: Liftable, limit: int) -> list[TrialCall]:
    try:
        events = simulate(generator, limit=limit)
    except Exception as error:
        raise UsageError(
            f"The messages of the workload {workload.name} can't be swept: its generator needs real replies "
            f"({type(error).__name__}: {error}). Use one whose operations stand alone."
        ) from error
    return [TrialCall(event.f, event.key, event.value) for event in events if isinstance(event, Invocation)]


def _fresh(key: Any, number: int) -> Any:
    """Return a key of the same form that was never used: `order-700001` for `order-3`."""
    if isinstance(key, str):
        return f"{key.rstrip('0123456789')}{number}"
    if isinstance(key, int):
        return number
    return key
