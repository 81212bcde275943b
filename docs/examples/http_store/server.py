"""A key-value store on aiohttp: `server.py PRIMARY [BACKUP ...]`, without backups on a backup.

The primary copies each write to the backups, and gives up on one that doesn't answer. Any node serves reads.
"""

import asyncio
import contextlib
import sys

from aiohttp import ClientError, ClientSession, ClientTimeout, web

primary, *backups = sys.argv[1:]
values, writing, routes = {}, asyncio.Lock(), web.RouteTableDef()


async def put(url, value):
    async with ClientSession(timeout=ClientTimeout(0.3), raise_for_status=True) as session:
        await session.put(url, json=value)


@routes.get("/kv/{key}")
async def read(request):
    return web.json_response(values.get(request.match_info["key"]))


@routes.put("/kv/{key}")
async def write(request):
    key, value = request.match_info["key"], await request.json()
    if not backups:
        await put(f"http://{primary}:8000/kv/{key}", value)
        return web.Response()
    async with writing:
        values[key] = value
        for backup in backups:
            with contextlib.suppress(ClientError, TimeoutError):
                await put(f"http://{backup}:8000/copy/{key}", value)
    return web.Response()


@routes.put("/copy/{key}")
async def copy(request):
    values[request.match_info["key"]] = await request.json()
    return web.Response()


app = web.Application()
app.add_routes(routes)
web.run_app(app, port=8000)
