"""Compares what the checker says of every level with the oracle, on many small histories."""

import json
from collections import Counter
from contextlib import suppress
from functools import cache

from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.isolation.level_names import LevelError, decide_between
from splitbrain.checkers.isolation.levels import LEVELS, implied
from splitbrain.checkers.models import ListAppend, RwRegister
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history
from splitbrain.histories.history import OK
from tests.checkers.isolation.oracle import BESIDE, holds
from tests.checkers.isolation.small_transactions import lines_of, with_versions

DEFINED = {
    "strong-session-read-uncommitted": ("read-uncommitted", "session"),
    "strong-read-uncommitted": ("read-uncommitted", "real-time"),
    "strong-session-read-committed": ("read-committed", "session"),
    "strong-read-committed": ("read-committed", "real-time"),
    "repeatable-read": ("serializable", "any"),
    "causal": ("causal", "session"),
    "strong-session-snapshot-isolation": ("snapshot-isolation", "session"),
    "strong-session-serializable": ("serializable", "session"),
    "strong-snapshot-isolation": ("snapshot-isolation", "real-time"),
    "strict-serializable": ("serializable", "real-time"),
}
"""The levels whose names differ from those of the oracle."""


def compare(seeds, *, lists, least=0, assume=None, versions=False, draw=lines_of):
    """Compare every level on the histories of some seeds; each has to hold and to fail so often at least.

    Returns how often each did.
    """
    told = Counter()
    model = ListAppend if lists else RwRegister
    for seed in seeds:
        lines = draw(seed, lists=lists)
        history = build_history(with_versions(lines, seed) if versions else lines, keyed="no")
        if OK not in history.status:
            continue  # nothing was tested
        expected = holds(history, assume)
        results = {}
        check = cache(lambda level, of=history: check_isolation(of, model, consistency=level, assume=assume))
        for level in LEVELS:
            found = check(level)
            holds_here = DEFINED.get(level, (level, "any")) in expected
            assert found.valid is holds_here, f"seed {seed}, {level}: {found.reason}"
            told[level, holds_here] += 1
            assert found.valid or found.certificate
            if found.certificate is not None:
                verification = verify(json.loads(json.dumps(found.certificate)), history)
                assert verification.holds is True, f"seed {seed}, {level}: {verification.reason}"
            results[level] = found
        _refuse_false_proofs(seed, history, results)
        _compare_between(seed, check, expected)
    if least:
        assert len(told) == 2 * len(LEVELS)
        assert min(told.values()) >= least, told
    return told


def _refuse_false_proofs(seed, history, results):
    """Offer the verifier a refutation of a stronger level for each of the strongest levels that hold."""
    proof = next((each.certificate for each in results.values() if each.valid is False), None)
    held = [level for level, each in results.items() if each.valid]
    every = list(history.invoke)
    subsets = (every, [each for each in every if each != every[seed % len(every)]])
    if proof:
        for level in set(held).difference(*(implied(each) - {each} for each in held)):
            for false in (proof, *({**proof, "kind": "no-order", "transactions": some} for some in subsets)):
                assert not verify({**false, "consistency": level}, history).holds, (
                    f"seed {seed}, {level}: {false}"
                )


def _compare_between(seed, check, expected):
    """A level that is decided by its neighbours may be refused, but its verdict may not be wrong."""
    for level in (*BESIDE, "causal-cerone"):
        with suppress(LevelError):
            found = decide_between(level, check)
            holds_here = (level.removesuffix("-cerone"), "any") in expected
            assert found.valid is holds_here, f"seed {seed}, {level}: {found.reason}"
