"""How long `splitbrain check` takes: the tables of docs/benchmarks.md.

    python benchmarks/checks.py [TABLE...] [--porcupine COMMAND] [--only WORD] [--seeds 5] [--limit 6]
                                [--results FILE] [--write PAGE]

    sizes       valid histories of up to a million operations (`made_up_histories.py`)
    porcupine   six models, from a correct and a broken store, with and without timeouts (`made_up_stores/`)
    long        three of those models with 100,000 operations
    own         four models as users would write them (`own_model.py`)
    models      every registered model, from a correct store with timeouts

Each seed gives one history, which is checked once. A time is the processor time of the whole command, so
other work on the machine changes it only by slowing the cores down. A check that reaches `--limit` is
undecided. Once most seeds of a row are, Porcupine is spared the others.

`--porcupine` is the program of `porcupine/`. It takes `MODEL FILE`, and exits with 0 for a valid history
and 1 for an invalid one. It runs right after each of our checks.

Exit code 1 if a correct store's history is called invalid, or if the two tools contradict each other.
"""

from __future__ import annotations

import argparse
import re
import shlex
import subprocess
import sys
import tempfile
from collections import Counter
from functools import partial
from itertools import product
from math import inf
from multiprocessing import get_context
from pathlib import Path
from statistics import median_high
from typing import TYPE_CHECKING, NamedTuple

import saved_results
from compare import OURS, Used, package, run
from machine import machine
from made_up_histories import as_json_lines, container, list_append, register
from made_up_stores import OWN_STORES, STORES, history_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from made_up_stores.store import Line

OPERATIONS = 10_000
TIMEOUTS_PERCENT = 2
QUADRATIC = ("comments", "monotonic-rows")
"""Each read lists all rows, so these get a tenth of the operations."""
COMPARED = ("cas-register", "kv", "versioned-register", "multi-register", "counter", "bank")
LONG_OPERATIONS = 100_000
COMPARED_WHEN_LONG = ("kv", "versioned-register", "bank")
OWN_MODELS = Path(__file__).resolve().with_name("own_model.py")
VERDICTS = {0: "VALID", 1: "INVALID"}
SLOWEST_MODELS_SHOWN = 3


class Case(NamedTuple):
    """A kind of history, and the options of its check. `lines` takes a seed."""

    name: str
    lines: Callable[..., Iterable[Line]]
    options: Sequence[str] = ()
    is_correct: bool = True


SIZES = (
    Case("1,000 operations on a cas register", partial(register, 1_000, 10), ("--initial", "0")),
    Case("100,000 such operations", partial(register, 100_000, 10), ("--initial", "0")),
    Case("10,000 such operations, 100 clients", partial(register, 10_000, 100), ("--initial", "0")),
    Case("1,000,000 register operations, unique values", partial(register, 1_000_000, 10, unique=True)),
    Case("100,000 queue operations, 5 % timeouts", partial(container, "fifo-queue", 100_000, 0.05)),
    Case("100,000 list-append transactions", partial(list_append, 100_000)),
)


def of_store(model: str, percent: int, store: str, operations: int = OPERATIONS) -> Case:
    name = f"{model} {percent} {store}{' long' * (operations == LONG_OPERATIONS)}"
    operations //= 10 if model in QUADRATIC else 1
    lines = partial(history_of, model, operations, percent / 100, broken=store == "broken")
    option = f"{OWN_MODELS}:{model}" if model in OWN_STORES else model
    return Case(name, lines, ("--model", option), is_correct=store == "correct")


class Seeds(tuple[Used, ...]):
    """What one tool has used for each seed of a case."""

    __slots__ = ()

    @property
    def seconds(self) -> list[float]:
        """The times in rising order. That of an undecided history is infinite."""
        return sorted(used.seconds if used.code in VERDICTS else inf for used in self)

    @property
    def median(self) -> float:
        return median_high(self.seconds)

    @property
    def times(self) -> list[str]:
        """The cells with the median and the slowest."""
        return [shown(self.median), shown(self.seconds[-1])]

    @property
    def verdicts(self) -> str:
        counts = Counter(VERDICTS.get(used.code, "undecided") for used in self)
        if len(counts) == 1:
            return next(iter(counts))
        return ", ".join(f"{count} {word}" for word, count in counts.most_common())


def shown(seconds: float) -> str:
    return "-" if seconds == inf else f"{seconds:.{2 if seconds < 1 else 1}f}"


def within(seconds: int, command: Sequence[str]) -> list[str]:
    """Return a command that is ended after so much processor time."""
    return ["sh", "-c", f'ulimit -t {seconds}; exec "$@"', "sh", *command]


def write_history(file: Path, case: Case, seed: int) -> None:
    """Write a history in a child, since a check would inherit the peak memory of this process."""
    child = get_context("fork").Process(
        target=lambda: file.write_text(as_json_lines(iter(case.lines(seed=seed))))
    )
    child.start()
    child.join()
    if child.exitcode:
        raise SystemExit(f"The history of {case.name} could not be written.")


class Measurements:
    """Checks histories, unless the file of results has them already."""

    def __init__(self, asked: argparse.Namespace, directory: Path) -> None:
        self._asked = asked
        self._file = directory / "history.jsonl"
        self._written: tuple[str, int] | None = None
        self._results = asked.results or directory / "results.jsonl"
        earlier = saved_results.read(self._results)
        self._known = {tuple(each["of"]): Used(*each["used"]) for each in earlier}
        self.is_wrong = False

    def wants(self, case: Case) -> bool:
        return bool(re.search(self._asked.only, case.name))

    def ours(self, case: Case) -> Seeds:
        return self.in_turn(case, [])[0]

    def in_turn(self, case: Case, porcupine: Sequence[str]) -> tuple[Seeds, Seeds]:
        """Return what our checks have used, and those of Porcupine's command if there is one."""
        ours: list[Used] = []
        theirs: list[Used] = []
        for seed in range(1, self._asked.seeds + 1):
            ours.append(self._check("splitbrain", [OURS, "check", *case.options], case, seed))
            self.is_wrong |= case.is_correct and ours[-1].code == 1
            if porcupine and Seeds(theirs).seconds.count(inf) <= self._asked.seeds // 2:
                theirs.append(self._check("Porcupine", porcupine, case, seed))
                self.is_wrong |= {ours[-1].code, theirs[-1].code} == VERDICTS.keys()
        return Seeds(ours), Seeds(theirs)

    def _check(self, tool: str, command: Sequence[str], case: Case, seed: int) -> Used:
        key = (tool, case.name, seed)
        if key not in self._known:
            self._write(case, seed)
            self._known[key] = run(within(self._asked.limit, [*command, self._file.name]), self._file.parent)
            saved_results.keep(self._results, {"of": key, "used": self._known[key]})
        return self._known[key]

    def _write(self, case: Case, seed: int) -> None:
        if self._written != (case.name, seed):
            write_history(self._file, case, seed)
            self._written = (case.name, seed)


def sizes(measured: Measurements, _asked: argparse.Namespace) -> Iterator[Sequence[str]]:
    yield "history", "verdict", "median (s)", "slowest (s)", "memory (MB)"
    for case in filter(measured.wants, SIZES):
        ours = measured.ours(case)
        yield case.name, ours.verdicts, *ours.times, f"{max(used.megabytes for used in ours):.0f}"


def beside_porcupine(
    compared: Iterable[str], operations: int, measured: Measurements, asked: argparse.Namespace
) -> Iterator[Sequence[str]]:
    yield "model", "store", "timeouts", "verdict", "median (s)", "slowest (s)", "Porcupine's median (s)"
    for model, store, percent in product(compared, ("correct", "broken"), (0, TIMEOUTS_PERCENT)):
        case = of_store(model, percent, store, operations)
        if not measured.wants(case):
            continue
        command = [*shlex.split(asked.porcupine), model] if asked.porcupine else []
        ours, theirs = measured.in_turn(case, command)
        beside = shown(theirs.median) if theirs else "not run"
        if theirs and theirs.median < ours.median:
            beside = f"**{beside}**"
        yield f"`{model}`", store, "yes" if percent else "no", ours.verdicts, *ours.times, beside


def models(measured: Measurements, _asked: argparse.Namespace) -> Iterator[Sequence[str]]:
    """Yield the slowest of the models that the other table lacks, and one row for the rest of them."""
    yield "model", "verdict", "median (s)", "slowest (s)"
    cases = {model: of_store(model, TIMEOUTS_PERCENT, "correct") for model in STORES if model not in COMPARED}
    found = {model: measured.ours(case) for model, case in cases.items() if measured.wants(case)}
    slowest_first = sorted(found, key=lambda model: -found[model].seconds[-1])
    for model in slowest_first[:SLOWEST_MODELS_SHOWN]:
        yield f"`{model}`", found[model].verdicts, *found[model].times
    if others := slowest_first[SLOWEST_MODELS_SHOWN:]:
        together = Seeds(used for model in others for used in found[model])
        yield f"the other {len(others)}", together.verdicts, *together.times


TABLES = {
    "sizes": sizes,
    "porcupine": partial(beside_porcupine, COMPARED, OPERATIONS),
    "long": partial(beside_porcupine, COMPARED_WHEN_LONG, LONG_OPERATIONS),
    "own": partial(beside_porcupine, OWN_STORES, OPERATIONS),
    "models": models,
}


def as_markdown(rows: Iterator[Sequence[str]]) -> str:
    heading = next(rows)
    lines = [f"| {' | '.join(cells)} |" for cells in (heading, *rows)]
    lines.insert(1, "|---" * len(heading) + "|")
    return "\n".join(lines)


def renew(page: Path, name: str, table: str) -> None:
    """Replace what stands between the two marks of a table."""
    mark = f"<!-- benchmarks/checks.py {name} -->"
    before, _, after = page.read_text(encoding="utf-8").split(mark)
    page.write_text(f"{before}{mark}\n{table}\n{mark}{after}", encoding="utf-8")


def main() -> int:
    """Print the tables."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("tables", nargs="*", metavar="TABLE")
    parser.add_argument("--porcupine", metavar="COMMAND")
    parser.add_argument("--only", default="", help="a pattern for the rows, such as 'bank 2 broken'")
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--limit", type=int, default=6, help="processor seconds for one check")
    parser.add_argument("--results", type=Path, help="keeps each measurement, so that the next call goes on")
    parser.add_argument("--write", type=Path, metavar="PAGE", help="renew the tables of this page")
    asked = parser.parse_args()
    if unknown := set(asked.tables) - TABLES.keys():
        parser.error(f"there is no table {min(unknown)}; choose from {', '.join(TABLES)}")
    print(machine())
    subprocess.run([sys.executable, "-m", "compileall", "-qq", package()], check=False)  # as pip does
    with tempfile.TemporaryDirectory() as directory:
        measured = Measurements(asked, Path(directory))
        for name in asked.tables or TABLES:
            table = as_markdown(TABLES[name](measured, asked))
            print(f"\n{table}", flush=True)
            if asked.write:
                renew(asked.write, name, table)
    return int(measured.is_wrong)


if __name__ == "__main__":
    sys.exit(main())
