"""The verifier's locks, each one register.

A mutex is a register that holds "free" or "held": an acquire finds the first and leaves the second. An
owned mutex holds the number of its holder instead. An operation of unknown outcome changes the lock if
it can, and otherwise does nothing.

A reentrant lock holds "free", or its hold count and holder. A fenced lock holds its holder, or null,
and the last token:

    step              legal                                          afterwards
    enter p           free, or held by p                             held by p once more
    leave p           held by p                                      held once less, or free
    grant p t         free, and t is greater than the last token     p holds it, the last token is t
    grant p           free                                           p holds it, the last token is one greater
    return p          p holds it                                     free

The same steps with a question mark have an unknown outcome, and do nothing where they are not legal. Tokens
are integers, so an unreported token was at least one greater than the last. Exactly one greater is the
weakest assumption: every step that is legal after a greater token is legal after this one too.

A last token above the greatest that any acquire returned is treated as equal to that one. After either, no
`grant p t` is legal, and the other steps don't look at the token and never lower it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .steps import (
    ILLEGAL,
    UNKNOWN,
    After,
    DataType,
    Merge,
    ModelRequest,
    Rule,
    Transition,
    cannot_begin,
    malformed,
    or_nothing,
)

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence


FREE, HELD = "free", "held"


def _translate(request: ModelRequest) -> tuple[Transition, ...]:
    if request.known and not request.applied:
        raise malformed(request, "must have been applied")
    acquires = request.f == "acquire"
    doubt = "" if request.known else "?"
    if request.model == "reentrant-lock":
        return (Transition(("enter" if acquires else "leave") + doubt, left=request.process),)
    if request.model == "fenced-lock":
        token = request.result if request.known and acquires else None
        if token is not None and type(token) is not int:
            raise malformed(request, "must return a whole number or null as its token")
        return (Transition(("grant" if acquires else "return") + doubt, found=token, left=request.process),)
    held = HELD if request.model == "mutex" else request.process
    found, left = (FREE, held) if acquires else (held, FREE)
    return (Transition("equal" if request.known else "attempt", found=found, left=left),)


def _enter(step: Transition, held: Any) -> Hashable:
    count, holder = (0, step.left) if held == FREE else held
    return (count + 1, holder) if holder == step.left else ILLEGAL


def _leave(step: Transition, held: Any) -> Hashable:
    if held == FREE or held[1] != step.left:
        return ILLEGAL
    return (held[0] - 1, step.left) if held[0] > 1 else FREE


def _grant(step: Transition, held: Any) -> Hashable:
    holder, last = held
    if holder is not None:
        return ILLEGAL
    if step.found is None:
        return (step.left, None if last is None else last + 1)
    token: Any = step.found
    return (step.left, token) if last is None or token > last else ILLEGAL


def _return(step: Transition, held: Any) -> Hashable:
    return (None, held[1]) if held[0] == step.left else ILLEGAL


def _granted(step: Transition) -> Hashable:
    return UNKNOWN if step.found is None else (step.left, step.found)


def _up_to_greatest_token(steps: Sequence[Transition]) -> Merge:
    tokens: list[Any] = [step.found for step in steps if step.found is not None]
    greatest = max(tokens, default=0)
    return lambda _register, held: held if held[1] is None else (held[0], min(held[1], greatest))


_SURE: Mapping[str, After] = {"enter": _enter, "leave": _leave, "grant": _grant, "return": _return}
RULES: Mapping[str, Rule] = {
    **{kind: Rule(sure) for kind, sure in _SURE.items()},
    **{f"{kind}?": Rule(or_nothing(sure)) for kind, sure in _SURE.items()},
    "grant": Rule(_grant, leaves=_granted),
}


def _free(model: str, initial: Any) -> Hashable:
    if initial not in (None, FREE) and not (initial == HELD and model == "mutex"):
        raise cannot_begin(model, initial)
    return (None, None) if model == "fenced-lock" else initial or FREE


_LOCK = DataType(("acquire", "release"), _translate, _free)
MODELS: Mapping[str, DataType] = {
    **dict.fromkeys(("mutex", "owned-mutex", "reentrant-lock"), _LOCK),
    "fenced-lock": _LOCK._replace(merged=_up_to_greatest_token),
}
