"""Writes a project around `server.py`. Its habits say how it is launched and laid out, and the server's own
how it logs and listens. Any habits can be combined, with one launch and one layout at most.
"""

import subprocess
from pathlib import Path

SERVER = Path(__file__).with_name("server.py").read_text()
PYTHON = "/usr/bin/python3 -S"  # one that any user may run

LAUNCHES = {
    "nohup": "nohup",
    "nohup-by-path": "/usr/bin/nohup",
    "setsid": "setsid --wait",
}
SCRIPTS = {
    "entrypoint": 'echo "set up" >/dev/stderr\nexec "$@"',
    # As the start scripts of ZooKeeper and Kafka, with a wait that keeps it in the foreground.
    "background": 'cd "$HOME"\nnohup "$@" </dev/null &\nwait $!',
    # As RabbitMQ's, which ignores a hang-up, passes SIGTERM on, and ends with 0 even after a crash.
    "supervised": 'trap "" HUP\n"$@" &\nchild=$!\ntrap "kill $child" TERM\nwait $child || true',
    "merges": 'exec 2>&1\n"$@"',
}

WRAPPER = "def connect():\n    import {0}\n"
NOT_THE_STANDARD_ONE = "raise ImportError('this is a module of the package')\n"
PACKAGE = {"shelf/__init__.py": "", "shelf/__main__.py": SERVER}
LAYOUTS = {
    # Each has its files, the arguments of Python, and a folder for PYTHONPATH.
    "script": ({"server.py": SERVER}, "{root}/server.py", ""),
    "src": ({f"src/{name}": text for name, text in PACKAGE.items()}, "-m shelf", "src"),
    # Django projects have a celery.py that imports celery.
    "namesakes": (
        PACKAGE
        | {"shelf/celery.py": WRAPPER.format("celery"), "shelf/tasks.py": WRAPPER.format("celery")}
        | {"shelf/queue.py": NOT_THE_STANDARD_ONE},
        "-m shelf",
        ".",
    ),
    "vendored": (
        PACKAGE
        | {"shelf/vendor/__init__.py": "", "shelf/vendor/models/__init__.py": WRAPPER.format("mypy")}
        | {"shelf/vendor/models/mypy.py": "", "shelf/vendor/models/types.py": NOT_THE_STANDARD_ONE},
        "-m shelf",
        ".",
    ),
    "lib-is-a-package": (
        PACKAGE
        | {"shelf/cache.py": WRAPPER.format("memcache"), "lib/__init__.py": "", "lib/memcache.py": ""}
        | {"lib/queue.py": NOT_THE_STANDARD_ONE},
        "-m shelf",
        ".",
    ),
    # As Django's manage.py, which finds the project by its own path.
    "manage": (
        {f"src/{name}": text for name, text in PACKAGE.items()}
        | {"bin/manage.py": "import sys\nsys.path.append(sys.path[0] + '/../src')\nimport shelf.__main__\n"},
        "{root}/bin/manage.py",
        "",
    ),
    # As `uvicorn main:app`.
    "by-name": (PACKAGE, "-c __import__('shelf.__main__')", "."),
}

ADAPTER = """import socket

import click

from splitbrain.servers import Servers

assert click.command


class Shelf(Servers):
    nodes, port, recovery, startup, user = 1, 7400, 0.5, {startup}, {user!r}
    workloads, tolerates = ("read-write",), ("kill",)

    def environment(self, node):
        return {environment!r}

    def start(self, node):
        return [*{command!r}, node.address, node.folder, *{habits!r}]

    def version_command(self, node):
        return ()

    def connect(self, node, timeout):
        with socket.create_connection((node.address, node.port), timeout) as connection:
            return connection.makefile("rw")

    def call(self, db, *words):
        print(*words, file=db, flush=True)
        if not (line := db.readline()):
            raise ConnectionError("no answer")
        return line.strip()

    def read(self, db, key):
        return int(answer) if (answer := self.call(db, key)) else None

    def write(self, db, key, value):
        self.call(db, key, value)
"""


def write_project(root, habits, startup=30):
    """Write the project, and return the reference of its adapter."""
    files, arguments, path = next((LAYOUTS[each] for each in habits if each in LAYOUTS), LAYOUTS["script"])
    prefix = next((LAUNCHES[each] for each in habits if each in LAUNCHES), "")
    if script := next((SCRIPTS[each] for each in habits if each in SCRIPTS), ""):
        files = files | {"start.sh": f"#!/bin/sh\n{script}\n"}
        prefix = f"{root}/start.sh"
    adapter = "click.py" if "adapter-named-like-its-library" in habits else "adapter.py"
    text = ADAPTER.format(
        startup=startup,
        user="nobody" if "as-nobody" in habits else None,
        environment={"PYTHONPATH": str(root / path)} if path else {},
        command=f"{prefix} {PYTHON} {arguments.format(root=root)}".split(),
        habits=habits,
    )
    for name, content in (files | {adapter: text}).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(content)
        (root / name).chmod(0o755 if name.endswith(".sh") else 0o644)
    subprocess.run(["git", "init", "-q", root], check=True)
    return f"./{adapter}:Shelf"
