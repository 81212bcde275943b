"""Class attributes that have two names, because the manual once taught another one.

A user's class may define either name, and so may each of its bases. As with any attribute, the definition in
the most derived class holds. splitbrain therefore reads such an attribute with `attribute_of`, and never
directly. This module is not in `compat`, because the nodes import it.
"""

from __future__ import annotations

from typing import Any

EARLIER_NAMES = {"checked_invariants": "kept_words", "checked_properties": "promises"}


class EarlierName:
    """Lets users' code read an attribute by its earlier name, as in `promises = (*Raft.promises, Mine)`."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __get__(self, instance: object, owner: type) -> Any:
        return attribute_of(owner if instance is None else instance, self._name)


def definition_of(holder: object, name: str) -> tuple[object, str] | None:
    """Find where an attribute of `holder` is defined, under its current `name` or its former one.

    Return the defining object or class and the name that it uses, or None.
    """
    places = holder.__mro__ if isinstance(holder, type) else (holder, *type(holder).__mro__)
    for place in places:
        own = getattr(place, "__dict__", {})
        # The earlier name comes first, since a test may have assigned it to one of our own classes.
        for spelling in (EARLIER_NAMES[name], name):
            if spelling in own and not isinstance(own[spelling], EarlierName):
                return place, spelling
    return None


def attribute_of(holder: object, name: str) -> Any:
    """Return an attribute of `holder` that may be defined under its current `name` or its former one.

    Returns () if neither is defined.
    """
    found = definition_of(holder, name)
    return () if found is None else getattr(holder, found[1])
