"""What `make test` costs a newcomer, in turn with an earlier commit. It needs root, for `.ci/bare`.

python benchmarks/cost_of_tests.py [--against 74c60c0] [--tests FOLDER]
"""

import argparse
import os
import shlex
import subprocess
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PHASES = {"set-up": ".venv/installed", "tests": "test"}
"""The targets of make, in their order."""


def cost(revision: str, tests: str) -> dict[str, tuple[float, float]]:
    """Return the wall and processor seconds of each phase in a fresh clone, with nothing cached."""
    commands = (f"time make {target} TESTS={shlex.quote(tests)}" for target in PHASES.values())
    script = "; ".join(["TIMEFORMAT='took %R %U %S'", *commands])
    uncached = {name: value for name, value in os.environ.items() if name != "SPLITBRAIN_BUILD_CACHE"}
    with tempfile.TemporaryDirectory() as clone:
        subprocess.run(["git", "clone", "--quiet", ROOT, clone], check=True)
        subprocess.run(["git", "checkout", "--quiet", revision], cwd=clone, check=True)
        command = [f"{clone}/.ci/bare", "bash", "-ec", script]
        done = subprocess.run(command, env=uncached, capture_output=True, text=True, check=False)
    if done.returncode:
        raise SystemExit(f"{done.stdout}{done.stderr}`make test` failed at {revision}.")
    print(f"{revision}: {done.stdout.splitlines()[-1].strip('= ')}", flush=True)
    lines = (map(float, line.split()[1:]) for line in done.stderr.splitlines() if line.startswith("took "))
    seconds = [(wall, user + system) for wall, user, system in lines]
    total = sum(wall for wall, _ in seconds), sum(processor for _, processor in seconds)
    return dict(zip(PHASES, seconds, strict=True)) | {"both": total}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--against", default="74c60c0")
    parser.add_argument("--tests", default="", metavar="FOLDER", help="run only the tests of this folder")
    arguments = parser.parse_args()
    ours = cost("HEAD", arguments.tests)
    theirs = cost(arguments.against, arguments.tests)
    for phase in ours:
        for clock, now, then in zip(("wall", "processor"), ours[phase], theirs[phase], strict=True):
            print(f"{phase}, {clock}: {now:.0f} s against {then:.0f} s, ratio {now / then:.2f}")


if __name__ == "__main__":
    main()
