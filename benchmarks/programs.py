"""False alarms and speed of the search in correct Python programs, one in each style.

    PYTHONHASHSEED=0 python benchmarks/programs.py [STYLE...] [--seeds 500] [--first 0]

The programs are those of the tests: key-value services, and a Maelstrom node. The styles take turns, so an
interrupted measurement has a sample of each. The exit status is 1 if any run was not valid.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from collections import Counter, defaultdict
from contextlib import suppress
from pathlib import Path

from splitbrain.search.generate.cases import draw, survey
from splitbrain.search.generate.space import Limits, Space
from splitbrain.search.task import summarise

TESTS = Path(__file__).parents[1] / "tests"
STYLES = ("Streams", "Datagrams", "Threads", "Selector", "Http", "Aiohttp", "FastApi", "Maelstrom")


def space_of(style: str, folder: Path) -> Space:
    if style != "Maelstrom":
        return survey(f"{TESTS / 'systems' / 'service' / 'styles.py'}:{style}", (), Limits())
    program = folder / "node.py"
    program.write_text(f"#!{sys.executable}\n{(TESTS / 'maelstrom' / 'all_workloads.py').read_text()}")
    program.chmod(0o755)
    return survey(str(program), (), Limits(workload="lin-kv"))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("styles", nargs="*", metavar="STYLE", help=", ".join(STYLES))
    parser.add_argument("--seeds", type=int, default=500)
    parser.add_argument("--first", type=int, default=0)
    options = parser.parse_args()
    counts: dict[str, Counter[str]] = defaultdict(Counter)
    seconds: dict[str, float] = defaultdict(float)
    with tempfile.TemporaryDirectory() as folder, suppress(KeyboardInterrupt):
        spaces = {style: space_of(style, Path(folder)) for style in options.styles or STYLES}
        for seed in range(options.first, options.first + options.seeds):
            for style, space in spaces.items():
                began = time.process_time()
                run, _ = summarise(space, draw(space, seed), {})
                seconds[style] += time.process_time() - began
                counts[style].update(seeds=1, alarms=bool(run.broken), undecided=run.verdict == "unknown")
                if run.verdict != "valid":
                    print(f"{style}, seed {seed}: {dict(run.broken) or run.reason}", flush=True)
            print(f"seed {seed}", end="\r", file=sys.stderr)
    print(f"{'style':10} {'seeds':>6} {'alarms':>7} {'undecided':>10} {'seeds a processor second':>25}")
    for style, count in counts.items():
        rate = count["seeds"] / seconds[style]
        print(f"{style:10} {count['seeds']:6} {count['alarms']:7} {count['undecided']:10} {rate:25.1f}")
    return int(any(count["alarms"] or count["undecided"] for count in counts.values()))


if __name__ == "__main__":
    sys.exit(main())
