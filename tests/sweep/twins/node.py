"""A node of a twin: node.py PROGRAM ROLE. BUG and DISGUISES come from the environment."""

import json
import os
import sys
import time
import traceback
from http.server import BaseHTTPRequestHandler

from disguises import kit_with

import programs

name, role = sys.argv[1:]
kit = kit_with(os.environ["DISGUISES"].split())
program = getattr(programs, name)(kit, bug=os.environ["BUG"] == "1")


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        _, operation, key = self.path.split("/")
        try:
            status = 200
            body = json.dumps(kit.perform(getattr(program, operation), key)).encode()
        except Exception:  # noqa: BLE001  each driver has errors of its own
            traceback.print_exc()
            status = 500
            body = b"error"
        kit.answer(self.wfile, status, body)


program.set_up()
kit.begin(program)
if role == "app":
    kit.server((os.environ["ADDRESS"], 8000), Handler).serve_forever()
while True:
    try:
        program.work()
    except Exception:  # noqa: BLE001  each driver has errors of its own
        traceback.print_exc()
        time.sleep(0.1)
