"""Checks that the effects named in a replay file still exist in the system's code.

An override, crash point or trigger names an effect, such as `send vote`. If the code no longer has that
effect, a replay file kept as a regression test would pass without testing anything. So the named effects are
compared with those that occurred, and the missing ones are looked up in the source. A name that appears
nowhere in the source is an error. One that merely did not occur in this run gets a remark.
"""

from __future__ import annotations

import ast
import inspect
import sys
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.external import External

from ..backends.sim.overrides import DISK, is_coarse
from ..backends.sim.trace import performed

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from .simulate import SimulatedOutcome

WORDLESS = ("sync", "refuse", "replace log")
"""Effects whose names contain no message or record type."""


class Addressed(NamedTuple):
    """An effect of a node, such as "send vote", at which a case aims a fault or a message delay.

    `by` describes the part of the case that does so.
    """

    effect: str
    by: str

    @property
    def word(self) -> str:
        """The type of the message or record in the effect's name, such as "vote" in "send vote"."""
        return self.effect.partition(" ")[2]


class Mismatch(NamedTuple):
    """The effects, such as "send vote", at which a replayed case aims, but which did not occur in its run.

    The names of the `unknown` ones don't appear in the system's source code. Those of the `unused` ones do.
    """

    unknown: tuple[Addressed, ...]
    unused: tuple[Addressed, ...]


def effects_of(outcome: SimulatedOutcome) -> tuple[str, ...]:
    """Return the names of all effects of a run that kept its trace, sorted."""
    assert outcome.trace is not None
    return tuple(sorted({name for _, name, _ in performed(outcome.trace.entries, outcome.notes)}))


def addressed(case: RunSpec) -> Iterator[Addressed]:
    """Yield the effects, such as "send vote", at which a case aims its faults and message delays."""
    for override in case.overrides:
        message = override.message
        if message.destination != DISK and message.source in case.names:
            verb = "send" if message.destination in case.names else "answer"
            name = f"{verb} {message.type if verb == 'send' else message.type.removesuffix('_ok')}"
            by = f"the override of a message from {message.source} to {message.destination}"
            yield Addressed("refuse" if name == "answer error" else name, by)
    for point in case.crash_points:
        yield Addressed(point.label, f"the crash point on {point.node}")
    for fault in case.plan.faults:
        if fault.when is not None and not fault.when.is_of_chase:
            yield Addressed(fault.when.effect, f"the trigger of {fault.id}")


def compare(case: RunSpec, resolved: Resolved, occurred: tuple[str, ...]) -> Mismatch:
    """Return the effects at which a case aims faults or delays, but which its run did not have, each once."""
    missing = {
        named.effect: named
        for named in addressed(case)
        if named.effect not in occurred and named.effect not in WORDLESS and not is_coarse(named.effect)
    }
    if not missing:
        return Mismatch((), ())
    if any(issubclass(node_class, External) for node_class in resolved.classes.values()):
        # The source of a library or program can't be searched.
        return Mismatch((), tuple(missing.values()))
    known = literals(resolved.system).union(*map(literals, resolved.classes.values()))
    return Mismatch(
        tuple(named for named in missing.values() if named.word not in known),
        tuple(named for named in missing.values() if named.word in known),
    )


def literals(found: type) -> frozenset[str]:
    """Return all names of messages and records that a class's source code might use.

    These are the string literals, and the names of functions without their prefix, such as `vote` for
    `on_vote`. They are taken from the loaded modules of the class, of its bases, and of their packages.
    """
    own = {base.__module__ for base in found.__mro__} - {"builtins", "abc"}
    packages = {name.rpartition(".")[0] for name in own if "." in name}
    modules = {name for name in sys.modules if name in own or name.rpartition(".")[0] in packages}
    texts: set[str] = set()
    for name in sorted(modules):
        try:
            tree = ast.parse(inspect.getsource(sys.modules[name]))
        except (OSError, TypeError, SyntaxError):
            continue
        for node in ast.walk(tree):
            if isinstance(node, ast.Constant) and isinstance(node.value, str):
                texts.add(node.value)
            elif isinstance(node, ast.FunctionDef):
                texts.add(node.name.partition("_")[2])
    return frozenset(texts)
