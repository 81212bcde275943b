"""The job that all three queues run: it records its start and its end."""

import json
import os
import time
from pathlib import Path


def record(kind, job):
    with Path(os.environ["SPLITBRAIN_EVENTS"]).open("a", encoding="utf-8") as events:
        events.write(json.dumps({"kind": kind, "job": job}) + "\n")


def work(job):
    record("job-start", job)
    time.sleep(0.15)
    record("job-end", job)
