"""`make demo-ssh`: deploys five systems to three bare SSH hosts that it makes of this machine."""

import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from splitbrain.backends.hosts.made import lasting
from splitbrain.backends.netns.network import Network
from splitbrain.errors import INVALID, USAGE, VALID, UsageError
from tests.end_to_end.compiled_server import REGRESSION, write_server

NEEDS = {**lasting.NEEDS, "cc": "gcc", "make": "make"}
INTRODUCTION = f"""\
This needs Linux, root, and these Debian packages: {", ".join(NEEDS.values())}.
It makes three hosts of namespaces, each with its own sshd, files and processes. They have no Python, compiler
or server. Their network has no way out, and this machine's own is not touched. It takes a few minutes."""
UNDER_FAULTS = ("--time-limit", "15", "--rate", "30", "--seed", "1")


def tests(project):
    """Yield the exit code that each run should have, and its arguments. `project` is an empty folder."""
    yield VALID, "paxos", "--faults", "partition,kill", *UNDER_FAULTS
    yield VALID, "raft", "--nodes", "3", "--faults", "partition,kill", *UNDER_FAULTS
    yield VALID, "two-phase-commit", "--faults", "partition,kill", *UNDER_FAULTS
    yield VALID, "kv", "--faults", "kill,pause", *UNDER_FAULTS
    print("\nNow with a seeded bug: this store answers before it has written. It should be INVALID.")
    yield INVALID, "kv", "--bug", "ack-before-sync", "--seed", "1"
    print("\nNow a small server in C, which is built here and uploaded. It should be VALID.")
    yield VALID, str(project / write_server(project)), "--faults", "kill", *UNDER_FAULTS
    print("\nAfter an edit, it forgets its data when it is restarted. The same command should be INVALID.")
    yield INVALID, str(project / write_server(project, REGRESSION)), "--faults", "kill", *UNDER_FAULTS


def lacking():
    """Return a sentence about what this machine lacks, or "" if it has everything."""
    if sys.platform != "linux" or os.geteuid() != 0:
        return "Run it as root on Linux: sudo make demo-ssh"
    missing = [package for program, package in NEEDS.items() if not shutil.which(program)]
    return f"Install what is missing: apt-get install {' '.join(missing)}" if missing else ""


def run_all(hosts, project):
    """Return the commands that did not end as they should."""
    surprises = []
    for expected, *words in tests(project):
        command = ["splitbrain", "run", *words, "--hosts", str(hosts)]
        print(f"\n$ {shlex.join(command)}", flush=True)
        if subprocess.call([sys.executable, "-m", *command]) != expected:
            surprises.append(shlex.join(command[:-2]))
    return surprises


def main():
    print(INTRODUCTION, flush=True)
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if sentence := lacking():
        raise UsageError(sentence)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="splitbrain-demo-") as folder, Network([]):
        hosts = Path(folder, "hosts")
        (project := Path(folder, "shelf")).mkdir()
        print(f"\n$ splitbrain hosts create {hosts} --bare", flush=True)
        made = lasting.create(hosts, 3, bare=True)
        try:
            surprises = run_all(hosts, project)
        finally:
            made.remove()
    print("\nThe hosts are removed. The runs are in `store`; docs/ssh.md says how to use your own machines.")
    for command in surprises:
        print(f"This did not end as expected: {command}")
    return int(bool(surprises))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except UsageError as error:
        print(error, file=sys.stderr)
        sys.exit(USAGE)
    except KeyboardInterrupt:
        sys.exit("Interrupted. The hosts are removed.")
