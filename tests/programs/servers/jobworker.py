"""A worker that takes jobs from a list of Redis: jobworker.py NAME ADDRESS [forgets].

It moves each job to a list of its own, and removes it from there when it is done.
"""

import json
import os
import sys
import time
from pathlib import Path

import redis

name, address, *flags = sys.argv[1:]
db = redis.Redis(address, socket_timeout=2, decode_responses=True)


def record(kind, job):
    with Path(os.environ["SPLITBRAIN_EVENTS"]).open("a") as events:
        events.write(json.dumps({"kind": kind, "job": job}) + "\n")


def work():
    job = db.lindex(name, 0) or db.blmove("jobs", name, 0.2)
    if job is None:
        return
    if "forgets" in flags:
        db.lrem(name, 1, job)
    record("job-start", job)
    time.sleep(0.1)
    record("job-end", job)
    db.lrem(name, 1, job)


while True:
    try:
        work()
    except redis.RedisError:
        time.sleep(0.1)
