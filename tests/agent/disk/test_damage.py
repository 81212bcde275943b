"""Which bytes of a server's files `bit-rot` and `truncated-file` hit."""

from random import Random

import pytest

from splitbrain.agent.disk.damage import Damage


@pytest.fixture
def damage(tmp_path):
    (tmp_path / "tables").mkdir()
    for number in range(50):
        (tmp_path / f"tables/{number}.sst").write_bytes(b"rows" * 1000)
    (tmp_path / "0.wal").write_bytes(b"record".ljust(1 << 20, b"\0"))
    (tmp_path / "manifest").write_bytes(b"names")
    return Damage(tmp_path)


def test_the_kinds_of_file_take_turns_however_many_files_each_has(damage):
    hit = [damage.inflict("bit-rot", None, 0, Random(seed))["file"] for seed in range(3)]
    assert sorted(name.rpartition(".")[2] for name in hit) == ["manifest", "sst", "wal"]


def test_a_pattern_picks_the_file_and_preallocated_zeros_are_not_hit(damage, tmp_path):
    outcome = damage.inflict("truncate", "*.wal", 0, Random(1))
    assert (tmp_path / "0.wal").stat().st_size == outcome["offset"] < len("record")


def test_a_pattern_that_matches_nothing_damages_nothing(damage):
    assert damage.inflict("bit-rot", "*.log", 0, Random(1))["spoiled"] == 0
