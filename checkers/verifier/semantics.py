"""The assumptions of a certificate (`Semantics`), and the translation of operations under them.

The assumptions (model, initial value, how nil reads and failed cas count, whether keys are separate objects)
are taken from the certificate. A verification holds only under them, so its reason lists them.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from .answer import RejectedError
from .fields import word
from .models import MODELS, State
from .models.steps import ModelRequest, Transition, identity, show, show_name

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping, Sequence

    from splitbrain.histories.history import Operation, Status


class Row(NamedTuple):
    """One operation from the history's columns, at a tenth of the cost of an `Operation`."""

    invoke: int
    complete: int
    f: str
    value: Any
    result: Any
    status: Status
    applied: bool
    process: int
    key: Any


Recorded: TypeAlias = "Operation | Row"


@dataclass(frozen=True)
class Semantics:
    """The model and the options under which a certificate is to be read."""

    model: str
    initial: Any
    nil_reads_any: bool
    failed_cas_observed: bool
    keyed: bool
    registers: frozenset[Hashable] | None = None
    """The keys that transactions are restricted to (`models/transactions`); None: all."""
    elements: frozenset[Hashable] | None = None
    """The elements that grow-only sets and lists are restricted to (`relaxations/operations`); None: all."""
    initials: Mapping[Hashable, Any] = field(default_factory=dict)
    """The initial values of keys that don't start with `initial`."""

    def __str__(self) -> str:
        """Say what the proof assumes. Of the options, only those that differ from the default are named."""
        subject = "each key" if self.keyed else "the data"
        others = f" ({len(self.initials)} keys have other initial values)" if self.initials else ""
        parts = [f"{subject} follows the model {self.model}, and begins as {show(self.initial)}{others}"]
        if self.nil_reads_any:
            parts.append("a read of null is always legal (--nil-reads any)")
        if self.failed_cas_observed:
            parts.append("a failed cas found another value (--failed-cas observed)")
        return f"Assumed: {'; '.join(parts)}."

    @property
    def restriction(self) -> str:
        """Describe the restriction to some keys or elements, as the end of a sentence."""
        keys = "" if self.registers is None else f", restricted to {len(self.registers)} of its keys"
        elements = "" if self.elements is None else f", restricted to {len(self.elements)} of its elements"
        return keys + elements

    def of_key(self, key: Hashable) -> Semantics:
        """Return the semantics with the initial value of one key, given by its identity."""
        return replace(self, initial=self.initials[key]) if key in self.initials else self

    def completed(self, operation: Recorded) -> bool:
        """Whether the operation definitely ran, with the recorded result."""
        return operation.status == "ok" or self._observation(operation)

    def void(self, operation: Recorded) -> bool:
        """Whether the operation is known to have had no effect and observed nothing."""
        return operation.status == "fail" and not self._observation(operation)

    def steps(self, operation: Recorded, *, crashed: bool = False) -> tuple[Transition, ...]:
        """Translate an operation into the model's steps; a crashed one has no result.

        Raises:
            RejectedError: the model has no such operation, or its value has the wrong form.
        """
        data_type = MODELS[self.model]
        if operation.f not in data_type.functions:
            raise RejectedError(
                f"The model {self.model} has no operation {show_name(operation.f)}, as at position"
                f" {operation.invoke}."
            )
        steps = data_type.translate(
            ModelRequest(
                model=self.model,
                position=operation.invoke,
                f=operation.f,
                value=operation.value,
                result=operation.result,
                # A crashed operation must lose its result: it stands for all outcomes, and none may be
                # assumed.
                known=self.completed(operation) and not crashed,
                applied=operation.applied and operation.status == "ok",
                nil_reads_any=self.nil_reads_any,
                process=operation.process,
                key=None if self.keyed else identity(operation.key),
            )
        )
        # Restricting comes after translating, so a malformed operation is refused even if it would be left
        # out.
        if self.registers is not None:
            steps = tuple(step for step in steps if step.register in self.registers)
        if self.elements is None or data_type.some_elements is None:
            return steps
        restrict = data_type.some_elements.step
        return tuple(seen for step in steps if (seen := restrict(step, self.elements)) is not None)

    def start(self, registers: Iterable[Hashable]) -> State:
        """Return the initial state of these registers, in this order.

        Raises:
            RejectedError: the model can't begin with the certificate's initial value.
        """
        data_type = MODELS[self.model]
        whole = data_type.start(self.model, self.initial)
        held = tuple(data_type.part(whole, register) for register in registers)
        if self.elements is None or data_type.some_elements is None:
            return held
        restrict = data_type.some_elements.held
        return tuple(restrict(each, self.elements) for each in held)

    def _observation(self, operation: Recorded) -> bool:
        return self.failed_cas_observed and operation.status == "fail" and operation.f == "cas"


class Task(NamedTuple):
    """An operation to be placed in an order.

    `complete` is None where it may happen at any time after `invoke`, or never.
    """

    invoke: int
    complete: int | None
    steps: tuple[Transition, ...]


def task(semantics: Semantics, operation: Operation, *, crashed: bool = False) -> Task:
    """Convert an operation to a `Task`. May raise `RejectedError`, as `Semantics.steps` does."""
    definite = semantics.completed(operation) and not crashed
    return Task(
        operation.invoke,
        operation.complete if definite else None,
        semantics.steps(operation, crashed=crashed),
    )


def events_of(tasks: Sequence[Task]) -> list[tuple[int, int, bool]]:
    """Return all invocations and returns in order: the position, the task's index, and whether it returns."""
    returns = [(one.complete, number, True) for number, one in enumerate(tasks) if one.complete is not None]
    return sorted([(one.invoke, number, False) for number, one in enumerate(tasks)] + returns)


def registers_of(tasks: Iterable[Task]) -> dict[Hashable, int]:
    """Number the registers that the tasks touch, in order of appearance."""
    numbers: dict[Hashable, int] = {}
    for one in tasks:
        for step in one.steps:
            numbers.setdefault(step.register, len(numbers))
    return numbers


def read_semantics(certificate: Mapping[str, Any]) -> Semantics:
    """Read the semantics off a certificate.

    Raises:
        RejectedError: a field is missing or is not one of the known words.
    """
    model = word(certificate, "model", MODELS)
    nil_reads = word(certificate, "nil_reads", ("any", "exact"))
    failed_cas = word(certificate, "failed_cas", ("observed", "ignored"))
    keyed = certificate.get("keyed")
    if not isinstance(keyed, bool):
        raise RejectedError(f"The certificate's `keyed` must be true or false, not {show(keyed)}.")
    if "initial" not in certificate:
        raise RejectedError("The certificate does not state the `initial` value.")
    semantics = Semantics(model, certificate["initial"], nil_reads == "any", failed_cas == "observed", keyed)
    return replace(semantics, initials=_initials(certificate)) if "initials" in certificate else semantics


def _initials(certificate: Mapping[str, Any]) -> dict[Hashable, Any]:
    pairs = certificate["initials"]
    if not isinstance(pairs, list) or not all(isinstance(pair, list) and len(pair) == 2 for pair in pairs):
        raise RejectedError(
            f"The certificate's `initials` must be pairs of key and value, not {show(pairs)}."
        )
    return {identity(key): value for key, value in pairs}


def group(semantics: Semantics, operations: Iterable[Operation]) -> dict[Hashable, list[Operation]]:
    """Return the operations of each key (by its identity); all under None where keys don't count."""
    groups: dict[Hashable, list[Operation]] = {} if semantics.keyed else {None: []}
    for operation in operations:
        groups.setdefault(identity(operation.key) if semantics.keyed else None, []).append(operation)
    return groups


def refuted_key(
    semantics: Semantics, certificate: Mapping[str, Any], operations: Iterable[Operation]
) -> tuple[Semantics, list[Operation]]:
    """Return the semantics and the operations of the key that a certificate refutes.

    Raises:
        RejectedError: it names no key of the history.
    """
    if "key" not in certificate:
        raise RejectedError("The certificate does not name the `key` that has the violation.")
    shown = show(certificate["key"])
    key = identity(certificate["key"])
    if not semantics.keyed and certificate["key"] is not None:
        raise RejectedError(f"With `keyed: false` the certificate's `key` must be null, not {shown}.")
    on_key = group(semantics, operations).get(key)
    if on_key is None:
        raise RejectedError(f"The history has no operation on key {shown}, which the certificate names.")
    return semantics.of_key(key), on_key


def describe(operation: Recorded) -> str:
    """Describe an operation for a message: position, function, argument and result."""
    text = f"operation {operation.invoke} ({show_name(operation.f)}"
    if operation.value is not None:
        text += f" {show(operation.value)}"
    if operation.status == "ok" and operation.result is not None and operation.result != operation.value:
        text += f" -> {show(operation.result)}"
    if operation.status == "ok" and not operation.applied:
        text += ", not applied"
    return text + ")"


def restrict(semantics: Semantics, certificate: Mapping[str, Any]) -> Semantics:
    """Restrict the semantics to the keys and elements that a refutation names, if any.

    Raises:
        RejectedError: they are not a list, or the model does not allow the restriction.
    """
    data_type = MODELS[semantics.model]
    return replace(
        semantics,
        # Registers are independent only for transactions; elsewhere a restriction could refute a legal
        # history.
        registers=_chosen(semantics, certificate, "keys", allowed=data_type.by_key),
        elements=_chosen(semantics, certificate, "elements", allowed=data_type.some_elements is not None),
    )


def _chosen(
    semantics: Semantics, certificate: Mapping[str, Any], name: str, *, allowed: bool
) -> frozenset[Hashable] | None:
    named = certificate.get(name)
    if named is None:
        return None
    if not allowed:
        raise RejectedError(
            f"The certificate is restricted to some {name}, which proves nothing for the model "
            f"{semantics.model}."
        )
    if not isinstance(named, list):
        raise RejectedError(f"The certificate's `{name}` must be a list, not {show(named)}.")
    return frozenset(map(identity, named))
