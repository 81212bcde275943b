"""A faulty disk, mounted for real in a mount namespace of its own."""

import os
import selectors
import subprocess
import sys
from pathlib import Path

import pytest

from splitbrain.agent.disk.mounts import Disk, device_problem

MAIN = "from splitbrain.agent.disk.faulty_disk import main; main()"
NO_WRITEBACK = "import mmap; mmap.mmap = lambda *_: bytearray(1); "
"""Keeps the page that detects `syncfs` in plain memory. The kernel also writes that page back when any
process of the machine calls `sync`, or at its own time. Then a power cut rightly has nothing left to lose."""
FEW_DESCRIPTORS = "from splitbrain.agent.disk import inodes; inodes.MAX_RECENT = 8; "
"""Lets every test meet files that the disk has closed."""


class Mounted(Disk):
    """`path` reaches the mount from outside its namespace."""

    def __init__(self, folder, main):
        super().__init__(folder, ["unshare", "--mount", sys.executable, "-c", FEW_DESCRIPTORS + main, "disk"])
        self.wait()
        self.path = Path(f"/proc/{self.pid}/root{folder}")
        self._selector = selectors.DefaultSelector()
        self._heard = []
        self.listen(self._selector, self._heard.append)

    def triggered(self):
        """Wait until a trigger has fired, and return the event."""
        return self.event("triggered")

    def event(self, kind):
        while not (found := [event for event in self._heard if kind in event]):
            ((key, mask),) = self._selector.select(30)
            key.data(mask)
        self._heard.remove(found[0])
        return found[0][kind]

    def remove(self):
        for key in list(self._selector.get_map().values()):
            key.data.__self__.close()
        self._selector.close()
        super().remove()


@pytest.fixture(scope="session")
def mounts():
    unshare = subprocess.run(["unshare", "--mount", "true"], check=False, capture_output=True)
    if os.geteuid() != 0 or unshare.returncode or device_problem():
        pytest.skip("needs root, mount namespaces and /dev/fuse")


@pytest.fixture
def disk(mounts, tmp_path, request):
    """A disk on which only the test makes things durable, unless it asks for one "with-writeback"."""
    main = MAIN if getattr(request, "param", "") == "with-writeback" else NO_WRITEBACK + MAIN
    mounted = Mounted(tmp_path / "disk", main)
    yield mounted
    mounted.remove()
