"""A real disk that is full is noticed, and so is a node that has filled it."""

import os
import subprocess
import sys

import pytest

FILL = """
import sys
from pathlib import Path
from splitbrain.agent.shortages import is_disk_full, who_filled_it

disk = Path(sys.argv[1])
print(is_disk_full(disk), is_disk_full(disk, "No space left on device"))
for name in ("n1", "n2"):
    (disk / name).mkdir()
(disk / "n1/wal").write_bytes(b"x" * (7 * 2**20 + 4096))
print(is_disk_full(disk), *(repr(who_filled_it(name, disk, disk / name)) for name in ("n1", "n2")))
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="mounting needs root")
def test_a_full_disk_and_who_filled_it(tmp_path):
    mounted = 'mount -t tmpfs -o size=8m tmpfs "$2" && exec "$0" -c "$1" "$2"'
    command = ["unshare", "--mount", "sh", "-c", mounted, sys.executable, FILL, tmp_path]
    assert subprocess.check_output(command, text=True).splitlines() == [
        "False True",
        "True ', which n1 may have caused itself: its files take 7 of the 8 MB' ''",
    ]
