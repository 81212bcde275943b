"""The exactly-once workload: identical requests, each identified by a unique key."""

from collections.abc import Mapping
from random import Random
from typing import Any

from ..generators import Generator
from .base import Workload
from .grouped import Grouped


class Requests(Workload):
    """Requests that change something. What matters is that each is carried out, once, and by whom."""

    name = "requests"
    summary = "requests that must take effect exactly once"
    functions = ("request",)
    most_operations = 1000
    cannot_show = "bugs that depend on what a request says, since all are alike"

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        return Grouped(lambda _random, _number: ("request", None), 1, 1, random.getrandbits(64))
