"""The `Model` base class: the sequential specification that a history is checked against.

A user's model is a subclass with a name, an initial state and `step`:

    class Counter(Model):
        name = "counter"
        summary = "a number: add n, read"
        functions = ("add", "read")
        initial = 0
        observers = frozenset({"read"})

        def step(self, state, call):
            if call.f == "add":
                return state + call.value
            return state if call.result == state else ILLEGAL

States are any hashable or JSON values and are never changed in place. All other members have defaults, and
only make checking faster or its messages better. They can't change a verdict as long as they are accurate.
The configuration graph raises `ModelError` if `observers` is not.

A call has crashed if it never returned. An observer is a call that changes no state. The optional members
serve these purposes:

    complaint                      refuses a malformed call before the check
    describe, describe_state       word the evidence
    is_meant, preference, alike    guess the model of a history for which the user named none
    partition, by_key              split a history into parts that are checked separately
    access, fast, dependencies     let a faster algorithm replace the general search
    is_observer, lens, merging     leave the general search fewer orders and states to try
    state_after, places, elements  find a violation in a piece of a history: a window, a key, some elements

The module ends with validation helpers that several models share.
"""

from __future__ import annotations

import json
from importlib import import_module
from typing import TYPE_CHECKING, Any, ClassVar, Final, NamedTuple, NoReturn, Protocol

from ..values import ANYTHING, freeze, same, show

if TYPE_CHECKING:
    from collections.abc import Collection, Container, Hashable, Iterable, Sequence


class _Sentinel:
    __slots__ = ("_name",)

    def __init__(self, name: str) -> None:
        self._name = name

    def __repr__(self) -> str:
        return self._name


ILLEGAL: Final = _Sentinel("ILLEGAL")
"""Returned by `step` if the call's result is impossible in that state."""

NOTHING: Final = _Sentinel("NOTHING")
"""The default of an `Access`'s fields: the call doesn't read, write or exclude a value.

None can't say that, since a register may hold None. `Model.state_after` returns it for "not known".
"""


BUILT_IN_PREFIX: Final = f"{__name__.rpartition('.')[0]}."
"""The module prefix of the built-in models."""

WORKLOAD_CHECKERS: Final = "splitbrain.checkers.workloads"


class ModelMismatch(Exception):  # noqa: N818 - a mismatch is the caller's mistake, named as the contract names it
    """The model doesn't fit the history. The message has the operation's position and what would fit."""


class ModelError(Exception):
    """A model contradicts itself: one of its `observers` changed the state."""


class Call(NamedTuple):
    """One operation as a model sees it.

    `known` is False for an operation that never returned; its `result` is then meaningless. `applied` is
    False for an operation that was answered but declined, such as a compare-and-set that found another value.
    `process` is the client if the model sets `by_process`, and otherwise None. `key` identifies the
    operation's key. It is None if each key is checked separately, which is the default.
    """

    f: str
    value: Any = None
    result: Any = None
    known: bool = True
    applied: bool = True
    process: int | None = None
    key: Hashable | None = None


class Access(NamedTuple):
    """What `Model.access` returns for a call that only reads or writes one stored value, a register.

    If `reads` is given, the call is legal only if the register holds that value. If `differs` is given, it is
    legal only if the register holds another value than that. Afterwards the register holds `writes`, or is
    unchanged if that is not given.
    """

    reads: Any = NOTHING
    writes: Any = NOTHING
    differs: Any = NOTHING


class Merging(Protocol):
    """Treats as equal the states that no call on one key can tell apart, so that a search has fewer states.

    For example, all the values that are written but never read can count as one.
    """

    def state(self, state: Any) -> Any:
        """Return one state that stands for all those which the key's calls can't tell from `state`."""

    def call(self, call: Call) -> Hashable:
        """Return a key by which calls with equivalent effects are grouped.

        Two calls have the same key if, from any state, they lead to states that can't be told apart.
        """


class Lens(Merging, Protocol):
    """A `Merging` of indistinguishable states that can also tell which calls have an effect that nobody sees.

    Such calls can be dropped when the witness of a violation is shrunk.
    """

    def hides(self, calls: Sequence[Call], origins: Iterable[Any]) -> Sequence[bool]:
        """Return, for each of `calls`, whether nobody sees its effect, so that it can be dropped.

        `calls` are not among the calls from which this object was built. A call can be dropped if two things
        hold. After it, no call on the key that reads or compares is legal until the state is overwritten. And
        all other calls are also legal without it. `origins` are the initial values and the values that any
        call overwrites with.
        """


def load(reference: str) -> Any:
    """Import what "module:name" names."""
    module, _, name = reference.partition(":")
    return getattr(import_module(module), name)


class Model:
    """The base of all models. An instance holds no state: `step` is a function."""

    name: ClassVar[str] = ""
    summary: ClassVar[str] = ""
    functions: ClassVar[tuple[str, ...]] = ()
    """The names of the supported operations; empty means any."""
    initial: Any = None
    observers: frozenset[str] = frozenset()
    """Names of operations that never change the state, whatever they return."""
    ignores_results: ClassVar[tuple[str, ...]] = ()
    """Names of operations whose results are not judged. If they have any, the verdict says so."""
    takes_conventions: ClassVar[bool] = False
    """Whether values from another tool's history are converted as for built-in models, or left as written."""
    by_key: ClassVar[bool] = True
    """Whether each key is a separate object, so that keys can be checked one by one."""
    keys_within: ClassVar[bool] = False
    """Whether, with `keyed=False`, an operation's key names a part of the single object that is checked."""
    by_process: ClassVar[bool] = False
    """Whether the model needs to know which client made a call, as a lock does to know its holder.

    If this is true, `Call.process` has the client's number. Otherwise it is None.
    """
    symmetric: ClassVar[bool] = False
    """Whether all values are treated alike (`linearizability/patterns.py`). Subclasses must set it again."""
    fast: ClassVar[str] = ""
    """A near-linear algorithm for this data type, as "module:function"; see `linearizability/dispatch.py`."""
    explained_by: ClassVar[str] = ""
    """The class that minimises and explains this model's violations, as "module:Class".

    It is a subclass of `linearizability.explain.data_type.DataType`.
    """
    dependencies: ClassVar[str] = ""
    """Infers dependencies between transactions, as "module:function"; see `isolation/inference.py`."""
    preference: ClassVar[int] = 0
    """If the user names no model, the fitting one with the greatest preference is chosen, unless below 0."""
    alike: ClassVar[tuple[str, ...]] = ()
    """Names of other models that the history may be meant for, if this one was only guessed.

    Their functions are the same as this model's, or correspond to them in the order listed.
    """

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Return whether the calls' values suggest this model, when guessing among several that fit."""
        del calls
        return False

    def starting(self, initial: Any) -> tuple[Model, Any]:
        """Return the model for histories that begin with `initial`, and that state in the model's form.

        The model is `self`, unless the initial state changes which calls are observers, or the model is
        nondeterministic.

        Raises:
            ModelMismatch: the object can't be in that state.
        """
        if type(self).next_states is Model.next_states:
            return self, initial
        return Possibilities(self).starting(initial)

    def partition(self, call: Call) -> Hashable | None:
        """Return the part of the object that the call touches, or None for the whole object.

        Parts are checked one by one, like keys. So either all calls touch the whole object or none does, and
        no call reads or changes a part other than its own.
        """
        del call
        return None

    def step(self, state: Any, call: Call) -> Any:
        """Return the state after `call`, or `ILLEGAL`. A crashed call (not `known`) may have any result."""
        raise NotImplementedError

    def next_states(self, state: Any, call: Call) -> Iterable[Any]:
        """Return all states in which `call` may leave the object, or none if the call is illegal.

        Nondeterministic models override this instead of `step`; see `Possibilities`.
        """
        after = self.step(state, call)
        return () if after is ILLEGAL else (after,)

    def describe(self, call: Call) -> str | None:
        """Describe a call for evidence, such as "add 5". None shows its name, value and result."""
        del call
        return None

    def describe_state(self, state: Any) -> str | None:
        """Describe a state for evidence, such as "5 in stock". None shows its JSON."""
        del state
        return None

    def complaint(self, call: Call) -> str | None:
        """Describe what is wrong with a call's shape ("has no ..."), or return None if it is valid."""
        if self.functions and call.f not in self.functions:
            return f"is not one of {', '.join(self.functions)}"
        return None

    def is_observer(self, call: Call) -> bool:
        """Return whether the call, with its recorded result, changes no state in which it is legal."""
        return call.f in self.observers

    def may_leave(self, call: Call, state: Any) -> bool:
        """Return whether the object may be in `state` after `call`. Returning True is always safe.

        This is asked only of calls for which `access` returns None.
        """
        del call, state
        return True

    def access(self, call: Call) -> Access | None:
        """Describe which value a call reads from or writes to one register. Return None if it does more.

        A key whose calls all have such a description, and whose written values are unique, is checked in
        O(n log n). If this returns None for any call on a key, the much slower general search is used for
        that key.
        """
        del call
        return None

    def lens(self, calls: Iterable[Call]) -> Lens | None:
        """Return an object that merges the states which `calls` can't tell apart, or None if there is none.

        `calls` are the distinct calls on one key. Merging states only makes the search faster. See `Lens`.
        """
        del calls
        return None

    def merging(self, calls: Iterable[Call]) -> Merging | None:
        """Return an object that merges the states which `calls` can't tell apart, or None if there is none.

        Only a few states must be left, even if the calls that never returned may each take effect any number
        of times. That is needed by the search which proves a violation by counting how often those calls
        would have to take effect (`linearizability/search/lagrangian`). The verifier has to merge the same
        states to check such a proof.
        """
        del calls
        return None

    def state_after(self, call: Call) -> Any:
        """Return the state after a completed call, if the call alone determines it, or else `NOTHING`.

        For example, after `write 3` the state is 3, whatever it was before. What came before such a call
        doesn't matter to what follows, so a search for a violation can begin there. If the model has
        `places`, this is the state of only the keys that the call touches. This method is not needed for
        calls that `access` describes.
        """
        del call
        return NOTHING

    def places(self, call: Call) -> Collection[Any]:
        """Return the keys that a transaction touches, for a model in which each key is a separate register.

        A model that returns any keys must implement `seen_by`.
        """
        del call
        return ()

    def seen_by(self, call: Call, key: Any) -> Call:
        """Return a copy of the transaction `call` that has only its actions on `key`.

        What the call does to other keys must not matter for that key.
        """
        raise NotImplementedError

    def elements(self, call: Call) -> Collection[Any]:
        """Return the elements that a call appends to, or reads from, an append-only structure.

        A model that returns any must implement `keeping`.
        """
        del call
        return ()

    def keeping(self, call: Call, chosen: Container[Hashable]) -> Call:
        """Return a call as if it had appended or read only the `chosen` ones of its `elements`.

        `chosen` has the elements in their hashable (frozen) form.
        """
        raise NotImplementedError

    def loosen(self, call: Call) -> Call:
        """Return a call unchanged, unless it is a read of null: then return one that is legal in any state.

        This is used with `nil_reads="any"`, which is how Jepsen's checker Knossos reads logs.
        """
        if call.f in self.observers and call.known and call.result is None:
            return call._replace(result=ANYTHING)
        return call


class States(tuple[Any, ...]):
    """A set of possible states, in a canonical order."""

    __slots__ = ()

    @classmethod
    def of(cls, states: Iterable[Any]) -> States:
        """Return these states without repetitions."""
        distinct = {freeze(state): state for state in states}
        return cls(sorted(distinct.values(), key=_text))


def _text(state: Any) -> str:
    return json.dumps(state, sort_keys=True, default=repr)


class Possibilities(Model):
    """Makes a nondeterministic model deterministic. Its state is the set of possible states.

    This is the subset construction of finite automata. An order of calls is legal exactly if the set never
    becomes empty along that order. A set of states is a state like any other, so every algorithm can check
    such a model.

    Even a read can change the set: a read of 1 reduces {1, 2} to {1}. So no call with a result counts as
    read-only here.
    """

    def __init__(self, model: Model) -> None:
        self.model = model
        for name in (
            "name",
            "summary",
            "functions",
            "by_key",
            "keys_within",
            "by_process",
            "fast",
            "explained_by",
        ):
            setattr(self, name, getattr(model, name))

    def starting(self, initial: Any) -> tuple[Model, Any]:
        return self, initial if isinstance(initial, States) else States.of([initial])

    def step(self, state: Any, call: Call) -> Any:
        after = States.of(
            following for possible in state for following in self.model.next_states(possible, call)
        )
        return after or ILLEGAL

    def is_observer(self, call: Call) -> bool:
        return not call.known and self.model.is_observer(call)

    def complaint(self, call: Call) -> str | None:
        return self.model.complaint(call)

    def partition(self, call: Call) -> Hashable | None:
        return self.model.partition(call)

    def loosen(self, call: Call) -> Call:
        return self.model.loosen(call)

    def describe(self, call: Call) -> str | None:
        return self.model.describe(call)

    def describe_state(self, state: Any) -> str | None:
        """Describe all possible states, or return None if the model can't describe one of them."""
        described = [self.model.describe_state(possible) for possible in state]
        known = [text for text in described if text is not None]
        return " or ".join(known) if len(known) == len(described) else None


class WorkloadModel(Model):
    """A model that is decided by `checked_by`, and not by the search for a linearization.

    `checked_by` names a function that looks for the anomalies of one workload directly.
    """

    checked_by: ClassVar[str] = ""
    """Finds the anomalies of one key, as "module:function"; see `checkers/workloads/check.py`."""
    spans_keys: ClassVar[bool] = False
    """Whether some operations are about all keys, so that the history can't be checked key by key."""
    as_written: ClassVar[bool] = False
    """Whether the model needs results that are usually dropped on reading, such as the row of an add."""
    is_ambiguous: ClassVar[bool] = False
    """Whether a history that fits this model may come from a system with stronger guarantees.

    If so, the history passes only if the user has named this model, and not if it was guessed.
    """

    def starting(self, initial: Any) -> NoReturn:
        """Raise `ModelMismatch`, since only the search for a linearization needs an initial state."""
        self.step(initial, Call(""))

    def step(self, state: Any, call: Call) -> NoReturn:
        """Raise `ModelMismatch`, since this model doesn't describe operations one at a time."""
        del state, call
        raise ModelMismatch(
            f"The model {self.name} is not checked for linearizability, so it takes no initial state and"
            " needs the whole history: use `splitbrain check` without --initial and --follow."
        )

    def refuse_unused_rules(self) -> None:
        """Raise `ModelMismatch` if a subclass overrides `step` or `next_states`, which would never be called.

        A subclass with a checker of its own may override them, since that checker may call them.
        """
        if self.checked_by and not self.checked_by.startswith(WORKLOAD_CHECKERS):
            return  # its own check may call them
        for rule in ("step", "next_states"):
            if getattr(type(self), rule) is not getattr(WorkloadModel, rule):
                raise ModelMismatch(
                    f"{type(self).__name__} overrides `{rule}`, which the check of its base never calls:"
                    " derive it from Model or from a model that is checked for linearizability."
                )

    def complaint(self, call: Call) -> str | None:
        return super().complaint(call) or unapplied_complaint(call)


def changed_complaint(call: Call, mutators: tuple[str, ...]) -> str | None:
    """Return an error text if a write completed with another value than it was invoked with, or else None.

    `mutators` names the functions to check. A history that contradicts itself about what was written can be
    neither valid nor invalid. Many histories omit the value from such a completion, which is accepted.
    """
    has_result = call.known and call.result is not None
    if has_result and call.f in mutators and not same(call.result, call.value):
        return f"was invoked with {show(call.value)} and completed with {show(call.result)}"
    return None


def unapplied_complaint(call: Call) -> str | None:
    """Return an error text if a call other than a cas is marked as not applied, or else None."""
    if call.applied or call.f == "cas":
        return None
    return "is marked as not applied, which is allowed only for a cas"


def list_complaint(call: Call) -> str | None:
    """Return an error text if a completed call didn't return a list, or else None."""
    if call.known and call.result is not ANYTHING and not isinstance(call.result, (list, tuple)):
        return f"needs a list as its result, not {show(call.result)}"
    return None


def reads_return(kind: type, calls: Sequence[Call]) -> bool:
    """Return whether all calls are reads, and at least one returned a value of the type `kind`."""
    return all(call.f == "read" for call in calls) and any(isinstance(call.result, kind) for call in calls)


def is_integer(value: Any) -> bool:
    """Return whether a value is a JSON integer. Booleans are not."""
    return type(value) is int


def cannot_begin(model: str, initial: Any, advice: str) -> ModelMismatch:
    """Return the error for an initial state that a model does not have."""
    return ModelMismatch(f"The model {model} can't begin with {show(initial)}: {advice}.")


def items_of(model: str, initial: Any) -> tuple[Any, ...]:
    """Return a container's initial items (none for null). Raise ModelMismatch if they are not a list."""
    if initial is not None and not isinstance(initial, (list, tuple)):
        raise cannot_begin(model, initial, "give its contents as a list")
    return tuple(initial or ())
