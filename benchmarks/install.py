"""Wall time of `pip install .` into a new virtual environment, in turn with an earlier commit.

python benchmarks/install.py [--against 01f1afb] [--rounds 1]
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


def install(revision: str) -> tuple[float, float]:
    """Return the seconds that installing a clean export of `revision` takes, and the megabytes installed."""
    with tempfile.TemporaryDirectory() as folder:
        source = Path(folder, "source")
        venv = Path(folder, "venv")
        source.mkdir()
        archive = subprocess.check_output(["git", "archive", revision], cwd=ROOT)
        subprocess.run(["tar", "x"], cwd=source, input=archive, check=True)
        subprocess.run([sys.executable, "-m", "venv", venv], check=True)
        uncached = {name: value for name, value in os.environ.items() if name != "SPLITBRAIN_BUILD_CACHE"}
        start = time.perf_counter()
        subprocess.run([venv / "bin/pip", "install", "--quiet", "."], cwd=source, env=uncached, check=True)
        seconds = time.perf_counter() - start
        return seconds, sum(path.lstat().st_size for path in venv.rglob("*")) / 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--against", default="01f1afb")
    parser.add_argument("--rounds", type=int, default=1)
    options = parser.parse_args()
    best: dict[str, float] = {}
    for _ in range(options.rounds):
        for revision in ("HEAD", options.against):  # ours first, so that it pays for a cold download cache
            seconds, megabytes = install(revision)
            best[revision] = min(seconds, best.get(revision, seconds))
            print(f"{revision}: {seconds:.0f} s, {megabytes:.0f} MB", flush=True)
    print(f"ratio: {best['HEAD'] / best[options.against]:.2f}")


if __name__ == "__main__":
    main()
