"""A Celery worker that delivers at least once. A dead worker's jobs are delivered again after an hour."""

import os

from celery import Celery
from job import work

app = Celery(broker=os.environ["BROKER_URL"])
app.conf.task_acks_late = app.conf.task_reject_on_worker_lost = True
app.task(work, name="work")

if __name__ == "__main__":
    app.worker_main(["worker", "--concurrency=2", "--loglevel=info", "--without-mingle"])
