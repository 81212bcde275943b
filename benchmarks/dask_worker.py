"""How many simulated runs does a campaign make on one Dask worker with one thread, and with one job?

Both get the same time and seeds, in turn. The worker starts a fresh process for each campaign.
"""

import argparse
import json
import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from distributed import LocalCluster


def runs_of_campaign(folder: Path, *options: str) -> int:
    """Run the campaign in a folder with a new store, and return how many runs it made."""
    with TemporaryDirectory(dir=folder) as store:
        done = subprocess.run(
            [
                sys.executable,
                "-m",
                "splitbrain",
                "campaign",
                "night.toml",
                "--json",
                "--store",
                store,
                *options,
            ],
            cwd=folder,
            env=os.environ | {"XDG_STATE_HOME": store},
            capture_output=True,
            check=False,
        )
    return json.loads(done.stdout)["runs"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("system", nargs="?", default="kv")
    parser.add_argument("--seconds", type=float, default=60, help="of each campaign")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with (
        TemporaryDirectory() as name,
        LocalCluster(
            n_workers=1,
            threads_per_worker=1,
            host="127.0.0.1",
            dashboard_address="127.0.0.1:0",
            local_directory=name,
        ) as cluster,
    ):
        folder = Path(name)
        test = f'[[tests]]\nsystem = "{options.system}"\n'
        (folder / "night.toml").write_text(f"hours = {options.seconds / 3600}\nseed = 0\nshrink = 0\n{test}")
        for _ in range(options.rounds):
            alone = runs_of_campaign(folder, "--jobs=1")
            on_worker = runs_of_campaign(folder, "--cluster", cluster.scheduler_address)
            print(
                f"one job: {alone} runs, one worker: {on_worker}, ratio {on_worker / alone:.2f}", flush=True
            )


if __name__ == "__main__":
    main()
