"""Reads a campaign file (`plan.py`) into its tests, and reports each mistake with its line and column."""

from __future__ import annotations

import contextlib
import datetime as dt
import math
import os
import re
from typing import TYPE_CHECKING, Any

from msgspec import structs
from msgspec.structs import fields, replace

from ..backends.capabilities import BACKENDS, LOCAL, NETNS, SIM, SSH, STEPS, can, is_simulated
from ..backends.hosts.inventory import NamedHost, read_host, read_hosts
from ..errors import UsageError, meant
from ..limits import TESTS
from ..plugins import registry
from ..plugins.allowed_code import hosts_came_with
from ..plugins.source_files import is_path
from ..runner.plan_choice import named_bugs
from ..runner.prepare import find_properties
from ..servers.endpoints import refuse_secrets
from ..spec.members import as_typed
from ..spec.options import flag_of, with_settings
from ..spec.workload_options import TAKES
from ..support.durations import seconds_in
from ..support.server_settings import SKIP_IDLE
from ..support.typed_json import MisfitError, check_values, from_json, load_text, parse_toml, with_numbers
from .bounds import read_bound
from .plan import NUMBERS, CampaignPlan, Canary, Entry, Known, Several, Test
from .toml_places import locate

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

    from msgspec import Struct

WORDS = [key_field.encode_name for key_field in fields(Entry)]
OPTION = re.compile(r"--([a-z][a-z-]+)")

COMBINED = ("system", "on", "bug", "workload", "faults")
"""The keys of an entry that may have several values, in the order in which they are validated."""

REAL_ONLY = (
    "plan",
    "bounds",
    "hosts",
    "jobs",
    *(flag_of(name).removeprefix("--") for name in NUMBERS if name != "max_staleness"),
)
"""The keys of an entry that apply only to real runs."""

SHARED = (
    *("nodes", "at", "commands", "load", "check", "recovery", "accept", "image", "program"),
    *("upgrade-to", "disk", "spare", "without"),
    *(flag_of(name).removeprefix("--") for name in NUMBERS),
)
"""The keys that all tests of an entry share, and that a system may refuse."""

USUAL_CANARY = ("kv", "ack-before-sync")
"""The system and seeded bug that serve as the canary on a backend for which the plan names none."""
SIMULATED_TRIES, REAL_TRIES = 100, 5
"""Number of runs within which a canary must be detected."""


def read_plan(path: Path) -> tuple[CampaignPlan, tuple[Test, ...]]:
    """Return a plan and its tests, canaries last.

    Raises:
        UsageError: it is unreadable, malformed or unsupported. The message begins with file, line and column.
    """
    text = load_text(path, "The campaign file")
    document = parse_toml(text, path)
    reader = _Reader(path, text, document)
    try:
        _read_durations(document)
        document |= with_numbers(CampaignPlan, document)
        check_values(document, "")
        plan = from_json(CampaignPlan, document, "")
    except MisfitError as error:
        raise reader.misfit(error) from error
    return plan, tuple(reader.tests(plan))


def _read_durations(document: dict[str, Any]) -> None:
    """Replace texts such as "5m" and "1.5" by numbers. Any other stays, and is refused with its place."""
    entries = document.get("tests")
    places = [(document, "hours", 3600), (document, "shrink", 1)]
    if isinstance(entries, list):
        tables = [entry for entry in entries if isinstance(entry, dict)]
        places += [(table, key, 1) for key in ("time-limit", "recovery", "max-staleness") for table in tables]
    for table, key, unit in places:
        text = table.get(key)
        if isinstance(text, str) and (seconds := seconds_in(text)) is not None:
            table[key] = seconds if text.rstrip()[-1:].isdigit() else seconds / unit


class _Reader:
    """Turns the entries of a plan into tests, and reports errors with their position in the text."""

    def __init__(self, path: Path, text: str, document: Mapping[str, Any]) -> None:
        self._path = path
        self._text = text
        self._document = document

    def mistake(self, sentence: str, at: tuple[str | int, ...], *, key: bool = False) -> UsageError:
        """Return an error with the line and column of a value or key."""
        line, column = locate(self._text, at, key=key)
        return UsageError(f"{self._path}:{line}:{column}: {sentence}")

    def misfit(self, error: MisfitError) -> UsageError:
        """Return the error for a malformed plan. For an unknown key it lists the known ones."""
        if not error.path:
            missing = "the file has no [[tests]]; add one with a `system`."
            return self.mistake(error.sentence if "tests" in self._document else missing, ())
        tables: dict[Any, type[Struct]] = {"tests": Entry, "known": Known, "canary": Canary}
        table = tables.get(error.path[0], CampaignPlan)
        known = [key_field.encode_name for key_field in fields(table)]
        word = str(error.path[-1])
        if word == "until":
            return self.mistake("`until` must be a date, such as 2027-01-31.", error.path)
        if word in known or not error.unknown_field:
            return self.mistake(error.sentence, error.path)
        where = "at the top of a campaign file" if table is CampaignPlan else f"in [[{error.path[0]}]]"
        sentence = f"there is no `{word}` {where}{meant(word, known)}; it has {', '.join(known)}."
        return self.mistake(sentence, error.path, key=True)

    @contextlib.contextmanager
    def _at(self, *path: str | int, system: str = "") -> Iterator[None]:
        """Add the position in the plan to a `UsageError` from the block, and the system that it is about."""
        try:
            yield
        except UsageError as error:
            raise self.mistake(_for_a_plan(error, system), path) from error

    def _check(self, test: Test, entry: Entry, number: int, *path: str | int) -> None:
        """Validate a test just after the key at `path` of its `[[tests]]` entry was applied to it.

        Raises UsageError with the position of that key in the campaign file. Keys that all tests of an entry
        share, such as `nodes`, can be checked only once the system is known. If the test would be valid
        without one of those keys, the error points at that key instead.
        """
        try:
            test.check()
        except UsageError as error:
            given = self._document["tests"][number]
            shared = [key for key in given if key in SHARED]
            if path[0] == "system" and "on" in given:  # the first backend is applied before any system
                shared.append("on")
            key = next((key for key in shared if self._passes_without(key, test, entry, number)), None)
            place = (key,) if key else path
            raise self.mistake(_for_a_plan(error, test.system), ("tests", number, *place)) from error

    def _passes_without(self, key: str, test: Test, entry: Entry, number: int) -> bool:
        field = next(field for field in fields(Entry) if field.encode_name == key)
        try:
            common = self._common(structs.replace(entry, **{field.name: field.default}), number)
            on = common.on if key == "on" else test.on
            replace(test, on=on, nodes=common.nodes, numbers=common.numbers, settings=common.settings).check()
        except UsageError:
            return False
        return True

    def _check_whole(self, plan: CampaignPlan) -> None:
        """Validate the parts of a campaign file that don't depend on a system, such as its time budget."""
        if plan.hours is None and plan.runs is None and any(entry.runs is None for entry in plan.tests):
            raise self.mistake("the campaign has no limit: set `hours` or `runs` at its top.", ("tests",))
        count = sum(
            math.prod(len(_several(getattr(entry, name) or "")) for name in COMBINED)
            * math.prod(
                len(values)
                for values in (*entry.settings.values(), *entry.workload_options.values())
                if isinstance(values, list)
            )
            for entry in plan.tests
        )
        if count > TESTS.most:
            raise self.mistake(f"{TESTS.exceeded(count)}; combine fewer choices.", ("tests",))
        for number, known in enumerate(plan.known):
            if (known.finding is None) == (None in (known.system, known.kind)):
                sentence = "[[known]] needs either `finding`, or both `system` and `kind`."
                raise self.mistake(sentence, ("known", number))

    def tests(self, plan: CampaignPlan) -> Iterator[Test]:
        """Yield all tests of a plan, its canaries last."""
        self._check_whole(plan)
        tests: list[Test] = []
        mistakes = []
        for number, entry in enumerate(plan.tests):
            try:
                tests += self._checked_combinations(entry, number)
            except UsageError as error:  # the other entries may have mistakes of their own
                mistakes.append(str(error))
        if mistakes:
            raise UsageError("\n".join(mistakes))
        yield from tests
        backends = {test.on: test for test in tests}
        tested = {registry.find("systems", test.system).value.name for test in tests}
        names = sorted({*tested, *registry.names("systems")})
        for number, known in enumerate(plan.known):
            if known.system is not None and known.system not in names:
                sentence = f"there is no system {known.system!r}{meant(known.system, names)}; the file tests "
                raise self.mistake(f"{sentence}{', '.join(sorted(tested))}.", ("known", number, "system"))
        canaries = []
        for number, canary in enumerate(plan.canary):
            with self._at("canary", number, *["bug"] * (canary.bug is not None)):
                canaries.append(self._canary(canary, backends))
        yield from canaries
        for on in sorted(backends.keys() - {canary.on for canary in canaries}):
            system, bug = USUAL_CANARY
            yield self._canary(Canary(system=system, bug=bug, on=on), backends)

    def _canary(self, canary: Canary, backends: Mapping[str, Test]) -> Test:
        """Return the test of a canary. It gets the hosts of the test that `backends` has for its backend."""
        if canary.bug is None and not canary.settings:
            raise UsageError("[[canary]] needs a seeded `bug`, or `settings` that weaken the system.")
        test = Test(system="", on=canary.on or "", canary=True)
        test = _with(test, "system", self._word("system", canary.system))
        test = replace(
            _with(test, "bug", canary.bug),
            workload=self._word("workload", canary.workload),
            faults=self._word("faults", canary.faults),
            hosts=backends[test.on].hosts if test.on in backends else (),
            runs=SIMULATED_TRIES if is_simulated(test.on) else REAL_TRIES,
        )
        for name, given in canary.settings.items():
            test, *others = _with_setting(test, name, given)
            if others:
                raise UsageError(f"a canary has one value of {name}; write a [[canary]] for each.")
        test.check()
        return test

    def _checked_combinations(self, entry: Entry, number: int) -> list[Test]:
        """Return the tests of an entry. Only whole ones must be valid, since a system may need a setting."""
        with contextlib.suppress(UsageError):
            tests = list(self._combinations(entry, number, is_stepwise=False))
            for test in tests:
                test.check()
            return tests
        return list(self._combinations(entry, number, is_stepwise=True))

    def _combinations(self, entry: Entry, number: int, *, is_stepwise: bool) -> Iterator[Test]:
        """Yield a test for each combination of the values in a `[[tests]]` entry.

        With `is_stepwise`, each key is validated as it is applied, so that an error points at its cause.
        """
        found = [self._common(entry, number)]
        for name in COMBINED:
            given = getattr(entry, name)
            grown = []
            for place, word in enumerate([given] if given is None else _several(given)):
                at = () if given is None or isinstance(given, str) else (place,)
                with self._at("tests", number, name, *at):
                    value = self._word(name, word)
                for before in found:
                    with self._at("tests", number, name, *at, system=before.system or value):
                        grown.append(_with(before, name, value))
                    if is_stepwise:
                        self._check(grown[-1], entry, number, name, *at)
            found = grown
        found = self._with_settings(found, entry, number, is_stepwise=is_stepwise)
        found = self._with_workload_options(found, entry, number)
        real_only = [name for name in REAL_ONLY if name in self._document["tests"][number]]
        if real_only and any(test.shares_machine for test in found):
            raise self.mistake(
                f"`{real_only[0]}` applies only to real runs; set `on` to a real backend, or move the "
                "simulated runs to a separate [[tests]].",
                ("tests", number, real_only[0]),
                key=True,
            )
        if entry.plan is not None:
            found = [replace(test, plan=str((self._path.parent / entry.plan).resolve())) for test in found]
            for test in found:
                with self._at("tests", number, "plan", system=test.system):
                    test.check()
        for combination in found:
            yield replace(combination, weight=entry.weight / len(found))

    def _with_settings(
        self, tests: list[Test], entry: Entry, number: int, *, is_stepwise: bool
    ) -> list[Test]:
        settings: list[tuple[str, Any, tuple[str, ...]]] = []
        if entry.skip_idle is not None:
            settings.append((SKIP_IDLE, entry.skip_idle, ("skip-idle",)))
        settings += [(name, given, ("settings", name)) for name, given in entry.settings.items()]
        for name, given, path in settings:
            grown = []
            for test in tests:
                with self._at("tests", number, *path, system=test.system):
                    for changed in _with_setting(test, name, given):
                        if is_stepwise:
                            changed.check()
                        grown.append(changed)
            tests = grown
        return tests

    def _with_workload_options(self, tests: list[Test], entry: Entry, number: int) -> list[Test]:
        for name, given in entry.workload_options.items():
            with self._at("tests", number, "workload-options", name):
                tests = [variant for test in tests for variant in _with_workload_option(test, name, given)]
        return tests

    def _common(self, entry: Entry, number: int) -> Test:
        for place, on in enumerate(_several(entry.on or ())):
            if on not in BACKENDS:
                at = () if isinstance(entry.on, str) else (place,)
                sentence = f"there is no backend {on!r}; known are {', '.join(BACKENDS)}."
                raise self.mistake(sentence, ("tests", number, "on", *at))
        with self._at("tests", number, "property" if entry.properties else "promise"):
            names = (*_several(entry.promise), *_several(entry.properties))
            promises = find_properties([self._beside(name) for name in names])
        with self._at("tests", number, "hosts"):
            hosts = tuple(host for text in _several(entry.hosts) for host in self._hosts(text))
        with self._at("tests", number, "bounds"):
            for bound in _several(entry.bounds):
                read_bound(bound)
        with self._at("tests", number, "at" if entry.at else "system"):
            refuse_secrets(_several(entry.at), "A campaign file")
            commands = entry.commands and self._path.parent / entry.commands
            short: dict[str, Any] = {"at": entry.at, "commands": commands or None}
            short |= {
                "load": entry.load,
                "check": entry.check,
                "recovery": entry.recovery,
                "accept": entry.accept,
                "image": entry.image,
                "program": self._program(entry.program),
                "upgrade_to": self._program(entry.upgrade_to),
                "disk": entry.disk,
                "spare": entry.spare,
                "without": entry.without,
            }
            settings = with_settings(short)["settings"]
        return Test(
            system="",
            settings=settings,
            on=(LOCAL if entry.at else SSH if hosts else "") if entry.on is None else _several(entry.on)[0],
            faults=(),
            nodes=None if entry.nodes is None else str(entry.nodes),
            promises=promises,
            hosts=hosts,
            numbers=tuple((name, value) for name in NUMBERS if (value := getattr(entry, name)) is not None),
            bounds=_several(entry.bounds),
            runs=entry.runs,
            jobs=entry.jobs,
        )

    def _program(self, name: str | None) -> str | None:
        """Return the absolute path of `name` if it exists relative to the campaign file.

        Otherwise return `name` unchanged, since it may be the name of a container image.
        """
        path = (self._path.parent / (name or "")).absolute()
        return str(path) if name and os.path.exists(path) else name  # noqa: PTH110  it never raises

    def _hosts(self, text: str) -> tuple[NamedHost, ...]:
        """Return the SSH hosts for one value of `hosts`, which names a host or a file that lists hosts."""
        name = "".join(text.split()[:1])
        file = self._path.parent / text
        is_file = os.path.isfile(file) or ("/" in name and "://" not in name)  # noqa: PTH113  it never raises
        hosts = read_hosts(file) if is_file else (read_host(text),)
        hosts_came_with(self._path, [host.line() for host in hosts])
        return hosts

    def _word(self, name: str, word: str | None) -> Any:
        """Convert `word`, which the campaign file gives for the key `name`, to the value of a test's field.

        A path is resolved against the file's folder. A list of faults with commas becomes a tuple.
        """
        if word is None or name == "bug":
            return word
        if name == "system":
            return _reference(registry.find("systems", self._beside(word)))
        if name == "faults":
            words = [fault.strip() for fault in word.split(",")]
            return () if words == ["none"] else tuple(self._beside(fault) for fault in words)
        return self._beside(word)

    def _beside(self, name: str) -> str:
        """Resolve any file path in `name`, such as "./mine.py:Store", against the campaign file's folder."""
        place, colon, attribute = name.rpartition(":")
        if not colon and "/" in name:  # an executable
            return os.path.abspath(self._path.parent / name)  # noqa: PTH100  a link keeps its name
        is_file = colon and is_path(place)
        return f"{(self._path.parent / place).resolve()}:{attribute}" if is_file else name


def _for_a_plan(error: UsageError, system: str) -> str:
    """Reword an error for a campaign file: name keys instead of `--options`, and name the system."""
    sentence = OPTION.sub(lambda option: f"`{option[1]}`" if option[1] in WORDS else option[0], str(error))
    name = registry.find("systems", system).value.name if system else ""
    return sentence if sentence.startswith(name) else f"{name}: {sentence}"


def _with(test: Test, name: str, value: Any) -> Test:
    if name == "system" and not test.on:
        on = SIM if can(registry.find("systems", value).value, STEPS) else NETNS
        return replace(test, system=value, on=on)
    if name == "on":
        return replace(test, on=value or test.on)
    if name != "bug":
        return replace(test, **{name: value})
    system = registry.find("systems", test.system).value
    return replace(test, bugs=tuple(bug.name for bug in named_bugs(system, (value,) if value else ())))


def _with_setting(test: Test, name: str, given: Any) -> Iterator[Test]:
    """Yield a copy of `test` for each value that the campaign file gives for the setting `name`.

    A list stands for several values, unless the setting itself takes a list.

    Raises:
        UsageError: the setting has no value, or one that no setting can have.
    """
    takes_list = isinstance(registry.find("systems", test.system).value.settings.get(name), list | tuple)
    several = isinstance(given, list) and (
        not takes_list or any(isinstance(element, list) for element in given)
    )
    if several and not given:
        raise UsageError(f"the setting {name} has no value; give at least one.")
    for value in given if several else [given]:
        try:
            changed = replace(test, settings=(*test.settings, as_typed({name: value})))
        except TypeError:
            raise UsageError(f"the setting {name} can't be a date or a time; put it in quotes.") from None
        yield changed


def _with_workload_option(test: Test, name: str, given: Any) -> Iterator[Test]:
    """Yield a copy of `test` for each value that the campaign file gives for the workload option `name`.

    A list stands for several values, except for the option `takes`, whose value is itself a list.

    Raises:
        UsageError: the workload has no such option, or can't work with a value.
    """
    values = given if isinstance(given, list) and name != TAKES else [given]
    if not values or any(isinstance(value, dt.date | dt.time) for value in values):
        raise UsageError(f"the workload option {name} needs a number, a text, true or false.")
    for value in values:
        changed = replace(test, workload_options=(*test.workload_options, as_typed({name: value})))
        changed.check()
        yield changed


def _several(given: Several) -> tuple[str, ...]:
    return (given,) if isinstance(given, str) else tuple(given)


def _reference(found: registry.Plugin) -> str:
    return found.reference if found.file else found.name
