"""A log reads the same however it was cut or saved, and no damage to a line reverses its verdict."""

from random import Random

import pytest

from splitbrain.histories import read_history
from splitbrain.histories.dialects import filling, opening
from splitbrain.histories.readers import source
from splitbrain.histories.reading import read_files
from tests.histories import saved_logs


def operations(history):
    """Return the operations in a form in which 1 is not True."""
    return [repr((each.f, each.key, each.value, each.result, each.status)) for each in history]


@pytest.mark.parametrize("seed", range(60))
def test_a_log_reads_the_same_in_any_batches_files_and_streams(seed, write, monkeypatch):
    monkeypatch.setattr(opening, "MAX_NAMES", 3)
    log = saved_logs.sample(seed)
    file = write(log.content())
    whole = read_history(file)
    expected = operations(whole)
    assert operations(read_history(write(saved_logs.packed(log, Random(seed)), "packed"))) == expected
    if log.has_times:
        parts = saved_logs.in_files(log, Random(seed))
        assert (
            operations(read_files([write(part, f"part {at}") for at, part in enumerate(parts)])) == expected
        )
    for rows in (1, 2, 3):
        monkeypatch.setattr(filling, "RECORDS_PER_BATCH", rows)
        monkeypatch.setattr(source, "CHUNK_BYTES", rows * (max(map(len, log.lines)) + 20))
        in_batches = read_history(file)
        assert (operations(in_batches), in_batches.notes) == (expected, whole.notes)


def check_fates(seeds, folder):
    for seed in seeds:
        for way, fate in saved_logs.fates(seed, folder):
            assert fate == "right" or (fate == "asked" and way.startswith("damaged")), (seed, way)


@pytest.mark.costly
def test_no_damage_to_a_line_reverses_a_verdict(tmp_path):
    check_fates(range(100), tmp_path)


@pytest.mark.slow
@pytest.mark.seeds(seconds=30, least=500)
def test_nor_does_it_in_a_new_log(seeds, tmp_path):
    check_fates(seeds, tmp_path)
