"""Passes over the time stamps of a history, which every invalid one gets before its verdict."""

from __future__ import annotations

from splitbrain.kernels.runtime import kernel

from .columns import Column, filled, largest
from .history import LAST, NEVER, NO_TIME, OK


@kernel
def goes_back(invoke: Column, complete: Column, time: Column, end_time: Column) -> bool:
    """Return whether every event has a time stamp, and one has an earlier one than the event before."""
    stamps = filled(largest(complete, largest(invoke, 0)) + 1, NO_TIME)
    for index in range(len(invoke)):
        if time[index] == NO_TIME or (complete[index] != NEVER and end_time[index] == NO_TIME):
            return False
        stamps[invoke[index]] = time[index]
        if complete[index] != NEVER:
            stamps[complete[index]] = end_time[index]
    before = NO_TIME
    for stamp in stamps:
        if stamp != NO_TIME:
            if before != NO_TIME and stamp < before:
                return True
            before = stamp
    return False


@kernel
def idle_times(time: Column, end_time: Column, status: Column, idle: Column) -> int:
    """Note for how long nothing had run when each operation began, and return when the last one ended."""
    latest = time[0]
    for index in range(len(time)):
        if time[index] > latest:
            is_too_long = latest < 0 and time[index] > LAST + latest  # for 64 bits
            idle[index] = LAST if is_too_long else time[index] - latest
            latest = time[index]
        if status[index] == OK:
            latest = max(latest, end_time[index])
    return latest
