"""A Dramatiq worker, which delivers at least once."""

import os
import sys

import dramatiq.cli
from dramatiq.brokers.redis import RedisBroker
from job import work

broker = RedisBroker(url=os.environ["BROKER_URL"])
dramatiq.set_broker(broker)
dramatiq.actor(work)

if __name__ == "__main__":
    words = ["dramatiq_worker", "--processes=1", "--threads=2", "--worker-fork-timeout=60000"]
    sys.exit(dramatiq.cli.main(dramatiq.cli.make_argument_parser().parse_args(words)))
