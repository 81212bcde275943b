"""Verifies the certificates that count: `lost-values` for queues and stacks, and `bounds` for counters.

`lost-values` names insertions, each with a call that began after it had returned. No completed removal
returned the inserted value, yet that call found the container empty, or got a value that can only leave
later. So a removal of unknown outcome took the value before the call returned, and each such removal takes at
most one.

`bounds` names two reads, the first of which returned before the second was invoked, or one read and the
beginning. An addition that must lie between them changes the counter by its amount. One that may lie between
them changes it by that or by nothing. The reads differ by less than the least sum, or by more than the
greatest.

The two certificates. If `earlier` is null, the read is compared with the initial value:

    {..., "key": null, "gone": [[0, 60], [2, 60]]}
    {..., "key": null, "earlier": 7301, "later": 7320}
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .answer import RejectedError, Verification, plural
from .fields import entries, word
from .models.containers import WORDS, rank
from .models.steps import show
from .semantics import Semantics, Task, read_semantics, refuted_key, task

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories.history import History

    from ..budget import Budget


def verify_lost_values(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Verify a proof that more values vanished from a container than timed-out removals can have taken.

    Raises:
        RejectedError: the certificate is malformed, or the timeouts may explain the losses.
    """
    which = WORDS[word(certificate, "model", WORDS)][2]
    semantics, tasks = _tasks(certificate, history)
    taken = {step.found for each in tasks.values() for step in each.steps if step.kind == f"take-{which}"}
    deadlines = {}
    for pair in entries(certificate, "gone"):
        budget.charge(len(tasks))
        if not isinstance(pair, list) or len(pair) != 2:
            raise RejectedError(f"The certificate's `gone` must be pairs of positions, not {show(pair)}.")
        insertion = _completed(tasks, pair[0], "put")
        witness = _completed(tasks, pair[1], "take", "look", "empty")
        if insertion.steps[0].left in taken or not _shows_gone(
            semantics, which, list(tasks.values()), insertion, witness
        ):
            raise RejectedError(
                f"Operation {pair[1]} doesn't show that the value of operation {pair[0]} was lost."
            )
        deadlines[insertion.invoke] = witness.complete or 0
    end = max(deadlines.values(), default=0)
    timeouts = sum(
        step.kind == f"lose-{which}" and each.invoke < end for each in tasks.values() for step in each.steps
    )
    found = (
        f"{plural(len(deadlines), 'value')} had vanished by position {end}, and"
        f" {plural(timeouts, 'removal')} of unknown outcome had begun"
    )
    return _refuted(semantics, tasks, found, holds=len(deadlines) > timeouts)


def _shows_gone(
    semantics: Semantics, which: str, tasks: Sequence[Task], insertion: Task, witness: Task
) -> bool:
    assert insertion.complete is not None
    step = witness.steps[0]
    if insertion.complete > witness.invoke:
        return False
    if step.kind == "empty":
        return True
    initial: Any = semantics.start([step.register])[0]
    sources = [each for each in tasks for put in each.steps if put.kind == "put" and put.left == step.found]
    if which == "any" or not sources or step.found in initial[1:]:
        return False
    if which == "largest":
        return rank(insertion.steps[0].left) > rank(step.found)
    if which == "oldest":
        return all(insertion.complete < each.invoke for each in sources)
    return all(each.complete is not None and each.complete < insertion.invoke for each in sources)


def verify_bounds(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Verify a proof that a counter changed more or less between two reads than its additions allow.

    Raises:
        RejectedError: the certificate is malformed, or the additions may explain the reads.
    """
    word(certificate, "model", ("counter",))
    semantics, tasks = _tasks(certificate, history)
    budget.charge(len(tasks))
    later = _completed(tasks, certificate.get("later"), "read")
    began = -1
    ended = -1
    first = semantics.start([later.steps[0].register])[0]
    if certificate.get("earlier") is not None:
        earlier = _completed(tasks, certificate["earlier"], "read")
        began = earlier.invoke
        ended = earlier.complete or 0
        first = earlier.steps[0].found
    second = later.steps[0].found
    if ended > later.invoke or type(first) is not int or type(second) is not int:
        raise RejectedError("The certificate's reads must follow each other, and return whole numbers.")
    least = most = 0
    for each in tasks.values():
        amounts: list[Any] = [step.left for step in each.steps if step.kind == "plus"]
        amount = sum(amounts)
        if each.complete is not None and ended < each.invoke and each.complete < later.invoke:
            least = least + amount
            most = most + amount
        elif (each.complete is None or began < each.complete) and each.invoke < (later.complete or 0):
            least = least + min(amount, 0)
            most = most + max(amount, 0)
    found = (
        f"the counter went from {first} to {second}, and the additions allow a change of {least} to {most}"
    )
    return _refuted(semantics, tasks, found, holds=not least <= second - first <= most)


def _tasks(certificate: Mapping[str, Any], history: History) -> tuple[Semantics, dict[int, Task]]:
    """Return the operations on the refuted key that may have happened, by position."""
    semantics, operations = refuted_key(read_semantics(certificate), certificate, history)
    return semantics, {each.invoke: task(semantics, each) for each in operations if not semantics.void(each)}


def _completed(tasks: Mapping[int, Task], position: Any, *kinds: str) -> Task:
    found = tasks.get(position) if type(position) is int else None
    if (
        found is None
        or found.complete is None
        or len(found.steps) != 1
        or not found.steps[0].kind.startswith(kinds)
    ):
        raise RejectedError(
            f"There is no completed operation of the right kind at position {show(position)}, which"
            " the certificate cites."
        )
    return found


def _refuted(semantics: Semantics, tasks: Mapping[int, Task], found: str, *, holds: bool) -> Verification:
    if not holds:
        raise RejectedError(f"The certificate proves no violation: {found}.")
    return Verification(
        holds=True, reason=f"The history is not linearizable: {found}. {semantics}", checked=len(tasks)
    )
