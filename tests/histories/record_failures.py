"""Records the failures in histories/recorded/failures anew: `make recorded`, or name some of them.

Each is a run of a seeded bug on real processes, under a light load so that its files stay small. A run need
not show its bug, so seeds are tried in turn until one fails in the way that the manual describes.
"""

import json
import shlex
import shutil
import sys
import tempfile
from pathlib import Path

from splitbrain.spec.sharing import copy_run
from tests.fixtures.command import call

FOLDER = Path(__file__).parents[2] / "histories" / "recorded" / "failures"
SEEDS = range(1, 7)
FAILURES = {
    "paxos": ("paxos --bug forget-promise", '"kind": "AGR"'),
    "raft": ("raft --bug unconfirmed-read --rate 25", '"symptom": "stale read"'),
    "two-phase-commit": ("two-phase-commit --bug abort-after-yes --rate 30", '"kind": "ATOM"'),
    "kv": ("kv --bug ack-before-sync --rate 60", '"symptom": "lost write"'),
    "transactions.jsonl": (
        "two-phase-commit --bug prepare-in-memory --workload list-append --rate 20",
        '"anomaly"',
    ),
}
"""By name, the arguments of `run`, and words that the JSON of its leading violation must have."""


def record(name):
    arguments, words = FAILURES[name]
    for seed in SEEDS:
        with tempfile.TemporaryDirectory() as work:
            ended = call(["run", *shlex.split(arguments), "--seed", seed], cwd=work)
            if ended.code == 1 and words in json.dumps(ended.verdict["violations"][0]):
                keep(Path(work) / ended.run, FOLDER / name)
                return f"{name}: seed {seed}: {ended.verdict['reason']}"
    raise SystemExit(f"{name}: none of {len(SEEDS)} runs of `{arguments}` had a violation with {words}.")


def keep(run, target):
    target.parent.mkdir(exist_ok=True)
    if target.suffix:
        shutil.copy(run / "history.jsonl", target)
        return
    shutil.rmtree(target, ignore_errors=True)
    copy_run(run, target)


if __name__ == "__main__":
    for asked in sys.argv[1:] or FAILURES:
        sys.stdout.write(f"{record(asked)}\n")
