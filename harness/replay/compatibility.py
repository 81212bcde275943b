"""Does a replay file still speak the language of the code?

A deviation, a crash point or a trigger names what a node does, such as `send vote`. Once the code does that
no more, it addresses nothing, and a replay file that was kept as a regression test would pass without
testing anything. So what is addressed is compared with what occurred, and what did not occur with what the
code can say at all: a word that stands nowhere in it is a mistake, one that merely was not said this time
is a remark.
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

    from ..runner.resolve import Resolved
    from ..runner.spec import RunSpec
    from ..simulation.simulate import Outcome

WORDLESS = ("sync", "refuse", "replace log")
"""Effects whose names have no word of the system's own."""


class Addressed(NamedTuple):
    """An effect that part of a case names; `by` says which part."""

    effect: str
    by: str

    @property
    def word(self) -> str:
        """The type of the message or record."""
        return self.effect.partition(" ")[2]


class Mismatch(NamedTuple):
    """What a case addresses and a run did not have: `unknown` stands nowhere in the code, `unused` does."""

    unknown: tuple[Addressed, ...]
    unused: tuple[Addressed, ...]


def effects_of(outcome: Outcome) -> tuple[str, ...]:
    """Return the names of all effects of a run that kept its trace, sorted."""
    assert outcome.trace is not None
    return tuple(sorted({name for _, name, _ in performed(outcome.trace.entries, outcome.notes)}))


def addressed(case: RunSpec) -> Iterator[Addressed]:
    """Yield the effects that a case addresses, each with what names it."""
    for override in case.overrides:
        message = override.message
        if message.destination != DISK and message.source in case.names:
            verb = "send" if message.destination in case.names else "answer"
            name = f"{verb} {message.type if verb == 'send' else message.type.removesuffix('_ok')}"
            by = f"the deviation on {message.source} to {message.destination}"
            yield Addressed("refuse" if name == "answer error" else name, by)
    for point in case.crash_points:
        yield Addressed(point.label, f"the crash point on {point.node}")
    for fault in case.plan.faults:
        if fault.when is not None:
            yield Addressed(fault.when.effect, f"the trigger of {fault.id}")


def compare(case: RunSpec, resolved: Resolved, occurred: tuple[str, ...]) -> Mismatch:
    """Return what a case addresses beyond the effects of its run, each once."""
    missing = {
        each.effect: each
        for each in addressed(case)
        if each.effect not in occurred and each.effect not in WORDLESS and not is_coarse(each.effect)
    }
    if not missing:
        return Mismatch((), ())
    if any(issubclass(each, External) for each in resolved.classes.values()):
        # The words of a library or a program are in no source that could be searched.
        return Mismatch((), tuple(missing.values()))
    known = literals(resolved.system).union(*map(literals, resolved.classes.values()))
    return Mismatch(
        tuple(each for each in missing.values() if each.word not in known),
        tuple(each for each in missing.values() if each.word in known),
    )


def literals(found: type) -> frozenset[str]:
    """Return every string and handler's name in the modules of a class, its bases and their packages."""
    own = {each.__module__ for each in found.__mro__} - {"builtins", "abc"}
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
