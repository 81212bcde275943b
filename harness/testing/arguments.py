"""Validates the operations that a test sends, so that a mistake in the test is not blamed on the system.

An operation that can't work is refused at once: an unknown operation, a value of the wrong shape, or
arguments that the adapter's method doesn't take.

A value may also have another type than the workload uses, such as a string for a register of integers. That
is refused at once only for a built-in adapter that can't store it. One that stores texts gets a number as its
text. Nodes store any JSON value, and other adapters may too. For those adapters, the value is reported as the
test's mistake only if the adapter fails on it, or returns it as another type.
"""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Any, NamedTuple

from ..backends.capabilities import is_adapter
from ..errors import UsageError, meant
from ..plugins.source_files import is_ours
from ..servers.adapter import Servers
from ..servers.banks import PLAIN_BANK
from ..support.server_records import ADAPTERS_MISTAKE
from ..workloads import leases, watches
from ..workloads.background_jobs import BackgroundJobs
from .samples import as_call, drawn_operations

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from .idle_steps import Place

WRITING = ("write", "put", "append", "cas", "add", "enqueue")
KINDS_OF_VALUES = {
    **dict.fromkeys(("register", "read-write", "lock", "watch", "sessions"), int),
    **dict.fromkeys(("set", "set-full", "queue", "fifo-queue"), int),
    **dict.fromkeys(("kv", "objects", "plain-objects"), str),
}
"""The type of the values that the `WRITING` operations write, by built-in workload."""
KEEPING_ANY_VALUE = ("mongodb",)
"""The built-in adapters that give back any JSON value as it was written."""
KINDS_IN_WORDS = {int: "whole numbers", str: "texts"}
PREFIXES = {"watch": watches.PREFIX, "lease": leases.PREFIX}
"""The workloads that see only the keys with a prefix."""


class OddValue(NamedTuple):
    """A value that a test has sent, whose type differs from that of the workload's own values.

    The adapter may not be able to handle it. `sentence` is the warning that says so.
    """

    place: Place
    sentence: str
    key: Any
    values: Sequence[Any]

    def explains(self, line: Mapping[str, Any]) -> bool:
        """Return whether a line of the history shows that the adapter can't handle this unusual value.

        It does if an operation on the same key failed in the adapter's own code, or returned the value as
        another type, such as "1" for 1.
        """
        if line["type"] == "invoke" or line.get("key") != self.key:
            return False
        results = line["value"] if isinstance(line["value"], list) else [line["value"]]
        is_converted = any(value not in results and str(value) in map(str, results) for value in self.values)
        return ADAPTERS_MISTAKE in line or (line["type"] == "ok" and is_converted)

    def __str__(self) -> str:
        return f"{self.sentence} ({self.place.file}, line {self.place.line})"


def odd_value_behind(lines: Iterable[Mapping[str, Any]], odd_values: Sequence[OddValue]) -> OddValue | None:
    """Return the first of `odd_values` that the adapter mishandled in these history lines, or None.

    `odd_values` are the values that the test sent with a type that the workload doesn't use.
    """
    return next((odd for line in lines for odd in odd_values if odd.explains(line)), None)


def written_values(f: str, value: Any) -> list[Any]:
    """Return the values that an operation writes, or compares with."""
    return [one for one in (value if f == "cas" else [value]) if one is not None] if f in WRITING else []


def as_it_is_kept(resolved: Resolved, f: str, value: Any) -> Any:
    """Return a number as its text, if it is written to a built-in store of texts such as Redis.

    A read would give back "1" for 1, which no client had written.
    """
    system = resolved.system
    keeps_texts = KINDS_OF_VALUES.get(resolved.workload.name) is str and system.name not in KEEPING_ANY_VALUE
    if not (keeps_texts and f in WRITING and is_ours(system) and is_adapter(system)):
        return value
    if f == "cas" and isinstance(value, list):
        return [as_it_is_kept(resolved, "put", one) for one in value]
    return str(value) if type(value) in (int, float) else value


def check_operation(case: RunSpec, resolved: Resolved, f: str, key: Any, value: Any) -> str:
    """Check an operation that a test sends, and return a warning if its value may not suit the adapter.

    Returns "" if nothing is unusual.

    Raises:
        UsageError: the operation can't work. The message has an example.
    """
    __tracebackhide__ = True
    workload = resolved.workload
    system = resolved.system

    def with_example(sentence: str) -> str:
        samples = _samples_if_any(case, resolved)
        fitting = [sample for sample in samples if sample["f"] == f] or samples
        return f"{sentence} For example: {as_call(fitting[0])}." if fitting else sentence

    known = (*workload.functions, *workload.other_functions, *workload.optional_functions)
    if f not in known:
        raise UsageError(
            with_example(
                f"The workload {workload.name} has no operation {f!r}{meant(str(f), known)}; it has "
                f"{', '.join(known)}. The cluster's `workload` can be {', '.join(system.workloads)}."
            )
        )
    if issubclass(workload, BackgroundJobs) and not (key is None and isinstance(value, str)):
        raise UsageError(f'A job has a name and no key, as in call("{f}", value="job-1").')
    wrong = _why_wrong_shape(f, value) if is_ours(workload) else ""
    if not wrong and issubclass(system, Servers):
        wrong = _why_method_does_not_fit(system, resolved, f, key, value)
    odd = (
        _why_odd(workload.name, f, key, value)
        if is_ours(workload) and is_adapter(system) and not wrong
        else ""
    )
    is_known_to_fail = is_ours(system) and system.name not in KEEPING_ANY_VALUE
    if wrong or (odd and is_known_to_fail):
        raise UsageError(with_example(wrong or odd))
    return odd and with_example(odd)


def _samples_if_any(case: RunSpec, resolved: Resolved) -> list[dict[str, Any]]:
    try:
        return drawn_operations(case, resolved)
    except Exception:  # noqa: BLE001  a user's workload may need a true run, and the mistake is still to be told
        return []


def _why_wrong_shape(f: str, value: Any) -> str:
    if f == "cas" and not (isinstance(value, list) and len(value) == 2):
        return f"The value of a cas is the pair [old, new], and not {value!r}."
    if f == "txn" and not (isinstance(value, list) and all(isinstance(step, list) for step in value)):
        return f"The value of a txn is a list of steps, each of which is a list, and not {value!r}."
    if f == "transfer" and not (isinstance(value, dict) and value.keys() >= {"from", "to", "amount"}):
        return f'The value of a transfer has "from", "to" and "amount", unlike {value!r}.'
    return ""


def _why_method_does_not_fit(system: type[Servers], resolved: Resolved, f: str, key: Any, value: Any) -> str:
    """Return why an operation's arguments don't fit the adapter's method, or "" if they do.

    They are bound as `servers/sessions.py` will bind them.
    """
    workload = resolved.workload
    name = system.method_for(workload.name_among(system.workloads), f)
    method = inspect.getattr_static(system, name, None)
    if workload.model == PLAIN_BANK or not inspect.isfunction(method):
        return ""
    values = value if f == "cas" else () if value is None else (value,)
    signature = inspect.signature(method)
    try:
        signature.bind("self", "db", *(() if key is None else (key,)), *values)
    except TypeError:
        parameters = ", ".join(list(signature.parameters)[1:])
        given = " and ".join(
            f"no {word}" if part is None else f"the {word} {part!r}"
            for word, part in (("key", key), ("value", value))
        )
        return f"The operation {f} has {given}, which does not fit {system.__name__}.{name}({parameters})."
    return ""


def _why_odd(workload: str, f: str, key: Any, value: Any) -> str:
    kind = KINDS_OF_VALUES.get(workload)
    for written in written_values(f, value):
        if kind is not None and type(written) is not kind:
            return f"The workload {workload} writes {KINDS_IN_WORDS[kind]}, and not {written!r}."
    prefix = PREFIXES.get(workload)
    if prefix is not None and key is not None and not str(key).startswith(prefix):
        return f'The keys of the workload {workload} begin with "{prefix}", unlike {key!r}.'
    return ""
