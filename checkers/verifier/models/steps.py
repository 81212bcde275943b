"""Building blocks of the verifier's sequential models: values, requests and steps.

Values are compared as they were recorded: two are the same exactly if they have the same JSON type and
the same content. So `1`, `true` and `"1"` are three values, although Python holds the first two equal.
`1` and `1.0` differ too. A store that returns `1.0` for a written `1` has changed the value, Clojure's
histories distinguish them as well, and the distinction can only reject a "valid", never accept a wrong
one. A refutation that rests on the difference names both values, so it is easy to see.
"""

from __future__ import annotations

import json
from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeAlias

from ..answer import RejectedError

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence

MAX_SHOWN_CHARS = 40
"""Maximum characters of a value in a message."""


class Transition(NamedTuple):
    """One elementary step of an operation on one register, such as a read or a write.

    `found` is the value that it saw and `left` the value that it wrote, both in the hashable form of
    `identity`. `register` is None if the model has only one.
    """

    kind: str
    found: Hashable = None
    left: Hashable = None
    register: Hashable = None


class ModelRequest(NamedTuple):
    """An operation as a model sees it.

    `known` is whether `result` and `applied` are meaningful. With `nil_reads_any` a read of null is legal
    in every state. `process` is the client. `key` is the operation's key if keys are not separate objects.
    """

    model: str
    position: int
    f: str
    value: Any
    result: Any
    known: bool
    applied: bool
    nil_reads_any: bool
    process: int
    key: Hashable = None


Translation: TypeAlias = "Callable[[ModelRequest], tuple[Transition, ...]]"
After: TypeAlias = "Callable[[Transition, Any], Hashable]"
"""Maps a step and a register's value to its next value, or to `ILLEGAL`."""
Merge: TypeAlias = "Callable[[Hashable, Any], Hashable]"

ILLEGAL: Final = object()
"""The result of an illegal step."""


def never(_: Transition) -> bool:
    """Return False. This is the `Rule.observes` of a kind of step that may change the state."""
    return False


def always(_: Transition) -> bool:
    """Return True. This is the `Rule.observes` of a kind of step that never changes the state."""
    return True


UNKNOWN: Final = object()
"""The result of `Rule.leaves` for a step that doesn't by itself determine the register's value."""


def or_nothing(sure: After) -> After:
    """Return a variant of the transition function `sure` for an operation whose outcome is unknown.

    Where `sure` would be illegal, the variant leaves the register unchanged.
    """
    return lambda step, held: held if (after := sure(step, held)) is ILLEGAL else after


class Rule(NamedTuple):
    """What a kind of step does to its register.

    `observes` tells whether a step of this kind changes no state in which it is legal. `leaves` returns what
    the register holds after the step in whichever state it is legal, or `UNKNOWN`; reads and writes of
    plain registers need none.
    """

    after: After
    observes: Callable[[Transition], bool] = never
    leaves: Callable[[Transition], Hashable] = lambda _step: UNKNOWN


class Restriction(NamedTuple):
    """Restricts a step, and a register's value, to some elements. A step becomes None if nothing remains."""

    step: Callable[[Transition, frozenset[Hashable]], Transition | None]
    held: Callable[[Hashable, frozenset[Hashable]], Hashable]


class DataType(NamedTuple):
    """A sequential model.

    `start` maps the model's name and the claimed initial state to the model's own form of it, and `part` maps
    that and a register to the register's value. A certificate may be restricted to some elements only if
    `some_elements` is set, and to some keys only if `by_key` is true. `merged` takes all steps of a
    sub-history, and returns a function from a register and its value to a value that those steps can't tell
    from it.
    """

    functions: tuple[str, ...]
    translate: Translation
    start: Callable[[str, Any], Any] = lambda _model, initial: identity(initial)
    part: Callable[[Any, Hashable], Hashable] = lambda whole, _register: whole
    some_elements: Restriction | None = None
    by_key: bool = False
    merged: Callable[[Sequence[Transition]], Merge] | None = None


def above_ceiling(steps: Sequence[Transition], counting: Hashable = None) -> Merge:
    """Return a function that maps all values of the register `counting` above those that `steps` read to one.

    That is sound because no step that needs a certain number is legal on such a value, or on any that follows
    it. If some step can lower the number, the function changes nothing.
    """
    own: list[Any] = [step for step in steps if step.register == counting]
    if any(step.kind == "plus" and step.left < 0 for step in own):
        return lambda _register, held: held
    beyond = 1 + max((step.found for step in own if type(step.found) is int), default=0)
    return lambda register, held: min(held, beyond) if register == counting else held


def read_steps(request: ModelRequest, *, register: Hashable = None) -> tuple[Transition, ...]:
    if says_nothing(request):
        return ()
    return (Transition("read", found=identity(request.result), register=register),)


def says_nothing(request: ModelRequest) -> bool:
    """Return whether a read is legal in every state: its result is unknown, or is a null that matches any."""
    return not request.known or (request.nil_reads_any and request.result is None)


def malformed(request: ModelRequest, rule: str) -> RejectedError:
    """Return the error for an operation that breaks `rule`, a phrase that begins with "must"."""
    result = f" -> {show(request.result)}" if request.known else ""
    return RejectedError(
        f"Operation {request.position} ({show_name(request.f)} {show(request.value)}{result}) {rule}."
    )


def cannot_begin(model: str, initial: Any) -> RejectedError:
    """Return the error for an initial state that the model does not allow."""
    return RejectedError(f"A {model} can't begin with {show(initial)}.")


class Members:
    """A persistent grow-only set that shares its storage with the sets derived from it.

    All share one insertion-ordered table, of which this set is the first `_count` entries. The newest set
    grows in constant time, so that a long order is replayed in linear time. An older one is copied first.
    """

    __slots__ = ("_count", "_frozen", "_places")

    def __init__(self, elements: Iterable[Hashable] = ()) -> None:
        self._places: dict[Hashable, int] = {
            element: place for place, element in enumerate(dict.fromkeys(elements))
        }
        self._count = len(self._places)
        self._frozen: frozenset[Hashable] | None = None

    def plus(self, element: Hashable) -> Members:
        """Return the set with one more element."""
        if element in self:
            return self
        grown = Members(self if len(self._places) > self._count else ())
        if len(self._places) == self._count:
            grown._places = self._places
        grown._places[element] = self._count
        grown._count = self._count + 1
        return grown

    def __contains__(self, element: Hashable) -> bool:
        return self._places.get(element, self._count) < self._count

    def __iter__(self) -> Iterator[Hashable]:
        return islice(self._places, self._count)

    def __len__(self) -> int:
        return self._count

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Members) and self.frozen() == other.frozen()

    def __hash__(self) -> int:
        return hash(self.frozen())

    def frozen(self) -> frozenset[Hashable]:
        """Return the elements as a cached frozenset."""
        if self._frozen is None:
            self._frozen = frozenset(self)
        return self._frozen


_PLAIN = frozenset({str, int, type(None)})


def identity(value: Any) -> Hashable:
    """Return a hashable stand-in: equal for two JSON values exactly if they are the same value.

    Raises:
        RejectedError: it is no JSON value.

    Strings, integers and null stand for themselves; the other types are tagged, so that no two types meet.
    """
    if type(value) in _PLAIN:
        return value  # type: ignore[no-any-return]  # these are hashable
    if isinstance(value, bool):
        return ("boolean", value)
    if isinstance(value, (str, int)):
        return value
    if isinstance(value, float):
        return ("float", repr(value))  # by its digits: NaN is itself, and 0.0 is not -0.0
    if isinstance(value, (list, tuple)):
        return ("list", *(value if _PLAIN.issuperset(map(type, value)) else map(identity, value)))
    if isinstance(value, dict):
        return ("object", frozenset((identity(name), identity(part)) for name, part in value.items()))
    raise RejectedError(f"The history holds a {type(value).__name__}, which is not a JSON value.")


def reveal(stand_in: Any) -> Any:
    """Return the value that `identity` stands for, for display.

    The state of a model can be any tuple: an empty log, or a lock whose holder is named like a tag.
    """
    match stand_in:
        case Members() | frozenset():
            return sorted(map(reveal, stand_in), key=repr)
        case ("boolean", bool(value)):
            return value
        case ("float", str(digits)):
            with suppress(ValueError):
                return float(digits)
        case ("list", *parts):
            return [reveal(part) for part in parts]
        case ("object", frozenset(pairs)):
            return {str(reveal(name)): reveal(part) for name, part in sorted(pairs, key=repr)}
    return [reveal(part) for part in stand_in] if isinstance(stand_in, tuple) else stand_in


def show_name(name: str) -> str:
    """Return the name of an operation, quoted and shortened where it is no plain word."""
    return name if name.isprintable() and 0 < len(name) <= MAX_SHOWN_CHARS else show(name)


def show(value: Any) -> str:
    """Return the value as JSON, shortened."""
    try:
        text = json.dumps(value, ensure_ascii=False)
    except (TypeError, ValueError):
        text = repr(value)
    return text if len(text) <= MAX_SHOWN_CHARS else text[: MAX_SHOWN_CHARS - 1] + "…"
