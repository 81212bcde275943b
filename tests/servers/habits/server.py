"""A correct store of registers, with habits: server.py ADDRESS FOLDER HABIT...

It logs a numbered line for each request, before it answers. With the habit `crashes` it is its own twin.
"""

import ctypes
import itertools
import os
import queue
import socket
import subprocess
import sys
import textwrap
import threading
import time
from pathlib import Path

PORT = 7400
LAST_WORDS = "the segment table is full"
address, folder, *habits = sys.argv[1:]


def through_c(line):
    libc = ctypes.CDLL(None)
    libc.fdopen.restype = ctypes.c_void_p
    if not c_streams:
        c_streams.append(ctypes.c_void_p(libc.fdopen(1, b"w")))
    libc.fputs(line.encode(), c_streams[0])


c_streams = []


def log(text, number=0):
    stream = 2 if "stderr" in habits or ("two-streams" in habits and number % 2) else 1
    if "colours" in habits and os.isatty(1):  # uvicorn asks the one stream, and colours the other
        text = f"\x1b[1;32m{text}\x1b[0m"
    if "links" in habits and os.isatty(stream):  # as the logger of the library rich
        text = f"\x1b]8;id=1;file:///server.py\x1b\\{text}\x1b]8;;\x1b\\"
    line = f"{text}\n"
    if "printf" in habits and stream == 1:
        through_c(line)
    elif "reopens" in habits:  # as `echo >/dev/stderr`, or nginx's `error_log /dev/stderr`
        with Path("/dev/stderr" if stream == 2 else "/dev/stdout").open("w") as file:
            file.write(line)
    elif "in-pieces" in habits:  # as C++ writes to std::cerr
        for character in line:
            os.write(stream, character.encode())
    else:
        os.write(stream, line.encode())


def listen():
    if "late" in habits:  # as a JVM
        time.sleep(0.5)
    if "dual-stack" in habits:  # as Go's ":7400"
        return socket.create_server(("::", PORT), family=socket.AF_INET6, dualstack_ipv6=True)
    if "mapped" in habits:  # as Java binds an address of IPv4
        return socket.create_server((f"::ffff:{address}", PORT), family=socket.AF_INET6, dualstack_ipv6=True)
    if "ipv6-only" in habits:
        return socket.create_server(("::", PORT), family=socket.AF_INET6)
    if "shares-its-port" in habits:  # as gunicorn with --reuse-port
        return socket.create_server((address, PORT), reuse_port=True)
    if "two-sockets" in habits:  # as Redis and nginx
        others.append(socket.create_server(("::", PORT), family=socket.AF_INET6))
        time.sleep(0.3)
    return socket.create_server(("" if {"wildcard", "two-sockets"} & {*habits} else address, PORT))


others = []
requests = queue.SimpleQueue()


def receive(connection):
    with connection, connection.makefile() as lines:
        for line in lines:
            requests.put((connection, line))


def accept(listener):
    while True:
        threading.Thread(target=receive, args=listener.accept()[:1], daemon=True).start()


def serve():
    with Path(folder, "data").open("a+", buffering=1) as data:
        data.seek(0)
        values = dict(map(str.split, data))
        threading.Thread(target=accept, args=(listen(),), daemon=True).start()
        for number in itertools.count(1):
            connection, line = requests.get()
            log(f"request {number}", number)
            if "crashes" in habits and number == 9:
                log(LAST_WORDS)
                os._exit(1)
            key, *value = line.split()
            if value:
                data.write(line)
                values[key] = value[0]
            try:
                connection.sendall(f"{values.get(key, '')}\n".encode())
            except OSError:
                continue


if (
    "reloader" in habits and "IS_RELOADED" not in os.environ
):  # as Django's runserver, which starts itself anew
    again = subprocess.run(
        sys.orig_argv, env={**os.environ, "IS_RELOADED": "1"}, close_fds=False, check=False
    )
    sys.exit(again.returncode)
if "changes-folder" in habits:  # as gunicorn with --chdir
    os.chdir("/")
log("started")
if "banner" in habits:
    log(textwrap.fill("A store of registers.", os.get_terminal_size().columns if os.isatty(1) else 80))
if "floods" in habits:  # as Kafka prints its settings, but more than any buffer holds
    for _ in range(20_000):
        log("a setting and its value, " * 4)
if "worker" in habits and os.fork():  # as gunicorn
    sys.exit(os.waitstatus_to_exitcode(os.wait()[1]))
serve()
