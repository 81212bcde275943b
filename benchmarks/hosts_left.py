"""What is left on hosts when their controller dies, or their connection breaks, in the middle of a run.

    python benchmarks/hosts_left.py kills --on ssh --times 100      the controller gets SIGKILL
    python benchmarks/hosts_left.py kills --on netns --times 50
    python benchmarks/hosts_left.py cuts --times 50      a host's cable is pulled, or its login is killed

To be reached: within 15 s nothing of ours is left on any host that lost its controller, and the history can
be read. Each trial has a world of its own: its processes, mounts, /tmp, /var/tmp and /dev/shm are seen by
nobody else, and five hosts with an sshd each are made there. So whatever is there afterwards and was not
before is what the run left, wherever that is. Moment, host and faults are drawn by the trial's seed; one
moment in four is before the first operation. What is done is kept in --results, and --seconds ends early; the
next call goes on. It takes root, and half a minute a trial, most of it waiting.
"""

from __future__ import annotations

import argparse
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from five_hosts import COMMAND, FiveHosts, five_hosts
from kept import keep, read
from machine import machine
from splitbrain import read_history
from splitbrain.histories.errors import HistoryError

if TYPE_CHECKING:
    from collections.abc import Callable

BOUND = 15.0
GIVEN_UP = 60.0
EARLY, LOAD = 5.0, 16
"""Seconds: the latest of the early moments, from the first login; and how long clients work."""
RATE = "50"
"""Operations a second: few, so that several trials fit on a machine."""
FAULTS = (
    *("partition", "kill", "pause", "slow", "lossy", "duplicate", "power-cut"),
    *("clock-skew", "clock-jump", "slow-disk", "lost-sync", "full-disk"),
)
PRIVATE = ("/tmp", "/var/tmp", "/dev/shm")  # noqa: S108  empty, and seen by one trial alone
WORLD = (
    "for folder in /var/tmp /dev/shm /tmp; do mount -t tmpfs -o mode=1777 none $folder || exit; done; "
    '"$@"; exit $?'
)
"""For a shell, which is then the first process of its world and reaps what others leave."""

Things = set[tuple[str, str]]
"""What there is: on which host, or "" for none in particular, and what it is."""


class Trial:
    """A run of Raft over five hosts, to be hit at some moment."""

    def __init__(self, hosts: FiveHosts, on: str, faults: list[str], seed: int) -> None:
        self._hosts = hosts
        self.store = hosts.listed.parent / "store"
        self.store.mkdir()
        self._before = self._inventory()
        where = ["--on", "netns"] if on == "netns" else ["--hosts", str(hosts.listed)]
        command = [COMMAND, "run", "raft", *where, "--faults", ",".join(faults), "--time-limit", str(LOAD)]
        command += ["--rate", RATE, "--store", str(self.store), "--seed", str(seed), "--json"]
        self.said = self.store / "said"
        with self.said.open("wb") as said:
            self.run = subprocess.Popen(command, stdout=said, stderr=said)
        self._places = [Path("/var/tmp/splitbrain-0")] if on == "netns" else list(hosts.files.values())  # noqa: S108

    def wait(self, draw: random.Random) -> None:
        """Wait for a moment of the run, or its end."""
        early = draw.random() < 0.25
        seconds = draw.uniform(0, EARLY if early else LOAD)
        begun = self._heard_of if early else self._serves
        while self.run.poll() is None and not begun():
            time.sleep(0.01)
        with suppress(subprocess.TimeoutExpired):
            self.run.wait(seconds)

    def _heard_of(self) -> bool:
        return any(place.exists() for place in self._places)

    def _serves(self) -> bool:
        return any(history.stat().st_size for history in self.store.rglob("history.jsonl"))

    def stage(self) -> str:
        """Say what the run is at."""
        if self.run.poll() is not None:
            return "ended"
        faults = next(self.store.rglob("faults.jsonl"), None)
        if not self._serves() or faults is None:
            return "deployment"
        phases = Counter(json.loads(line)["phase"] for line in faults.read_bytes().splitlines()[:-1])
        return "a fault" if phases["begin"] > phases["off"] else "load"

    def _inventory(self) -> Things:
        """List all processes, namespaces, mounts, files and rules of this world."""
        mounts = Path("/proc/mounts").read_text(encoding="utf-8").splitlines()
        found = {("", f"mount {line}") for line in mounts}
        networks = {}
        for name in self._hosts.servers.names:
            with self._hosts.servers.network.inside(name):
                networks[Path("/proc/thread-self/ns/net").readlink().name] = name
                for command in (["nft", "list", "ruleset"], ["tc", "qdisc"]):
                    listed = subprocess.run(command, capture_output=True, text=True, check=True).stdout
                    found |= {(name, line) for line in listed.splitlines() if line.strip(" \t}")}
        for entry in Path("/proc").iterdir():
            with suppress(OSError):
                if entry.name.isdecimal() and (
                    words := (entry / "cmdline").read_bytes()
                ):  # a zombie has none
                    network = (entry / "ns/net").readlink().name
                    host = networks.get(network, "")
                    words = words.replace(b"\0", b" ")[:200]
                    found.add((host, f"process {entry.name}: {words.decode(errors='replace')}"))
                    found |= {(host, network), (host, (entry / "ns/mnt").readlink().name)}
        for private in PRIVATE:
            for folder, inner, plain in os.walk(
                private
            ):  # unlike pathlib's, it bears that files go meanwhile
                if Path(folder) == self.store:
                    inner.clear()
                    continue
                places = {name: files.parent.as_posix() for name, files in self._hosts.files.items()}
                host = next((name for name, place in places.items() if place in folder), "")
                found |= {(host, f"file {folder}/{each}") for each in (*inner, *plain)}
        return found

    def left(self, on: str | None = None) -> Things:
        """Return what is there that was not there before, everywhere or on one host.

        A run that ended in order may keep its archive for the next one, and a lock beside it. And a dead
        connection keeps its sshd, which is the host's own affair (ClientAliveInterval).
        """
        things = {(host, thing) for host, thing in self._inventory() - self._before if on in (None, host)}
        things = {each for each in things if ": sshd: " not in each[1]}
        if self.run.poll() is None or self.run.returncode < 0:
            return things
        return {each for each in things if not each[1].endswith(("/files", "/splitbrain-lock", ".pyz"))}

    def logins(self, on: str) -> list[int]:
        """Return the processes that sshd has for our login to a host."""
        things = [thing for host, thing in self._inventory() - self._before if host == on]
        return [int(thing.split()[1].rstrip(":")) for thing in things if ": sshd: " in thing]

    def readable(self) -> bool:
        """Tell whether the history can be read, but for a line that was being written."""
        try:
            for history in self.store.rglob("history.jsonl"):
                if history.stat().st_size:
                    read_history(history, tolerate_torn=True)
        except HistoryError:
            return False
        return True


def wait_until_clean(left: Callable[[], Things], since: float) -> dict[str, Any]:
    """Wait until nothing is left; tell how long that took, and what was there at the bound."""
    late: list[str] = []
    while things := left():
        took = time.monotonic() - since
        if took > BOUND and not late:
            late = sorted(f"{host} {what}" for host, what in things)
        if took > GIVEN_UP:
            return {"took": GIVEN_UP, "late": late}
        time.sleep(0.05)
    return {"took": round(time.monotonic() - since, 1), "late": late}


def attempt(what: str, on: str, seed: int) -> dict[str, Any]:
    """Let a run begin, hit it at some moment, and see how long its traces stay."""
    draw = random.Random(seed)
    faults = draw.sample(FAULTS, 3)
    with five_hosts() as hosts:
        trial = Trial(hosts, on, faults, seed)
        trial.wait(draw)
        told = {"what": what, "on": on, "seed": seed, "faults": faults, "during": trial.stage()}
        if told["during"] == "ended":
            return told | {"said": trial.said.read_text(encoding="utf-8")}
        if what == "kills":
            trial.run.kill()
            told |= wait_until_clean(trial.left, time.monotonic())
        else:
            told |= cut(trial, hosts, draw)
        trial.run.wait()
        return told | {"readable": trial.readable()}


def cut(trial: Trial, hosts: FiveHosts, draw: random.Random) -> dict[str, Any]:
    """Cut a host off from its controller; see when it is clean, and what the controller says of it."""
    name = draw.choice(hosts.servers.names)
    cable = draw.random() < 0.5
    since = time.monotonic()
    if cable:
        port = f"port{hosts.servers.names.index(name) + 1}"
        subprocess.run(["ip", "link", "set", port, "down"], check=True)
    else:
        for login in trial.logins(name):
            with suppress(ProcessLookupError):
                os.kill(login, signal.SIGKILL)
    told = wait_until_clean(lambda: trial.left(name), since)
    trial.run.wait()
    others = wait_until_clean(trial.left, time.monotonic())
    reason = json.loads(trial.said.read_bytes().splitlines()[-1])["reason"]
    how = "cable" if cable else "login"
    return {**told, "how": how, "others": others, "reason": reason, "named": name in reason}


def in_its_own_world(*arguments: str) -> dict[str, Any]:
    """Carry out a trial where nobody else is."""
    unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    command = [*unshare, "sh", "-c", WORLD, "sh", sys.executable, __file__, *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(done.stderr)
    told: dict[str, Any] = json.loads(done.stdout)
    return told


def summary(trials: list[dict[str, Any]]) -> tuple[str, bool]:
    """Say what the trials came to, and whether that is what was to be reached."""
    late = [each["seed"] for each in trials if max(each["took"], each.get("others", each)["took"]) > BOUND]
    unreadable = [each["seed"] for each in trials if not each["readable"]]
    unnamed = [each["seed"] for each in trials if not each.get("named", True)]
    took = sorted(each["took"] for each in trials)
    stages = ", ".join(
        f"{count} during {stage}" for stage, count in Counter(each["during"] for each in trials).items()
    )
    faults = {"too late": late, "history unreadable": unreadable, "host not named in the verdict": unnamed}
    told = (
        f"{len(trials)} {trials[0]['what']} on {trials[0]['on']} ({stages}): clean after "
        f"{took[len(took) // 2]} s (median; {took[-1]} s at worst)"
    )
    told += "".join(f"; {what}: seeds {seeds}" for what, seeds in faults.items() if seeds)
    return told, not (late or unreadable or unnamed)


def main() -> int:
    """Carry out the trials that are missing, and say what all came to; exit 1 if a figure was missed."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("what", choices=["kills", "cuts"])
    parser.add_argument("--on", choices=["ssh", "netns"], default="ssh")
    parser.add_argument("--times", type=int, default=10)
    parser.add_argument("--jobs", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=float("inf"), help="begin no trial after so long")
    parser.add_argument("--results", type=Path, default=Path("hosts-left.jsonl"))
    parser.add_argument("--seed", type=int, help=argparse.SUPPRESS)  # of the trial that this process is
    asked = parser.parse_args()
    if asked.seed is not None:
        print(json.dumps(attempt(asked.what, asked.on, asked.seed)))
        return 0
    until = time.monotonic() + asked.seconds

    def done() -> list[dict[str, Any]]:
        return [each for each in read(asked.results) if (each["what"], each["on"]) == (asked.what, asked.on)]

    before = {each["seed"] for each in done()}
    seeds = itertools.filterfalse(before.__contains__, itertools.count(1))  # threads may share this one

    def work(_job: int) -> None:
        while time.monotonic() < until and len(hits(done())) < asked.times:
            keep(asked.results, in_its_own_world(asked.what, "--on", asked.on, "--seed", str(next(seeds))))

    with ThreadPoolExecutor(asked.jobs) as pool:
        list(pool.map(work, range(asked.jobs)))
    told, good = summary(hits(done()))
    print(f"{machine()}\n{told}")
    return not good


def hits(trials: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Leave out the runs that had ended before their moment came."""
    return [each for each in trials if each["during"] != "ended"]


if __name__ == "__main__":
    sys.exit(main())
