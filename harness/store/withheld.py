"""`withheld.json`, in which a run says which files and secrets it lacks, so that a replay asks for them."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Literal, Self

from msgspec import Struct, field

from ..errors import UsageError
from ..support.private_files import with_reasons
from ..support.typed_json import from_json, load_json, to_json
from ..support.user_secrets import PLACEHOLDER
from .directory import RunDirectory

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ..support.user_secrets import Secrets

WITHHELD = "withheld.json"


class Withheld(Struct, kw_only=True):
    """What was taken out of a run or a store. Paths are relative to its folder."""

    version: Literal[1] = 1
    left_out: dict[str, str] = field(default_factory=dict)
    """The reason for each file."""
    masked: set[str] = field(default_factory=set)
    """The names of the secrets."""
    values: set[str] = field(default_factory=set)
    """Those of the names whose values were only not known to be harmless."""
    left: set[str] = field(default_factory=set)
    """Those of the names whose values still stand somewhere."""
    masked_code: set[str] = field(default_factory=set)
    """The user's files that have a placeholder in place of a secret."""

    @classmethod
    def of(cls, run: Path) -> Withheld:
        with suppress(UsageError):
            return from_json(cls, load_json(run / WITHHELD, "The file"), WITHHELD)
        return cls()

    def add(self, secrets: Secrets) -> Self:
        """Add what has been masked of some secrets."""
        self.masked |= secrets.masked
        self.values |= secrets.masked & secrets.releasable
        self.left |= secrets.left & self.masked
        return self

    def save(self, run: Path) -> None:
        """Write it into a run, unless nothing was withheld."""
        if self.left_out or self.masked:
            lists = {
                name: sorted(getattr(self, name)) for name in ("masked", "values", "left", "masked_code")
            }
            RunDirectory(run).write(WITHHELD, to_json(self) | lists)

    def sentences(self) -> Iterator[str]:
        if self.left_out:
            yield f"Left out: {with_reasons(self.left_out)}."
        if gone := sorted(self.masked - self.values - self.left):
            yield f"Masked: the secret{'s' * (len(gone) > 1)} {', '.join(gone)}."
        if values := sorted(self.values):
            yield (
                f"Withheld, because it may be a secret: the value of {', '.join(values)}. An option such as "
                f"`--share {values[0]}` lets splitbrain pass on a value."
            )
        if self.left:
            yield (
                f"The value of {', '.join(sorted(self.left))} is a plain word or number, so it was not taken "
                "out in all places."
            )


def require_withheld(run: Path) -> None:
    """Raise `UsageError` if a run's copy of the code lacks something that the user has yet to supply."""
    withheld = Withheld.of(run)
    files = [name for name in withheld.left_out if name.startswith("code/") and not (run / name).exists()]
    steps = [f"supply {', '.join(files)}"] * bool(files)
    for name in sorted(withheld.masked_code):
        with suppress(OSError, ValueError):
            if found := PLACEHOLDER.search((run / name).read_text(encoding="utf-8")):
                steps.append(f"fill in {found[0]} in {name}")
    if steps:
        raise UsageError(
            f"{run} was stored without its private parts; in that folder, {' and '.join(steps)}."
        )
