"""Offers a project's published ports on loopback, in the network namespace of `--load`.

    python ports.py FOLDER '[[8000, ["10.0.0.1"], 80]]'

Each entry has a published port, the addresses of a service, and the port there. The file `used` appears in
FOLDER once a connection has reached a service. This program needs only the standard library.
"""

from __future__ import annotations

import asyncio
import json
import sys
from contextlib import closing, suppress
from functools import partial
from pathlib import Path

USED = "used"
CHUNK_BYTES = 1 << 16


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while data := await reader.read(CHUNK_BYTES):
            writer.write(data)
            await writer.drain()
        writer.write_eof()  # the other direction may still have an answer to carry
    except OSError:
        writer.close()


async def _forward(
    used: Path, addresses: list[str], port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    with closing(writer):
        for address in addresses:
            try:
                answers, requests = await asyncio.open_connection(address, port)
            except OSError:
                continue
            used.touch()  # noqa: ASYNC240  one quick call
            with closing(requests):
                await asyncio.gather(_copy(reader, requests), _copy(answers, writer))
            return


async def _serve(folder: str, ports: str) -> None:
    for published, addresses, port in json.loads(ports):
        forward = partial(_forward, Path(folder, USED), addresses, port)
        await asyncio.start_server(forward, "127.0.0.1", published)
        with suppress(OSError):  # the machine may have no IPv6
            await asyncio.start_server(forward, "::1", published)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(_serve(*sys.argv[1:]))
