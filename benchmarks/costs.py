"""Whether a check costs more than in another installation: the part of `make compare` that is about costs.

    python benchmarks/costs.py COMMAND... [--only WORD] [--jobs N]

Each COMMAND is the `splitbrain` of a release. It and ours check a correct and a broken history of each row of
`checks.py`, one right after the other. A row fails if ours takes over 1.3 times the processor time or the
memory, or loses the verdict. One measurement on a busy machine can be off by that much, so such a row is
measured up to four times, and the least figures of each side count. What the release leaves undecided within
its limit is not compared.

Exit code 1 if a row fails.
"""

from __future__ import annotations

import argparse
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import product
from math import ceil
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from checks import (
    COMPARED,
    COMPARED_WHEN_LONG,
    LONG_OPERATIONS,
    SIZES,
    TIMEOUTS_PERCENT,
    VERDICTS,
    Case,
    of_store,
    within,
    write_history,
)
from compare import OURS, Used, package, run
from made_up_stores import OWN_STORES, STORES
from splitbrain.support.resources import workers

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from made_up_stores.store import Line

MAX_RATIO = 1.3
ROUNDS = 4
LIMIT_SECONDS = 4
"""The release's processor time for one check. Ours gets twice what the release took."""


class Compared(NamedTuple):
    """The least that the release and the work tree have used for one history."""

    name: str
    then: Used
    now: Used

    @property
    def is_worse(self) -> bool:
        then, now = self.then, self.now
        is_dearer = now.seconds > MAX_RATIO * then.seconds or now.megabytes > MAX_RATIO * then.megabytes
        return is_dearer or now.code != then.code

    def __str__(self) -> str:
        then, now = (
            f"{VERDICTS.get(used.code, 'undecided')} in {used.seconds:.2f} s and {used.megabytes:.0f} MB"
            for used in (self.then, self.now)
        )
        return f"{'worse' if self.is_worse else 'fine '}  {self.name}: {then}, and now {now}"


def with_a_stale_end(case: Case, seed: int) -> Iterator[Line]:
    """Yield a history of the table `sizes`, and then the first operation that found something once more."""
    open_calls: dict[int, Line] = {}
    again: list[Line] = []
    for line in case.lines(seed=seed):
        yield line
        if line["type"] == "invoke":
            open_calls[line["process"]] = line
        elif not again and line["type"] == "ok" and line["value"] != open_calls[line["process"]]["value"]:
            again = [open_calls[line["process"]], line]
    times = {"time": line["time"]} if "time" in line else {}
    yield from ({**each, "process": 10**9, **times} for each in again)


def cases() -> Iterator[Case]:
    """Yield a correct and a broken history for each row of the tables, the largest first."""
    stores = ("correct", "broken")
    for case in SIZES:
        yield case
        yield Case(f"{case.name}, broken", partial(with_a_stale_end, case), case.options, is_correct=False)
    for model, percent, store in product(COMPARED_WHEN_LONG, (0, TIMEOUTS_PERCENT), stores):
        yield of_store(model, percent, store, LONG_OPERATIONS)
    for model, store in product((*STORES, *OWN_STORES), stores):
        yield of_store(model, TIMEOUTS_PERCENT, store)
        if model in (*COMPARED, *OWN_STORES):
            yield of_store(model, 0, store)


def least(one: Used, other: Used) -> Used:
    """Return the better figures of two measurements. One that has a verdict goes first."""
    code = one.code if one.code in VERDICTS else other.code
    return Used(min(one.seconds, other.seconds), min(one.megabytes, other.megabytes), code)


def compare(case: Case, file: Path, release: str) -> Compared | None:
    """Check one history with both commands, or return None if the release doesn't decide it."""

    def check(command: str, seconds: float) -> Used:
        return run(within(ceil(seconds), [command, "check", *case.options, file.name]), file.parent)

    then = check(release, LIMIT_SECONDS)
    if then.code not in VERDICTS:
        return None
    found = Compared(case.name, then, check(OURS, 2 * then.seconds))
    for _ in range(ROUNDS - 1):
        if found.is_worse:
            then = least(found.then, check(release, LIMIT_SECONDS))
            found = Compared(case.name, then, least(found.now, check(OURS, 2 * then.seconds)))
    return found


def compare_all(releases: Sequence[str], case: Case) -> list[Compared | None]:
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "history.jsonl")
        write_history(file, case, seed=1)
        return [compare(case, file, release) for release in releases]


def main() -> int:
    """Print the rows that fail, and a summary for each release."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("releases", nargs="+", metavar="COMMAND")
    parser.add_argument("--only", default="", help="a pattern for the rows, such as 'bank 2 broken'")
    parser.add_argument("--jobs", type=int, default=workers(), help="checks at a time")
    parser.add_argument("--verbose", action="store_true", help="print every row")
    asked = parser.parse_args()
    chosen = [case for case in cases() if re.search(asked.only, case.name)]
    if not chosen:
        parser.error(f"no row matches {asked.only}")
    subprocess.run([sys.executable, "-m", "compileall", "-qq", package()], check=False)  # as pip does
    results: dict[str, list[Compared]] = {release: [] for release in asked.releases}
    with ProcessPoolExecutor(asked.jobs) as pool:
        for of_case in pool.map(partial(compare_all, list(results)), chosen):
            for release, found in zip(results, of_case, strict=True):
                results[release] += [found] if found else []
                if found and (found.is_worse or asked.verbose):
                    print(found, flush=True)
    for release, rows in results.items():
        then, now = sum(row.then.seconds for row in rows), sum(row.now.seconds for row in rows)
        print(
            f"Costs of checks: {release} decides {len(rows)} of {len(chosen)} histories, in {then:.0f} s. "
            f"They now take {now:.0f} s, and {sum(row.is_worse for row in rows)} are worse."
        )
    return int(any(not rows or any(row.is_worse for row in rows) for rows in results.values()))


if __name__ == "__main__":
    sys.exit(main())
