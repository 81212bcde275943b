"""Transactional stores. Each anomaly is looked for at the weakest level that forbids it."""

from splitbrain.systems import act

from .stores import A_MOMENT, AbortedError, Store, under

CELLS = ("list-append", "rw-register", "long-fork")


@under(*CELLS)
class Optimistic(Store):
    """Works on a snapshot, and commits unless a cell that it used has changed since."""

    checked_properties = ("strict-serializable",)

    def snapshot(self, key):
        return dict(self.data.setdefault(key, {}))

    def run(self, cells, steps):
        written = {}
        results = []
        for f, cell, argument in steps:
            value, result = act(f, self.visible(cells, written, cell), argument)
            written |= {} if f == "r" else {cell: value}
            results.append([f, cell, result])
        return written, results

    def visible(self, cells, written, cell):
        return written.get(cell, cells.get(cell))

    def validated(self, steps, written):
        return {cell for _, cell, _ in steps}

    def commit(self, key, written):
        self.data[key].update(written)

    def txn(self, key, steps):
        before = self.snapshot(key)
        written, results = self.run(before, steps)
        yield 3 * A_MOMENT
        if any(self.data[key].get(cell) != before.get(cell) for cell in self.validated(steps, written)):
            raise AbortedError
        self.commit(key, written)
        return results


@under(*CELLS, checked_properties=("snapshot-isolation",))
class Snapshots(Optimistic):
    def validated(self, steps, written):
        return written


@under(*CELLS, has="G2-item", checked_properties=("serializable",))
class SkewsWrites(Snapshots):
    pass


@under(*CELLS, has="lost-update", checked_properties=("snapshot-isolation",))
class LastWriterWins(Optimistic):
    def validated(self, steps, written):
        return ()


@under(*CELLS, has="internal", checked_properties=("snapshot-isolation",))
class MissesOwnWrites(Optimistic):
    def visible(self, cells, written, cell):
        return cells.get(cell)


@under(*CELLS, has="G1a", checked_properties=("read-committed",))
class KeepsAbortedWrites(Optimistic):
    def txn(self, key, steps):
        written, results = self.run(self.snapshot(key), steps)
        self.commit(key, written)
        if len(steps) == 3:
            raise AbortedError
        return results


class StepByStep(Optimistic):
    def txn(self, key, steps):
        results = []
        for step in steps:
            written, result = self.run(self.snapshot(key), [step])
            self.commit(key, written)
            results += result
            yield 3 * A_MOMENT
        return results


@under(*CELLS, has="G1b", checked_properties=("read-committed",))
class ShowsIntermediateWrites(Optimistic):
    """Publishes a transaction's first write of a cell while it holds the group's lock."""

    def txn(self, key, steps):
        cells = self.snapshot(key)
        if all(f == "r" for f, _, _ in steps):
            return self.run(cells | self.data.get(("dirty", key), {}), steps)[1]
        if ("dirty", key) in self.data:
            raise AbortedError
        written, results = self.run(cells, steps)
        first_writes = {cell: [f, cell, value] for f, cell, value in reversed(steps) if f != "r"}
        self.data["dirty", key] = self.run(cells, first_writes.values())[0]
        yield 10 * A_MOMENT
        del self.data["dirty", key]
        self.commit(key, written)
        return results


@under("list-append", has="G0", checked_properties=("read-uncommitted",))
class InterleavesWrites(StepByStep):
    pass


@under(*CELLS, has="G1c", checked_properties=("read-committed",))
class ReadsUncommitted(StepByStep):
    pass


@under(*CELLS, has="G-single", checked_properties=("snapshot-isolation",))
class ReadsWithoutSnapshot(Optimistic):
    def txn(self, key, steps):
        if any(f != "r" for f, _, _ in steps):
            return (yield from super().txn(key, steps))
        results = []
        for step in steps:
            results += self.run(self.snapshot(key), [step])[1]
            yield 3 * A_MOMENT
        return results


@under(*CELLS, has="stale reads")
class ReadsFromThePast(Optimistic):
    def txn(self, key, steps):
        if any(f != "r" for f, _, _ in steps):
            return (yield from super().txn(key, steps))
        return self.run(self.data.get(("before", key), {}), steps)[1]

    def commit(self, key, written):
        self.data["before", key] = self.snapshot(key)
        super().commit(key, written)


@under(*CELLS, has="long forks", checked_properties=("snapshot-isolation",))
class ReplicatesLate(Optimistic):
    """Readers of one client see the first register late, and those of the other client all but that one."""

    def txn(self, key, steps):
        if any(f != "r" for f, _, _ in steps):
            return (yield from super().txn(key, steps))
        sides = self.data.setdefault("sides", [])
        sides += [] if self.client in sides else [self.client]
        side = sides.index(self.client) % 2
        cells = {}
        for at, written in self.data.get(("log", key), ()):
            is_new = self.now - at < 0.2
            cells |= {c: v for c, v in written.items() if not is_new or c.endswith("0") == side}
        return self.run(cells, steps)[1]

    def commit(self, key, written):
        self.data.setdefault(("log", key), []).append((self.now, written))
        super().commit(key, written)


@under("list-append", "rw-register", has="a long batch")
class CommitsSixteenSteps(Optimistic):
    def run(self, cells, steps):
        return super().run(cells, steps[:16])[0], super().run(cells, steps)[1]


@under("list-append", has="a long list")
class KeepsSixtyFourElements(Optimistic):
    def commit(self, key, written):
        super().commit(key, {cell: value[:64] for cell, value in written.items()})


@under("rw-register", has="a blind write")
class WritesOnlyWhatItRead(Optimistic):
    def run(self, cells, steps):
        written, results = super().run(cells, steps)
        read = {cell for f, cell, _ in steps if f == "r"}
        return {cell: value for cell, value in written.items() if cell in read}, results


@under(*CELLS, has="a retired group")
class ForgetsOldGroups(Optimistic):
    def snapshot(self, key):
        self.data[key] = self.data.pop(key, {})
        for old in list(self.data)[:-10]:
            self.data[old] = {}
        return super().snapshot(key)


@under("bank")
class Bank(Store):
    def move(self, key, account, amount):
        self.data[key, account] = self.data.get((key, account), 0) + amount

    def transfer(self, key, value):
        self.move(key, value["from"], -value["amount"])
        self.move(key, value["to"], value["amount"])
        return value

    def read(self, key, accounts):
        return {each: self.data.get((key, each), 0) for each in accounts}


@under("bank", has="lost transfers")
class LosesSomeTransfers(Bank):
    def transfer(self, key, value):
        return value if value["amount"] % 100 == 0 else super().transfer(key, value)


@under("bank", has="repeated transfers")
class RepeatsSomeTransfers(Bank):
    def transfer(self, key, value):
        if value["amount"] % 100 == 0:
            super().transfer(key, value)
        return super().transfer(key, value)


@under("bank", has="half-seen transfers")
class DebitsFirst(Bank):
    def transfer(self, key, value):
        self.move(key, value["from"], -value["amount"])
        yield A_MOMENT
        self.move(key, value["to"], value["amount"])
        return value


@under("bank", has="one account twice")
class WritesBothBalancesBack(Bank):
    def transfer(self, key, value):
        before = self.read(key, [value["from"], value["to"]])
        self.data[key, value["from"]] = before[value["from"]] - value["amount"]
        self.data[key, value["to"]] = before[value["to"]] + value["amount"]
        return value


@under("bank", has="int64")
class KeepsDoubles(Bank):
    def move(self, key, account, amount):
        super().move(key, account, int(float(amount)))


@under("plain-bank")
class BankInTwoSteps(Bank):
    """Begins with 100 in each account, refuses an overdraft, and shows a debit before its credit."""

    def read(self, key, accounts):
        return {name: 100 + change for name, change in super().read(key, accounts).items()}

    def transfer(self, key, value):
        if self.read(key, [value["from"]])[value["from"]] < value["amount"]:
            raise AbortedError
        self.move(key, value["from"], -value["amount"])
        yield A_MOMENT
        self.credit(key, value)
        return value

    def credit(self, key, value):
        self.move(key, value["to"], value["amount"])


@under("plain-bank", has="half-done transfers")
class ForgetsSomeCredits(BankInTwoSteps):
    def credit(self, key, value):
        if value["amount"] != 7:
            super().credit(key, value)


@under("plain-bank", has="lost transfers")
class AcknowledgesAnOverdraft(BankInTwoSteps):
    def transfer(self, key, value):
        try:
            return (yield from super().transfer(key, value))
        except AbortedError:
            return value


@under("plain-bank", has="refused transfers that happen")
class RefusesTooLate(BankInTwoSteps):
    def credit(self, key, value):
        super().credit(key, value)
        if value["amount"] == 7:
            raise AbortedError


def selects(predicate, row, value):
    match predicate:
        case ["between", low, high]:
            return low <= value <= high
        case ["keys", rows]:
            return row in rows
        case ["mod", modulus, remainder]:
            return value % modulus == remainder
    return True


@under("predicates")
class Table(Store):
    """Works on a copy of a table, and commits unless the table has changed since."""

    checked_properties = ("serializable",)

    def select(self, key, rows, predicate):
        return {row: value for row, value in rows.items() if selects(predicate, row, value)}

    def has_conflict(self, before, latest, touched):
        return before != latest

    def txn(self, key, steps):
        before = dict(self.data.setdefault(key, {}))
        rows = dict(before)
        results = []
        touched = set()
        for f, target, *rest in steps:
            found = {target: None} if f in ("w", "insert") else self.select(key, rows, target)
            touched |= found.keys()
            if f == "delete-where":
                rows = {row: value for row, value in rows.items() if row not in found}
            elif f not in ("rp", "count"):
                rows |= dict.fromkeys(found, rest[0])
            result = {"rp": [*map(list, found.items())], "w": rest[0], "insert": rest[0]}.get(f, len(found))
            results.append([f, target, *rest[:-1], result])
        yield 3 * A_MOMENT
        if self.has_conflict(before, self.data[key], touched):
            raise AbortedError
        self.commit(key, {row: rows.get(row) for row in touched})
        return results

    def commit(self, key, changes):
        self.data[key] = {row: v for row, v in (self.data[key] | changes).items() if v is not None}


@under("predicates", has="phantoms and predicate write skew")
class LocksOnlyRows(Table):
    def has_conflict(self, before, latest, touched):
        return any(before.get(row) != latest.get(row) for row in touched)


@under("predicates", has="a returning key")
class KeepsTombstones(Table):
    def commit(self, key, changes):
        dead = self.data.setdefault(("dead", key), set())
        dead |= {row for row, value in changes.items() if value is None}
        super().commit(key, changes | dict.fromkeys(dead))
