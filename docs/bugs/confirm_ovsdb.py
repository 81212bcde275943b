"""Shows without splitbrain that a leader of OVSDB that was cut off and replaced still answers a read.

It needs Debian's openvswitch-common, iproute2 and nftables, and runs in a network of its own:

    unshare --map-root-user --net python confirm_ovsdb.py stale-read
"""

import json
import os
import re
import socket
import subprocess
import time

from confirming import folder, free_port, main, spawn, stack, wait_for

TRIES = 5
SETTLE_SECONDS = 5
SCHEMA = {
    "name": "db",
    "version": "1.0.0",
    "tables": {"cell": {"isRoot": True, "columns": {"number": {"type": "integer"}}}},
}
READ = {"op": "select", "table": "cell", "where": []}
STATUS = {
    "op": "select",
    "table": "Database",
    "where": [["name", "==", "db"]],
    "columns": ["leader", "connected"],
}


class Client:
    def __init__(self, name):
        self.socket = stack.enter_context(socket.socket(socket.AF_UNIX))
        self.socket.settimeout(10)
        self.socket.connect(str(folder / f"{name}.socket"))
        self.stream = self.socket.makefile("r")

    def send(self, database, *operations):
        self.socket.sendall(
            json.dumps({"id": 0, "method": "transact", "params": [database, *operations]}).encode()
        )

    def receive(self):
        """Return the result of a transaction's last operation. No text in these replies has a brace."""
        reply = self.stream.read(1)
        while reply.count("{") > reply.count("}"):
            reply += self.stream.read(1) or "}"
        return json.loads(reply)["result"][-1]

    def leads(self):
        self.send("_Server", STATUS)
        return self.receive()["rows"] == [{"leader": True, "connected": True}]

    def write(self, number):
        self.send(
            "db",
            {"op": "delete", "table": "cell", "where": []},
            {"op": "insert", "table": "cell", "row": {"number": number}},
        )
        assert "uuid" in self.receive()

    def has(self, number):
        self.send("db", READ)
        return [row["number"] for row in self.receive()["rows"]] == [number]


def firewall(rules):
    subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)


def cut_off(server):
    """Drop all packets from and to the TCP ports of a server. Clients use Unix sockets, and still reach it."""
    sockets = subprocess.check_output(
        ["ss", "--tcp", "--all", "--numeric", "--processes"], text=True
    ).splitlines()
    ports = ",".join({re.search(r":(\d+)", line)[1] for line in sockets if f"pid={server.pid}," in line})
    firewall(
        f"table ip cut {{ chain input {{ type filter hook input priority 0; tcp sport {{ {ports} }} drop; tcp dport {{ {ports} }} drop; }}; }}\n"
    )


def start_cluster():
    assert [name for _, name in socket.if_nameindex()] == ["lo"], (
        "Run this under unshare, as its first lines say."
    )
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    os.environ["OVS_RUNDIR"] = str(folder)
    (folder / "schema").write_text(json.dumps(SCHEMA))
    addresses = {name: f"tcp:127.0.0.1:{free_port()}" for name in "abc"}
    servers = {}
    for name, address in addresses.items():
        words = (
            ["create-cluster", "a.db", "schema", address]
            if name == "a"
            else ["join-cluster", f"{name}.db", "db", address, addresses["a"]]
        )
        subprocess.run(["ovsdb-tool", *words], cwd=folder, check=True)
        servers[name] = spawn("ovsdb-server", f"--remote=punix:{folder}/{name}.socket", f"{folder}/{name}.db")
    assert wait_for(lambda: all((folder / f"{name}.socket").exists() for name in servers))
    return servers


def leader_of(clients):
    found = []
    assert wait_for(lambda: found.extend(name for name, client in clients.items() if client.leads()) or found)
    return found[0]


def stale_read():
    servers = start_cluster()
    clients = {name: Client(name) for name in servers}
    stale = 0
    for old_number in range(0, 2 * TRIES, 2):
        old = leader_of(clients)
        clients[old].write(old_number)
        assert wait_for(lambda: all(client.has(old_number) for client in clients.values()))
        cut_off(servers[old])
        others = {name: client for name, client in clients.items() if name != old}
        clients[leader_of(others)].write(old_number + 1)
        # Both requests are sent after that write was acknowledged.
        clients[old].send("db", READ)
        clients[old].send("_Server", STATUS)
        (row,), (status,) = clients[old].receive()["rows"], clients[old].receive()["rows"]
        stale += row["number"] == old_number and status == {"leader": True, "connected": True}
        firewall("delete table ip cut\n")
        assert wait_for(lambda: clients[old].has(old_number + 1))
        time.sleep(SETTLE_SECONDS)
    return f"In {stale} of {TRIES} tries, a server read an overwritten number, and then still said that it was the connected leader."


main(stale_read)
