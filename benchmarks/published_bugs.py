"""How long `splitbrain explore` takes to find published bugs in unmodified servers, with no plan given.

    python benchmarks/published_bugs.py [WORD...] [--tries 3] [--seconds 600] [--jobs J] [--side-by-side 1]

A word chooses the searches whose name contains it. A try ends once it has found all bugs of its search. The
search `etcd-register` has none: it counts runs an hour, and those that are INVALID or UNKNOWN. What is done
is kept in --results, and failing runs in --store.

To be reached: each bug of etcd, NATS 7564 and Patroni's lost writes in 2 of 3 tries of 600 s; on
`etcd-register` at most 10 % UNKNOWN and 240 runs an hour on two cores. The searches `minio`, `celery` and
`dramatiq` look for bugs of docs/bugs-found.md: the first in 600 s, the others in 2 of 3 tries of 300 s.
"""

from __future__ import annotations

import argparse
import os
import re
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from machine import machine
from saved_results import keep, read
from splitbrain.errors import UsageError
from splitbrain.runner.prepare import RunOptions
from splitbrain.search.real.budget import Budget
from splitbrain.search.real.search import RealSearch
from splitbrain.search.real.space import open_space

if TYPE_CHECKING:
    from splitbrain.search.real.progress import CaseRun, Progress

SEEDS_A_TRY = 1000


class Symptom(NamedTuple):
    """How a bug shows: a pattern in its finding, and faults of which the plan has one from each group."""

    pattern: str
    faults: tuple[str, ...] = ()
    workload: str = ""

    def fits(self, case_run: CaseRun) -> bool:
        """Tell whether a run showed it."""
        planned = {each.fault for each in case_run.plan.faults}
        finding = case_run.finding
        found = finding and f"{finding.kind} {finding.shape} {finding.sentence * (finding.kind == 'LIN')}"
        has_faults = all(planned & {*group.split("|")} for group in self.faults)
        return (
            has_faults
            and self.workload in ("", case_run.case.workload)
            and bool(re.search(self.pattern, found or ""))
        )


LOST = "lost"
QUEUES = Path(__file__).resolve().parents[1] / "docs/examples/job_queues"
SEARCHES: dict[str, tuple[RunOptions, dict[str, Symptom]]] = {
    "etcd-watch": (
        RunOptions("etcd", workload="watch"),
        {
            "etcd 15271": Symptom("duplicate-event"),
            "etcd 18089": Symptom("missed-event", ("compact",)),
            "etcd 18810": Symptom("CRASH", ("defragment", "full-disk|disk-error")),
        },
    ),
    "etcd-lease": (RunOptions("etcd", workload="lease"), {"etcd 15247": Symptom("early-expiry")}),
    "etcd-register": (RunOptions("etcd", workload="register", nodes="3"), {}),
    "nats-default": (
        RunOptions("nats", workload="set", faults=("partition", "kill", "pause", "power-cut", "blackout")),
        {"NATS 7564": Symptom(LOST, ("power-cut|blackout",))},
    ),
    "patroni": (RunOptions("patroni", workload="set"), {"Patroni, asynchronous": Symptom(LOST)}),
    "nats-files": (
        RunOptions("nats", workload="set", faults=("bit-rot", "truncated-file")),
        {"NATS 7549 or 7556": Symptom(LOST)},
    ),
    "nats-one-power-cut": (
        RunOptions("nats", workload="set", nodes="5", faults=("power-cut", "pause")),
        {"NATS 7567": Symptom(LOST, ("power-cut", "pause"))},
    ),
    "nats-membership": (
        RunOptions("nats", workload="set", faults=("membership", "partition", "kill")),
        {"NATS 7545": Symptom(LOST, ("membership",))},
    ),
    "minio": (
        RunOptions("minio"),
        {
            "a listing omits a key": Symptom("list nothing"),
            "a rejoining node answers 404": Symptom("^LIN read .*(get|got|read) null"),
            "If-Match on a deleted key": Symptom(
                r"^LIN read .*(began its cas|: cas [^,(]*\()", workload="objects"
            ),
        },
    ),
    "celery": (
        RunOptions(f"{QUEUES}/celery_adapter.py:Celery"),
        {"a worker exits": Symptom("hostname|CRASH.*AttributeError")},
    ),
    "dramatiq": (RunOptions(f"{QUEUES}/dramatiq_adapter.py:Dramatiq"), {"stranded jobs": Symptom("LOST")}),
    "galera": (RunOptions("galera"), {"Galera, any anomaly": Symptom("")}),
}


def one_try(name: str, number: int, arguments: argparse.Namespace) -> dict[str, Any]:
    """Search until every bug is found or time is up; return the seconds to each bug, and all outcomes."""
    options, bugs = SEARCHES[name]

    def found(progress: Progress) -> dict[str, float]:
        failed = [each for each in reversed(progress.case_runs) if each.finding]
        return {
            bug: round(each.ended) for bug, symptom in bugs.items() for each in failed if symptom.fits(each)
        }

    budget = Budget(arguments.seconds, jobs=arguments.jobs)
    search = RealSearch(
        open_space(options), arguments.store / f"{name}-{number}", budget, number * SEEDS_A_TRY
    )
    try:
        progress = search.run(lambda now: bool(bugs) and len(found(now)) == len(bugs))
    except UsageError as error:  # the server is not installed, or did not start in time
        print(f"{name}, try {number}: {error}")
        return {"search": None}
    result = {
        "search": name,
        "try": number,
        "seconds": round(progress.seconds),
        "found": found(progress),
        "outcomes": Counter(case_run.result.verdict for case_run in progress.case_runs),
        "findings": {
            f"{case_runs[0].finding.kind} {case_runs[0].finding.shape}": len(case_runs)
            for case_runs in progress.findings.values()
        },
        "unknown": list(progress.undecided.values()),
        "load": round(os.getloadavg()[1], 1),
    }
    keep(arguments.results, result)
    return result


def report(name: str, tries: list[dict[str, Any]]) -> None:
    """Print what the tries of one search came to."""
    outcomes = sum((Counter(each["outcomes"]) for each in tries), Counter())
    seconds = sum(each["seconds"] for each in tries)
    runs = outcomes.total()
    load = max(each["load"] for each in tries)
    print(
        f"{name}: {runs} runs in {seconds} s ({3600 * runs / seconds:.0f} an hour), "
        f"{outcomes['invalid']} INVALID, {outcomes['unknown']} UNKNOWN, load {load}"
    )
    for bug in SEARCHES[name][1]:
        times = [f"{each['found'][bug]} s" if bug in each["found"] else "not found" for each in tries]
        print(f"  {bug}: {', '.join(times)}")
    for finding, count in sum((Counter(each["findings"]) for each in tries), Counter()).items():
        print(f"    {count} x {finding}")


def main() -> None:
    """Carry out the tries that are missing, and print all."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("words", nargs="*")
    parser.add_argument("--tries", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=600)
    parser.add_argument("--jobs", type=int, help="clusters at a time in each try; by default as load allows")
    parser.add_argument("--side-by-side", type=int, default=1, help="tries at a time")
    parser.add_argument("--results", type=Path, default=Path("published_bugs.jsonl"))
    parser.add_argument("--store", type=Path, default=Path("store"))
    arguments = parser.parse_args()
    names = [name for name in SEARCHES if any(word in name for word in arguments.words or [""])]
    results = read(arguments.results)
    done = {(each["search"], each["try"]) for each in results}
    missing = [(name, n) for n in range(1, arguments.tries + 1) for name in names if (name, n) not in done]
    with ThreadPoolExecutor(arguments.side_by_side) as pool:
        results += pool.map(lambda each: one_try(*each, arguments), missing)
    print(machine())
    for name in names:
        if tries := [each for each in results if each["search"] == name]:
            report(name, tries)


if __name__ == "__main__":
    main()
