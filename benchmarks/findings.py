"""Is one bug one finding? Counts the findings in ten failing runs of each of 21 seeded bugs.

    python benchmarks/findings.py [--failures 10] [SYSTEM ...]

Each bug is counted alone, so two bugs with one symptom are two findings. The bugs are ones that fail often.
"""

from __future__ import annotations

import argparse
from collections import defaultdict
from itertools import islice
from typing import TYPE_CHECKING

from splitbrain.search.generate.cases import draw, surveyed
from splitbrain.search.generate.space import Limits
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve
from splitbrain.store.findings.fingerprint import Fingerprint, fingerprint
from splitbrain.store.findings.titles import Title, best_title

if TYPE_CHECKING:
    from collections.abc import Iterator

BUGS = {
    "kv": "ack-before-sync dies-of-garbage torn-tail-as-data",
    "paxos": "count-stale-promise forget-promise own-value",
    "primary-backup": "ack-before-backup ignore-successor promote-anyone promote-on-timeout read-backup",
    "quorum-kv": "no-write-back small-quorum wall-clock-wins",
    "raft": "commit-past-new compacted-is-conflict keep-stale-tail no-dedupe skip-log-check truncate-always",
    "two-phase-commit": "prepare-in-memory",
}
MAX_SEEDS = 2000
MAX_FINDINGS_PER_BUG = 1.25


def failures(system: str, bug: str) -> Iterator[Fingerprint]:
    """Yield the finding of each seed that fails."""
    space = surveyed(system, (bug,), Limits())
    for seed in range(MAX_SEEDS):
        case = draw(space, seed)
        resolved = resolve(case)
        if violations := assess(resolved, simulate(case, resolved)).violations:
            yield fingerprint(system, violations)


def main() -> int:
    """Print the findings of each bug, and return 1 if there are too many."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("systems", nargs="*", default=list(BUGS), metavar="SYSTEM")
    parser.add_argument("--failures", type=int, default=10, help="failing runs of each bug")
    asked = parser.parse_args()
    bugs = [(system, bug) for system in asked.systems for bug in BUGS[system].split()]
    findings = runs = 0
    for system, bug in bugs:
        titles: dict[str, list[Title]] = defaultdict(list)
        for finding in islice(failures(system, bug), asked.failures):
            titles[finding.id].append(finding.ranked_title)
        for name, of_runs in titles.items():
            print(f"{bug:22} {name:32} {len(of_runs):3} runs  {best_title(of_runs).text}", flush=True)
        findings += len(titles)
        runs += sum(map(len, titles.values()))
    print(f"{findings} findings in {runs} failing runs of {len(bugs)} bugs")
    return int(findings > MAX_FINDINGS_PER_BUG * len(bugs))


if __name__ == "__main__":
    raise SystemExit(main())
