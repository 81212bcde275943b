"""The history builder's fast path: one inlined loop for plain entries.

An entry is plain if it has the fields of the native format with their usual types, and is valid. The loop
stops at the first entry that is not plain and leaves it to the builder. All error reporting therefore
stays in the builder, and this loop only has to accept nothing invalid.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .history import FAIL, INFO, NEVER, NO_TIME, OK, Draft
from .kafka import offsets_in
from .unread import NATIVE_FIELDS, foreign_fields, set_fields

if TYPE_CHECKING:
    from collections.abc import Sequence


STATUS_OF_TYPE = {"ok": OK, "fail": FAIL, "info": INFO}


def take_plain(  # noqa: C901, PLR0911, PLR0912, PLR0915 - this loop avoids calls
    draft: Draft, entries: Sequence[dict[str, Any]], start: int
) -> int:
    """Add entries from `start` on to a draft, without line numbers; return the index where it stopped.

    The entry at that index, if any, has not changed the draft.
    """
    latest = draft.latest
    functions = draft.function_numbers
    keys = draft.keys
    plain_keys = keys.plain
    f_column = draft.f
    key_column = draft.key
    complete = draft.complete
    status = draft.status
    values = draft.values
    results = draft.results
    end_time = draft.end_time
    errors, unapplied = draft.errors, draft.unapplied
    add_process = draft.process.append
    add_f = f_column.append
    add_key = key_column.append
    add_status = status.append
    add_invoke = draft.invoke.append
    add_complete = complete.append
    add_time = draft.time.append
    add_end_time = end_time.append
    add_value = values.append
    add_result = results.append
    count = len(f_column)
    offset = draft.lines.count - start
    is_native = NATIVE_FIELDS.issuperset
    number = start
    try:
        for number in range(start, len(entries)):
            entry = entries[number]
            process, kind = entry["process"], entry["type"]
            key = entry.get("key")
            time = entry.get("time", NO_TIME)
            function = functions[entry["f"]]
            if (
                process.__class__ is not int
                or time.__class__ is not int
                or (key.__class__ is not str and key is not None and key.__class__ is not int)
            ):
                return number
            index = latest.get(process)
            if "final" in entry or "final?" in entry or "seek-to-beginning?" in entry:
                return number
            if kind == "invoke":
                if index is None:
                    if not -(2**63) <= process < 2**63:
                        return number
                elif complete[index] == NEVER:
                    return number
                add_time(time)  # first, as it raises OverflowError for a time beyond 64 bits
                key_number = plain_keys.get(key)
                if key_number is None:
                    key_number = keys.number(key)
                add_process(process)
                add_f(function)
                add_key(key_number)
                add_value(entry.get("value"))
                add_result(None)
                add_status(INFO)
                add_invoke(offset + number)
                add_complete(NEVER)
                add_end_time(NO_TIME)
                if not is_native(entry):
                    draft.invocation_fields.update(set_fields(entry))
                latest[process] = count
                count += 1
            else:
                ended = STATUS_OF_TYPE[kind]
                applied = entry.get("applied", True)
                error = entry.get("error")
                if (
                    index is None
                    or complete[index] != NEVER
                    or f_column[index] != function
                    or (key is not None and plain_keys.get(key) != key_column[index])
                    or (applied is not True and applied is not False)
                    or (
                        ended == INFO
                        and ("happened" in entry or offsets_in(values[index], entry.get("value")))
                    )
                    or ("value" not in entry and values[index] is None)
                ):
                    return number
                end_time[index] = time  # first, as above
                status[index] = ended
                complete[index] = offset + number
                if ended == OK:
                    results[index] = entry.get("value")
                    if not is_native(entry):
                        draft.add_unread(index, foreign_fields(entry))
                    if not applied:
                        unapplied.add(index)
                if error is not None:
                    errors[index] = error
    except (KeyError, TypeError, OverflowError):  # a field is missing, can't be hashed, or has over 64 bits
        return number
    return len(entries)
