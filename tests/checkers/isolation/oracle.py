"""Decides every isolation level for small histories of lists and registers, by trying every order.

There must be a total order in which the transactions commit, which is also the order of each key's versions.
The two weakest levels are Adya's (1999, section 3.2): a graph has no cycle exactly if such an order follows
it.

    read-uncommitted    no G0: the order exists. A read may return anything that any transaction wrote
    read-committed      no G1: each read returns an earlier write of its own transaction, or the final version
                        of a transaction that committed before. That includes reads after an own write
    cursor-stability    and no other version lies between the last one read and the one written after it

The others are axiomatic (Cerone, Bernardi & Gotsman 2015; Biswas & Enea 2019). Each transaction *sees* some
of those before it, and a read returns the newest version among them (EXT). From read atomic on, a transaction
also reads its own latest write (INT). The levels differ in what must be seen:

    monotonic-atomic-view         the transactions that it has read from so far
    read-atomic                   all that it reads from
    update-atomic                 those, and earlier writers of the keys that it writes (NOCONFLICT)
    causal                        all that it reads from, and what these saw (TRANSVIS)
    parallel-snapshot-isolation   NOCONFLICT and TRANSVIS
    prefix                        a prefix of the order (PREFIX)
    snapshot-isolation            NOCONFLICT and PREFIX
    serializable                  all before it (TOTALVIS)

Each level exists three times: as it is, within sessions ("session": a transaction sees those that its process
completed before) and in real time ("real-time": and those that any process completed before). Levels below
read atomic don't see them, but commit in that order.

A transaction that timed out committed or did not, so both are tried. The committed elements of a list that
was read are a prefix of the list's final version.
"""

from itertools import combinations, permutations, product
from typing import Any, NamedTuple

LEVELS = (
    "read-uncommitted",
    "read-committed",
    "monotonic-atomic-view",
    "read-atomic",
    "causal",
    "parallel-snapshot-isolation",
    "snapshot-isolation",
    "serializable",
)
"""Each of these implies those before it."""
BESIDE = ("cursor-stability", "update-atomic", "prefix")
ORDERS = ("any", "session", "real-time")
NEVER = 1 << 60
_NOBODY = -1
"""Who wrote the versions that were there in the beginning."""


class Transaction(NamedTuple):
    """A transaction that committed (known) or may have; reads hold their results."""

    process: int
    invoked: int
    returned: int
    known: bool
    actions: Any
    versions: Any


def transactions_of(history):
    """Return the transactions of a history, and whatever was written by those that failed."""
    found = []
    aborted = []
    for each in history:
        known = each.status == "ok"
        actions = each.result if known else each.value
        if each.status == "fail":
            aborted += [(key, value) for f, key, value in actions if f != "r"]
        else:
            end = each.complete if known else NEVER
            versions = history.versions.get(each.index, [None] * len(actions))
            found.append(Transaction(each.process, each.invoke, end, known, actions, versions))
    return found, aborted


def holds(history, assume=None):
    """Return all pairs of a level and an order that a history satisfies."""
    transactions, aborted = transactions_of(history)
    known = [each for each in transactions if each.known]
    maybe = [each for each in transactions if not each.known]
    found = set()
    for size in range(len(maybe) + 1):
        for some in combinations(maybe, size):
            others = [each for each in maybe if each not in some]
            _add_levels(known + list(some), aborted, others, assume, found)
    return found


def _add_levels(committed, aborted, others, assume, found):
    """Add the levels that one choice of committed transactions satisfies in some order."""
    dirty = aborted + [(key, value) for each in others for f, key, value in each.actions if f != "r"]
    before = {
        "any": [],
        "session": [(a, b) for a, b in _pairs(committed) if a.process == b.process],
        "real-time": list(_pairs(committed)),
    }
    for order in permutations(committed):
        place = {id(each): number for number, each in enumerate(order)}
        kept = [name for name in ORDERS if all(place[id(a)] < place[id(b)] for a, b in before[name])]
        if all((level, name) in found for level in (*LEVELS, *BESIDE) for name in kept):
            continue
        if not _is_uncommitted_order(order, dirty):
            continue
        if _is_as_stated(order, _installed_sources(order, dirty), assume):
            found.update(("read-uncommitted", name) for name in kept)
        levels = (
            _MEETS if all(map(_reads_own_writes, order)) else ("monotonic-atomic-view", "cursor-stability")
        )
        for sources in _sources(order):
            if not _is_as_stated(order, sources, assume):
                continue
            found.update(("read-committed", name) for name in kept)
            for name in kept:
                earlier = [set() for _ in order]
                for a, b in before[name]:
                    earlier[place[id(b)]].add(place[id(a)])
                found.update((level, name) for level in levels if _MEETS[level](order, sources, earlier))


def _is_as_stated(order, sources, assume):
    """Tell whether nobody met an older value with a higher version, or later where that is assumed."""
    if not assume and not any(any(each.versions) for each in order):
        return True
    met = [(each, at, key, who) for each, reads in zip(order, sources, strict=True) for at, key, who in reads]
    for number, each in enumerate(order):
        met += [(each, at, key, number) for at, (f, key, _) in enumerate(each.actions) if f != "r"]
    for (a, at_a, key_a, who_a), (b, at_b, key_b, who_b) in permutations(met, 2):
        if key_a == key_b and who_a > who_b:
            lower = a.versions[at_a]
            higher = b.versions[at_b]
            if assume == "wfr-keys" and a is b and at_a < at_b and b.actions[at_b][0] != "r":
                return False
            counts = assume == "linearizable-keys" or (assume == "sequential-keys" and a.process == b.process)
            if (counts and a.returned < b.invoked) or (None not in (lower, higher) and lower < higher):
                return False
    return True


def _pairs(transactions):
    return ((a, b) for a in transactions for b in transactions if a.returned < b.invoked)


def _lists(order):
    """Return the final list of each key, as pairs of element and the place of who appended it."""
    lists = {}
    for number, each in enumerate(order):
        for f, key, value in each.actions:
            if f == "append":
                lists.setdefault(key, []).append((value, number))
    return lists


def _is_uncommitted_order(order, dirty):
    """Tell whether reads found only what was written, and lists in this order, dirty elements aside."""
    lists = _lists(order)
    written = {(key, value) for each in order for f, key, value in each.actions if f != "r"} | set(dirty)
    for each in order:
        if each.known:
            for f, key, value in each.actions:
                if f != "r" or value is None:
                    continue
                if not isinstance(value, list):
                    if (key, value) not in written:
                        return False
                    continue
                clean = [one for one in value if (key, one) not in dirty]
                final = [one for one, _ in lists.get(key, ())]
                if any((key, one) not in written for one in value) or clean != final[: len(clean)]:
                    return False
                if any(value.count(one) > final.count(one) + dirty.count((key, one)) for one in value):
                    return False
    return True


def _installed_sources(order, dirty):
    """Return the register reads that found another committed transaction's version, as `_sources` does."""
    return [
        [
            (at, key, who)
            for at, (f, key, value) in enumerate(each.actions)
            if each.known and f == "r" and not isinstance(value, list) and (key, value) not in dirty
            for who in _register_sources(order, key, value)
            if who != number
        ]
        for number, each in enumerate(order)
    ]


def _reads_own_writes(transaction):
    own = {}
    if transaction.known:
        for f, key, value in transaction.actions:
            if f != "r":
                own[key] = [*own.get(key, ()), value]
            elif key in own and (
                value[-len(own[key]) :] != own[key] if isinstance(value, list) else value != own[key][-1]
            ):
                return False
    return True


def _sources(order):
    """Yield who wrote what each transaction read: [(place in the transaction, key, who)] for each of them.

    Nothing if a read fits nobody who committed before. Several, if several wrote the same value.
    """
    lists = _lists(order)
    choices = []
    for number, each in enumerate(order):
        own = {}
        for at, (f, key, value) in enumerate(each.actions):
            if f != "r":
                own[key] = [*own.get(key, ()), value]
            elif each.known:
                held = own.get(key, [])
                if isinstance(value, list) or (value is None and key in lists):
                    who = _list_source(lists.get(key, []), value or [], held, number)
                elif value in held:
                    who = None
                else:
                    who = _register_sources(order[:number], key, value)
                if who is not None:
                    choices.append([(number, at, key, one) for one in who])
    for chosen in product(*choices):
        sources = [[] for _ in order]
        for number, at, key, who in chosen:
            sources[number].append((at, key, who))
        yield sources


def _list_source(final, value, own, reader):
    """Return who appended the last foreign element, as a tuple of one; of none, if that list never was."""
    if value != [one for one, _ in final[: len(value)]]:
        return ()
    foreign = [(one, who) for one, who in final[: len(value)] if who != reader]
    if any(who == reader and one not in own for one, who in final[: len(value)]):
        return ()
    who = foreign[-1][1] if foreign else _NOBODY
    half = len(foreign) < len(final) and who != _NOBODY and final[len(foreign)][1] == who
    return () if who > reader or half else (who,)


def _register_sources(earlier, key, value):
    """Return all whose last write to the key was this value."""
    found = [_NOBODY] if value is None else []
    for number, each in enumerate(earlier):
        writes = [one for f, k, one in each.actions if f == "w" and k == key]
        if writes and writes[-1] == value:
            found.append(number)
    return found


def _writes(transaction):
    return {key for f, key, _ in transaction.actions if f != "r"}


def _newest(order, key, seen):
    return max((who for who in seen if key in _writes(order[who])), default=_NOBODY)


def _sees_earlier_sources(order, sources, earlier):
    del earlier
    return all(
        _newest(order, key, {other for at, _, other in reads if at <= place and other != _NOBODY}) <= who
        for reads in sources
        for place, key, who in reads
    )


def _sees_sources(order, sources, earlier):
    return _reads_newest(order, sources, [_read_from(reads) | earlier[n] for n, reads in enumerate(sources)])


def _sees_causes(order, sources, earlier):
    return _reads_newest(order, sources, _closed([_read_from(r) | earlier[n] for n, r in enumerate(sources)]))


def _sees_conflicts(order, sources, earlier):
    seen = [
        _read_from(reads) | earlier[n] | {o for o in range(n) if _writes(order[o]) & _writes(order[n])}
        for n, reads in enumerate(sources)
    ]
    return _reads_newest(order, sources, _closed(seen))


def _sees_writers(order, sources, earlier):
    seen = [
        _read_from(reads) | earlier[n] | {o for o in range(n) if _writes(order[o]) & _writes(order[n])}
        for n, reads in enumerate(sources)
    ]
    return _reads_newest(order, sources, seen)


def _keeps_cursors(order, sources, earlier):
    del earlier
    for number, (each, reads) in enumerate(zip(order, sources, strict=True)):
        for key in _writes(each):
            written = min(at for at, (f, k, _) in enumerate(each.actions) if f != "r" and k == key)
            before = [who for at, k, who in reads if k == key and at < written]
            if before and before[-1] != _newest(order, key, range(number)):
                return False
    return True


def _sees_a_snapshot(order, sources, earlier, *, conflicts=True):
    for number, reads in enumerate(sources):
        least = max(
            [
                *earlier[number],
                *(o for o in range(number) if conflicts and _writes(order[o]) & _writes(order[number])),
                _NOBODY,
            ]
        )
        if not any(
            all(_newest(order, key, range(end)) == who for _, key, who in reads)
            for end in range(least + 1, number + 1)
        ):
            return False
    return True


def _sees_all(order, sources, earlier):
    del earlier
    return _reads_newest(order, sources, [set(range(number)) for number in range(len(order))])


def _read_from(reads):
    return {who for _, _, who in reads if who != _NOBODY}


def _closed(seen):
    """Add, from the first to the last, what those who are seen saw."""
    for number, some in enumerate(seen):
        seen[number] = some.union(*(seen[who] for who in some))
    return seen


def _reads_newest(order, sources, seen):
    return all(
        _newest(order, key, seen[number]) == who
        for number, reads in enumerate(sources)
        for _, key, who in reads
    )


_MEETS = {
    "cursor-stability": _keeps_cursors,
    "update-atomic": _sees_writers,
    "prefix": lambda *execution: _sees_a_snapshot(*execution, conflicts=False),
    "monotonic-atomic-view": _sees_earlier_sources,
    "read-atomic": _sees_sources,
    "causal": _sees_causes,
    "parallel-snapshot-isolation": _sees_conflicts,
    "snapshot-isolation": _sees_a_snapshot,
    "serializable": _sees_all,
}
