"""A Celery worker that delivers at least once. Its timers for redelivery are shortened."""

import os

from celery import Celery
from job import work

app = Celery(broker=os.environ["BROKER_URL"])
app.conf.task_acks_late = app.conf.task_reject_on_worker_lost = True
app.conf.broker_transport_options = {
    "visibility_timeout": 3,
    "unacked_mutex_expire": 2,
    "unacked_restore_interval": 1,
    "unacked_restore_throttle": 1,
}
app.task(work, name="work")

if __name__ == "__main__":
    app.worker_main(["worker", "--concurrency=2", "--loglevel=info", "--without-mingle"])
