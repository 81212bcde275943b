"""The command, and database servers on loopback that live for the tests of one file."""

import json
import os
import subprocess
import sys
from typing import NamedTuple

import pytest

from tests.servers.own_servers import PostgreSQL, free_port, servers


class Ended(NamedTuple):
    code: int
    out: str
    err: str

    @property
    def json(self):
        return json.loads(self.out)

    @property
    def cells(self):
        """The cells that were seen, by level and anomaly."""
        return {
            column["level"]: {name: cell for name, cell in column["anomalies"].items() if cell["seen"]}
            for column in self.json["sql"]["levels"]
        }


@pytest.fixture
def splitbrain(tmp_path):
    def run(*arguments, **environment):
        done = subprocess.run(
            [sys.executable, "-m", "splitbrain", *map(str, arguments)],
            capture_output=True, text=True, check=False, cwd=tmp_path,
            env={**os.environ, "XDG_STATE_HOME": str(tmp_path / "state"), **environment},
        )  # fmt: skip
        return Ended(done.returncode, done.stdout, done.stderr)

    return run


@pytest.fixture(scope="module")
def postgresql(require):
    require("psql")
    with servers("postgres") as own:
        # By default a table is analyzed only after a minute, which most tests would never see.
        yield PostgreSQL(own, "autovacuum_naptime=1")


@pytest.fixture(scope="module")
def mariadb(require):
    """The port of a server with the database `test`."""
    require("mariadbd")
    with servers("mysql") as own:
        storage = ["--no-defaults", f"--datadir={own.folder}/data", "--innodb-log-file-size=8M"]
        port = free_port()
        own.run("mariadb-install-db", *storage, "--skip-name-resolve")
        options = ["--bind-address=127.0.0.1", f"--port={port}", f"--socket={own.folder}/socket"]
        own.start(port, "/usr/sbin/mariadbd", *storage, *options, "--skip-grant-tables", stop=15)
        yield port
