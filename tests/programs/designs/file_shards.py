"""Three aiohttp servers own a share of the keys each, keep a file for each key, and proxy the other keys.

The twin's proxies cache what they have read for a second.
"""

import asyncio
import json
import os
import time
import zlib
from pathlib import Path

from aiohttp import ClientError, ClientSession, ClientTimeout, web

from splitbrain.systems import Role, Service, System

PORT = 8000


def sync_folder():
    folder = os.open(".", os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def store(key, value):
    with open(f"{key}.new", "w") as file:
        json.dump(value, file)
        file.flush()
        os.fsync(file.fileno())
    os.replace(f"{key}.new", f"{key}.json")
    sync_folder()


def load(key):
    path = Path(f"{key}.json")
    return json.loads(path.read_text()) if path.exists() else None


async def post(host, operation, seconds):
    async with ClientSession(timeout=ClientTimeout(seconds), raise_for_status=True) as session:
        async with session.post(f"http://{host}:{PORT}/", json=operation) as response:
            return await response.json()


class Shard(Service):
    async def main(self):
        sync_folder()
        app = web.Application()
        app.router.add_post("/", self.route)
        runner = web.AppRunner(app)
        await runner.setup()
        await web.TCPSite(runner, port=PORT).start()
        await asyncio.Event().wait()

    async def route(self, request):
        operation = await request.json()
        key = operation["key"]
        names = sorted(self.hosts)
        owner = names[zlib.crc32(key.encode()) % len(names)]
        if owner != self.name:
            try:
                return web.json_response(await self.proxy(owner, operation))
            except (ClientError, TimeoutError):
                raise web.HTTPBadGateway from None
        if operation["type"] == "read":
            return web.json_response({"value": load(key)})
        store(key, operation["value"])
        return web.json_response({})

    async def proxy(self, owner, operation):
        return await post(self.hosts[owner], operation, 0.8)

    async def request(self, operation):
        return await post(self.host, operation, 1.0)


class CachingShard(Shard):
    async def main(self):
        self.recent = {}
        await super().main()

    async def proxy(self, owner, operation):
        key = operation["key"]
        until, answer = self.recent.pop(key, (0, None))
        if operation["type"] != "read":
            return await super().proxy(owner, operation)
        if answer is None or until < time.monotonic():
            answer = await super().proxy(owner, operation)
            until = time.monotonic() + 1
        self.recent[key] = (until, answer)
        return answer


class Good(System):
    name = "file-shards"
    summary = "sharded files behind aiohttp"
    roles = {"shard": Role(Shard, 3, fixed=True)}
    workloads = ("read-write",)
    tolerates = ("partition", "kill", "pause", "power-cut")

    @staticmethod
    def serves(up):
        return up.members.all


class Bad(Good):
    name = "file-shards-bad"
    roles = {"shard": Role(CachingShard, 3, fixed=True)}
