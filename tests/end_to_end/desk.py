"""Somebody's folder and home, in which commands are typed as they were printed."""

import os
import re
import shlex
import subprocess
import sys
from html import unescape
from pathlib import Path

NODE = """
from splitbrain.systems import KeyValueMachine, Node


class Store(Node):
    def setup(self):
        self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        self.reply(request, self.machine.apply(operation))
"""
SYSTEM = """
from splitbrain.systems import Role, System


class Forgetful(System):
    name, summary = "forgetful", "a store that keeps everything in memory"
    roles = {"store": Role(Store)}
    workloads = ("register",)
    recovery = 1.0
"""
DURABLE = """
from splitbrain.systems import KeyValueMachine, Node


class Store(Node):
    def setup(self):
        self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        self.persist("operation", request=request, operation=operation)

    def wrote_operation(self, request, operation):
        self.reply(request, self.machine.apply(operation))
"""
IN_TEXT = re.compile(r"^(?:[\w ]+: +| *)(splitbrain [a-z]+\b.*)$|`(splitbrain [a-z]+ [^`]*)`", re.MULTILINE)
IN_A_PAGE = re.compile(r'<code>(splitbrain [^<]*)</code>|data-copy="([^"]*)"')


def write_system(folder, shape, node=NODE):
    """Write a store that forgets its data when it is killed, and return its reference."""
    folder.mkdir(parents=True, exist_ok=True)
    if shape == "file":
        (folder / "mine.py").write_text(node + SYSTEM)
        return "./mine.py:Forgetful"
    (folder / "mine").mkdir(exist_ok=True)
    (folder / "mine/node.py").write_text(node)
    (folder / "mine/system.py").write_text(f"from .node import Store\n{SYSTEM}")
    (folder / "mine/__init__.py").write_text("from .system import Forgetful\n")
    return "./mine:Forgetful"


def commands_in(text):
    """Return the commands that an output, a bug report or a page prints."""
    is_page = text.startswith("<!doctype html>")
    found = ("".join(groups) for groups in (IN_A_PAGE if is_page else IN_TEXT).findall(text))
    return list(dict.fromkeys(map(unescape, found) if is_page else found))


class Desk:
    """A current folder, and a home that remembers which code was allowed."""

    compiled = None
    """Bytecode for all homes. With `--allow`, each would otherwise take seconds to compile splitbrain."""

    def __init__(self, folder, home):
        self.folder = Path(folder)
        self.home = Path(home)
        self.folder.mkdir(parents=True, exist_ok=True)
        if self.compiled and not self.home.exists():
            (self.home / "splitbrain").mkdir(parents=True)
            (self.home / "splitbrain/compiled").symlink_to(self.compiled)

    def at(self, folder):
        return Desk(self.folder / folder, self.home)

    def shell(self, script, **variables):
        """Run a script in which `splitbrain` is the one under test. Its error output is among its output."""
        path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
        return subprocess.run(
            ["/bin/sh", "-ec", script],
            cwd=self.folder,
            env={
                **os.environ,
                "PYTHONDONTWRITEBYTECODE": "",
                "PATH": path,
                "XDG_STATE_HOME": str(self.home),
                **variables,
            },
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )

    def type(self, *words, codes=(0,)):
        """Run `splitbrain`, assert its exit code, and return all that it printed."""
        command = shlex.join(["splitbrain", *map(str, words)])
        done = self.shell(command)
        assert done.returncode in codes, f"{self.folder}$ {command}\n{done.stdout}"
        return done.stdout
