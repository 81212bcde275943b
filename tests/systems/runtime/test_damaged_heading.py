"""Damage to the first line of a compacted log doesn't make its snapshot look like a torn record."""

import pytest

from splitbrain.systems.runtime.log import LOG, DiskError, Log, record_line, recover

RECORD = '{"type": "snapshot", "cells": {"a": 10, "b": -10}}'


@pytest.mark.parametrize(
    "damage",
    [lambda data: bytes(32) + data[32:], lambda data: bytes(len(data)), lambda data: data[:12]],
    ids=["start zeroed", "all zeroed", "cut in the heading"],
)
def test_the_node_refuses_to_start_and_keeps_the_file(tmp_path, damage):
    log = Log(tmp_path, fsync=False)
    log.replace([RECORD])
    log.close()
    damaged = damage((tmp_path / LOG).read_bytes())
    (tmp_path / LOG).write_bytes(damaged)
    with pytest.raises(DiskError, match="Synced data was damaged"):
        Log(tmp_path, fsync=False)
    assert (tmp_path / LOG).read_bytes() == damaged


def test_a_first_record_may_be_torn_anywhere(tmp_path):
    line = record_line(RECORD)
    for size in range(1, len(line)):
        (tmp_path / LOG).write_bytes(line[:size])
        assert recover(tmp_path / LOG) == ([], RECORD[: max(0, size - 9)], 0)
