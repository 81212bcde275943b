"""Verifies `no-interleaving`: some register operations have no legal order that keeps each session's order.

An operation may be left out if it changes nothing, or if no remaining one can observe what it writes: a read
of that value, a cas from it, or any cas on that register that was not applied. Removing such an operation
from a legal order leaves a legal order, so a refutation of the rest refutes the history.

All interleavings are tried, with two reductions. A legal observer is taken at once, because that removes no
later choice. A write that timed out is taken only if a pending operation can observe it; in any legal order
it can be postponed until then, or dropped.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..answer import RejectedError, Verification, plural
from ..fields import positions
from ..models.steps import Transition, identity
from ..semantics import describe, read_semantics
from .records import REGISTER_MODELS, held_at_first

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence

    from splitbrain.histories.history import History, Operation

    from ...budget import Budget

COMPARING, WRITING = ("read", "equal", "unequal", "attempt"), ("write", "equal", "attempt")


class _Optional(NamedTuple):
    """A write that timed out, its process, and how many operations that process had completed before."""

    step: Transition
    process: int
    preceding: int


class _State(NamedTuple):
    placed: tuple[int, ...]
    held: tuple[Hashable, ...]
    unused: frozenset[int]


def verify_no_interleaving(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that a history of registers is not sequentially consistent.

    Raises:
        RejectedError: the certificate is malformed, leaves out too much, or its operations have an order.
        BudgetExceeded: there are too many interleavings.
    """
    semantics = read_semantics(certificate)
    named = set(positions(certificate, "operations"))
    if semantics.model not in REGISTER_MODELS or certificate.get("consistency") != "sequential":
        raise RejectedError(
            "A no-interleaving certificate can only refute the level sequential, for the models "
            f"{', '.join(REGISTER_MODELS)}."
        )
    sessions: dict[int, list[Transition]] = {}
    optional = []
    omitted = []
    for operation in history:
        budget.charge(1)
        group = identity(operation.key) if semantics.keyed else None
        if semantics.void(operation):
            continue
        for each in semantics.steps(operation):
            step = each._replace(register=(group, each.register))
            if step.kind not in (*COMPARING, *WRITING):
                raise RejectedError(
                    f"This kind of certificate covers only reads, writes and cas, not {describe(operation)}."
                )
            if operation.invoke not in named:
                omitted.append((operation, step))
            elif semantics.completed(operation):
                sessions.setdefault(operation.process, []).append(step)
            else:
                session = sessions.setdefault(operation.process, [])
                optional.append(_Optional(step, list(sessions).index(operation.process), len(session)))
    # Without this check a certificate could drop a write, and then blame the read that saw it.
    kept = {*(step for session in sessions.values() for step in session), *(each.step for each in optional)}
    _reject_observable(omitted, kept, budget)
    initial = {step.register: held_at_first(semantics, step.register) for step in kept}
    if _Interleavings(list(sessions.values()), optional, initial).has_legal_one(budget):
        raise RejectedError("The certificate's operations have a legal order, so they prove no violation.")
    reason = f"no order explains {plural(len(named), 'operation')}"
    return Verification(
        holds=True,
        reason=f"The history is not sequentially consistent: {reason}. {semantics}",
        checked=len(named),
    )


def _reject_observable(
    omitted: Sequence[tuple[Operation, Transition]], kept: Collection[Transition], budget: Budget
) -> None:
    for operation, step in omitted:
        budget.charge(1)
        if not _observes_only(step) and any(_can_observe(other, step) for other in kept):
            raise RejectedError(
                f"The certificate leaves out {describe(operation)}, although its effect may be observed by "
                "an operation that it lists."
            )


def _is_legal(step: Transition, held: Hashable) -> bool:
    return step.kind == "write" or (held == step.found) != (step.kind == "unequal")


def _observes_only(step: Transition) -> bool:
    return step.kind not in WRITING or (step.kind != "write" and step.found == step.left)


def _can_observe(step: Transition, write: Transition) -> bool:
    return step.register == write.register and step.kind in COMPARING and _is_legal(step, write.left)


class _Interleavings:
    def __init__(
        self,
        sessions: Sequence[Sequence[Transition]],
        optional: Sequence[_Optional],
        initial: Mapping[Hashable, Hashable],
    ) -> None:
        self._sessions = sessions
        self._optional = optional
        self._slot = {register: slot for slot, register in enumerate(initial)}
        self._first = _State((0,) * len(sessions), tuple(initial.values()), frozenset(range(len(optional))))

    def has_legal_one(self, budget: Budget) -> bool:
        waiting = [self._first]
        seen = {self._first}
        while waiting:
            budget.spend()
            state = waiting.pop()
            if state.placed == tuple(map(len, self._sessions)):
                return True
            following = set(self._following(state)) - seen
            seen |= following
            waiting += following
        return False

    def _following(self, state: _State) -> Iterator[_State]:
        heads = {
            process: session[placed]
            for process, (session, placed) in enumerate(zip(self._sessions, state.placed, strict=True))
            if placed < len(session)
        }
        legal = {process: step for process, step in heads.items() if self._is_legal(step, state)}
        observer = next((process for process, step in legal.items() if _observes_only(step)), None)
        for process in legal if observer is None else (observer,):
            placed = tuple(count + (other == process) for other, count in enumerate(state.placed))
            yield _State(placed, self._after(legal[process], state), state.unused)
        if observer is not None:
            return
        ready = {  # one of each kind
            self._optional[number].step: number
            for number in sorted(state.unused, reverse=True)
            if state.placed[self._optional[number].process] >= self._optional[number].preceding
        }
        for step, number in ready.items():
            held = self._after(step, state)
            is_observed = any(_can_observe(other, step) for other in (*heads.values(), *ready))
            if is_observed and held != state.held and self._is_legal(step, state):
                yield _State(state.placed, held, state.unused - {number})

    def _is_legal(self, step: Transition, state: _State) -> bool:
        return _is_legal(step, state.held[self._slot[step.register]])

    def _after(self, step: Transition, state: _State) -> tuple[Hashable, ...]:
        slot = self._slot[step.register]
        return (
            (*state.held[:slot], step.left, *state.held[slot + 1 :]) if step.kind in WRITING else state.held
        )
