"""The command with a state folder of its own, and a store for tests to run against."""

import json
import os
import subprocess
import sys
from typing import NamedTuple

import pytest

from tests.running.hosts import redis
from tests.servers.own_servers import servers


class Ended(NamedTuple):
    code: int
    out: str
    err: str

    @property
    def json(self):
        return json.loads(self.out)

    @property
    def said(self):
        """All output, without the breaks of its lines."""
        return " ".join(f"{self.out} {self.err}".split())


class Command:
    def __init__(self, folder):
        self.folder = folder

    def start(self, *arguments, **environment):
        return subprocess.Popen(
            [sys.executable, "-m", "splitbrain", *map(str, arguments)],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, cwd=self.folder,
            env={**os.environ, "XDG_STATE_HOME": str(self.folder / "state"), **environment},
        )  # fmt: skip

    def __call__(self, *arguments, **environment):
        return self.finish(self.start(*arguments, **environment))

    def finish(self, process):
        out, err = process.communicate(timeout=300)
        return Ended(process.returncode, out, err)

    def files_with(self, text):
        """Return the files that the commands have written and that hold a text."""
        files = (path for path in self.folder.rglob("*") if path.is_file())
        return [path for path in files if text.encode() in path.read_bytes()]


@pytest.fixture
def splitbrain(tmp_path):
    return Command(tmp_path)


@pytest.fixture(scope="module")
def store(require):
    """A Redis with a password, TLS and keys of its own."""
    require("redis-server", "openssl")
    with servers(None) as own:
        yield redis(own)
