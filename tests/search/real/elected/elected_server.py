"""A store with an elected leader: `elected_server.py ADDRESS BUG WATCHDOG [MEMBER]...`.

It is Raft with a log of one entry, which holds all data and the members. Followers refuse requests. A node
that is started without members waits until a leader sends it that entry. Most bugs have the shape of one that
a real Raft library has had:

    reuses-term         a candidate doesn't raise its term
    reads-at-start      a leader answers reads before it has loaded its data, unless it was a follower first
    removes-alone       a removal doesn't wait until the previous one is committed
    forgets-members     a node can't start once it has seen two removals
    rotates-on-error    a while after a disk error it goes on in another file, which it never reads
    trips-watchdog      with the setting `watchdog`, a run of slow syncs is fatal
    leaks-timers        a node loses a timer whenever it has stood still, and has only four
    crashes-and-forgets `compact` drops the data, and the leader crashes a moment later
"""

import json
import os
import random
import socket
import socketserver
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

PORT, HEARTBEAT, CALL_TIMEOUT, ELECTION_TIMEOUT = 7071, 0.1, 0.3, 0.5
ROTATION_DELAY, SLOW_SYNC, TIMERS, STALL = 1.5, 0.01, 4, 0.8
address, bug, watchdog, *first_members = sys.argv[1:]
pool = ThreadPoolExecutor(64)


def die(why):
    print(why, flush=True)  # noqa: T201  its log
    os._exit(1)


def call(peer, request):
    try:
        with socket.create_connection((peer, PORT), CALL_TIMEOUT, (address, 0)) as link:
            link.sendall(json.dumps(request).encode() + b"\n")
            return json.loads(link.makefile().readline())
    except (OSError, ValueError):
        return [0, False]


def leak_timers():
    timers = TIMERS
    ticked = time.monotonic()
    while timers:
        time.sleep(HEARTBEAT)
        last, ticked = ticked, time.monotonic()
        timers -= ticked - last > STALL
    die("assertion failed: a timer is free")


class Disk:
    def __init__(self):
        self.failed_at = None
        self.slow_syncs = 0

    def save(self, state):
        is_rotated = self.failed_at and time.monotonic() > self.failed_at + ROTATION_DELAY
        began = time.monotonic()
        try:
            with Path("new").open("w") as file:
                json.dump(state, file)
                file.flush()
                os.fsync(file.fileno())
            Path("new").rename("rotated" if is_rotated else "state")
        except OSError as error:
            if bug != "rotates-on-error":
                die(f"the disk has failed: {error}")
            self.failed_at = time.monotonic()
            self.save(state)
        self.slow_syncs = self.slow_syncs + 1 if time.monotonic() - began > SLOW_SYNC else 0
        if bug == "trips-watchdog" and watchdog == "True" and self.slow_syncs > 20:
            die("assertion failed: the watchdog was fed")


class Node:
    def __init__(self):
        self.lock = threading.Lock()
        self.disk = Disk()
        self.leads = None
        self.heard = time.monotonic()
        self.term = 0
        self.vote = None
        self.entry = {"version": [0, 0], "data": {}, "members": first_members, "removals": 0}
        if Path("state").exists():
            self.term, self.vote, self.entry = json.loads(Path("state").read_text())
        self.unloaded = set(self.entry["data"]) if bug == "reads-at-start" else set()
        if bug == "forgets-members" and self.entry["removals"] >= 2:
            die("assertion failed: each removed node is known")
        self.save()

    def save(self):
        self.disk.save([self.term, self.vote, self.entry])

    def see_term(self, term):
        if term > self.term:
            self.leads = None
            self.term = term
            self.vote = None
            self.save()

    def has_majority(self, *request):
        members = self.entry["members"]
        agreed = 1
        calls = [pool.submit(call, peer, request) for peer in members if peer != address]
        for done in as_completed(calls):
            term, agrees = done.result()
            if term > self.term:
                self.see_term(term)
                return False
            agreed += agrees
            if 2 * agreed > len(members):
                break
        return 2 * agreed > len(members)

    def commit(self, **changes):
        if changes or self.entry["version"][0] < self.term:
            self.entry = {**self.entry, **changes, "version": [self.term, self.entry["version"][1] + 1]}
            self.save()
        return self.has_majority("append", self.term, self.entry)

    def keep_time(self):
        while True:
            time.sleep(HEARTBEAT if self.leads else ELECTION_TIMEOUT * random.random())
            with self.lock:
                if self.leads:
                    self.commit()
                elif address in self.entry["members"] and time.monotonic() > self.heard + ELECTION_TIMEOUT:
                    self.campaign()

    def campaign(self):
        self.term = 2 if bug == "reuses-term" else self.term + 1
        self.vote = address
        self.save()
        if self.has_majority("vote", self.term, address, self.entry["version"]):
            self.leads = self.term
            self.commit()
        self.heard = time.monotonic()

    def on_vote(self, term, candidate, version):
        self.see_term(term)
        is_free = self.vote in (None, candidate) or bug == "reuses-term"
        agrees = term == self.term and is_free and version >= self.entry["version"]
        if agrees:
            self.vote = candidate
            self.heard = time.monotonic()
            self.save()
        return [self.term, agrees]

    def on_append(self, term, entry):
        self.see_term(term)
        if term == self.term:
            self.leads = None
            self.heard = time.monotonic()
            self.unloaded = set()
            if entry["version"] > self.entry["version"]:
                self.entry = entry
                self.save()
        return [self.term, term == self.term]

    def on_client(self, f, key=None, value=None):
        data = self.entry["data"]
        members = set(self.entry["members"])
        if not self.leads or (f == "remove" and key == address):
            return ["refused", None]
        if f == "read":
            is_done = self.commit()
            value = None if key in self.unloaded else data.get(key)
        elif f in ("write", "add"):
            self.unloaded.discard(key)
            is_done = self.commit(data={**data, key: [*data.get(key, []), value] if f == "add" else value})
        elif f == "compact":
            if bug == "crashes-and-forgets" and self.commit(data={}):
                threading.Timer(0.3, die, ["assertion failed: the snapshot is whole"]).start()
            is_done = True
        elif bug == "removes-alone" or self.commit():
            changed = members - {key} if f == "remove" else members | {key}
            removals = self.entry["removals"] + (changed < members)
            is_done = self.commit(members=sorted(changed), removals=removals)
        else:
            return ["refused", None]
        return ["ok" if is_done else "unknown", value]


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for kind, *arguments in map(json.loads, self.rfile):
            if kind == "leads":
                answer = ["ok", node.leads]
            else:
                with node.lock:
                    answer = getattr(node, f"on_{kind}")(*arguments)
            self.wfile.write(json.dumps(answer).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128

    def handle_error(self, *_):
        """Callers often give up before they have their answer."""


node = Node()
threading.Thread(target=node.keep_time, daemon=True).start()
if bug == "leaks-timers":
    threading.Thread(target=leak_timers, daemon=True).start()
Server((address, PORT), Handler).serve_forever()
