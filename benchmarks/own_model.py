"""A store of texts as a user would write it: `step` and `observers`, and no other shortcut."""

from typing import Any

from splitbrain.checkers.models import ILLEGAL, Call, Model


class Texts(Model):
    """The text of one key."""

    name = "texts"
    functions = ("get", "put", "append")
    initial = ""
    observers = frozenset({"get"})

    def step(self, state: str, call: Call) -> Any:
        if call.f == "get":
            return state if call.result == state else ILLEGAL
        return call.value if call.f == "put" else state + call.value
