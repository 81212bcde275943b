"""A tiny job queue: `tiny_queue.py broker ADDRESS`, or `tiny_queue.py WORKER-NAME ADDRESS`.

A worker holds one job until it reports it done, and gets the same one if it asks again. So a request can be
repeated safely, and each job runs exactly once while no process dies. The variable BUG breaks one rule.
"""

import json
import os
import socket
import socketserver
import sys
import threading
import time

BUG, (NAME, ADDRESS), PORT = os.environ.get("BUG"), sys.argv[1:], 7000
waiting, held, mutex = [], {}, threading.Lock()


def lock_of(job):
    return f"lock-{sum(job.encode()) % 4}"


def submit(job):
    is_refused = job.startswith("job-") and job.endswith("3")  # as if the queue were full
    if not is_refused or BUG == "keeps-refused-job":
        waiting.append(job)
    return not is_refused


def take(worker):
    taken = set() if BUG == "ignores-locks" else set(map(lock_of, held.values()))
    job = next((job for job in waiting if lock_of(job) not in taken), None)
    if job and (worker not in held or BUG == "forgets-delivered-job"):
        waiting.remove(job)
        held[worker] = job
    return held.get(worker)


def done(worker):
    held.pop(worker, None)


class Broker(socketserver.StreamRequestHandler):
    """Answers lines such as ["take", "worker1"]."""

    def handle(self):
        for line in self.rfile:
            request, argument = json.loads(line)
            with mutex:
                answer = {"submit": submit, "take": take, "done": done}[request](argument)
            self.wfile.write(json.dumps(answer).encode() + b"\n")


def ask(request):
    """Return the broker's answer, and whether the request had to be repeated."""
    for attempt in range(sys.maxsize):
        try:
            with socket.create_connection((ADDRESS, PORT), 0.5) as connection:
                connection.sendall(json.dumps([request, NAME]).encode() + b"\n")
                with connection.makefile() as answers:
                    return json.loads(answers.readline()), attempt > 0
        except (OSError, ValueError):
            time.sleep(0.02)
    raise AssertionError


def record(kind, job):
    with open(os.environ["SPLITBRAIN_EVENTS"], "a", encoding="utf-8") as events:  # noqa: PTH123  as in any language
        events.write(json.dumps({"kind": kind, "job": job, "lock": lock_of(job)}) + "\n")


def run(job):
    record("job-start", job)
    time.sleep(0.05)
    record("job-end", job)


def work():
    while True:
        job, _ = ask("take")
        if job is None:
            time.sleep(0.05)
            continue
        run(job)
        _, was_repeated = ask("done")
        if was_repeated and BUG == "retries-whole-job":
            run(job)
        if was_repeated and BUG == "worker-gives-up" and NAME == "worker1":
            threading.Event().wait()


if NAME == "broker":
    socketserver.ThreadingTCPServer.request_queue_size = 64
    socketserver.ThreadingTCPServer((ADDRESS, PORT), Broker).serve_forever()
work()
