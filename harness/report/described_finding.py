"""A finding as `findings --json` prints it, and as a campaign's summary stores it."""

from __future__ import annotations

from ..store.findings.nights import Night
from ..support.documents import Document


class SeenAt(Document, frozen=True, kw_only=True):
    """When a finding was seen, and in which revision of its system."""

    at: str
    revision: str = ""


class DescribedFinding(Document, frozen=True, kw_only=True):
    """The fields of a `Finding` that are printed. One that an earlier release did not write has a default."""

    id: str
    system: str = ""
    kind: str
    shape: str = ""
    sentence: str
    state: str
    runs: int = 0
    of: int = 0
    repeated: object = None
    command: str
    """The command that repeats it."""
    title: str = ""
    remark: object = None
    """Its table in `findings.toml`."""
    per_1000: float = 0.0
    first: SeenAt
    last: SeenAt | None = None
    bugs: tuple[str, ...] = ()
    settings: tuple[dict[str, object], ...] = ()
    """In how many runs it showed with each configuration."""
    also: tuple[str, ...] = ()
    """The IDs of the findings that were merged into it."""
    replay: str = ""
    simulated: bool = False
    nights: tuple[Night, ...] = ()
