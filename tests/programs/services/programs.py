"""One correct store in memory, served in the ways that asyncio programs are usually written."""

import asyncio
import contextlib
import functools
import json
import signal

PORT = 7000


class Plain:
    """`async with server`, as in Python's own documentation."""

    def apply(self, operation):
        if operation["type"] == "read":
            return {"value": self.data.get(operation["key"])}
        if not self.is_dropped(operation):
            self.data[operation["key"]] = operation["value"]
        return {}

    async def connection(self, reader, writer):
        while line := await reader.readline():
            writer.write(json.dumps(await self.serve(json.loads(line))).encode() + b"\n")
            await writer.drain()
        writer.close()

    async def serve(self, operation):
        return self.apply(operation)

    async def listen(self):
        self.data = {}
        return await asyncio.start_server(self.connection, "0.0.0.0", PORT)

    async def main(self):
        async with await self.listen() as server:
            await server.serve_forever()

    def is_dropped(self, operation):
        """The bug of the twins: every third write is acknowledged, but not made."""
        return self.drops_writes and operation["value"] % 3 == 0

    async def request(self, operation):
        reader, writer = await asyncio.open_connection(self.host, PORT)
        try:
            writer.write(json.dumps(operation).encode() + b"\n")
            return json.loads(await reader.readline())
        finally:
            writer.close()


class CleansUp(Plain):
    """Cancels its background tasks in `finally`."""

    async def tick(self):
        while True:
            await asyncio.sleep(0.5)
            self.ticked = True

    async def main(self):
        server = await self.listen()
        tasks = [asyncio.create_task(self.tick())]
        try:
            await asyncio.Event().wait()
        finally:
            server.close()
            for task in tasks:
                task.cancel()


class Gathers(CleansUp):
    async def main(self):
        server = await self.listen()
        tasks = [asyncio.create_task(self.tick())]
        try:
            await server.serve_forever()
        finally:
            tasks[0].cancel()
            await asyncio.gather(*tasks, return_exceptions=True)


class Grouped(CleansUp):
    async def main(self):
        server = await self.listen()
        async with asyncio.TaskGroup() as group:
            group.create_task(self.tick())
            group.create_task(server.serve_forever())


class Lifespan(CleansUp):
    @contextlib.asynccontextmanager
    async def running(self):
        server = await self.listen()
        try:
            yield server
        finally:
            server.close()
            await server.wait_closed()

    async def main(self):
        async with contextlib.AsyncExitStack() as stack:
            await stack.enter_async_context(self.running())
            await asyncio.Future()


class Signals(Plain):
    async def main(self):
        stop = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
        async with await self.listen():
            await stop.wait()


class OwnLoop(Plain):
    def main(self):
        asyncio.run(Plain.main(self))


class Queued(Plain):
    """One task applies all operations."""

    async def serve(self, operation):
        done = asyncio.get_running_loop().create_future()
        await self.queue.put((operation, done))
        return await asyncio.wait_for(done, 5)

    async def main(self):
        self.queue = asyncio.Queue()
        self.server = await self.listen()
        while True:
            operation, done = await self.queue.get()
            try:
                done.set_result(self.apply(operation))
            finally:
                self.queue.task_done()


class Threaded(Plain):
    async def listen(self):
        self.lock = asyncio.Lock()
        return await super().listen()

    async def serve(self, operation):
        async with self.lock:
            return await asyncio.to_thread(self.apply, operation)


class Sqlite(Plain):
    async def listen(self):
        import aiosqlite

        self.db = await aiosqlite.connect("kv.db", isolation_level=None)
        await self.db.execute("create table if not exists kv (k primary key, v)")
        return await super().listen()

    async def serve(self, operation):
        if operation["type"] == "write":
            if not self.is_dropped(operation):
                await self.db.execute("replace into kv values (?, ?)", (operation["key"], operation["value"]))
            return {}
        async with self.db.execute("select v from kv where k = ?", (operation["key"],)) as rows:
            row = await rows.fetchone()
        return {"value": row and row[0]}


class Websockets(Plain):
    async def main(self):
        from websockets.asyncio.server import serve

        self.data = {}

        async def talk(socket):
            async for text in socket:
                await socket.send(json.dumps(self.apply(json.loads(text))))

        async with serve(talk, "0.0.0.0", PORT) as server:
            await server.serve_forever()

    async def request(self, operation):
        from websockets.asyncio.client import connect

        async with connect(f"ws://{self.host}:{PORT}", proxy=None) as socket:
            await socket.send(json.dumps(operation))
            return json.loads(await socket.recv())


class Anyio(Plain):
    def main(self):
        import anyio

        self.data = {}

        async def talk(stream):
            async with stream:
                async for data in stream:
                    text = data
                    while not text.endswith(b"\n"):
                        text += await stream.receive()
                    await stream.send(json.dumps(self.apply(json.loads(text))).encode() + b"\n")

        async def serve():
            listener = await anyio.create_tcp_listener(local_host="0.0.0.0", local_port=PORT)
            await listener.serve(talk)

        anyio.run(serve)


class Http(Plain):
    async def request(self, operation):
        import httpx

        async with httpx.AsyncClient(trust_env=False) as client:
            return (
                (await client.post(f"http://{self.host}:{PORT}/", json=operation)).raise_for_status().json()
            )


class FastApi(Http):
    def main(self):
        import fastapi
        import uvicorn

        self.data = {}
        app = fastapi.FastAPI()

        @app.post("/")
        async def post(operation: dict):
            return self.apply(operation)

        uvicorn.run(app, host="0.0.0.0", port=PORT, log_level="warning")


class Tornado(Http):
    async def main(self):
        import tornado.web

        self.data = {}
        store = self

        class Post(tornado.web.RequestHandler):
            def post(self):
                self.write(store.apply(json.loads(self.request.body)))

        tornado.web.Application([("/", Post)]).listen(PORT, "0.0.0.0")
        await asyncio.Event().wait()


class Flask(Http):
    def main(self):
        import flask

        self.data = {}
        app = flask.Flask("store")
        app.post("/")(lambda: self.apply(flask.request.json))
        app.run("0.0.0.0", PORT)


class Trio(Plain):
    def main(self):
        import trio

        self.data = {}

        async def talk(stream):
            text = b""
            async for data in stream:
                text += data
                if text.endswith(b"\n"):
                    await stream.send_all(json.dumps(self.apply(json.loads(text))).encode() + b"\n")
                    text = b""

        trio.run(functools.partial(trio.serve_tcp, talk, PORT, host="0.0.0.0"))
