"""Verdicts under a bound, their certificates and the least bound, against trying every order."""

import random

import pytest

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.decide import check_history
from splitbrain.checkers.models import built_in
from splitbrain.checkers.models.variants import to_decide
from splitbrain.checkers.staleness.earlier_reads import Reads
from splitbrain.checkers.staleness.least_bound import Measurer
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history
from tests.checkers.differential.sequential_types import TYPES
from tests.checkers.differential.small_histories import NEVER, calls_of, drawn, linearizable, lines_of

MILLISECOND = 10**6
WITHOUT_READS = ("mutex", "lock", "consensus", "log")
NAMES = [name for name in TYPES if not any(word in name for word in WITHOUT_READS)]
READS = ("read", "get", "list", "range", "contains", "peek")


def timed_history(data_type, seed):
    """Return a drawn history in which some reads are delayed, so that their answers have grown stale."""
    rng = random.Random(seed)
    lines = lines_of(data_type, drawn(seed), reuse=False)
    delays = {}
    for number, line in enumerate(lines):
        if line["type"] == "invoke":
            delays[line["process"]] = number, rng.choice([0, 3, 8]) * is_read(line["f"], line["value"])
        line["process"], delay = delays[line["process"]]
        line["time"] = (1 + number + delay) * 10 * MILLISECOND
    return build_history(sorted(lines, key=lambda line: line["time"]))


def is_read(f, value):
    return f in READS or (
        f == "txn" and isinstance(value, list) and all(step[0] in ("r", "read") for step in value)
    )


def keeps(data_type, history, bound):
    """Decide by the definition: an operation precedes a read only if it ended more than `bound` before."""
    calls = calls_of(history)
    times = {each.invoke: each.time for each in history} | {each.complete: each.end_time for each in history}

    def begun(call):
        if bound and call.known and is_read(call.f, call.value):
            return times[call.invoked] - bound, -1
        return times[call.invoked], call.invoked

    def ended(call):
        return (times[call.returned], call.returned) if call.known else (NEVER, NEVER)

    return linearizable(
        data_type, [call._replace(invoked=begun(call), returned=ended(call)) for call in calls]
    )


def compare(seed):
    """Return the verdict on one drawn history under a drawn bound, which all who decide it agree on."""
    data_type = TYPES[NAMES[seed % len(NAMES)]]
    history = timed_history(data_type, seed)
    if (
        len(history) < 2
        or not any(each.status == "ok" for each in history)
        or history.time[0] == history.time[-1]
    ):
        return None
    bound = random.Random(seed).choice([5, 10, 20, 35, 70]) * MILLISECOND
    model = to_decide(built_in(data_type.model))
    result = check_history(history, model, max_staleness=bound / 1e9, **data_type.options)
    assert result.valid is keeps(data_type, history, bound), seed
    assert verify(result.certificate, history).holds is True, seed
    for violation in result.violations:
        for shown in violation.evidence["operations"]:
            [recorded] = [each for each in history if each.invoke == shown["position"]]
            assert (shown["f"], shown["process"], shown["complete"]) == (
                recorded.f,
                recorded.process,
                recorded.complete,
            )
    if result.valid and not keeps(data_type, history, 0):
        measurer = Measurer(Reads(history, model), model, data_type.options, Budget())
        certain = max((each.lag for lags in measurer.certain_lags() or () for each in lags), default=0)
        least = measurer.least_bound(certain).bound
        assert keeps(data_type, history, least or 1), seed
        assert least <= MILLISECOND or not keeps(data_type, history, least - MILLISECOND), seed
        return "stale"
    return result.valid


@pytest.mark.costly
def test_a_few_small_histories_get_the_verdict_of_brute_force():
    assert {compare(seed) for seed in range(150)} >= {True, False, "stale"}


@pytest.mark.slow
def test_small_histories_get_the_verdict_of_brute_force():
    verdicts = [compare(seed) for seed in range(150, 6000)]
    assert len(verdicts) - verdicts.count(None) >= 5000
    assert min(map(verdicts.count, (True, False, "stale"))) > 100
