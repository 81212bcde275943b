"""`make demo-ssh`: tests four systems on three SSH hosts that it makes of this machine, and removes those."""

import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from machines import Machines

from splitbrain.errors import INVALID, USAGE, VALID, UsageError

NEEDS = {
    "sshd": "openssh-server",
    "ssh": "openssh-client",
    "ip": "iproute2",
    "nft": "nftables",
    "unshare": "util-linux",
    "/usr/bin/python3": "python3",
}
INTRODUCTION = f"""\
This needs Linux, root, and these Debian packages: {", ".join(NEEDS.values())}.
It makes three hosts of namespaces, each with its own sshd, files and processes. Their network has no way out,
and this machine's own is not touched. It takes a few minutes."""
UNDER_FAULTS = ("--time-limit", "15", "--rate", "30", "--seed", "1")
RUNS = (
    (VALID, "paxos", "--faults", "partition,kill", *UNDER_FAULTS),
    (VALID, "raft", "--nodes", "3", "--faults", "partition,kill", *UNDER_FAULTS),
    (VALID, "two-phase-commit", "--faults", "partition,kill", *UNDER_FAULTS),
    (VALID, "kv", "--faults", "kill,pause", *UNDER_FAULTS),
    (INVALID, "kv", "--bug", "ack-before-sync", "--seed", "1"),
)
"""The exit code that each should have, and its arguments."""


def lacking():
    """Return a sentence about what this machine lacks, or "" if it has everything."""
    if sys.platform != "linux" or os.geteuid() != 0:
        return "Run it as root on Linux: sudo make demo-ssh"
    missing = [package for program, package in NEEDS.items() if not shutil.which(program)]
    return f"Install what is missing: apt-get install {' '.join(missing)}" if missing else ""


def run_all(hosts):
    """Return the commands that did not end as they should."""
    surprises = []
    for expected, *words in RUNS:
        command = ["splitbrain", "run", *words, "--hosts", str(hosts)]
        if expected == INVALID:
            print("\nNow with a seeded bug: this store answers before it has written. It should be INVALID.")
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
    with tempfile.TemporaryDirectory(prefix="splitbrain-demo-") as folder, Machines(Path(folder), 3) as made:
        hosts = Path(folder, "hosts")
        hosts.write_text("".join(f"{name} config={made.config}\n" for name in made.names))
        surprises = run_all(hosts)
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
