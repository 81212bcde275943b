"""Three servers of Open vSwitch's clustered database, read as its manual advises: at the leader."""

import json
import socket
from contextlib import suppress

from splitbrain.servers import Failed, Servers

COLUMNS = {"key": {"type": "string"}, "number": {"type": "integer"}}
SCHEMA = {"name": "db", "version": "1.0.0", "tables": {"cells": {"isRoot": True, "columns": COLUMNS}}}
RAFT_PORT = 6643


def transact(db, database, *operations):
    """Send a transaction, and return the result of its last operation."""
    db.sendall(json.dumps({"id": 0, "method": "transact", "params": [database, *operations]}).encode())
    received = ""
    while chunk := db.recv(1 << 16):
        received += chunk.decode()
        with suppress(ValueError):  # the rest is still to come
            reply, end = json.JSONDecoder().raw_decode(received)
            while reply.get("method") == "echo":  # the server's probe of an idle connection
                received = received[end:]
                reply, end = json.JSONDecoder().raw_decode(received)
            if reply.get("error") or any("error" in result for result in reply["result"] if result):
                raise OSError(reply)
            return reply["result"][-1]
    raise ConnectionError


def on_key(operation, key):
    """Return an operation on the rows with a key."""
    return {"op": operation, "table": "cells", "where": [["key", "==", key]]}


class Ovsdb(Servers):
    """A client reads only if its server has just said that it is the connected leader."""

    port = 6641
    packages = {"ovsdb-server": "openvswitch-common", "ovsdb-tool": "openvswitch-common"}
    workloads = ("read-write",)

    def files(self, node):
        return {"schema": json.dumps(SCHEMA)}

    def environment(self, node):
        return {"OVS_RUNDIR": node.home}

    def prepare(self, node):
        own = f"tcp:{node.address}:{RAFT_PORT}"
        if node.number == 1:
            return [["ovsdb-tool", "create-cluster", "db", node.home / "schema", own]]
        return [["ovsdb-tool", "join-cluster", "db", "db", own, f"tcp:{node.cluster[0].address}:{RAFT_PORT}"]]

    def start(self, node):
        return ["ovsdb-server", f"--remote=ptcp:{node.port}:{node.address}", node.folder / "db"]

    def connect(self, node, timeout):
        return socket.create_connection((node.address, node.port), timeout)

    def ready(self, db):
        self.write(db, "ready", 0)

    def leads(self, db):
        (row,) = transact(
            db, "_Server", {"op": "select", "table": "Database", "where": [["name", "==", "db"]]}
        )["rows"]
        return (row["leader"] and row["connected"]) or None

    def read(self, db, key):
        if not self.leads(db):
            raise Failed("not the leader")
        rows = transact(db, "db", on_key("select", key))["rows"]
        return rows[0]["number"] if rows else None

    def write(self, db, key, value):
        insert = {"op": "insert", "table": "cells", "row": {"key": key, "number": value}}
        transact(db, "db", on_key("delete", key), insert)
