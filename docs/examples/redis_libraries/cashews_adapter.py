from cashews import Cache
from on_redis import OnRedis

from splitbrain import generators as gen
from splitbrain.systems import Broken, Property
from splitbrain.workloads import Workload


class Cashews(OnRedis):
    workloads = ("./cashews_adapter.py:Tagging",)
    checked_properties = ("./cashews_adapter.py:Invalidated",)
    sweeps = {"invalidate": (["invalidate", "fill"], ["invalidate", "look"], ["fill"])}

    async def connect(self, node, _timeout):
        cache = Cache()
        cache.setup(f"redis://{node.address}", suppress=False)  # by default it hides every error
        return cache

    async def fill(self, cache, key):
        await cache.set(f"page:{key}", "text", expire=3600, tags=[key])

    async def invalidate(self, cache, key):
        await cache.delete_tags(key)

    async def look(self, cache, key):
        return await cache.get(f"page:{key}")


class Tagging(Workload):
    name, summary = "tagging", "cache entries with a tag, and delete them by it"
    functions = ("fill", "invalidate", "look")

    def generator(self, options, random):
        return gen.cycle([{"f": f, "key": "item-1"} for f in self.functions])


class Invalidated(Property):
    name, summary, method = "invalidated", "an entry is gone once its tag was deleted", "operations"

    def check(self, run):
        for look in (op for op in run.operations if op.f == "look" and op.status == "ok" and op.result):
            earlier = [op for op in run.operations if op.key == look.key and op.time < look.end_time]
            fills = [op for op in earlier if op.f == "fill"]
            for deletion in (op for op in earlier if op.f == "invalidate" and precedes(op, look)):
                if all(precedes(fill, deletion) for fill in fills):
                    cited = ((deletion, "deletes the tag"), (look, "still finds the entry"))
                    yield Broken("STALE", f"{look.key} outlived the deletion of its tag.", cited)


def precedes(one, other):
    return one.status == "ok" and one.end_time < other.time
