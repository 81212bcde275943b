"""Servers that a test starts on loopback, outside any run."""

import os
import shutil
import socket
import socketserver
import subprocess
import tempfile
import threading
import time
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

PASSWORD = "hunter-2-secret"


class Servers:
    """Starts servers in a folder of their own, as their own user if we are root."""

    def __init__(self, user, stack):
        self._stack = stack
        self._user = user if os.geteuid() == 0 else None
        self.enter, self.at_exit = stack.enter_context, stack.callback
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
        return process


def until(works, errors=(OSError, subprocess.CalledProcessError)):
    """Repeat a step until it raises none of some errors."""
    deadline = time.monotonic() + 120
    while True:
        try:
            return works()
        except errors:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def eventually(condition):
    """Wait until a condition holds. Meanwhile it may raise anything."""

    def check():
        assert condition()

    until(check, Exception)


@contextmanager
def dead_port():
    """Yield a port that is ours, and on which nothing listens."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield bound.getsockname()[1]


def free_port():
    """Return a port for a server that is about to be started."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


@contextmanager
def servers(user):
    with ExitStack() as stack:
        yield Servers(user, stack)


class PostgreSQL:
    """A server on which `test` needs no password, and `ann` needs `password`."""

    password = PASSWORD

    def __init__(self, own, *settings):
        self._settings = [f"--{each}" for each in settings]
        self._own = own
        self._bin = max(Path("/usr/lib/postgresql").glob("*/bin"))
        own.run(self._bin / "initdb", "--no-sync", "--auth=trust", "--username=test", "data")
        rules = ["host all ann all scram-sha-256", "host all all all trust", "host replication all all trust"]
        (own.folder / "data/pg_hba.conf").write_text("\n".join(rules))
        self.url = self._start("data")
        self.ask(f"CREATE ROLE ann LOGIN PASSWORD '{PASSWORD}'; GRANT ALL ON SCHEMA public TO ann")

    def _start(self, data):
        port = free_port()
        options = ["-h", "127.0.0.1", "-p", str(port), "-k", "", "-c", "fsync=off", *self._settings]
        self._own.start(port, self._bin / "postgres", "-D", data, *options)
        url = f"postgresql://test@127.0.0.1:{port}/postgres"
        until(lambda: self.ask("SELECT 1", url))
        return url

    def dump(self, url):
        """Return the command of a backup."""
        return [self._bin / "pg_dump", "--file", os.devnull, url]

    def ask(self, statement, url=None):
        return subprocess.check_output(["psql", "-XAtc", statement, url or self.url], text=True).strip()

    def standby(self):
        self._own.run(self._bin / "pg_basebackup", "-d", self.url, "-D", "copy", "-R", "-N", "-c", "fast")
        return self._start("copy")

    def pooled(self, size=20):
        port = free_port()
        target = self.url.rpartition(":")[2].partition("/")[0]
        (self._own.folder / "pooler.ini").write_text(
            f"[databases]\npostgres = host=127.0.0.1 port={target} user=test\n[pgbouncer]\nauth_type = any\n"
            f"listen_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\npool_mode = transaction\n"
            f"default_pool_size = {size}\n"
        )
        self._own.start(port, "/usr/sbin/pgbouncer", "pooler.ini", stop=15)
        return f"postgresql://test@127.0.0.1:{port}/postgres"


class MariaDB:
    """A server with the database `test`, on which the administrator `ann` needs no password."""

    def __init__(self, own, name="data", *settings):
        self.port = free_port()
        self._socket = f"--socket={own.folder}/{name}.socket"
        storage = ["--no-defaults", f"--datadir={own.folder}/{name}", f"--tmpdir={own.folder}"]
        storage += ["--innodb-log-file-size=8M", "--skip-name-resolve"]
        own.run("mariadb-install-db", *storage, "--auth-root-authentication-method=normal")
        options = ["--bind-address=127.0.0.1", f"--port={self.port}", self._socket, *settings]
        own.start(self.port, "/usr/sbin/mariadbd", *storage, *options, stop=9)
        until(lambda: self.ask("SET sql_log_bin = 0; CREATE USER ann; GRANT ALL ON *.* TO ann"))
        self.url = f"mariadb://ann@127.0.0.1:{self.port}/test"

    def client(self, program, *words):
        return [program, "--no-defaults", self._socket, "-uroot", *words]

    def ask(self, statement):
        return subprocess.check_output(self.client("mariadb", "-Ne", statement, "test"), text=True).strip()

    def follow(self, primary):
        self.ask(
            f"CHANGE MASTER TO master_host = '127.0.0.1', master_port = {primary.port}, master_user = 'ann'; "
            "START SLAVE"
        )


MYSQL_PROGRAMS = Path(os.environ.get("SPLITBRAIN_MYSQL", "/opt/mysql/bin"))
"""The folder of MySQL's programs. It is not on the PATH, since MariaDB has programs of the same names."""
MYSQLD = str(MYSQL_PROGRAMS / "mysqld")


class MySQL:
    """MySQL 8 or later. The account `ann` has all rights on the database `test`, and may list sources."""

    def __init__(self, own, name="data", *settings):
        self.port = free_port()
        self._socket = f"--socket={own.folder}/{name}.socket"
        storage = ["--no-defaults", "--innodb-redo-log-capacity=8M", "--innodb-flush-method=nosync"]
        if not (own.folder / "new").exists():
            own.run(MYSQLD, *storage, f"--datadir={own.folder}/new", "--initialize-insecure")
            (own.folder / "new/auto.cnf").unlink()  # so that each copy gets a UUID of its own
        own.run("cp", "-a", "new", name)
        options = [f"--datadir={own.folder}/{name}", "--bind-address=127.0.0.1", f"--port={self.port}"]
        options += [self._socket, "--mysqlx=OFF", "--innodb-flush-log-at-trx-commit=2", "--sync-binlog=0"]
        own.start(self.port, MYSQLD, *storage, *options, "--skip-name-resolve", *settings, stop=9)
        until(lambda: subprocess.check_output(self.client("mysql", "-e", "SELECT 1")))
        accounts = f"CREATE USER ann IDENTIFIED BY '{PASSWORD}', copy; GRANT REPLICATION SLAVE ON *.* TO copy"
        accounts += "; GRANT REPLICATION CLIENT ON *.* TO ann"
        setup = f"SET sql_log_bin = 0; CREATE DATABASE test; {accounts}; GRANT ALL ON test.* TO ann"
        subprocess.run(self.client("mysql", "-e", setup), check=True)
        self.url = f"mysql://ann:{PASSWORD}@127.0.0.1:{self.port}/test"

    def client(self, program, *words):
        return [MYSQL_PROGRAMS / program, "--no-defaults", self._socket, "-uroot", *words]

    def ask(self, statement):
        return subprocess.check_output(self.client("mysql", "-Ne", statement, "test"), text=True).strip()

    def follow(self, primary, channel=""):
        source = f"SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {primary.port}, SOURCE_USER = 'copy'"
        self.ask(f"CHANGE REPLICATION SOURCE TO {source} FOR CHANNEL '{channel}'; START REPLICA")


class Redis:
    def __init__(self, own, *settings, program="redis-server"):
        import redis

        self.port = free_port()
        options = ["--bind", "127.0.0.1", "--port", str(self.port), "--save", "", "--logfile", "log"]
        self.process = own.start(
            self.port, program, *options, "--dbfilename", f"{self.port}.rdb", *settings, stop=9
        )
        self.url = f"redis://127.0.0.1:{self.port}/0"
        self.db = own.enter(redis.from_url(self.url, decode_responses=True, single_connection_client=True))


def proxy(own, port, delay, rewrite=bytes):
    """Return the port of a proxy, which holds back each piece of a request for `delay(piece)` seconds.

    The server gets `rewrite(piece)`.
    """

    def pump(source, target, seconds, change):
        with suppress(OSError):
            while data := source.recv(65536):
                time.sleep(seconds(data))
                target.sendall(change(data))
            target.shutdown(socket.SHUT_WR)

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with socket.create_connection(("127.0.0.1", port)) as server:
                for each in (server, self.request):
                    each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(
                    target=pump, args=(self.request, server, delay, rewrite), daemon=True
                ).start()
                pump(server, self.request, lambda _data: 0, bytes)

    listener = own.enter(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler))
    listener.daemon_threads = True
    listener.block_on_close = False
    threading.Thread(target=listener.serve_forever, args=(0.05,), daemon=True).start()
    own.at_exit(listener.shutdown)
    return listener.server_address[1]
