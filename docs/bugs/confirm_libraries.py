"""Reproduces the bugs of redis-libraries.md without splitbrain: confirm_libraries.py EXPERIMENT."""

import asyncio
import socket
import threading
from contextlib import suppress

import redis
from confirming import free_port, main, spawn, wait_for


def redis_that_loses_a_reply(command):
    """Start Redis behind a relay that closes a connection in place of the first reply to a command."""
    port, lost = free_port(), threading.Event()
    spawn("redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "")
    wait_for(redis.Redis("127.0.0.1", port).ping)
    listener = socket.create_server(("127.0.0.1", 0))

    def relay(client):
        with client, socket.create_connection(("127.0.0.1", port)) as server, suppress(OSError):
            while request := client.recv(65536):
                server.sendall(request)
                reply = server.recv(65536)
                if b"\r\n%s\r\n" % command in request and not lost.is_set():
                    lost.set()
                    return
                client.sendall(reply)

    def accept():
        while True:
            threading.Thread(target=relay, args=[listener.accept()[0]], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return listener.getsockname()[1]


def cashews():
    from cashews import Cache

    async def run():
        cache = Cache()
        cache.setup(f"redis://127.0.0.1:{redis_that_loses_a_reply(b'SPOP')}", suppress=False)
        await cache.set("page", "old", expire=3600, tags=["item"])
        with suppress(Exception):
            await cache.delete_tags("item")
        await cache.delete_tags("item")
        return f"after a delete_tags that succeeded, the entry is {await cache.get('page')!r}"

    return asyncio.run(run())


def idempotency():
    import httpx
    from idempotency_header_middleware import IdempotencyHeaderMiddleware
    from idempotency_header_middleware.backends import RedisBackend
    from starlette.responses import JSONResponse

    async def run():
        db = redis.asyncio.from_url(f"redis://127.0.0.1:{redis_that_loses_a_reply(b'SET')}")
        app = IdempotencyHeaderMiddleware(JSONResponse({"paid": True}), RedisBackend(db))
        client, outcomes = httpx.AsyncClient(transport=httpx.ASGITransport(app)), []
        for _ in range(3):
            try:
                outcomes.append(
                    (await client.post("http://app/", headers={"Idempotency-Key": "1"})).status_code
                )
            except Exception as error:  # noqa: BLE001  it is the result
                outcomes.append(type(error).__name__)
        return (
            f"three tries: {outcomes}; the stored answer's TTL: {await db.ttl('idempotency-key-responses1')}"
        )

    return asyncio.run(run())


def try_twice(make_lock):
    db = redis.Redis("127.0.0.1", redis_that_loses_a_reply(b"SET"))
    tries = [make_lock(db).acquire(blocking=False) for _ in range(2)]
    return f"two tries to take a free lock: {tries}; its TTL: {db.ttl('lock:room')}"


def redis_py():
    return try_twice(lambda db: db.lock("lock:room"))


def redis_lock():
    from redis_lock import Lock

    return try_twice(lambda db: Lock(db, "room"))


main(cashews, idempotency, redis_py, redis_lock)
