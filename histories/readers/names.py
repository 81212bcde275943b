"""Aliases for the fields, functions and outcomes of operations in foreign histories.

Names are compared without case, blanks, `_`, `-`, and a trailing unit in brackets.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..builder import FINAL_MARKS, show
from .nested import plain

if TYPE_CHECKING:
    from collections.abc import Mapping


def _moments(*words: str) -> tuple[str, ...]:
    """Return names for a time stamp. Plain "response" is excluded, since it names a result."""
    units = ("", "time", "timestamp", "ts", "at", "ns", "us", "ms", "timeunixnano")
    return tuple(f"{word}{unit}" for unit in units for word in words if word != "response" or unit)


PROCESS_FIELDS = ("client", "clientid", "thread", "threadid", "worker", "session", "proc", "pid", "actor")
ID_FIELDS = ("requestid", "opid", "operationid", "id")
"""Names of request ids, which stand in for the client if no field identifies it."""
START_FIELDS = ("call", "begin", "began", "invoke", "invoked", "invocation", "started", "start")
END_FIELDS = ("return", "finish", "finished", "complete", "completed", "response", "ended", "end")
DURATION_FIELDS = ("duration", "latency", "elapsed", "took")
ALIASES: dict[str, tuple[str, ...]] = {
    "process": (*PROCESS_FIELDS, *ID_FIELDS),
    "type": ("event", "phase", "status", "state", "outcome", "kind", "ok", "success", "succeeded"),
    "f": ("op", "operation", "function", "func", "method", "action", "command", "cmd", "name"),
    "key": ("object", "register", "k"),
    "value": ("input", "arg", "args", "argument", "val", "data", "v", "request", "body"),
    "result": ("output", "ret", "returned", "response", "answer", "res", "reply"),
    "start": (*_moments(*START_FIELDS), "t0", "tstart"),
    "end": (*_moments(*END_FIELDS), "t1", "tend"),
    "time": ("timestamp", "ts", "at", "ns"),
    "error": ("err", "exception", "reason"),
    "unknown": ("timedout", "timeout", "indeterminate"),
    "duration": tuple(f"{word}{unit}" for word in DURATION_FIELDS for unit in ("", "ns", "us", "ms", "s")),
}
"""Native field names and their aliases, the most reliable first."""
FLAGS = ("applied", "found")
"""Fields that only some functions have. `answers.py` reads them, once the function is known."""
MAPPABLE = (*ALIASES, *FLAGS)
"""What `--map` can name."""
TYPES = {
    "invoke": ("invocation", "call", "request", "req", "start", "begin"),
    "ok": ("return", "response", "resp", "reply", "end", "complete", "completed", "done", "success"),
    "fail": ("failed", "failure", "rejected", "aborted"),
    "info": ("unknown", "timeout", "timedout", "crash", "crashed", "indeterminate", "ambiguous", "error"),
}
"""Native entry types and their aliases. An error alone doesn't mean that nothing happened."""
OF_TYPES = {word: ours for ours, theirs in TYPES.items() for word in (ours, *theirs)}
OF_OUTCOMES = OF_TYPES | {"true": "ok", "false": "info"}
"""Outcomes of a whole operation. An unsuccessful one may still have taken effect."""
OF_HTTP = {"2": "ok", "5": "info"}
"""The type for the first digit of an HTTP status. 4xx is ambiguous."""
OF_OURS = ("applied", "happened", *FINAL_MARKS)
"""Native fields that have no aliases."""
PUTS = frozenset({"write", "put", "set", "enqueue", "push", "append", "insert"})
"""Functions that require a value."""
_KNOWN = frozenset({*ALIASES, *(alias for aliases in ALIASES.values() for alias in aliases)})


class Names(NamedTuple):
    """The caller's renamings: native to foreign for fields, foreign to native for functions and types."""

    fields: Mapping[str, str] = {}
    words: Mapping[str, str] = {}

    def __bool__(self) -> bool:
        return bool(self.fields or self.words)

    def word(self, told: Any) -> Any:
        """Apply the caller's renaming to a function or type."""
        text = told if isinstance(told, str) else show(told)
        return self.words.get(text, told)


def is_ours(fields: Mapping[str, Any]) -> bool:
    """Return whether an entry uses the native field names."""
    return "process" in fields and ("type" in fields or fields["process"] == "nemesis")


def names_process(fields: Mapping[str, Any]) -> bool:
    """Return whether an entry's process is a name or a float instead of an integer."""
    return isinstance(fields["process"], str | float) and fields["process"] != "nemesis"


def means_something(name: str) -> bool:
    """Return whether a field name is a native name or a known alias."""
    return plain(name) in _KNOWN


def first_word(text: str) -> str:
    """Return the normalised text before the first colon. The rest is a reason."""
    return plain(text.partition(":")[0])
