"""What became of each finding from night to night, kept in the store's `findings/nights.jsonl`.

A campaign is a long series of test runs, usually one each night. A `Night` is what it saw of one finding.
A campaign appends a line when it has replayed a finding, and another when it ends. The later line replaces
the earlier. `splitbrain findings replay` appends lines that belong to no campaign.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Literal

from msgspec import DecodeError, Struct
from msgspec.json import Decoder
from msgspec.structs import replace

from ...migrations.findings import current_id
from ..appending import append_lines

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from pathlib import Path

NIGHTS = "findings/nights.jsonl"

Change = Literal["new", "still failing", "returned", "gone", "not seen", "not replayed"]
"""What became of a finding in one night. `not seen`: its replay passed, but too few times to call it gone."""
FAILING: tuple[Change, ...] = ("new", "still failing", "returned")


class Night(Struct, frozen=True, kw_only=True):
    """What one campaign, or one replay of the open findings, saw of a finding."""

    version: Literal[1] = 1
    finding: str
    campaign: str = ""
    started: str
    revision: str = ""
    change: Change
    tries: int = 0
    """How many runs were made to replay the finding."""
    reason: str = ""
    """What the replay showed, in a sentence."""
    showed: tuple[str, ...] = ()
    """The findings that the replay showed. It may fail in another way than before."""
    where: str | None = None
    """The failing run of the replay, within the store."""
    runs: int = 0
    """How many of the campaign's own runs showed the finding, out of `of`. Replays are not counted."""
    of: int = 0
    plan: str = ""
    """Identifies the real run that was replayed.

    `shown` of its replays showed the finding, and `passed` of them passed.
    """
    shown: int = 0
    passed: int = 0
    is_postponed: bool = False
    """Whether its replay was left to the next night, for lack of time or of room on the disk."""
    rates: dict[str, tuple[int, int]] = {}
    """For each test of its system, by a digest of the test, how many of how many runs showed the finding."""
    is_doubted: bool = False
    """Whether so many runs showed the known finding that a second bug was suspected behind it."""
    circumstances: tuple[tuple[tuple[str, ...], tuple[str, ...]], ...] = ()
    """For unproved outages, the settings and the faults of their runs."""

    @property
    def is_failing(self) -> bool:
        return self.change in FAILING

    @property
    def words(self) -> str:
        """What became of the finding, in words such as "still failing" or "not seen in 20 tries"."""
        if self.change != "not seen":
            return self.change
        return f"not seen in {self.tries:,} {'try' if self.tries == 1 else 'tries'}"


_LINE = Decoder(Night)


def read_nights(store: Path) -> list[Night]:
    """Return what each campaign or replay saw of each finding of a store, the oldest first."""
    nights: dict[tuple[str, str], Night] = {}
    with suppress(FileNotFoundError, NotADirectoryError), (store / NIGHTS).open("rb") as lines:
        for line in lines:
            with suppress(DecodeError, UnicodeDecodeError):  # a damaged line costs one night of one finding
                night = _LINE.decode(line)
                showed = tuple(dict.fromkeys(map(current_id, night.showed)))
                night = replace(night, finding=current_id(night.finding), showed=showed)
                nights[night.finding, night.campaign or night.started] = night
    return sorted(nights.values(), key=lambda night: night.started)


def record_nights(store: Path, nights: Iterable[Night]) -> None:
    """Append what a campaign or replay saw of some findings to the store's `nights.jsonl`.

    Raises:
        UsageError: the store can't be written.
    """
    append_lines(store / NIGHTS, nights)


def last_gone(nights: Sequence[Night]) -> Night | None:
    """Return the latest of a finding's records that says its bug was gone, or None."""
    return next((night for night in reversed(nights) if night.change == "gone"), None)


def last_gone_of_each(nights: Sequence[Night]) -> dict[str, Night]:
    """Return, by finding ID, the latest record that says the finding's bug was gone.

    Findings without such a record are left out.
    """
    return {night.finding: night for night in nights if night.change == "gone"}


def last_onset(nights: Sequence[Night]) -> Night | None:
    """Return the latest of a finding's records that says it was new or had come back, or None."""
    return next((night for night in reversed(nights) if night.change in ("new", "returned")), None)
