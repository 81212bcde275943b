import uuid

import httpx
import redis.asyncio
from idempotency_header_middleware import IdempotencyHeaderMiddleware
from idempotency_header_middleware.backends import RedisBackend
from on_redis import OnRedis
from starlette.responses import JSONResponse

from splitbrain import generators as gen
from splitbrain.systems import Broken, Property
from splitbrain.workloads import Workload


async def pay(scope, receive, send):
    await JSONResponse({"receipt": uuid.uuid4().hex})(scope, receive, send)


class Idempotency(OnRedis):
    workloads = ("./idempotency_adapter.py:Paying",)
    checked_properties = ("./idempotency_adapter.py:Replayed",)

    async def connect(self, node, _timeout):
        app = IdempotencyHeaderMiddleware(
            pay, RedisBackend(redis.asyncio.from_url(f"redis://{node.address}"))
        )
        return httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://app")

    async def pay(self, client, key):
        try:
            return (await client.post("/", headers={"Idempotency-Key": key})).json()
        except TypeError as error:  # unlike an error of Redis, this one is the middleware's own
            return {"crash": str(error)}


class Paying(Workload):
    name, summary = "paying", "send a few payments again and again"
    functions = ("pay",)

    def generator(self, options, random):
        return gen.cycle([{"f": "pay", "key": f"order-{number}"} for number in range(100)])


class Replayed(Property):
    name, summary, method = "replayed", "a repeated request gets the first answer, or 409", "operations"

    def check(self, run):
        receipts = {}
        for op in (op for op in run.operations if op.status == "ok"):
            if crash := op.result.get("crash"):
                yield Broken("RAISED", f"The middleware raised: {crash}.", ((op, "gets no answer"),))
            elif (receipt := op.result.get("receipt")) and receipts.setdefault(op.key, receipt) != receipt:
                yield Broken("DUP", f"{op.key} was paid twice.", ((op, "has another receipt"),))
