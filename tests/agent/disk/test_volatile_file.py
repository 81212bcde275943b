"""The crash model of one file, against the list of all contents that it has had."""

import os
import tempfile
from contextlib import contextmanager
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.agent.disk.volatile_file import SECTOR_BYTES, VolatileFile

SIZES = st.sampled_from([0, 1, 300, 512, 700, 1024, 1500, 2100])
STEPS = st.lists(st.tuples(SIZES, st.none() | SIZES.filter(bool)), max_size=7)


@contextmanager
def synced(content):
    """Yield a volatile file, and a function that returns its contents."""
    with tempfile.TemporaryFile(buffering=0) as real:
        real.write(content)
        yield VolatileFile(real.fileno), lambda: os.pread(real.fileno(), 1 << 20, 0)


def outcomes(content, change, tear=None):
    found = set()
    for seed in range(200):
        with synced(content) as (file, read):
            change(file)
            file.cut_power(Random(seed), tear)
            found.add(read())
    return found


@settings(max_examples=200)
@given(SIZES, STEPS, st.integers(0, 1000), st.sampled_from([None, True, False]))
@pytest.mark.slow
def test_each_sector_is_left_as_it_once_was_and_the_size_too(size, steps, seed, tear):
    with synced(b"\xff" * size) as (file, read):
        versions = [read()]
        for number, (offset, length) in enumerate(steps, 1):
            _ = file.resize(offset) if length is None else file.write(bytes([number]) * length, offset)
            versions.append(read())
        file.cut_power(Random(seed), tear)
        left = read()
        assert file.clean
    if tear is False:
        assert left in versions
    assert len(left) in map(len, versions) or len(left) % SECTOR_BYTES == 0
    for start in range(0, len(left), SECTOR_BYTES):
        sector = left[start : start + SECTOR_BYTES]
        end = start + len(sector)
        assert sector in [version[start:end].ljust(len(sector), b"\0") for version in versions]


def test_a_truncation_can_survive_without_the_write_that_follows_it():
    assert outcomes(b"old text", lambda file: (file.resize(0), file.write(b"new", 0))) == {
        b"old text",
        b"",
        b"new",
    }


def test_appends_survive_in_order_and_tear_at_sectors():
    text = b"a" * 100 + b"b" * 1000 + b"c" * 100

    def change(file):
        file.write(text[100:1100], 100)
        file.write(text[1100:], 1100)

    assert outcomes(text[:100], change) == {text[:end] for end in (100, 512, 1024, 1100, 1200)}
    assert outcomes(text[:100], change, tear=False) == {text[:end] for end in (100, 1100, 1200)}


def test_the_sectors_of_an_overwrite_survive_independently():
    old = b"o" * 512
    new = b"n" * 512
    assert outcomes(old * 2, lambda file: file.write(new * 2, 0)) == {
        old + old,
        old + new,
        new + old,
        new + new,
    }


def test_a_page_that_is_written_again_after_a_failed_sync_is_written_whole():
    with synced(b"") as (file, read):
        file.write(b"a" * 5000, 0)
        file.fail_sync()
        file.write(b"b", 5000)
        file.sync()
        file.evict()
        assert read() == bytes(4096) + b"a" * 904 + b"b"
