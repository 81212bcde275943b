"""A stored violation, and those fields of its evidence that the reports draw.

Each checker fills only some fields of `Evidence`, so all have defaults. The witness is the few operations
that contradict each other. An operation is named by its position, the index of its invocation in the history.
A note is an event that a node reports about itself.

A checker knows only the history. The verdict's context adds the node, the time and the line of each operation
that the evidence names, and `ShownOperation.over` merges the two.
"""

from __future__ import annotations

from contextlib import suppress
from functools import cached_property

from msgspec import UNSET, ValidationError, convert, field
from msgspec.structs import fields, replace

from . import Document


class ShownOperation(Document, frozen=True, kw_only=True):
    """An operation, as a checker cites it or as a verdict's context places it. Times are seconds."""

    position: int = 0
    process: object = None
    f: object = None
    key: object = None
    value: object = None
    result: object = None
    status: str | None = None
    complete: int | None = None
    """The position of its completion."""
    applied: bool = True
    returned: object = UNSET
    """The result of an operation that did complete, although the proof treats it as optional."""
    found: int | None = None
    """The size of a set of which `result` has only some elements."""
    says: str | None = None
    """Why the checker cites it."""
    node: str | None = None
    time: float | None = None
    end_time: float | None = None
    line: int | None = None
    client: str | None = None
    quoted: tuple[str, ...] = ()
    """Its lines as the history's file has them."""

    def over(self, placed: ShownOperation) -> ShownOperation:
        """Return this operation, with each field that still has its default taken from `placed`."""
        blank = ShownOperation()
        lacking = (name for name in self.__struct_fields__ if getattr(self, name) is getattr(blank, name))
        return replace(self, **{name: getattr(placed, name) for name in lacking})


class CitedNote(Document, frozen=True, kw_only=True):
    """A note of a node, by its `line` in that node's notes. The context has its `time`, in seconds."""

    node: str | None = None
    line: int | None = None
    kind: str | None = None
    fields: dict[str, object] = {}
    says: str | None = None
    time: float | None = None


class OrderEdge(Document, frozen=True, kw_only=True):
    """The operation at position `source` must come before the one at `target`."""

    source: int = field(name="from")
    target: int = field(name="to")
    why: str
    text: str


class Cut(Document, frozen=True, kw_only=True):
    """The operation at which the search for a valid order got `stuck`.

    `order` has the last positions of the longest order that was found, and `order_in_all` is its whole
    length. `words` describes the states that were possible then.
    """

    stuck: int | None = None
    order: tuple[int, ...] | None = None
    order_in_all: int = 0
    words: str = ""


class OrderStep(Document, frozen=True, kw_only=True):
    """A step between two configurations. It has no `target` if the model refuses it."""

    source: int = field(name="from")
    target: int | None = field(name="to")
    operation: str


class Orders(Document, frozen=True, kw_only=True):
    """The graph of all attempts to order a witness. Each step names two of the `states` by their index."""

    states: tuple[str, ...] = ()
    steps: tuple[OrderStep, ...] = ()


class Signature(Document, frozen=True, kw_only=True):
    """What `judging/signatures.py` adds: the faults without which a violation does not show."""

    needs: tuple[str, ...] | None = None


class Evidence(Document, frozen=True, kw_only=True):
    """What a checker hands over with a violation. Times are nanoseconds."""

    key: object = None
    explanation: tuple[object, ...] = ()
    operations: tuple[ShownOperation, ...] = ()
    """The witness."""
    cited_operations: tuple[ShownOperation, ...] = ()
    """Further operations that the explanation names."""
    notes: tuple[CitedNote, ...] | None = None
    edges: tuple[OrderEdge, ...] = ()
    circle: tuple[OrderEdge, ...] = ()
    """The edges that form a cycle, and so contradict each other."""
    stuck: int | None = None
    """The position of the operation that no order explains."""
    cut: Cut | None = None
    furthest: Cut | None = None
    orders: Orders = Orders()
    overwritten_by: int | None = None
    title: str = ""
    """What went wrong, in the words of its workload."""
    # Of a set.
    elements: tuple[object, ...] | None = None
    lost: tuple[object, ...] | None = None
    # Of transactions.
    anomaly: str | None = None
    cited: tuple[int, ...] = ()
    """The positions of those `operations` that are no part of the anomaly, but that its sentences name."""
    missed_by: int | None = None
    """The position of a read that lacks an append which had been acknowledged."""
    missed: int | None = None
    """The position of that append."""
    holds: object = UNSET
    """The strongest level that holds; None if none does."""
    times: int | None = None
    """How often the anomaly occurred, if the checker has counted that."""
    # Of a crash or an outage.
    node: str | None = None
    nodes: tuple[str, ...] = ()
    """The nodes that did not serve."""
    during: tuple[str, ...] = ()
    """The faults during which they had to serve. Without any, they had to serve only after the faults."""
    time: int | None = None
    cause: str = ""
    errors: object = None
    refused: tuple[str, ...] | None = None
    """The functions that were not served; none are listed if that holds for all."""
    last_success: int = 0
    """Of an outage of the whole system: when any node last served."""
    # Of a stall: the operations in `waiting` were not served from `began` to `ended`, for at least `bound`.
    # Other outages may have an `ended` too.
    waiting: object = UNSET
    bound: object = UNSET
    began: int = field(default=0, name="from")
    ended: int = field(default=0, name="to")
    signature: Signature = Signature()

    @property
    def is_of_stall(self) -> bool:
        """Whether operations waited for longer than a bound."""
        return self.waiting is not UNSET and self.bound is not UNSET


_NAMES = {known.encode_name for known in fields(Evidence)}


class StoredViolation(Document, frozen=True, kw_only=True, dict=True):
    """A violation. `fields` is its whole evidence, in which a user's property may put anything."""

    kind: str = ""
    summary: str = ""
    title: str = ""
    """Only the violations of a search have one."""
    fields: dict[str, object] | None = field(default=None, name="evidence")

    @cached_property
    def evidence(self) -> Evidence:
        """The fields that the reports know. One that has such a name but another shape is left out."""
        known = {name: value for name, value in (self.fields or {}).items() if name in _NAMES}
        with suppress(ValidationError):
            return convert(known, Evidence)
        return convert({name: value for name, value in known.items() if _fits(name, value)}, Evidence)

    def to_json(self) -> dict[str, object]:
        """Return it as `verdict.json` has it, which is how findings take it."""
        return {"kind": self.kind, "summary": self.summary, "evidence": self.fields or {}}


def _fits(name: str, value: object) -> bool:
    """Return whether a value has the type that `Evidence` declares for its name."""
    try:
        convert({name: value}, Evidence)
    except ValidationError:
        return False
    return True
