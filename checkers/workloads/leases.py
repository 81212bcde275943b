"""Leases: keys that live while they are renewed. Each key has one lease, and is judged by itself.

    grant k ttl -> id           creates the key with a lease of `ttl` seconds
    renew k id -> true          starts the `ttl` again; false if the lease has expired
    revoke k id                 ends the lease and deletes the key
    leased-keys -> [k, ...]     a linearizable read of all keys

Several keys may share a lease; see `histories/leases.py`.

A lease begins once and ends once. So every answer that it is alive lies between those two moments, and every
answer that it is gone lies before or after them. A grant that timed out is a lease as soon as anything shows
it alive. A renewal that timed out can only have made a lease longer, which is always allowed.

Only certain bounds count. The server starts the `ttl` after the client sent the grant or renewal, and decides
an answer before the client has it. So a lease that is reported gone less than `ttl` after an acknowledged
renewal was sent has expired early, however slow the network or the client. A read that lacks the key does
not show that the `ttl` has yet to start: etcd's clients first get a lease, and then put the key on it. No
upper bound is certain: etcd, for one, starts every `ttl` again after an election. A lease that is never seen
to end leaves the verdict unknown.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from splitbrain.histories.leases import for_each_key

from ..values import freeze, same, show, some_of
from .report import Anomaly, Report, Subject, counted, end_of, named, unexplained

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from splitbrain.histories.history import Operation

    from ..budget import Budget

SECOND = 10**9
CERTAIN_SHARE_OF_TTL = 0.9
"""The rest of a `ttl` is a margin for drift between the server's clock and the client's."""
READ = "leased-keys"


@dataclass
class Lease:
    """The operations on one key that did not fail, in the order of their invocations.

    `alive` are the answers that show the lease alive: its grant, renewals and reads. `gone` are those that
    show it absent: reads without the key, refused renewals and acknowledged revocations.
    """

    grants: list[Operation] = field(default_factory=list)
    calls: list[Operation] = field(default_factory=list)
    alive: list[Operation] = field(default_factory=list)
    gone: list[Operation] = field(default_factory=list)

    @property
    def grant(self) -> Operation:
        return self.grants[0]

    @property
    def begun_by(self) -> int:
        """The position by which the lease had certainly begun."""
        return min(map(end_of, self.alive))

    def shown(self, operation: Operation) -> Operation:
        """Return an operation for evidence. A read is reduced to this lease's key."""
        if operation.f != READ:
            return operation
        return replace(operation, result=[key for key in operation.result or () if key == self.grant.key])


def check_leases(subject: Subject) -> Report:
    """Check that a lease which is renewed in time keeps its key, and that an ended lease never comes back."""
    happened = [operation for operation in for_each_key(subject.operations) if operation.status != "fail"]
    if any(
        operation.time is None or (operation.status == "ok" and operation.end_time is None)
        for operation in happened
    ):
        return Report(untested="the history has no timestamps, which are needed to check leases")
    reads = [operation for operation in happened if operation.f == READ and operation.status == "ok"]
    by_key = _by_key(happened, reads, subject.budget)
    anomalies = list(_invented(subject.operations, by_key))
    leases = {key: lease for key, lease in by_key.items() if lease.grants and not _ambiguity(lease)}
    leases = {key: lease for key, lease in leases.items() if lease.alive}
    _enter_absences(reads, leases, subject.budget)
    for lease in leases.values():
        subject.budget.charge(len(lease.gone) + len(lease.alive))
        anomalies += filter(None, [_wrong_end(lease)])
    anomalies.sort(key=lambda anomaly: anomaly.name != "early-expiry")  # a lost key is the worst
    if ambiguity := next(filter(None, map(_ambiguity, by_key.values())), ""):
        return Report(anomalies, untested=ambiguity)
    return Report(anomalies, *_coverage(list(leases.values())))


def _by_key(
    happened: Sequence[Operation], reads: Sequence[Operation], budget: Budget
) -> dict[Hashable, Lease]:
    """Return what is known of each key, except the reads that lack it."""
    leases: dict[Hashable, Lease] = defaultdict(Lease)
    for operation in happened:
        if operation.f != READ:
            lease = leases[freeze(operation.key)]
            (lease.grants if operation.f == "grant" else lease.calls).append(operation)
            if operation.status == "ok":
                is_alive = operation.f == "grant" or (operation.f == "renew" and operation.result)
                (lease.alive if is_alive else lease.gone).append(operation)
    for read in reads:
        budget.charge(len(read.result or ()))
        for key in read.result or ():
            leases[freeze(key)].alive.append(read)
    return dict(leases)


def _ambiguity(lease: Lease) -> str:
    """Return why the operations on a key may be about different leases, or ""."""
    if len(lease.grants) > 1:
        return f"the key {show(lease.grant.key)} was granted twice, so its leases are ambiguous"
    granted = lease.grant.result if lease.grants else None
    for call in lease.calls:
        if call.key is None and not lease.grants:
            return f"{named(call)} has no key, so its lease is unknown"
        if granted is not None and call.value is not None and not same(call.value, granted):
            return f"{named(call)} names the lease {show(call.value)}, but its key got {show(granted)}"
    return ""


def _invented(operations: Sequence[Operation], leases: dict[Hashable, Lease]) -> Iterator[Anomaly]:
    """Yield an anomaly for each key that was shown alive although no grant explains it."""
    failed = {
        freeze(grant.key): grant for grant in operations if grant.f == "grant" and grant.status == "fail"
    }
    for frozen, lease in leases.items():
        first = min(lease.alive, key=end_of, default=None)
        if first is None or (first.f != READ and first.key is None):
            continue
        key = first.key if first.f != READ else next(key for key in first.result if freeze(key) == frozen)
        grant = lease.grant if lease.grants else failed.get(frozen)
        anomaly = unexplained(first, key, grant, [key] if first.f == READ else first.result)
        if anomaly is not None:
            lease.alive.clear()  # whatever else is wrong with it follows from this
            verb = "returned" if first.f == READ else "renewed"
            yield anomaly._replace(sentence=anomaly.sentence.replace("returned", verb, 1))


def _enter_absences(reads: Sequence[Operation], leases: dict[Hashable, Lease], budget: Budget) -> None:
    """Add to each lease's `gone` the reads that lack its key.

    Reads are added from the lease's grant on, until one of them shows that it has certainly ended.
    """
    waiting = sorted(leases, key=lambda key: leases[key].grant.invoke, reverse=True)
    unended: dict[Hashable, int] = {}
    for read in sorted(reads, key=end_of):
        budget.charge(len(unended))
        while waiting and leases[waiting[-1]].grant.invoke < end_of(read):
            key = waiting.pop()
            unended[key] = leases[key].begun_by
        for key in unended.keys() - set(map(freeze, read.result or ())):
            leases[key].gone.append(read)
            if read.invoke > unended[key]:
                del unended[key]  # reads that end later set no closer limit


def _wrong_end(lease: Lease) -> Anomaly | None:
    """Return an anomaly if a lease was reported gone too early, or came back afterwards, or else None.

    An answer that the lease is gone must fit either after its end or before its key was created. It is placed
    after the end if possible. Otherwise it shows that the key was created later.
    """
    ttl = lease.grant.value
    begun_by = lease.begun_by
    last_alive = max(lease.alive, key=lambda operation: operation.invoke)
    renewals = [operation for operation in lease.alive if operation.f == "renew"]
    since = max([lease.grant, *renewals], key=lambda operation: operation.invoke)
    revokes = [call for call in lease.calls if call.f == "revoke"]
    latest = max(last_alive.invoke, since.invoke)
    for gone in sorted(lease.gone, key=end_of):
        revoked = any(
            revoke.invoke < end_of(gone) and (revoke.status == "info" or end_of(revoke) > latest)
            for revoke in revokes
        )
        if latest < end_of(gone) and (revoked or _age(since, gone) >= CERTAIN_SHARE_OF_TTL * ttl):
            return None
        if gone.invoke > begun_by:
            return (
                _came_back(lease, gone, last_alive) if latest > end_of(gone) else _early(lease, since, gone)
            )
        latest = max(latest, gone.invoke)
        if renewals:  # they come after the creation, and start the ttl again
            since = max(since, gone, key=lambda operation: operation.invoke)
    return None


def _early(lease: Lease, since: Operation, gone: Operation) -> Anomaly:
    # A lost key is worse than a refused renewal, so a read that proves as much is named instead.
    reads = (read for read in lease.gone if read.f == READ and read.invoke > end_of(gone))
    read = min(reads, key=end_of, default=None)
    unrevoked = not any(call.f == "revoke" for call in lease.calls)
    if gone.f != READ and read and unrevoked and _age(since, read) < CERTAIN_SHARE_OF_TTL * lease.grant.value:
        gone = read
    refused = gone.f == "renew"
    began = "which was acknowledged" if since in lease.alive else "before which it had not begun"
    sentence = (
        f"the lease of {show(lease.grant.key)} lasts {lease.grant.value:g} s, but {named(gone)}"
        f" {'was told that it had expired' if refused else 'found the key gone'} at most"
        f" {_age(since, gone):.2f} s after {named(since)}, {began}"
    )
    name = "refused-renewal" if refused else "early-expiry"
    return Anomaly(name, sentence, gone, [lease.shown(since), lease.shown(gone)], {"lease": lease.grant.key})


def _came_back(lease: Lease, gone: Operation, alive: Operation) -> Anomaly:
    how = {"revoke": "had revoked its lease", "renew": "was told that its lease had expired"}
    name, did = ("surviving-key", "found the key") if alive.f == READ else ("revived-lease", "renewed")
    sentence = (
        f"{named(alive)} {did} {show(lease.grant.key)} after {named(gone)}"
        f" {how.get(gone.f, 'had found it gone')}"
    )
    return Anomaly(name, sentence, alive, [lease.shown(gone), lease.shown(alive)], {"lease": lease.grant.key})


def _coverage(leases: Sequence[Lease]) -> tuple[str, str]:
    """Return the summary of a history without anomalies, and why it may prove nothing."""
    unended = [lease.grant.key for lease in leases if not _was_seen_to_end(lease)]
    expired = sum(all(call.f != "revoke" for call in lease.calls) for lease in leases)
    kept = sum(map(_was_kept, leases))
    if unended:
        return (
            "",
            f"{counted(len(unended), 'key')} had not expired when the history ended: {some_of(unended)}",
        )
    if not kept:
        return "", "no renewed key was seen to outlive its first ttl, so renewals were not tested"
    if not expired:
        return "", "no lease was left to expire, so expiry was not tested"
    summary = (
        f"none of {counted(len(leases), 'lease')} ended early, and each one's key was eventually deleted. "
        f"Renewals kept {kept:,} beyond their first ttl, and {expired:,} were left to expire."
    )
    return summary, ""


def _was_seen_to_end(lease: Lease) -> bool:
    begun_by = lease.begun_by
    return any(gone.f == READ and gone.invoke > begun_by for gone in lease.gone)


def _was_kept(lease: Lease) -> bool:
    """Return whether a lease was renewed, and its key read more than a `ttl` after it had begun."""
    first = min(lease.alive, key=end_of)
    reads = (read for read in lease.alive if read.f == READ)
    is_renewed = any(operation.f == "renew" for operation in lease.alive)
    return is_renewed and any(-_age(read, first) > lease.grant.value for read in reads)


def _age(sent: Operation, answered: Operation) -> float:
    """Return the seconds from the invocation of one operation to the completion of another."""
    assert sent.time is not None
    assert answered.end_time is not None
    return (answered.end_time - sent.time) / SECOND
