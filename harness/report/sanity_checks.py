"""What the sanity checks of a verdict have observed, for `--verbose` and the table on a run's page."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ..sanity_checks import failure_in_words, fields_in_words
from ..store.stored_verdict import StoredSanityCheck
from ..support.documents import Json, typed
from ..verdict import BY_CHANCE
from .text import printable

if TYPE_CHECKING:
    from collections.abc import Sequence


def observed_text(sanity_check: StoredSanityCheck | Json) -> str:
    """Say why a sanity check failed, with the IDs of the faults, or what a passed one counted."""
    sanity_check = typed(StoredSanityCheck, sanity_check)
    observed = sanity_check.observed
    if not sanity_check.held:
        return printable(failure_in_words(sanity_check.gate, observed, naming=str))
    if isinstance(observed, dict) and BY_CHANCE in observed:
        gaps = [f"{listed(kinds)} ({span})" for span, kinds in observed[BY_CHANCE].items()]
        observed = {**observed, BY_CHANCE: gaps}
    return printable(fields_in_words(observed))


def availability_limit(gates: Sequence[StoredSanityCheck]) -> str:
    """Say during how many faults the system was allowed to be unavailable, if during any."""
    seen = next((each.observed for each in gates if each.gate == "served-during-faults"), None)
    if not isinstance(seen, dict) or not seen.keys() >= {"claimed", "of"} or seen["claimed"] == seen["of"]:
        return ""
    during = f"{seen['of'] - seen['claimed']} of the {seen['of']} faults" if seen["claimed"] else "the faults"
    return f"Availability was not checked during {during}: the system does not claim to be available then."
