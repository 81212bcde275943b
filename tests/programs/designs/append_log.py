"""An asyncio server of JSON lines, with a checksummed append-only file. The twin flushes but never syncs."""

import asyncio
import json
import os
import zlib
from pathlib import Path

from splitbrain.systems import Service

PORT = 7000
LOG = "append.log"


def recover():
    """Return the logged values, and the length of the log's intact part."""
    values = {}
    length = 0
    data = Path(LOG).read_bytes() if Path(LOG).exists() else b""
    for line in data.split(b"\n")[:-1]:
        checksum, _, payload = line.partition(b" ")
        if checksum != b"%08x" % zlib.crc32(payload):
            break
        key, value = json.loads(payload)
        values[key] = value
        length += len(line) + 1
    return values, length


class Good(Service):
    nodes = 1
    workloads = ("read-write",)
    tolerates = ("kill", "pause", "power-cut")

    async def main(self):
        self.values, length = recover()
        with open(LOG, "ab") as self.log_file:
            self.log_file.truncate(length)
            self.make_durable()
            server = await asyncio.start_server(self.talk, "0.0.0.0", PORT)
            await server.serve_forever()

    def make_durable(self):
        self.log_file.flush()
        os.fsync(self.log_file.fileno())

    def execute(self, operation):
        key = operation["key"]
        if operation["type"] == "read":
            return {"value": self.values.get(key)}
        payload = json.dumps([key, operation["value"]]).encode()
        self.log_file.write(b"%08x %s\n" % (zlib.crc32(payload), payload))
        self.make_durable()
        self.values[key] = operation["value"]
        return {}

    async def talk(self, reader, writer):
        try:
            while (line := await reader.readline()).endswith(b"\n"):
                writer.write(json.dumps(self.execute(json.loads(line))).encode() + b"\n")
                await writer.drain()
        except ConnectionError:
            pass
        finally:
            writer.close()

    async def request(self, operation):
        reader, writer = await asyncio.open_connection(self.host, PORT)
        try:
            writer.write(json.dumps(operation).encode() + b"\n")
            return json.loads(await asyncio.wait_for(reader.readline(), 2))
        finally:
            writer.close()


class Bad(Good):
    def make_durable(self):
        self.log_file.flush()
