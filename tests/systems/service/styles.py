"""A correct `Service` for each style of programs/stores.py, and a broken library."""

import json
import socket
import threading
from http.client import HTTPConnection

from splitbrain.systems import Role, Service, System

PORT = 7000


class Store(Service):
    source = "programs"

    def main(self):
        self.run_script("stores.py", self.style, self.hosts["n1"], self.host)

    def request(self, operation):
        if self.style in ("http_server", "aiohttp_server"):
            server = HTTPConnection(self.host, PORT, timeout=5)
            server.request("POST", "/apply", json.dumps(operation), {"Content-Type": "application/json"})
            return json.load(server.getresponse())
        if self.style == "fastapi_server":
            import httpx

            return httpx.post(f"http://{self.host}:{PORT}/apply", json=operation).json()
        with socket.create_connection((self.host, PORT), timeout=5) as server:
            server.sendall(json.dumps(operation).encode() + b"\n")
            return json.loads(server.makefile().readline())


def system(name, style, nodes=3):
    about = {
        "__module__": __name__,
        "name": style,
        "summary": f"a store on {style}",
        "roles": {"server": Role(type(name, (Store,), {"style": style}), nodes, fixed=True)},
        "tolerates": ("partition", "pause", "slow", "lossy", "duplicate", "reorder"),
        "serves": staticmethod(lambda up: up.server.all),
    }
    return type(name, (System,), about)


Streams = system("Streams", "streams")
Datagrams = system("Datagrams", "datagrams")
Threads = system("Threads", "threads")
Selector = system("Selector", "selector", nodes=1)
Http = system("Http", "http_server")
Aiohttp = system("Aiohttp", "aiohttp_server")
FastApi = system("FastApi", "fastapi_server")


class Gossip(Service):
    """The one with a bug: it answers a write before the others have it."""

    workloads = ("read-write",)
    tolerates = ("partition", "lossy")

    def main(self):
        self.values = {}
        self.udp = socket.socket(type=socket.SOCK_DGRAM)
        self.udp.bind(("", PORT))
        while True:
            self.values.update(json.loads(self.udp.recv(999)))

    def handle(self, operation):
        if operation["type"] == "read":
            return {"value": self.values.get(operation["key"])}
        self.values.update(update := {operation["key"]: operation["value"]})
        threading.Timer(0.1, self.spread, [update]).start()
        return {}

    def spread(self, update):
        for peer in self.peers:
            self.udp.sendto(json.dumps(update).encode(), (self.hosts[peer], PORT))
