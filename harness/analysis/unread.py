"""Names the fields and errors that no model judged, and withholds a verdict that they could change.

The verdict depends on a field that differs between answers, or that may say "no" in all of them. Fields
beside the answer are mostly bookkeeping, so there only flags and fields named like an outcome count.

An unknown error is put to a trial. If the history is valid both with "no answer came" and with "the store
said no", then it doesn't matter which was meant.
"""

from __future__ import annotations

import re
import shlex
from array import array
from collections import Counter, defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import freeze, listed, show, show_name
from splitbrain.histories.builder import READS
from splitbrain.histories.history import FAIL, INFO, OK
from splitbrain.histories.readers.nested import plain
from splitbrain.histories.unread import UNKNOWN_ERROR, Field

from ..errors import UsageError
from .deciding import Case, decide

if TYPE_CHECKING:
    from collections.abc import Mapping

    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History

BOOKKEEPING = re.compile(
    r"(node|server|host|leader|member|client|request|trace|span)(id|hint)?|(raft)?term|retries|retried|attempts?"
    r"|(latency|duration|elapsed|took)([num]?s)?"
)
"""Names of fields that say who answered and how fast. They are named, but put no verdict in doubt."""
OUTCOME = re.compile(r"status|code|result|outcome|rows|affected|match|swap|applied|found|exist|succe|^ok$")
MAX_OUTCOMES = 4
"""A field with more values than this is data, such as a version, and doesn't mark refused operations."""
MAX_NAMED = 12


def account_for_unread(result: CheckResult, case: Case) -> tuple[CheckResult, list[str]]:
    """Return the verdict, which is unknown if it depends on something unread, and remarks that name it."""
    fields, errors = _by_field(case.history)
    doubt = ""
    for field, values in fields.items():
        if not doubt and field.name not in case.options.ignore:
            doubt = _doubt_of_field(field, values, result, case)
    if errors and not doubt and result.valid is True:
        doubt = _doubt_of_errors(errors, case)
    if doubt:
        result = replace(result, valid="unknown", reason=doubt, violations=(), certificate=None)
    remarks = []
    if names := [show_name(field.name) for field, values in fields.items() if _is_used(field, values)]:
        remarks.append(f"These fields were not checked: {_some(names)}.")
    if errors:
        remarks.append(
            f"These errors were read as an unknown outcome: {_some([*map(show, errors.values())])}."
        )
    return result, remarks


def _by_field(history: History) -> tuple[dict[Field, dict[int, Any]], dict[int, Any]]:
    """Return each unread field's values in the completed operations, and the unknown errors, by index."""
    fields: dict[Field, dict[int, Any]] = defaultdict(dict)
    errors: dict[int, Any] = {}
    for index, unread in sorted(history.unread.items()):
        for field, value in unread.items():
            if field == UNKNOWN_ERROR and history.status[index] == INFO:
                errors[index] = value
            elif field != UNKNOWN_ERROR and history.status[index] == OK:
                fields[field][index] = value
    return fields, errors


def _is_used(field: Field, values: Mapping[int, Any]) -> bool:
    """Return False for an option that no request sets. Go writes it all the same."""
    return field.part != "request" or any(values.values())


def _some(names: list[str]) -> str:
    distinct = list(dict.fromkeys(names))
    if len(distinct) > MAX_NAMED:
        distinct[MAX_NAMED:] = [f"{len(distinct) - MAX_NAMED:,} more"]
    return listed(distinct)


def _doubt_of_field(field: Field, values: Mapping[int, Any], result: CheckResult, case: Case) -> str:
    is_flag = all(type(value) is bool for value in values.values())
    is_of_answer = field.part == "answer" or (
        field.part == "entry" and bool(OUTCOME.search(plain(field.name)))
    )
    if field.part == "request" or BOOKKEEPING.fullmatch(plain(field.name)) or not (is_of_answer or is_flag):
        return ""
    says_no = is_of_answer and is_flag and not all(values.values())
    if not says_no and not _tells_apart(values, case.history):
        return ""
    option = shlex.quote(show_name(field.name))
    advice = (
        f"If it says nothing about the data, use --ignore {option}. Otherwise give its meaning with --map"
        f" (applied={option}, found={option} or error={option}), or use a model of your own."
    )
    unread = f"the field {show_name(field.name)} of its answers was not checked"
    if result.valid is True:
        return f"The history shows no violation, but {unread}. {advice}"
    if result.valid is False and _may_mark_refusals(values, case):
        return f"The history has a violation only if all its operations succeeded, and {unread}. {advice}"
    return ""


def _tells_apart(values: Mapping[int, Any], history: History) -> bool:
    """Return whether a field differs between answers, or may say that every cas was refused."""
    distinct = {freeze(value) for value in values.values()}
    value = next(iter(values.values()))
    if len(distinct) > 1 or (isinstance(value, dict | list) and value):
        return True
    having = Counter(history.f[index] for index in values)
    functions = {history.functions[f] for f in having}
    if functions == {"cas"} or ("cas" in functions and value is False):
        return True
    # A writer may omit a zero, so a field that some answers lack differs too.
    answers = Counter(f for f, status in zip(history.f, history.status, strict=True) if status == OK)
    return bool(value) and any(count < answers[f] for f, count in having.items())


def _may_mark_refusals(values: Mapping[int, Any], case: Case) -> bool:
    """Return whether the violation goes away if the operations with one value of a field had no outcome."""
    by_value: dict[Any, list[int]] = defaultdict(list)
    for index, value in values.items():
        by_value[case.history.f[index], freeze(value)].append(index)
    outcomes = Counter(f for f, _ in by_value)
    for (f, _), indices in by_value.items():
        may_be_outcome = 1 < outcomes[f] <= MAX_OUTCOMES or case.history.functions[f] == "cas"
        if may_be_outcome and _is_valid_with(dict.fromkeys(indices, INFO), case):
            return True
    return False


def _doubt_of_errors(errors: Mapping[int, Any], case: Case) -> str:
    history = case.history
    reads = [index for index in errors if history.functions[history.f[index]] in READS]
    refused = dict.fromkeys(sorted(errors.keys() - reads), FAIL)
    if refused and not _is_valid_with(refused, case):
        error = _text(errors[next(iter(refused))])
        return (
            f"The history shows no violation, but it may have one if operations with the error {error!r} were"
            f" refused. If they were, use --rename {shlex.quote(f'{error}=fail')}; if they may have happened,"
            f" use --rename {shlex.quote(f'{error}=info')}."
        )
    if reads and case.options.null != "null" and not _is_valid_with(refused | dict.fromkeys(reads, OK), case):
        error = _text(errors[reads[0]])
        return (
            f"The history shows no violation, but it may have one if reads with the error {error!r} found no"
            f" value. If they did, use --null {shlex.quote(error)}; if they failed, use --null null."
        )
    return ""


def _text(error: Any) -> str:
    """Return an error as `--rename` takes it. What follows a colon is a detail."""
    if isinstance(error, str) and error.isprintable():
        return error.partition(":")[0]
    return show(error)


def _is_valid_with(statuses: Mapping[int, int], case: Case) -> bool:
    status = array("q", case.history.status)
    for index, changed in statuses.items():
        status[index] = changed
    try:
        return decide(case._replace(history=replace(case.history, status=status))).valid is True
    except UsageError:  # the model takes no null from a read
        return False
