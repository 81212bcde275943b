"""What is left of the guided search, which hardly beat plain seeds (`search/__init__.py`).

Its flag and its key in a campaign file get plain seeds. Its replay files are ordinary cases. Its corpora,
`STORE/campaigns/corpus/*.json`, hold cases that a later campaign would have continued. They are left as
they are.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import Struct

from ..spec.run_spec import RunSpec
from ..support.typed_json import from_json, load_json
from .forwarding import deprecated
from .versions import version_of

if TYPE_CHECKING:
    from pathlib import Path


class _Entry(Struct):
    point: tuple[RunSpec, int]
    """A case, and the time at which it reached a rare state."""


class _Contents(Struct):
    entries: list[_Entry] = []


class _Corpus(Struct):
    corpus: _Contents


def cases_of_corpus(path: Path) -> list[RunSpec]:
    """Return the cases of a stored corpus. Raises UsageError if it is damaged, or of a newer version."""
    document = load_json(path, "The corpus")
    version_of(document, 1, path)
    return [entry.point[0] for entry in from_json(_Corpus, document, str(path)).corpus.entries]


def warn_if_guided(*, guided: bool) -> None:
    """Tell a caller who asks for the guided search what it gets."""
    if guided:
        deprecated("The guided search", "plain seeds, which find about as many bugs", stacklevel=4)


def remark_on_guided_campaign(campaigns: Path) -> str:
    """Return what to tell of a campaign file with `guided = true`, given the store's folder of campaigns."""
    remark = "`guided = true` has no effect any more, since plain seeds find about as many bugs."
    folder = campaigns / "corpus"
    if cases := sum(len(cases_of_corpus(path)) for path in folder.glob("*.json")):
        return (
            f"{remark} The {cases:,} cases in {folder}, which a guided search saved, are no longer used. "
            "You may delete that folder."
        )
    return remark
