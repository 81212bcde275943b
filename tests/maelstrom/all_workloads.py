"""A Maelstrom node for every workload. It keeps all state in one value of the service lin-kv.

With the argument `alone` each node keeps its own state instead, which breaks every workload but echo.
"""

import json
import sys
from collections import deque

ALONE = "alone" in sys.argv
waiting = deque()
me = None
local = {}


def send(dest, body):
    sys.stdout.write(json.dumps({"src": me, "dest": dest, "body": body}) + "\n")
    sys.stdout.flush()


def ask(**request):
    send("lin-kv", {**request, "key": "state", "msg_id": 1})
    while (message := json.loads(input()))["src"] != "lin-kv":
        waiting.append(message)
    return message["body"]


def transact(state, txn):
    for f, key, value in txn:
        if f != "r":
            state[f"t{key}"] = value if f == "w" else [*state.get(f"t{key}", []), value]
        yield [f, key, state.get(f"t{key}", 0 if "zero" in sys.argv else None) if f == "r" else value]


def register(state, body):
    key = f"r{body['key']}"
    if body["type"] != "write" and key not in state:
        return {"type": "error", "code": 20}
    if body["type"] == "read":
        return {"value": state[key]}
    if body["type"] == "cas" and state[key] != body["from"]:
        return {"type": "error", "code": 22}
    state[key] = body.get("to", body.get("value"))
    return {}


def serve(state, body):  # noqa: PLR0911  one for each request
    match body:
        case {"type": "echo", "echo": text}:
            return {"echo": text}
        case {"type": "generate"}:
            state["id"] = state.get("id", 2**70) + 1  # as floats, these would all be equal
            return {"id": state["id"]}
        case {"message": element} | {"element": element}:
            state.setdefault("set", []).append(element)
        case {"delta": delta}:
            state["sum"] = state.get("sum", 0) + delta
        case {"type": "send", "key": key, "msg": message}:
            state.setdefault(f"k{key}", []).append(message)
            return {"offset": len(state[f"k{key}"]) - 1}
        case {"type": "poll", "offsets": offsets}:
            return {
                "msgs": {k: list(enumerate(state.get(f"k{k}", [])))[at : at + 5] for k, at in offsets.items()}
            }
        case {"txn": txn}:
            return {"txn": list(transact(state, txn))}
        case {"key": _}:
            return register(state, body)
        case {"type": "read"}:
            return {
                "messages": state.get("set"),
                "value": state.get("sum", 0) if "sum" in sys.argv else state.get("set"),
            }
    return {"offsets": {}} if "keys" in body else {}


def atomically(body):
    while True:
        before = ask(type="read").get("value", "{}")
        state = json.loads(before)
        reply = serve(state, body)
        swap = {"from": before, "to": json.dumps(state), "create_if_not_exists": True}
        if swap["to"] == before or ask(type="cas", **swap)["type"] == "cas_ok":
            return reply


while True:
    request = waiting.popleft() if waiting else json.loads(input())
    me, body = request["dest"], request["body"]
    reply = serve(local, body) if ALONE else atomically(body)
    send(request["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **reply})
