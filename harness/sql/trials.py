"""Generates trials, which here are interleavings of two or three small SQL transactions.

Each anomaly has standard trials that are known to bring it out, called its shapes. They come first, because
they find the common anomalies at once, which random trials may miss for a long time. Their other
interleavings and random trials follow. Random trials find what no one has thought of.
"""

from __future__ import annotations

from itertools import count, permutations
from typing import TYPE_CHECKING, Annotated

from msgspec import Meta, Struct
from msgspec.structs import replace

from .statements import WRITES, Kind, Statement, Where

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence
    from random import Random

MAX_TRANSACTIONS = 3


class Program(Struct, frozen=True):
    """The statements of one transaction, and whether it ends with COMMIT or with ROLLBACK."""

    statements: tuple[Statement, ...]
    commits: bool = True

    @property
    def only_reads(self) -> bool:
        return all(each.kind in ("select", "count") for each in self.statements)


class Schedule(Struct, frozen=True):
    """What one trial runs: some transactions, and the order in which their steps are interleaved.

    Each entry of `turns` is the index of the transaction that takes the next step. A step is a statement, or
    the end of a transaction.
    """

    programs: Annotated[tuple[Program, ...], Meta(min_length=1, max_length=MAX_TRANSACTIONS)]
    turns: tuple[int, ...]

    def __post_init__(self) -> None:
        if sorted(self.turns) != _turns(self.programs):
            raise ValueError("the turns don't fit the transactions")

    @property
    def needs(self) -> set[str]:
        """The kinds of its statements, and "savepoint" if it has one."""
        statements = [each for program in self.programs for each in program.statements]
        return {*(each.kind for each in statements), *("savepoint" for each in statements if each.undone)}


def _turns(programs: Sequence[Program]) -> list[int]:
    return [number for number, each in enumerate(programs) for _ in range(len(each.statements) + 1)]


def _trial(programs: Sequence[Program], turns: Sequence[int]) -> Schedule:
    """Return a `Schedule` of these transactions, in which each written value has a unique last digit."""
    digits = count(1)

    def numbered(each: Statement) -> Statement:
        return replace(each, v=each.v // 10 * 10 + next(digits)) if each.v else each

    return Schedule(
        tuple(replace(own, statements=tuple(map(numbered, own.statements))) for own in programs), tuple(turns)
    )


def _on(kind: Kind, key: int, k: int = 0) -> Statement:
    return Statement(kind, Where("id", key, key), 10 * k)


def _shape(turns: str, *programs: Sequence[Statement] | Program) -> Schedule:
    whole = [each if isinstance(each, Program) else Program(tuple(each)) for each in programs]
    return _trial(whole, [int(turn) - 1 for turn in turns])


def _shapes() -> Iterator[tuple[Schedule, str]]:
    r1 = _on("select", 1)
    r3 = _on("select", 3)
    w1 = _on("update", 1, 1)
    w3 = _on("update", 3, 3)
    everything = Statement("select")
    lock1 = _on("lock", 1)
    lock3 = _on("lock", 3)
    insert2 = _on("insert", 2, 2)
    insert4 = _on("insert", 4, 2)
    twos = Where("k", 2, 2)
    yield _shape("122112", [w1, w3], [w1, w3]), "G0"
    yield _shape("1221", Program((w1,), commits=False), [r1]), "G1a"
    yield _shape("11221", [replace(w1, undone=True), r1], [r1]), "G1a"
    yield _shape("12211", [w1, w1], [r1]), "G1b"
    yield _shape("121212", [w1, r3], [w3, r1]), "G1c"
    yield _shape("12211", [w1, w3], [everything]), "OTV"
    yield _shape("112132323", [w1, w3], [w1, w3], [everything, everything]), "OTV"
    yield _shape("12211", [r1, r1], [w1]), "non-repeatable-read"
    yield _shape("122211", [r1, r3], [w1, w3]), "G-single"
    for read, write in ((r1, w1), (r1, _on("upsert", 1, 1)), (lock1, w1)):
        yield _shape("121122", [read, write], [read, write]), "lost-update"
    yield _shape("121212", [r1, w3], [r3, w1]), "G2-item"
    yield _shape("121212", [lock1, w3], [lock3, w1]), "G2-item"
    yield _shape("11223331", [r3, w1], [w3], [r3, r1]), "read-only"
    for where in (twos, Where("id", 2, 4), Where("v", 20, 29)):
        select = Statement("select", where)
        yield _shape("12211", [select, select], [insert2]), "phantom"
        yield _shape("121212", [select, insert2], [select, insert4]), "G2"
    for read in (Statement("count", twos), Statement("lock", twos)):
        yield _shape("12211", [read, read], [_on("update", 1, 2)]), "phantom"
        yield _shape("121212", [read, insert2], [read, insert4]), "G2"
    past = "write-past-snapshot"
    yield _shape("12211", [Statement("select", twos), Statement("update", twos, 20)], [insert2]), past
    yield _shape("1222111", [r1, Statement("delete", Where("k", 3, 3)), r3], [w1, _on("update", 3, 2)]), past
    yield _shape("12211", [r1, lock1], [w1]), past
    # Some engines find a conflict of two updates, and miss that of an update and a delete.
    yield _shape("12211", [r1, _on("delete", 1)], [w1]), "lost-update"
    yield _shape("121122", [r1, _on("delete", 1)], [r1, w1]), "lost-update"
    yield _shape("12211", [r1, _on("insert", 1, 2)], [_on("delete", 1)]), "key-reinserted"
    yield _shape("122111", [r3, _on("insert", 1, 2), r1], [_on("delete", 1)]), "key-twice"


ANOMALY_OF_SHAPE = dict(_shapes())
"""The anomaly that each known shape is meant to bring out."""
SHAPES = tuple(ANOMALY_OF_SHAPE)
WHERES = (
    *(Where("id", low, high) for low, high in ((1, 1), (2, 2), (3, 3), (4, 4), (1, 2), (2, 4))),
    *(Where("k", low, high) for low, high in ((1, 1), (2, 2), (3, 3), (1, 2), (2, 3))),
    Where("v", 20, 39),
    Where(),
)
WEIGHTS: dict[Kind, int] = {
    "select": 6,
    "lock": 1,
    "count": 2,
    "update": 4,
    "delete": 1,
    "insert": 2,
    "upsert": 1,
}


def shapes(kinds: Collection[str]) -> list[Schedule]:
    """Return the standard trials for anomalies that use only these `kinds` of statements."""
    return [each for each in SHAPES if each.needs <= set(kinds)]


def trials(kinds: Collection[str], random: Random) -> Iterator[Schedule]:
    """Yield trials without end, the systematic ones first."""
    known = shapes(kinds)
    yield from known
    others = [
        Schedule(shape.programs, turns)
        for shape in known
        if len(shape.programs) == 2
        for turns in sorted(set(permutations(shape.turns)) - {shape.turns})
        if list(turns) != sorted(turns, key=turns.index)  # it is not serial
    ]
    random.shuffle(others)
    while True:  # in turn, so that a slow database gets some of each
        yield from (others.pop() for _ in others[:2])
        yield _varied(random.choice(known), kinds, random)
        yield random_trial(kinds, random)


def random_trial(kinds: Collection[str], random: Random) -> Schedule:
    """Return two or three random transactions in a random interleaving."""
    programs = [
        Program(
            tuple(_random_statement(kinds, random) for _ in range(random.randint(1, 3))),
            random.random() > 0.05,
        )
        for _ in range(random.choice((2, 2, 3)))
    ]
    turns = _turns(programs)
    return _trial(programs, random.sample(turns, len(turns)))


def _varied(shape: Schedule, kinds: Collection[str], random: Random) -> Schedule:
    """Return a standard trial with some reads replaced by other reads, and some writes by other writes."""

    def other(statement: Statement) -> Statement:
        alike = [kind for kind in kinds if (kind in WRITES) == (statement.kind in WRITES)]
        return _random_statement(alike, random) if random.random() < 0.5 else statement

    return _trial(
        [replace(own, statements=tuple(map(other, own.statements))) for own in shape.programs], shape.turns
    )


def _random_statement(kinds: Collection[str], random: Random) -> Statement:
    known = [kind for kind in WEIGHTS if kind in kinds]
    (kind,) = random.choices(known, [WEIGHTS[each] for each in known])
    k = random.randint(1, 3) if kind in ("update", "insert", "upsert") else 0
    if kind in ("insert", "upsert"):
        statement = _on(kind, random.choice((2, 4, 2, 4, 1) if kind == "insert" else (1, 2, 3, 4)), k)
    else:
        statement = Statement(kind, random.choice(WHERES), 10 * k)
    return replace(statement, undone=kind in WRITES and "savepoint" in kinds and random.random() < 0.1)


def smaller(trial: Schedule) -> Iterator[Schedule]:
    """Yield the trial without one transaction, without one statement, or with a plainer statement."""
    programs = trial.programs
    if len(programs) > 1:
        for number in range(len(programs)):
            turns = [turn - (turn > number) for turn in trial.turns if turn != number]
            yield _trial([*programs[:number], *programs[number + 1 :]], turns)
    for number, program in enumerate(programs):
        own = [place for place, turn in enumerate(trial.turns) if turn == number]
        for place, statement in enumerate(program.statements):
            before, after = program.statements[:place], program.statements[place + 1 :]
            changes = [((*before, *after), trial.turns[: own[place]] + trial.turns[own[place] + 1 :])]
            changes += [((*before, each, *after), trial.turns) for each in _plainer(statement)]
            for statements, kept in changes:
                if statements:
                    changed = replace(program, statements=statements)
                    yield _trial([*programs[:number], changed, *programs[number + 1 :]], kept)


def _plainer(statement: Statement) -> Iterator[Statement]:
    if statement.kind in ("lock", "count"):
        yield replace(statement, kind="select")
    if statement.kind == "upsert":
        yield from (replace(statement, kind="update"), replace(statement, kind="insert"))
