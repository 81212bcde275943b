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

from splitbrain.checkers.result import Violation

from ..support.documents import Document


class ShownOperation(Document, frozen=True, kw_only=True):
    """An operation as it appears in a violation's evidence or in a verdict's context. Times are seconds."""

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
    error: object = None
    """What the server or its client library said, if the operation failed or its outcome is unknown."""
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
    """A node's note that a violation's evidence refers to, identified by its `node` and its `line` number.

    Its `time`, in seconds, is given only in the verdict's context.
    """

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
    """The point at which the linearizability checker's search for a valid order could not continue.

    `stuck` is the position of the operation that could not be ordered. `order` has the last positions of the
    longest valid order that was found, and `order_in_all` is that order's whole length. `words` describes the
    model's possible states at that point.
    """

    stuck: int | None = None
    order: tuple[int, ...] | None = None
    order_in_all: int = 0
    words: str = ""


class OrderStep(Document, frozen=True, kw_only=True):
    """An edge in the graph of attempted orders: `operation` leads from the state `source` to `target`.

    `target` is None if the model doesn't allow the operation in that state.
    """

    source: int = field(name="from")
    target: int | None = field(name="to")
    operation: str


class Orders(Document, frozen=True, kw_only=True):
    """The graph of all attempts to put a witness's operations into a valid order.

    Each of the `steps` refers to two of the `states` by their index.
    """

    states: tuple[str, ...] = ()
    steps: tuple[OrderStep, ...] = ()


class Signature(Document, frozen=True, kw_only=True):
    """The part of a violation's signature that reports use. `needs` are the faults required to cause it."""

    needs: tuple[str, ...] | None = None


class Evidence(Document, frozen=True, kw_only=True):
    """The details that a checker attaches to a violation, such as its operations. Times are nanoseconds."""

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
    # Of a broken invariant.
    speaker: str | None = None
    """The node that broke it."""
    deed: str = ""
    """What that node did, such as "sent `vote` to n2"."""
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
    """When any node last served, if the whole system had an outage."""
    # Of a stall: the operations in `waiting` were not served from `began` to `ended`, for at least `bound`.
    # Other outages may have an `ended` too.
    waiting: object = UNSET
    bound: object = UNSET
    began: int = field(default=0, name="from")
    ended: int = field(default=0, name="to")
    signature: Signature = Signature()

    @property
    def missing_between(self) -> tuple[int, int] | None:
        """The positions of an acknowledged append and of a read that lacks it, if it has those."""
        return None if self.missed is None or self.missed_by is None else (self.missed, self.missed_by)

    @property
    def is_of_lag(self) -> bool:
        """Whether a member, the first of `nodes`, stayed behind its peers from `began` on."""
        return bool(self.notes and self.nodes and self.began) and not self.is_of_stall

    @property
    def is_of_stall(self) -> bool:
        """Whether this is a liveness violation in which operations waited for longer than allowed."""
        return self.waiting is not UNSET and self.bound is not UNSET


_NAMES = {known.encode_name for known in fields(Evidence)}


class StoredViolation(Document, frozen=True, kw_only=True, dict=True):
    """A violation. `fields` is its whole evidence, in which a user's property may put anything."""

    kind: str = ""
    summary: str = ""
    title: str = ""
    """The violation's title. Only the violations in the verdict of a search have one."""
    fields: dict[str, object] | None = field(default=None, name="evidence")

    @cached_property
    def evidence(self) -> Evidence:
        """The violation's evidence as a typed object, with only the fields that reports know.

        A field that has a known name but an unexpected type is left out.
        """
        known = {name: value for name, value in (self.fields or {}).items() if name in _NAMES}
        with suppress(ValidationError):
            return convert(known, Evidence)
        return convert({name: value for name, value in known.items() if _fits(name, value)}, Evidence)

    def is_same_loss(self, other: StoredViolation) -> bool:
        """Return whether both violations show an acknowledged append that was missing, at the same time.

        One loss of data breaks the order of transactions in many ways, and each way has another name.
        """
        ours = self.evidence.missing_between
        theirs = other.evidence.missing_between
        if theirs is None and other.evidence.anomaly == "incompatible-order":  # one read has it, and one not
            positions = [operation.position for operation in other.evidence.operations]
            theirs = min(positions), max(positions)
        return ours is not None and theirs is not None and max(ours[0], theirs[0]) < min(ours[1], theirs[1])

    @property
    def found(self) -> Violation:
        """The violation as its check found it."""
        return Violation(self.kind, self.summary, self.fields or {})


def _fits(name: str, value: object) -> bool:
    """Return whether a value has the type that `Evidence` declares for its name."""
    try:
        convert({name: value}, Evidence)
    except ValidationError:
        return False
    return True
