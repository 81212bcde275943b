"""A server that keeps a set of numbers on disk, in correct and in broken ways: store_server.py ADDRESS STYLE

A request is a line with a number to add, or `null` to read the set. Any error of the disk ends the server.
"""

import ctypes
import json
import mmap
import os
import socketserver
import sqlite3
import sys
import threading
import time
import zlib
from pathlib import Path

PORT = 8400
RECORD_BYTES = 20


def record(value):
    return b"%010d %08x\n" % (value, zlib.crc32(b"%d" % value))


def valid_prefix(data):
    """Return the values of the records up to the first one that is damaged."""
    values = []
    for at in range(0, len(data), RECORD_BYTES):
        if not data[at : at + 10].isdigit() or data[at : at + RECORD_BYTES] != record(
            int(data[at : at + 10])
        ):
            break
        values.append(int(data[at : at + 10]))
    return values


def sync_folder():
    folder = os.open(".", os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def write_file(name, text, *, sync=True):
    with Path(name).open("w") as file:
        file.write(text)
        file.flush()
        if sync:
            os.fsync(file)


class Log:
    """Checksummed records, each synced before the answer."""

    flags = 0

    def __init__(self):
        self.file = os.open("log", os.O_RDWR | os.O_CREAT | os.O_APPEND | self.flags)
        values = valid_prefix(Path("log").read_bytes())
        os.ftruncate(self.file, len(values) * RECORD_BYTES)
        os.fsync(self.file)
        sync_folder()
        self.values = set(values)

    def add(self, value, answer):
        os.write(self.file, record(value))
        self.sync()
        answer()

    def sync(self):
        os.fsync(self.file)


class Syncfs(Log):
    def sync(self):
        assert ctypes.CDLL(None).syncfs(self.file) == 0


class NoSync(Log):
    def sync(self):
        pass


class Dsync(NoSync):
    flags = os.O_DSYNC


class RareMistake(Log):
    """Skips every 50th sync."""

    writes = 0

    def sync(self):
        self.writes += 1
        if self.writes % 50:
            super().sync()


class EarlyAnswer(Log):
    def add(self, value, answer):
        os.write(self.file, record(value))
        answer()
        self.sync()


class IgnoresErrors(Log):
    def add(self, value, answer):
        try:
            super().add(value, answer)
        except OSError:
            answer()


class FaultsOnError(Log):
    def add(self, value, answer):
        try:
            super().add(value, answer)
        except OSError:
            ctypes.string_at(0)


class DumpsSlowlyOnError(FaultsOnError):
    """It has the memory of a real server, so its core dump outlasts a short fault."""

    def __init__(self):
        super().__init__()
        self.cache = b"x" * (200 << 20)


class Compacted(Log):
    """A log that is folded into a snapshot after every 20 records."""

    def __init__(self):
        super().__init__()
        self.values |= Replace().values

    def add(self, value, answer):
        super().add(value, answer)
        if len(self.values) % 20 == 0:
            self.compact(json.dumps([*self.values, value]))

    def compact(self, text):
        Replace.save(self, text)
        os.ftruncate(self.file, 0)
        os.fsync(self.file)


class TruncatesFirst(Compacted):
    def compact(self, text):
        os.ftruncate(self.file, 0)
        os.fsync(self.file)
        Replace.save(self, text)


class RewritesAtStart(Log):
    """Its recovery empties the log, and then writes the valid records again."""

    def __init__(self):
        super().__init__()
        write_file("log", b"".join(map(record, self.values)).decode())


class Replace:
    """Writes a new file, syncs it, renames it, and syncs the folder."""

    def __init__(self):
        self.values = set(json.loads(Path("set").read_text())) if Path("set").exists() else set()

    def add(self, value, answer):
        self.save(json.dumps([*self.values, value]))
        answer()

    def save(self, text):
        write_file("new", text)
        Path("new").replace("set")
        sync_folder()


class InPlace(Replace):
    def save(self, text):
        write_file("set", text)
        sync_folder()


class RenameUnsynced(Replace):
    def save(self, text):
        write_file("new", text, sync=False)
        Path("new").replace("set")
        sync_folder()


class NoFolderSync(Replace):
    def save(self, text):
        write_file("new", text)
        Path("new").replace("set")


class Linked:
    """A file for each value, which gets its name by a hard link once it is synced."""

    def __init__(self):
        self.values = {int(each.read_text()) for each in Path().glob("*.value")}
        Path("new").unlink(missing_ok=True)
        write_file("format", "1")

    def add(self, value, answer):
        write_file("new", str(value))
        Path(f"{value}.value").hardlink_to("new")
        Path("new").unlink()
        sync_folder()
        answer()


class Slots:
    """Slots of 32 bytes, overwritten in place. It relies on a sector being written whole or not at all."""

    def __init__(self):
        self.file = os.open("slots", os.O_RDWR | os.O_CREAT)
        os.posix_fallocate(self.file, 0, 1 << 18)
        os.fsync(self.file)
        sync_folder()
        data = Path("slots").read_bytes().rstrip(b"\0")
        slots = [data[at : at + 32] for at in range(0, len(data), 32)]
        assert all(each == record(int(each[:10])).ljust(32) for each in slots), "a sector was torn"
        self.values = {int(each[:10]) for each in slots}

    def add(self, value, answer):
        self.store(record(value).ljust(32), 32 * len(self.values))
        answer()

    def store(self, slot, offset):
        os.pwrite(self.file, slot, offset)
        os.fdatasync(self.file)


class Mapped(Slots):
    def __init__(self):
        super().__init__()
        self.mapped = mmap.mmap(self.file, 0)

    def store(self, slot, offset):
        self.mapped[offset : offset + 32] = slot
        self.mapped.flush()


class Sqlite:
    def __init__(self, journal, synchronous):
        self.db = sqlite3.connect("db", isolation_level=None, check_same_thread=False)
        self.db.executescript(f"pragma synchronous={synchronous}; pragma journal_mode={journal}")
        self.db.execute("create table if not exists s(v)")
        assert self.db.execute("pragma integrity_check").fetchall() == [("ok",)], "the database is damaged"
        self.values = {value for (value,) in self.db.execute("select v from s")}

    def add(self, value, answer):
        self.db.execute("insert into s values (?)", (value,))
        answer()


CORRECT = {
    "log": Log,
    "replace": Replace,
    "syncfs": Syncfs,
    "slots": Slots,
    "sqlite": lambda: Sqlite("delete", "extra"),
    "sqlite-wal": lambda: Sqlite("wal", "full"),
    "dsync": Dsync,
    "mapped": Mapped,
    "compacted": Compacted,
    "linked": Linked,
}
BROKEN = {
    "no-sync": (NoSync, "power-cut"),
    "early-answer": (EarlyAnswer, "power-cut"),
    "rare-mistake": (RareMistake, "power-cut"),
    "in-place": (InPlace, "power-cut"),
    "rename-unsynced": (RenameUnsynced, "power-cut"),
    "truncates-first": (TruncatesFirst, "power-cut"),
    "rewrites-at-start": (RewritesAtStart, "power-cut"),
    "sqlite-off": (lambda: Sqlite("delete", "off"), "power-cut"),
    "no-folder-sync": (NoFolderSync, "strict-power-cut"),
    "ignores-errors": (IgnoresErrors, "disk-error"),
    "faults-on-error": (FaultsOnError, "disk-error"),
    "dumps-slowly": (DumpsSlowlyOnError, "disk-error"),
}
"""Each with the fault that exposes it."""


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for value in map(json.loads, self.rfile):
            with lock:
                if value is None:
                    self.answer(sorted(store.values))
                    continue
                try:
                    store.add(value, lambda: self.answer("added"))
                except (OSError, sqlite3.Error) as error:
                    os.write(2, f"stopping: {error}\n".encode())
                    os._exit(1)
                store.values.add(value)

    def answer(self, what):
        try:
            self.wfile.write(json.dumps(what).encode() + b"\n")
        except ConnectionError:
            return


if __name__ == "__main__":
    address, style = sys.argv[1:]
    time.sleep(0.2)  # with Python's own start, a restart takes about 0.3 s
    store = (CORRECT.get(style) or BROKEN[style][0])()
    lock = threading.Lock()
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer((address, PORT), Handler).serve_forever()
