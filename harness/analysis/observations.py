"""Detects vacuous histories, which have no violation only because they tested nothing.

Any order explains writes that were never read, and reads of a store or of keys that no write reached. Such a
history is undecided, not valid. If only some other kind of operation never succeeded, the verdict stands with
a remark.

A single operation stays valid, with a remark, since that is how people try out a format.
"""

from __future__ import annotations

from collections import Counter
from itertools import compress
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.isolation.levels import BANKS
from splitbrain.checkers.models import is_built_in
from splitbrain.checkers.values import freeze, listed, same, show
from splitbrain.histories.conventions import is_transaction
from splitbrain.histories.errors import Caveat, printable
from splitbrain.histories.history import FAIL, INFO, OK

from ..verdict import Aside
from .interpretations.engine import withdrawn

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.checkers.models import Model
    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History
    from splitbrain.histories.dialects.reading import Reading

BLIND_WRITES = frozenset(
    {
        "write",
        "put",
        "append",
        "delete",
        "add",
        "remove",
        "enqueue",
        "push",
        "insert",
        "broadcast",
        "transfer",
    }
)
"""Operations that change the state, and observe nothing unless they return something of their own."""
READ_ACTIONS = frozenset({"r", "read"})
ACKNOWLEDGEMENTS: tuple[Any, ...] = (None, "ok", "OK")
ECHOES = "If an add returns the counter, and not its own amount, use --rename add=add-and-get."
EMPTY: tuple[Any, ...] = (None, [], "", {})


def remark_on_failed_kinds(history: History) -> str:
    """Return a remark that names the kinds of operation that never succeeded, or ""."""
    if history.status.count(OK) == len(history):
        return ""
    from splitbrain.checkers.unsuccessful import never_succeeded

    return never_succeeded(history)


def remark_on_failed_end(history: History) -> str:
    """Return a remark if nothing succeeded in the last part of a history, or ""."""
    if not len(history) or history.status[-1] == OK:
        return ""
    from splitbrain.checkers.unsuccessful import no_longer_succeeded

    return no_longer_succeeded(history)


def require_observations(valid: CheckResult, history: History, model: Model) -> tuple[CheckResult, list[str]]:
    """Return the result `valid`, made unknown if the history tested nothing, and remarks on its gaps."""
    never = remark_on_failed_kinds(history)
    if not history.versions and not any(_observes(history, index) for index in _with_status(history, OK)):
        if len(history) == 1:
            return valid, ["No read was tried, so nothing was observed and this verdict says little."]
        untested = "No read succeeded"
        if model.name == "counter" and history.log is not None and any(history.results):
            never = f"{never} {ECHOES}".lstrip()
    elif _is_never_changed(history, (valid.certificate or {}).get("initial", model.initial)):
        untested = "No write is known to have taken effect"
    elif is_built_in(type(model)) and _has_no_value(history, (valid.certificate or {}).get("initial")):
        untested = "No operation has a value"
    elif is_built_in(type(model)) and _reads_only_other_keys(history):
        untested = "No key was both written and read"
    elif len(history) > 1 and _has_no_total_to_compare(history, model, valid):
        untested = "The opening balances are unknown (--initial gives them) and only one read succeeded"
    else:
        return valid, [*filter(None, [never, _reads_of_the_past(history) if model.name == "etcd" else ""])]
    reason = f"{untested}, so the history proves nothing, although it shows no violation. {never}".rstrip()
    return withdrawn(valid, reason), []


def unjudged_results(history: History, model: Model) -> dict[str, str]:
    """Return a remark for each function that returned results which the model ignores, by function name."""
    remarks: dict[str, str] = {}
    for number, name in enumerate(history.functions):
        if name in model.ignores_results:
            own = compress(zip(history.values, history.results, strict=True), map(number.__eq__, history.f))
            said = next((result for value, result in own if result not in (None, value)), None)
            if said is not None:
                remarks[name] = Caveat(f"The results of {name}, such as {show(said)}, were not checked.")
    return remarks


def echoed_results(history: History) -> list[str]:
    """Return a remark for each write function whose separate result field only repeats its argument.

    The models assume that such a result is just an echo. But two adds of 1 that both return 1 may be a lost
    update.
    """
    if history.log is None:
        return []
    remarks: list[str] = []
    for number, name in enumerate(history.functions):
        if name in BLIND_WRITES and _has_field_for_result(history.log.reading, name):
            own = compress(zip(history.values, history.results, strict=True), map(number.__eq__, history.f))
            echoes = [same(result, value) for value, result in own if result is not None]
            if echoes and all(echoes):
                remark = f"Each {name} returned its argument, which was taken for an echo and not checked."
                remarks.append(Caveat(f"{remark} {ECHOES}" if name == "add" else remark))
    return remarks


def _has_field_for_result(reading: Reading, name: str) -> bool:
    """Return whether a function's result is in another field than its argument. The log may use a synonym."""
    from splitbrain.histories.dialects.vocabulary import kind_of

    functions = {function for roles in reading.roles.values() for function in roles}
    synonyms = [function for function in functions if kind_of(function) == kind_of(name)] or [name]
    return any({*reading.fields("result", word)} - {*reading.fields("argument", word)} for word in synonyms)


def _has_no_total_to_compare(history: History, model: Model, valid: CheckResult) -> bool:
    """Return whether each bank has an unknown opening total and was read only once, which proves nothing."""
    proof = valid.certificate
    if model.name not in (*BANKS, "bank-total") or proof is None:
        return False
    is_stated = history.tested is not None and history.tested.total is not None
    if is_stated or proof.get("initial") is not None or proof.get("initials"):
        return False
    reads = (index for index in _with_status(history, OK) if history.functions[history.f[index]] == "read")
    banks = [history.key[index] for index in reads]
    return len(banks) == len(set(banks))


def _reads_of_the_past(history: History) -> str:
    """Return a remark on the reads of an older revision, which the model of etcd can't compare."""
    count = 0
    for operation in (operation for operation in history if operation.status == "ok"):
        asked = operation.value
        now = (operation.result or {}).get("revision")
        actions = [*asked.get("success", ()), *asked.get("failure", ()), {operation.f: asked}]
        count += any(action.get("range", {}).get("revision", 0) not in (0, now) for action in actions)
    reads = "1 read" if count == 1 else f"{count:,} reads"
    return Caveat(f"What {reads} found at an older revision was not checked.") if count else ""


def _with_status(history: History, status: int) -> Iterator[int]:
    return compress(range(len(history)), map(status.__eq__, history.status))


def _observes(history: History, index: int) -> bool:
    value = history.values[index]
    result = history.results[index]
    if is_transaction(value):
        return any(action[0] in READ_ACTIONS for action in value)
    if history.functions[history.f[index]] in BLIND_WRITES:
        return result not in ACKNOWLEDGEMENTS and not same(result, value)
    return True


def _changes(history: History, index: int) -> bool:
    value = history.values[index]
    name = history.functions[history.f[index]]
    if is_transaction(value):
        return any(action[0] not in READ_ACTIONS for action in value)
    return name in BLIND_WRITES or name == "cas"


def _reads_only_other_keys(history: History) -> bool:
    """Return whether there are writes, and no read could have observed one because its key is another."""
    written = set[Any]()
    read = set[Any]()
    accesses: list[tuple[Any, bool]]
    for index, (key, status) in enumerate(zip(history.key, history.status, strict=True)):
        value = history.values[index]
        if is_transaction(value):
            accesses = [((key, freeze(name)), f not in READ_ACTIONS) for f, name, _ in value]
        elif history.keys[key] is None:
            return False  # it may be about every key
        else:
            accesses = [(key, True)] * _changes(history, index) + [(key, False)] * _observes(history, index)
        for place, is_write in accesses:
            if status == OK or (is_write and status == INFO):
                (written if is_write else read).add(place)
                if place in written and place in read:
                    return False
    return bool(written) and not history.versions


def _has_no_value(history: History, initial: Any) -> bool:
    """Return whether there are writes, but all values and results are missing, as if none had been logged."""
    if initial not in EMPTY or not (BLIND_WRITES - {"delete", "remove"}).intersection(history.functions):
        return False

    def is_missing(value: Any) -> bool:
        return all(action[2] in EMPTY for action in value) if is_transaction(value) else value in (None, "")

    is_read = [name not in BLIND_WRITES for name in history.functions]
    results = compress(history.results, map(is_read.__getitem__, history.f))
    return all(map(is_missing, history.values)) and all(map(is_missing, results))


def _is_never_changed(history: History, initial: Any) -> bool:
    """Return whether changes were tried, and none was acknowledged or seen by a read."""

    def any_change(status: int) -> bool:
        indices = _with_status(history, status)
        return any(_changes(history, index) and index not in history.unapplied for index in indices)

    if any_change(OK):
        return False
    if not any_change(INFO):
        return any_change(FAIL)
    for index in _with_status(history, OK):
        result = history.results[index]
        found = [action[2] for action in result] if is_transaction(result) else [result]
        if any(each not in EMPTY and not same(each, initial) for each in found):
            return False
    return True


def error_of_most(history: History) -> list[str]:
    """Return remarks on the clients' errors, as for a run, if most operations ended with an error."""
    if 2 * len(history.errors) <= len(history):
        return []
    from ..judging.remarks.client_errors import many_errors

    return [Caveat(printable(remark)) for remark in many_errors(history) if not isinstance(remark, Aside)]


def error_of_every_write(history: History) -> str:
    """Return a sentence that quotes the commonest error of the writes, if none of them succeeded."""
    from splitbrain.histories.dialects.vocabulary import kind_of

    is_write = [kind_of(function) != "read" for function in history.functions]
    writes = [index for index, function in enumerate(history.f) if is_write[function]]
    if any(history.status[index] == OK for index in writes):
        return ""
    errors = Counter(show(history.errors[index]) for index in writes if history.errors.get(index) is not None)
    if not errors:
        return ""
    [(error, count)] = errors.most_common(1)
    functions = listed(sorted({history.functions[history.f[index]] for index in writes}), "or")
    how_many = "Each" if count == len(writes) else f"{count:,} of the {len(writes):,}"
    return f"No {functions} succeeded. {how_many} ended with the error {error}."


def faults_after_load(history: History) -> list[str]:
    """Return a remark on the faults that began after the last operation, and so have tested nothing."""
    from splitbrain.histories.nemesis import faults_of, load_of

    faults = faults_of(history.nemesis)
    after = list(filter(load_of(history).came_before, faults)) if history else []
    if not after:
        return []
    # A fault that ends node by node is listed once for each part.
    late, total = (len({fault.begin.position for fault in some}) for some in (after, faults))
    noun = "nemesis step" if any(fault.is_step for fault in after) else "fault"
    if late < total:
        subject = f"{late:,} of the {total:,} {noun}s"
    else:
        subject = f"All {late:,} {noun}s" if late > 1 else f"The only {noun}"
    they = "they" if late > 1 else "it"
    return [Caveat(f"{subject} began after the last operation, so {they} tested nothing.")]
