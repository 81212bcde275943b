"""The roles and workloads of `wire.py`. Nothing of it is ever started."""

from splitbrain import generators as gen
from splitbrain.servers import ServerRole, Servers
from splitbrain.systems import Property
from splitbrain.workloads import Workload


class Orders(Workload):
    name = "orders"
    summary = "one operation"
    functions = ("order",)

    def generator(self, options, random):
        return gen.cycle([{"f": f, "key": f"k{number}"} for number in range(99) for f in self.functions])


class Parcels(Orders):
    name = "parcels"
    functions = ("create", "pay", "ship")


class FewKeys(Orders):
    name = "few-keys"

    def generator(self, options, random):
        return gen.cycle([{"f": "order", "key": key} for key in ("k1", "k2")])


class OnePerKey(Orders):
    name = "one-per-key"

    def generator(self, options, random):
        return gen.cycle([{"f": "order", "key": f"k{number}"} for number in range(9999)])


class Anything(Property):
    name = "anything"
    summary = "all is allowed"
    method = "operations"

    def check(self, run):
        return ()


class Shop(Servers):
    nodes = {"app": ServerRole(port=80), "worker": ServerRole(), "redis": ServerRole(port=6379)}
    workloads = tuple(f"{__file__}:{name}" for name in ("Orders", "Parcels", "FewKeys", "OnePerKey"))
    checked_properties = (f"{__file__}:Anything",)
    order = create = pay = ship = connect = print

    def start(self, node):
        return ["true"]


class Declaring(Shop):
    sweeps = {"order": (["order"], ["order"], ["order"])}
