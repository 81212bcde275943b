"""Sample operations of a workload, which a test can send as they are, one after another."""

from __future__ import annotations

import json
from collections import Counter
from random import Random
from typing import TYPE_CHECKING, Any

from msgspec import UNSET
from msgspec.structs import replace

from ..backends.capabilities import SIM, STEPS, can
from ..generators import Completion, Invocation, dry_run
from ..simulation import driven_run
from ..simulation.driven_run import MAX_SAMPLE_CHARACTERS, SAMPLES
from ..workloads.mix import Mix

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

DRAWN = 200
"""How many operations are drawn from a workload. Those on its most frequent key become the samples."""
OF_ONE_CLIENT = ("lock", "lease", "watch")
"""The workloads whose operations depend on the earlier ones of their client."""
TAKING_RESULTS = ("renew", "revoke", "watch")
"""The operations on locks, leases and watches whose value, if any, is an earlier result of the system."""


def sample_operations(case: RunSpec, resolved: Resolved) -> list[dict[str, Any]]:
    """Return sample operations of a workload on one key.

    They come from a simulation if possible, since a workload may react to the system's answers.
    """
    if can(resolved.system, STEPS) and resolved.workload.name not in OF_ONE_CLIENT:
        return driven_run.sample_operations(replace(case, on=SIM, hosts=(), scenario=UNSET), resolved)
    return drawn_operations(case, resolved)


def drawn_operations(case: RunSpec, resolved: Resolved) -> list[dict[str, Any]]:
    """Return sample operations of a workload, generated for one client with made-up answers.

    Only those on the most frequent key, or without a key, are kept.
    """
    try:
        drawn = _draw(case, resolved, dry_run.perfect)
    except Exception:  # noqa: BLE001  the workload can't make sense of made-up answers
        drawn = _draw(case, resolved, _refuse)
    if resolved.workload.name in OF_ONE_CLIENT:
        drawn = [one for one in drawn if one.f not in TAKING_RESULTS or one.value is None]
    key_counts = Counter(repr(one.key) for one in drawn if one.key is not None)
    keys = [repr(None), *(key for key, _ in key_counts.most_common(1))]
    chosen = [one for one in drawn if repr(one.key) in keys and len(repr(one.value)) <= MAX_SAMPLE_CHARACTERS]
    return [{"f": one.f, "key": one.key, "value": one.value} for one in chosen[:SAMPLES]]


def _draw(case: RunSpec, resolved: Resolved, responder: dry_run.Responder) -> list[Invocation]:
    workload = resolved.workload_for(case)
    workload.run_mix = Mix()  # without unusual operations
    operations = workload.generator(workload.settle(case.workload_options), Random(case.seed))
    events = dry_run.simulate(operations, responder, concurrency=1, seed=case.seed, limit=DRAWN)
    return [event for event in events if isinstance(event, Invocation)]


def _refuse(invocation: Invocation, number: int) -> Completion:
    return dry_run.perfect(invocation, number)._replace(type="fail")


def as_call(sample: Mapping[str, Any]) -> str:
    """Format a sample operation as the `call(...)` with which a test would send it."""
    f = json.dumps(sample["f"])
    key, value = (repr(sample[name]).replace("'", '"') for name in ("key", "value"))
    if sample["key"] is None:
        return f"call({f})" if sample["value"] is None else f"call({f}, value={value})"
    return f"call({f}, {key})" if sample["value"] is None else f"call({f}, {key}, {value})"
