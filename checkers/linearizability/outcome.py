"""The outcome of an algorithm for one key: a linearization, a refutation, or undecided.

A *call* is an operation, named by its index among those of the key. It has *crashed* if it never returned.
The *walk* is the general search, which goes from one return to the next and keeps the states that the object
can be in (`search/configuration_graph.py`). If none is left at some return, that point is the *cut*.

`Outcome` is what one algorithm returns. `Decided` adds the algorithm's name and the earlier attempts, and
`KeyOutcome` the key's calls. `Passed`, `Known`, `Cut` and `Within` are details of a `Refutation`, from which
the violation is explained. A position is the number of an invocation or a return in the history.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .calls import Calls
    from .fast.transactions_by_key import View


class Linearization(NamedTuple):
    """A legal order of one key's calls, which proves that the key is linearizable.

    `order` has the indices of all completed calls, and of those calls that never returned but took effect.
    """

    order: Sequence[int]


class Passed(NamedTuple):
    """What the search for a linearization knew just after `call` had returned, kept to explain a violation.

    `states` are the object's possible states at that point. `needed` are the calls that never returned, but
    must have taken effect by then.
    """

    call: int
    states: Sequence[Any]
    needed: Sequence[int]


class Known(NamedTuple):
    """A point in the history at which the object's state is certain.

    A call has just returned, no other was running, and the search found only one possible state.
    """

    call: int
    state: Any


class Cut(NamedTuple):
    """The point at which the search for a linearization failed: no order lets the call `stuck` return.

    `states` are the possible states just before that return, and `open` the calls that were running then.
    `passed` describes each earlier return, if the history is small enough to explain step by step. `order` is
    one legal order of the calls up to this point. `known` is the last moment at which only one state was
    possible, if the search tracked that.
    """

    stuck: int
    states: Sequence[Any]
    open: Sequence[int]
    passed: Sequence[Passed] = ()
    order: Sequence[int] = ()
    known: Known | None = None


class Within(NamedTuple):
    """A part of a key's history that is not linearizable by itself.

    It begins after the call `start`, which leaves the object in `state`, and ends at the position `end`.
    """

    start: int
    state: Any
    end: int


class Refutation(NamedTuple):
    """Proof that a key has no linearization. `core` has the indices of the calls that conflict.

    `rule` names the contradiction. The register algorithms find "never-written", "read-from-the-future",
    "two-cas", "overwritten", "zones", "cas-chain" and "cas-cycle". The general searches find the four below.
    All of these but "counted" have a `cut`, the point at which the search failed, and `core` is everything up
    to it.

    - "configurations": the search tried all orders, and none explains the next return.
    - "supply": no order exists even if calls that never returned may take effect any number of times.
    - "prices": every order needs such calls more often than they were made, as the weights in `prices` prove
      (`linearizability/search/lagrangian/pricing.py`). The cheapest order costs `cost`.
    - "counted": the same, found without prices and without a cut.

    If `elements` is given, the core is contradictory even when restricted to these elements of a set.
    `within` is the part of the history in which the violation was found, if it was found in a part.
    `is_earliest` means that the algorithm refutes no shorter prefix of the key. `argument` is a proof that is
    specific to a data type, which its `DataType` explains and turns into a certificate.
    """

    rule: str
    core: Sequence[int]
    cut: Cut | None = None
    prices: Mapping[int, int] | None = None
    cost: int = 0
    elements: Sequence[Any] | None = None
    within: Within | None = None
    is_earliest: bool = False
    argument: Any = None


class Undecided(NamedTuple):
    """The algorithm doesn't apply, or it gave up, for the given `reason`.

    `ended` means that the overall time or memory budget is spent, so no other algorithm can run.
    """

    reason: str
    ended: bool = False


Outcome: TypeAlias = Linearization | Refutation | Undecided


class Tried(NamedTuple):
    """An algorithm and its inconclusive outcome."""

    algorithm: str
    outcome: Outcome


class Decided(NamedTuple):
    """The outcome for a key, the algorithm that produced it, and the earlier attempts."""

    outcome: Outcome
    algorithm: str
    tried: Sequence[Tried] = ()


class KeyOutcome(NamedTuple):
    """The outcome for one key.

    `algorithm` produced it (empty if the key was not examined). The algorithms in `tried` were inconclusive.
    """

    calls: Calls
    outcome: Outcome
    algorithm: str
    tried: Sequence[Tried] = ()
    view: View | None = None
    """The projection of the calls onto one key, if that refuted a history of multi-key transactions."""
    is_put_off: bool = False
    """Whether the key's share of time ran out, so that it gets a longer one after the other keys."""
    passed: int = 0
    """How many of the key's returns an order is known to explain, if the key is undecided."""
