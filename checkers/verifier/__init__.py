"""The independent verifier of certificates; it shares no code with the searches.

A certificate is the proof behind a verdict, as a JSON object. This package checks it with small, slow and
obvious code of its own: sequential models, a replay, and refutation by trying everything. So a mistake in
a search is caught unless the same mistake was made twice.

The module that checks a `kind` of certificate shows its fields:

    linearizations                          linearizations.py
    refutation, prices                      refutations.py
    shortfall                               shortfalls.py
    lost-values, bounds                     counts.py
    bounded-staleness                       staleness.py
    commit-order, anomaly, no-order, ...    isolation/
    workload-valid, workload-anomaly        workloads/
    invariant, invariants-held              raft_notes.py
    promise-broken, promise-kept            properties/
    stall, progress                         liveness.py

A certificate names an operation by the position of its invocation, for which the entries of the nemesis count
too. Those about a history begin with their assumptions:

    {"kind": ..., "model": "kv", "initial": null, "nil_reads": "exact", "failed_cas": "ignored",
     "keyed": true, ...}

With `"keyed": false` the whole history is one object, and its only key is null. `initials`, where it is
there, pairs keys with other initial values than `initial`. `reading` holds the options by which the file was
read, such as `{"order": "time"}`; `verify` reads it the same way.

UNKNOWN has no certificate. Neither has VALID at an isolation level below snapshot isolation, unless snapshot
isolation holds too. Nor has a violation that only the judge's rules find, such as a crash.

A file's time stamps may give another order than its lines. If the time stamps show a violation, a certificate
of validity is refused unless it states `--order lines`.

A certificate may come from anyone. Checking one takes at most 100 seconds, and 1000 MB more than the history,
unless you say otherwise. Some certificates can never be checked: a `prices` certificate with appends, for
instance, may allow endlessly many states.

Checker and verifier can share a misreading of a specification. So each model also has an oracle in the tests,
which enumerates what a correct server could have done.
"""

from __future__ import annotations

from .answer import Verification
from .verify import limited, verify, verify_notes

__all__ = ["Verification", "limited", "verify", "verify_notes"]
