"""A service that redeems coupons. With FIXED=1 it locks the coupon's row before it looks at it."""

import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg

LOOK = "SELECT used FROM coupons WHERE code = %s"
if os.environ["FIXED"] == "1":
    LOOK += " FOR UPDATE"


def redeem(code):
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as db:
        db.execute("INSERT INTO coupons VALUES (%s, false) ON CONFLICT DO NOTHING", [code])
        with db.transaction():
            (used,) = db.execute(LOOK, [code]).fetchone()
            db.execute("UPDATE coupons SET used = true WHERE code = %s", [code])
    return not used


class Handler(BaseHTTPRequestHandler):
    """Answers POST /redeem/CODE with true or false."""

    def do_POST(self):
        answer = redeem(self.path.removeprefix("/redeem/"))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())


with psycopg.connect(os.environ["DATABASE_URL"]) as setup:
    setup.execute("SELECT pg_advisory_xact_lock(1)")
    setup.execute("CREATE TABLE IF NOT EXISTS coupons (code text PRIMARY KEY, used bool)")
ThreadingHTTPServer((os.environ["ADDRESS"], 8000), Handler).serve_forever()
