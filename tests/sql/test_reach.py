"""The trials of `splitbrain sql` convict small broken engines, and pass their correct twin."""

from pathlib import Path

import pytest

ENGINES = Path(__file__).with_name("small_engines.py")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("engine", "anomalies"),
    [
        ("Serial", set()),
        ("Snapshots", {"G2-item", "G2", "read-only"}),
        ("LastWriterWins", {"lost-update"}),
        ("SnapshotForEachStatement", {"non-repeatable-read", "G-single", "phantom"}),
        ("IgnoresSavepoints", {"G1a"}),
    ],
)
def test_a_small_engine_shows_the_anomalies_of_the_rule_that_it_lacks(splitbrain, engine, anomalies):
    ended = splitbrain("sql", "small:", "--engine", f"{ENGINES}:{engine}", "--runs", 300, "--json")
    seen = set(ended.cells["SERIALIZABLE"])
    assert anomalies <= seen
    assert (ended.code, bool(seen)) == ((1, True) if anomalies else (0, False)), ended.json["reason"]
