"""A queue in `line_server.py`, whose adapter takes values through C, and then calls the node again."""

import ctypes
import socket
import struct
import time

from adapters import Store

from splitbrain.servers import Failed

libc = ctypes.CDLL(None)


def ask_in_c(node, request):
    """Send a request on a connection that Python doesn't see, and return the reply."""
    address = struct.pack("=H", socket.AF_INET) + struct.pack(
        "!H4s8x", node.port, socket.inet_aton(node.address)
    )
    reply = ctypes.create_string_buffer(64)
    link = libc.socket(socket.AF_INET, socket.SOCK_STREAM, 0)
    try:
        if libc.connect(link, address, len(address)):
            raise Failed("refused")
        libc.send(link, request, len(request), 0)
        if libc.recv(link, reply, len(reply), 0) <= 0:
            raise ConnectionResetError
    finally:
        libc.close(link)
    return reply.value.decode().strip()


class Queue(Store):
    """Correct. If the node dies between the two steps of a dequeue, the value is gone with a refusal."""

    workloads = ("queue",)
    defaults = {**Store.defaults, "concurrency": 4}

    def connect(self, node, timeout):
        return node

    def enqueue(self, node, key, value):
        ask_in_c(node, f"enqueue {key} {value}\n".encode())

    def final_dequeue(self, node, key):
        reply = ask_in_c(node, f"dequeue {key}\n".encode())
        return None if reply == "nil" else int(reply)

    def dequeue(self, node, key):
        value = self.final_dequeue(node, key)
        time.sleep(0.3)
        socket.create_connection((node.address, node.port)).close()
        return value


class Forgets(Queue):
    """Broken: a restart empties the queue."""

    flaw = "forgets"
