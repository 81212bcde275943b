"""Tests server.py as it is."""

import httpx

from splitbrain.systems import Service


class Store(Service):
    """A primary and its backups, on aiohttp."""

    workloads = ("read-write",)

    def main(self):
        primary = self.hosts["n1"]
        peers = [self.hosts[name] for name in self.peers]
        backups = peers if self.name == "n1" else []
        self.run_script("server.py", primary, *backups)

    def request(self, operation):
        url = f"http://{self.host}:8000/kv/{operation['key']}"
        if operation["type"] == "read":
            return {"value": httpx.get(url).raise_for_status().json()}
        httpx.put(url, json=operation["value"]).raise_for_status()
        return {}
