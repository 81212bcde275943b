"""Servers that a test starts on loopback, outside any run."""

import os
import shutil
import socket
import subprocess
import tempfile
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

PASSWORD = "hunter-2-secret"


class Servers:
    """Starts servers in a folder of their own, as their own user if we are root."""

    def __init__(self, user, stack):
        self._stack, self._user = stack, user if os.geteuid() == 0 else None
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        if self._user:
            shutil.chown(self.folder, user)

    def run(self, *command):
        subprocess.run(command, user=self._user, cwd=self.folder, check=True, capture_output=True)

    def start(self, port, *command, stop=2):
        process = subprocess.Popen(command, user=self._user, cwd=self.folder, stderr=subprocess.DEVNULL)
        self._stack.callback(process.wait)
        self._stack.callback(process.send_signal, stop)
        until(lambda: socket.create_connection(("127.0.0.1", port)).close())


def until(works):
    deadline = time.monotonic() + 120
    while True:
        try:
            return works()
        except (OSError, subprocess.CalledProcessError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


@contextmanager
def servers(user):
    with ExitStack() as stack:
        yield Servers(user, stack)


class PostgreSQL:
    """A server on which `test` needs no password, and `ann` needs `password`."""

    password = PASSWORD

    def __init__(self, own):
        self._own, self._bin = own, max(Path("/usr/lib/postgresql").glob("*/bin"))
        own.run(self._bin / "initdb", "--no-sync", "--auth=trust", "--username=test", "data")
        rules = ["host all ann all scram-sha-256", "host all all all trust", "host replication all all trust"]
        (own.folder / "data/pg_hba.conf").write_text("\n".join(rules))
        self.url = self._start("data")
        self.ask(f"CREATE ROLE ann LOGIN PASSWORD '{PASSWORD}'; GRANT ALL ON SCHEMA public TO ann")

    def _start(self, data):
        port = free_port()
        options = ["-h", "127.0.0.1", "-p", str(port), "-k", "", "-c", "fsync=off"]
        self._own.start(port, self._bin / "postgres", "-D", data, *options)
        url = f"postgresql://test@127.0.0.1:{port}/postgres"
        until(lambda: self.ask("SELECT 1", url))
        return url

    def ask(self, statement, url=None):
        return subprocess.check_output(["psql", "-XAtc", statement, url or self.url], text=True).strip()

    def standby(self):
        self._own.run(self._bin / "pg_basebackup", "-d", self.url, "-D", "copy", "-R", "-N", "-c", "fast")
        return self._start("copy")

    def pooled(self):
        port, target = free_port(), self.url.rpartition(":")[2].partition("/")[0]
        (self._own.folder / "pooler.ini").write_text(
            f"[databases]\npostgres = host=127.0.0.1 port={target} user=test\n[pgbouncer]\nauth_type = any\n"
            f"listen_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\npool_mode = transaction\n"
        )
        self._own.start(port, "/usr/sbin/pgbouncer", "pooler.ini", stop=15)
        return f"postgresql://test@127.0.0.1:{port}/postgres"
