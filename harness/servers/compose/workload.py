"""The load of a compose project without an adapter: `--load`, its test commands, or else its health checks.

An operation's key is the command, as TEMPLATE/NAME, and its value the node in whose container it runs. It is
ok if the command exits with status 0, fail with any other, and info if it was killed or took too long.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from splitbrain.systems.contract import SECOND
from splitbrain.systems.properties import Broken, Property, Run

from ... import generators as gen
from ...errors import UsageError
from ...workloads.base import Workload
from .commands import kind_of

AT_THE_END = ("finally", "eventually")
"""The kinds of test command that run at the end, in this order.

An `eventually` command checks that the system has recovered, and may write. The `finally` commands don't
expect such writes.
"""
HEALTH_RETRY_SECONDS = 0.5
LOAD_OVERTIME_SECONDS = 15.0
"""The seconds beyond the option `patience` for which a failing `--load` is retried at the end.

Its failures then span the whole time that the system is given to recover.
"""
MAX_SENTENCE_OUTPUT = 200


@dataclass(frozen=True, slots=True)
class Drivers(gen.Generator):
    """A generator that runs a project's test commands in random order.

    A `serial_driver_` command must not overlap another driver, so the next command may have to wait.
    `commands` are pairs of a node and a command. `running` has the kinds of the drivers that are running.
    """

    commands: tuple[tuple[str, str], ...]
    running: tuple[str, ...] = ()
    chosen: tuple[str, str] | None = None

    def op(self, context: gen.Context) -> gen.Answer:
        if not self.commands and self.chosen is None:
            return None, self
        node, command = chosen = self.chosen or Random(context.draw).choice(self.commands)
        kind = kind_of(command)
        is_blocked = (
            self.running if kind == "serial_driver" else kind != "anytime" and "serial_driver" in self.running
        )
        if is_blocked or not context.free:
            return gen.PENDING, replace(self, chosen=chosen)  # it is kept, or a serial driver would starve
        return context.invocation("run", command, node), replace(self, chosen=None)

    def update(self, context: gen.Context, event: gen.Event) -> gen.Generator:
        running = list(self.running)
        kind = str(kind_of((event if isinstance(event, gen.Invocation) else event.invocation).key))
        if isinstance(event, gen.Invocation) and kind.endswith("driver"):
            running.append(kind)
        elif kind in running:
            running.remove(kind)
        return replace(self, running=tuple(running))


class TestCommands(Workload):
    """The commands of one test template. `commands` has each as [node, TEMPLATE/NAME]."""

    __test__ = False  # for pytest
    name = "test-commands"
    summary = "the test commands in the images of a compose project"
    functions = ("run",)
    other_functions = ("first", "final-health", *AT_THE_END)
    checked_properties = ("commands-succeed", "healthy-again")
    longest_silence = 3600.0  # each command ends by its own timeout
    options = {"commands": [], "nodes": [], "patience": 30.0}
    cannot_show = "what the commands don't check themselves"

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Liftable:
        """Return the first command, and then either one singleton driver or the other drivers."""
        singletons = _of(options, "singleton_driver")
        anytime = _of(options, "anytime")
        others = (*_of(options, "parallel_driver"), *_of(options, "serial_driver"))
        if singletons and (not others or random.random() < 0.5):
            drivers = Drivers(anytime, chosen=random.choice(singletons))
        else:
            drivers = Drivers((*others, *anytime))
        return gen.phases(
            *({"f": "first", "key": command, "value": node} for node, command in _of(options, "first")),
            drivers,
        )

    def until_ready(self, options: Mapping[str, Any]) -> gen.Liftable:
        return _health_checks(options)

    def final_generator(self, options: Mapping[str, Any], random: Random) -> gen.Liftable:
        """Return the health checks, and then the commands of the end, one at a time."""
        last = [
            {"f": kind, "key": command, "value": node}
            for kind in AT_THE_END
            for node, command in _of(options, kind)
        ]
        return gen.phases(_until_healthy(options), *last)


def _of(options: Mapping[str, Any], kind: str) -> tuple[tuple[str, str], ...]:
    return tuple((node, command) for node, command in options["commands"] if kind_of(command) == kind)


class Load(Workload):
    """`--load` on its `node`, one run at a time. The judge requires it to pass after each fault."""

    name = "load"
    summary = "the command of --load, against the published ports of a compose project"
    functions = ("load",)
    other_functions = ("final-health", "check")
    checked_properties = ("load-passes", "healthy-again")
    longest_silence = 3600.0  # each command ends by its own timeout
    options = {"node": "load", "check": False, "settle": 2.0, "nodes": [], "patience": 30.0}
    cannot_show = "wrong answers during a fault; lost data, unless --check looks for it"

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Liftable:
        # Few test suites can run beside a copy of themselves.
        return gen.on_threads([0], gen.repeat({"f": "load", "value": options["node"]}))

    def until_ready(self, options: Mapping[str, Any]) -> gen.Liftable:
        return _health_checks(options)

    def final_generator(self, options: Mapping[str, Any], random: Random) -> gen.Liftable:
        """Wait for the health checks and the load to pass, and then run `--check` once."""
        until_passed = gen.until_ok(gen.delay(HEALTH_RETRY_SECONDS, self.generator(options, random)))
        steps: list[gen.Liftable] = [
            _until_healthy(options),
            gen.time_limit(options["patience"] + LOAD_OVERTIME_SECONDS, until_passed),
        ]
        if options["check"]:
            steps += [
                gen.sleep(options["settle"]),
                {"f": "check", "key": "--check", "value": options["node"]},
            ]
        return gen.phases(*steps)


class CommandsSucceed(Property):
    """No test command exits with a status other than 0."""

    name = "commands-succeed"
    summary = "every test command exits with status 0"
    method = "operations"
    functions: tuple[str, ...] = ("first", "run", *AT_THE_END)

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the first failure of each command, with its output."""
        seen = set()
        for operation in run.operations:
            if operation.f in self.functions and operation.status == "fail" and operation.key not in seen:
                seen.add(operation.key)
                status, _, output = _error(operation).partition("\n")
                last = output.rpartition("\n")[2][-MAX_SENTENCE_OUTPUT:].rstrip(".")
                sentence = (
                    f"{operation.key} failed on {operation.value} with {status}{f': {last}' if last else ''}."
                )
                yield Broken("COMMAND", sentence, ((operation, output or "it printed nothing"),))

    check_so_far = check

    def untested(self, run: Run) -> str:
        """Name a command of the start or the end whose result is not known."""
        if not any(op.f in self.functions for op in run.operations):
            return "No test command ran"
        unknown = (op for op in run.operations if op.status == "info" and op.f in ("first", *AT_THE_END))
        return next((f"{op.key} did not end: {_error(op).partition(chr(10))[0]}" for op in unknown), "")


class LoadPasses(CommandsSucceed):
    """`--load` passes at the end, and so does `--check`."""

    name = "load-passes"
    summary = "the load passes after the faults, and so does any check"
    functions = ("check",)

    def untested(self, run: Run) -> str:
        """Return a sentence if the last `--load` did not pass or `--check` had no result, or else ""."""
        last = {operation.f: operation for operation in run.operations}
        if "load" not in last or last["load"].status != "ok":
            return "The load was not seen to pass at the end"
        if "check" in last and last["check"].status == "info":
            return f"--check had no result: {' '.join(_error(last['check']).split())[:MAX_SENTENCE_OUTPUT]}"
        return ""


class Health(Workload):
    """The health check of each of the `nodes`. One without a check only has to run."""

    name = "health"
    summary = "the health checks of a compose project, and no other load"
    functions = ("health",)
    other_functions = ("final-health",)
    checked_properties = ("healthy-again",)
    longest_silence = 3600.0  # the final checks have a time limit of their own
    options = {"nodes": [], "patience": 30.0}
    cannot_show = "wrong answers or lost data"

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Liftable:
        if not options["nodes"]:
            raise UsageError("it needs a compose project with a service that keeps running.")
        return gen.mix([gen.repeat({"f": "health", "value": node}) for node in options["nodes"]], random)

    def final_generator(self, options: Mapping[str, Any], random: Random) -> gen.Liftable:
        return _until_healthy(options)


def _until_healthy(options: Mapping[str, Any]) -> gen.Generator:
    """Check each of the `nodes` until it passes, for `patience` seconds at most."""
    return gen.time_limit(options["patience"], _health_checks(options))


def _health_checks(options: Mapping[str, Any]) -> gen.Generator:
    checks = (gen.repeat({"f": "final-health", "value": node}) for node in options["nodes"])
    return gen.any_of(*(gen.until_ok(gen.delay(HEALTH_RETRY_SECONDS, check)) for check in checks))


class HealthyAgain(Property):
    """Each service passes its health check once all faults have ended."""

    name = "healthy-again"
    summary = "every service passes its health check after the faults"
    method = "operations"
    LEAST_SECONDS = 20
    """For how many seconds a node must fail its final health checks. A shorter time proves nothing."""

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the nodes that failed all their final checks."""
        for node, checks in _final_checks(run).items():
            seconds = ((checks[-1].end_time or 0) - (checks[0].time or 0)) / SECOND
            if seconds >= self.LEAST_SECONDS:
                sentence = f"{node} still failed its health check {seconds:.0f} s after all faults had ended."
                yield Broken("UNHEALTHY", sentence, ((checks[-1], _error(checks[-1])),))

    def untested(self, run: Run) -> str:
        """Name a node that was not seen healthy at the end."""
        # Earlier releases stored runs of test commands without any.
        if not _has_load(run) and not any(op.f in Health.other_functions for op in run.operations):
            return "No final health check ran"
        return next((f"{node} was not seen healthy at the end" for node in _final_checks(run)), "")

    def unjudged(self, run: Run) -> str:
        """Return a warning that a run without any load has tested little, or "" if there was a load."""
        if _has_load(run):
            return ""
        return (
            "There was no load: only health checks, crashes and assertions were judged. Add --load, test "
            "commands or an adapter to test more."
        )


def _has_load(run: Run) -> bool:
    return any(op.f in (*TestCommands.functions, *Load.functions) for op in run.operations)


def _final_checks(run: Run) -> dict[Any, list[Any]]:
    """Return the final checks of each node that passed none."""
    checks: dict[Any, list[Any]] = {}
    for operation in run.operations:
        if operation.f == "final-health":
            checks.setdefault(operation.value, []).append(operation)
    return {node: own for node, own in checks.items() if all(check.status != "ok" for check in own)}


def _error(operation: object) -> str:
    return str(getattr(operation, "error", None) or "no result")
