"""Base class for the per-data-type hooks that minimise and explain violations.

A model names its subclass of `DataType` in `Model.explained_by`; each has a module in this folder. A subclass
may find a smaller witness than the general reduction, and may have its own wording for contradictions,
results and states. The defaults suit registers and every model that names no subclass.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from ...models.base import BUILT_IN_PREFIX, Call, Possibilities, load
from ...models.variants import Variant

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.histories.history import Operation

    from ...models import Model
    from ..calls import Calls, Kinds
    from ..outcome import Refutation
    from .droppable import Elements
    from .minimize import Reduction
    from .naming import Names
    from .window import Window
    from .witness import Witness


_USUAL = f"{__name__}:DataType"
_ANY = f"{__name__.rpartition('.')[0]}.any_model:AnyModel"


class Explained(NamedTuple):
    """A contradiction in one clause, and step by step."""

    headline: str
    sentences: Sequence[str]


class DataType:
    """Hooks that minimise and describe the contradictions of one data type."""

    by_search: ClassVar[bool] = False
    """Whether to explain by the search, which lists the possible states, instead of the fast algorithm.

    That suits types with few states. There nearly every call writes a value that some other call needs, so
    calls are dropped only by windows, not by values.
    """
    overwrites: ClassVar[bool] = True
    """Whether explanations call a value that is no longer there "overwritten"."""
    state_noun: ClassVar[str] = ""
    """The noun for the state in explanations; empty: "the value" or "the state"."""
    knows_every_state: ClassVar[bool] = False
    """Whether there are so few states that even one which no call observes can be named."""
    unexplained_first: ClassVar[frozenset[str]] = frozenset()
    """The `Refutation.rule`s of this data type in which no order explains the first call of the `core`."""

    by_simulation: ClassVar[bool] = False
    """Whether to drop the calls that `simulation.py` finds superfluous. The verifier has no such rule."""

    def __init__(self, model: Model) -> None:
        self.model = model

    # Choosing the calls of a witness.

    def view(self, calls: Calls, kinds: Kinds) -> Kinds:
        """Return the table of distinct calls to use while a witness is shrunk. By default, that is `kinds`.

        A subclass may describe its calls as register accesses here, so that the rules for registers can drop
        them.
        """
        del calls
        return kinds

    def elements(self, calls: Calls, kinds: Kinds) -> Elements | None:
        """Return the calls grouped by the value that they insert or remove, or None if that doesn't apply.

        This is for containers such as queues, where all calls on one value must be dropped from a witness
        together.
        """
        del calls, kinds
        return None

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness | None:
        """Return a small witness of a refutation, or None to use the general reduction."""
        del reduction, refutation, algorithm
        return None

    def witness_within(self, reduction: Reduction, window: Window) -> Witness | None:
        """Return a small witness within `window`, a part of the history, or None, which is the default.

        The caller uses it if it is smaller than the witness that the general shrinking finds.
        """
        del reduction, window
        return None

    def certificate(self, argument: Any) -> dict[str, Any]:
        """Return the certificate's fields for `argument`, a proof by this data type's own algorithm."""
        raise NotImplementedError

    # Words.

    def explain(self, names: Names, refutation: Refutation, origin: str) -> Explained | None:
        """Return a headline and a step-by-step explanation of a violation, or None for the general wording.

        `origin` is a clause that describes the initial state.
        """
        del names, refutation, origin
        return None

    def headline(self, names: Names, refutation: Refutation, origin: str) -> str | None:
        """Return the one-clause headline from `explain`, or None. A subclass may override just this."""
        explained = self.explain(names, refutation, origin)
        return None if explained is None else explained.headline

    def sentences(self, names: Names, refutation: Refutation, origin: str) -> list[str] | None:
        """Return the step-by-step sentences from `explain`, or None. A subclass may override just this."""
        explained = self.explain(names, refutation, origin)
        return None if explained is None else list(explained.sentences)

    def result(self, operation: Operation, call: Call) -> list[str] | None:
        """Return the words to print after an operation's name in an explanation.

        None selects the default, which is the operation's value and its result.
        """
        del operation, call
        return None

    def state(self, names: Names, state: Any) -> str | None:
        """Return a state in words, or None for its JSON."""
        del names
        return self.model.describe_state(state)

    def unsought_state(self, names: Names, state: Any) -> str | None:
        """Return words for a state that no call in the witness looks for, or None for the default.

        For a register the result is None, since the search doesn't distinguish such states from each other.
        """
        return None if names.flat else self.model.describe_state(state)


def data_type_of(model: Model) -> DataType:
    ours = type(model).__module__.startswith(BUILT_IN_PREFIX) and not isinstance(
        model, (Possibilities, Variant)
    )
    found = load(model.explained_by or (_USUAL if ours else _ANY))(model)
    assert isinstance(found, DataType)
    return found
