"""What explaining a contradiction needs to know of a data type beyond its model.

A model names its subclass of `DataType` (`Model.explained_by`), one a module in this folder. It may know a
smaller witness than the general search for one finds, and words of its own for contradictions, results and
states. The defaults suit registers and every model that names none.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ...models.base import BUILT_IN_PREFIX, Possibilities, load
from ...models.variants import Variant

if TYPE_CHECKING:
    from splitbrain.histories.history import Operation

    from ...models import Model
    from ...models.base import Call
    from ..calls import Calls, Kinds
    from ..outcome import Refutation
    from .droppable import Elements
    from .minimize import Reduction
    from .naming import Names
    from .window import Window
    from .witness import Witness


_USUAL = f"{__name__}:DataType"
_ANY = f"{__name__.rpartition('.')[0]}.any_model:AnyModel"


class DataType:
    """How contradictions of one data type are made small and put into words."""

    by_search: ClassVar[bool] = False
    """Whether the search explains more than the near-linear algorithm does: what was possible, step by step.

    That suits types of few states. In those everything writes what a few calls need, so that calls are left
    out by windows only, not by values.
    """
    overwrites: ClassVar[bool] = True
    """Whether a value that is no longer there was overwritten, in words."""
    state_noun: ClassVar[str] = ""
    """What a sentence calls the object's state; empty: "the value" or "the state"."""
    knows_every_state: ClassVar[bool] = False
    """Whether a state that no call looks for is known nevertheless, since there are so few."""
    unexplained_first: ClassVar[frozenset[str]] = frozenset()
    """Rules of its algorithm whose first call is the one that no order explains."""

    by_simulation: ClassVar[bool] = False
    """Whether calls are left out that `simulation.py` finds superfluous; the verifier knows no such rule."""

    def __init__(self, model: Model) -> None:
        self.model = model

    # Which calls are enough to show the contradiction.

    def view(self, calls: Calls, kinds: Kinds) -> Kinds:
        """Return the kinds as the search for a witness should see them."""
        del calls
        return kinds

    def elements(self, calls: Calls, kinds: Kinds) -> Elements | None:
        """Return the calls by the element that they are about, if elements must be dropped as a whole."""
        del calls, kinds
        return None

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness | None:
        """Return a small witness of a refutation, or None if the general way finds one."""
        del reduction, refutation, algorithm
        return None

    def witness_within(self, reduction: Reduction, window: Window) -> Witness | None:
        """Return a small witness of what a window shows, to compare with what the general way finds."""
        del reduction, window
        return None

    # Words.

    def headline(self, names: Names, refutation: Refutation, origin: str) -> str | None:
        """Return a contradiction that the type's algorithm names in one clause, or None.

        `origin` is a clause on what was there at first.
        """
        del names, refutation, origin
        return None

    def sentences(self, names: Names, refutation: Refutation, origin: str) -> list[str] | None:
        """Return such a contradiction step by step, or None."""
        del names, refutation, origin
        return None

    def result(self, operation: Operation, call: Call) -> list[str] | None:
        """Return what follows the name of an operation, or None for the usual: its value and its result."""
        del operation, call
        return None

    def state(self, names: Names, state: Any) -> str | None:
        """Return a state in words, or None for its JSON."""
        del names
        return self.model.describe_state(state)

    def unsought_state(self, names: Names, state: Any) -> str | None:
        """Return a state that no call looks for in words, or None.

        Of a register, the search doesn't tell such states apart.
        """
        return None if names.flat else self.model.describe_state(state)


def data_type_of(model: Model) -> DataType:
    """Return what is known of a model's data type."""
    ours = type(model).__module__.startswith(BUILT_IN_PREFIX) and not isinstance(
        model, (Possibilities, Variant)
    )
    found = load(model.explained_by or (_USUAL if ours else _ANY))(model)
    assert isinstance(found, DataType)
    return found
