"""A small server that knows nothing of splitbrain: `toy_server.py ADDRESS MODE [PEER]...`.

It keeps registers in a log with checksums, which it syncs only in the mode `sync`. It streams heartbeats to
its peers over TCP. Like PostgreSQL it has a child in a session of its own; that one counts in a file.
A request is a JSON list on one line, and so is its answer.
"""

import json
import os
import socket
import socketserver
import sys
import threading
import time
import zlib
from pathlib import Path

PORT = 7070
address, mode, *peers = sys.argv[1:]
counter = Path(os.environ["HOME"], "counter")
registers = {}
heard = {}
lock = threading.Lock()


def count():
    os.setsid()
    with counter.open("ab", buffering=0) as file:
        while True:
            file.write(b".")
            time.sleep(0.02)


def beat(peer):
    while True:
        try:
            with socket.create_connection((peer, PORT), source_address=(address, 0)) as link:
                link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while True:
                    link.sendall(json.dumps(["beat", time.monotonic()]).encode() + b"\n")
                    time.sleep(0.02)
        except OSError:
            time.sleep(0.05)


def write(key, value):
    record = json.dumps([key, value]).encode()
    log.write(b"%d %s\n" % (zlib.crc32(record), record))
    if mode == "sync":
        os.fsync(log.fileno())
    registers[key] = value


def answer(name, *arguments):
    if name == "read":
        return registers.get(arguments[0])
    if name == "write":
        return write(*arguments)
    if name == "cas":
        key, old, new = arguments
        return registers.get(key) == old and not write(key, new)
    return {
        "heard": heard,
        "time": time.time(),
        "uid": os.getuid(),
        "environment": dict(os.environ),
        "counter": str(counter),
        "files": sorted(each.name for each in Path().iterdir()),
    }


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            request = json.loads(line)
            if request[0] == "beat":
                beats = heard.get(self.client_address[0], [0])[0] + 1
                heard[self.client_address[0]] = [beats, time.monotonic() - request[1]]
            elif request[0] == "crash":
                print("asked to crash", flush=True)  # noqa: T201  its log
                os._exit(9)
            else:
                with lock:
                    self.wfile.write(json.dumps(answer(*request)).encode() + b"\n")


if not os.fork():
    count()
log = Path("log").open("a+b", buffering=0)  # noqa: SIM115  for as long as it runs
*lines, torn = Path("log").read_bytes().split(b"\n")
log.truncate(log.seek(0, os.SEEK_END) - len(torn))
for checksum, _, record in (line.partition(b" ") for line in lines):
    if checksum != b"%d" % zlib.crc32(record):
        sys.exit("the log is damaged")
    registers.update([json.loads(record)])
for each in peers:
    threading.Thread(target=beat, args=(each,), daemon=True).start()
socketserver.ThreadingTCPServer.allow_reuse_address = True
server = socketserver.ThreadingTCPServer((address, PORT), Handler)
print("toy server listens", flush=True)  # noqa: T201  its log
server.serve_forever()
