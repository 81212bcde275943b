"""A SAQ worker. It looks for the jobs of dead workers every minute."""

import asyncio
import os

import saq
from job import work


async def run(_context, job):
    await asyncio.to_thread(work, job)


if __name__ == "__main__":
    queue = saq.Queue.from_url(os.environ["BROKER_URL"])
    asyncio.run(saq.Worker(queue, [("work", run)], concurrency=2).start())
