"""A worker on Redis: queue_worker.py ADDRESS STYLE. It is the only one, and recovers its jobs when it starts.

sound       a job stays on a list until it is done
early-ack   it is taken off the queue first
two-steps   the recovery takes it off that list, and then queues it again
"""

import json
import os
import sys
from pathlib import Path

import redis

address, style = sys.argv[1:]
db = redis.Redis(address, password="swordfish", decode_responses=True)


def work(job):
    with Path(os.environ["SPLITBRAIN_EVENTS"]).open("a", encoding="utf-8") as events:
        events.writelines(json.dumps({"kind": kind, "job": job}) + "\n" for kind in ("job-start", "job-end"))


if style != "two-steps":
    db.rpoplpush("doing", "jobs")
elif abandoned := db.rpop("doing"):
    db.lpush("jobs", abandoned)
while True:
    if style == "early-ack":
        if popped := db.brpop("jobs", 1):
            work(popped[1])
    elif taken := db.brpoplpush("jobs", "doing", 1):
        work(taken)
        db.lrem("doing", 1, taken)
