"""Which violations of a rerun count as the failure that is being shrunk."""

import pytest

from splitbrain.search.real.shrink_run import anomalies_to_repeat
from tests.findings.violations import violations_of


@pytest.mark.parametrize(
    ("kind", "seen", "counts"),
    [("LIN", 3.001, True), ("LIN", 4, False), ("LIN", 2, False), ("CRASH", 3.001, False)],
)
def test_another_anomaly_counts_only_if_it_showed_together_with_the_first(kind, seen, counts):
    violations = [
        {"kind": kind, "evidence": {"signature": {"shape": shape, "seen": round(seconds * 10**9)}}}
        for shape, seconds in (("read nothing", 3), ("read", seen))
    ]
    assert anomalies_to_repeat(violations_of(violations)) == {"read nothing": True, "read": counts}
