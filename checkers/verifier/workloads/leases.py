"""The rules of leases, each written as its definition."""

from __future__ import annotations

import math
from collections import defaultdict
from typing import TYPE_CHECKING, Any

from splitbrain.histories.leases import for_each_key

from ..models.steps import identity
from .rules import UNTESTED, Facts, Found, end, origin, shaped

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


NANOSECONDS_PER_SECOND = 10**9
CERTAIN_SHARE_OF_TTL = 0.9
"""A lease must last this share of its ttl. The rest allows for a server's clock that runs fast."""


def leases(facts: Facts) -> Iterator[Found]:
    """Yield the anomalies in a history of leases.

    A key must exist from its grant until it is revoked, or at least for its `ttl` after the last renewal.
    Once it is gone, it must not come back.
    """
    happened = [operation for operation in facts.operations if operation.status != "fail"]
    if any(one.time is None or (one.status == "ok" and one.end_time is None) for one in happened):
        yield UNTESTED
        return
    about = defaultdict(list)
    for operation in for_each_key(facts.of("grant", "renew", "revoke")):
        about[identity(operation.key)].append(operation)
    reads = [
        (read, set(map(identity, shaped(read, read.result or [], list)))) for read in facts.ok("leased-keys")
    ]
    tested: set[str] = set()
    for key in {*about, *(key for _, keys in reads for key in keys)}:
        facts.budget.charge(len(reads))
        own = [operation for operation in about[key] if operation.status != "fail"]
        grants = [operation for operation in own if operation.f == "grant"]
        alive = [read for read, keys in reads if key in keys]
        alive += [
            call for call in own if call.f == "renew" and call.result and (grants or call.key is not None)
        ]
        for operation in alive:
            yield from origin(operation, (grant for grant in about[key] if grant.f == "grant"))
        alive += [grant for grant in grants if grant.status == "ok"]
        ids = [grant.result for grant in grants if grant.result is not None]
        ids += [call.value for call in own if ids and call.f != "grant" and call.value is not None]
        # With several leases on one key, a read doesn't show which of them keeps it alive.
        if len(grants) > 1 or len(set(map(identity, ids))) > 1 or (own and own[0].key is None and not grants):
            yield UNTESTED
        elif grants and alive:
            yield from _lease(
                grants[0], own, alive, [read for read, keys in reads if key not in keys], tested
            )
    if tested != {"renewal", "expiry"}:
        yield UNTESTED


def _lease(
    grant: Any, own: Sequence[Any], alive: Sequence[Any], absent: Sequence[Any], tested: set[str]
) -> Iterator[Found]:
    """Yield the anomalies of one lease: that it ended too early, or came back after it had ended.

    `alive` are the operations that show it alive, and `absent` the reads that lack its key. "renewal" and
    "expiry" are added to `tested` if this lease has tested them.
    """
    ttl = NANOSECONDS_PER_SECOND * (
        grant.value if type(grant.value) is float else shaped(grant, grant.value, int)
    )
    revokes = [call for call in own if call.f == "revoke"]
    renewals = [call for call in alive if call.f == "renew"]
    refused = [call for call in own if call.f == "renew" and call.status == "ok" and not call.result]
    first = min(alive, key=end)
    last_alive = max(operation.invoke for operation in alive)
    answers = sorted((*absent, *refused, *(call for call in revokes if call.status == "ok")), key=end)
    starts = [grant]

    def may_have_ended(gone: Any, since: Sequence[Any], after: int) -> bool:
        revoked = any(revoke.invoke < end(gone) and end(revoke) > after for revoke in revokes)
        return revoked or all(gone.end_time - one.time >= CERTAIN_SHARE_OF_TTL * ttl for one in since)

    # An answer that can't lie after the lease's end lies before its beginning, if it began early enough.
    # Only a renewal has to come after it: a lease can be granted, and its ttl run, before its key is put.
    for gone in (gone for gone in answers if gone.invoke < end(first)):
        after = max(last_alive, *(start.invoke for start in starts))
        if after > end(gone) or not may_have_ended(
            gone, [*(starts if renewals else [grant]), *renewals], after
        ):
            starts = [max(*starts, gone, key=lambda operation: operation.invoke)]
    late = [gone for gone in answers if gone.invoke > end(first)]
    for gone in late:
        renewed = [renewal for renewal in renewals if renewal.invoke < end(gone)]
        since = [*starts, *renewed] if renewed else [grant]
        if not may_have_ended(
            gone, since, max(one.invoke for one in (*starts, *since, *alive) if one.invoke < end(gone))
        ):
            yield "refused-renewal" if gone.f == "renew" else "early-expiry", gone
    ended = min(map(end, late), default=math.inf)
    for operation in (operation for operation in alive if operation.invoke > ended):
        yield "revived-lease" if operation.f == "renew" else "surviving-key", operation
    if all(gone.f != "leased-keys" for gone in late):
        yield UNTESTED
    if not revokes:
        tested.add("expiry")
    if renewals and any(read.f == "leased-keys" and read.time - first.end_time > ttl for read in alive):
        tested.add("renewal")
