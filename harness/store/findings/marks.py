"""Reads and writes `findings.toml`, in which the user declares findings known, fixed, merged or split.

The entry of one finding is its mark, and is read into a `Remark`. `splitbrain findings` writes the file,
which is in the store, and so may you:

    version = 1

    [raft-lc-3f9a2c]
    known-until = 2027-01-31        # expected until then, that day included
    known-at = 2026-12-20T08:00:00Z # if the finding is gone after that, it is no longer known
    why = "ticket 12"
    needs = [["kill"], ["partition", "pause"]]   # only in runs with a kill, and a partition or a pause
    consequences = ["raft-lin-6c137d"]           # further violations that it covers in those runs
    settings = [[], ["reads=stale"]]             # only with the defaults, or with this setting; or "any"
    controls = [...]                             # which seeds showed it (`search/marked_seeds.py`)

    [raft-es-1e1e68]
    fixed-by = "4fe1c22"            # a run that shows it since brings it back
    fixed-at = 2026-12-24T09:05:00Z

    [raft-lin-6c137d]
    same-as = "raft-lc-3f9a2c"      # one cause, two shapes

    [raft-lc-3f9a2c-2]              # two causes, one shape
    runs = ["raft/2026-12-24T02-03-04-7"]

The store of a CI job lives in a cache that nobody can edit. So the file `splitbrain-findings.toml`, in the
current folder or above it in its checkout, may have marks too. Whether a finding is known or fixed is taken
from there first.

Everything else about a finding is derived from its runs.
"""

from __future__ import annotations

import datetime as dt
import os
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from msgspec import Struct, to_builtins
from msgspec.structs import asdict, replace

from ...errors import UsageError, writing
from ...migrations.findings import current_id
from ...migrations.versions import version_of
from ...support.checkouts import checkout_of
from ...support.files import replace_file
from ...support.pasted_toml import without_paste_marks
from ...support.typed_json import from_json, load_text, parse_toml
from .configuration import Configuration
from .scope import Settings

if TYPE_CHECKING:
    from collections.abc import Iterator

VERSION = 1
REMARKS = "findings.toml"
IN_REPOSITORY = "splitbrain-findings.toml"


class SeedResults(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """What the first simulated seeds gave with a known bug and some `settings`, one character for each."""

    settings: Configuration
    at: dt.datetime
    outcomes: str
    splitbrain: str = ""
    """The release that simulated them, if that was recorded. Another gives a seed another history."""


class Remark(
    Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True, rename="kebab"
):
    """What the user has declared about one finding: its entry in `findings.toml`.

    The module's docstring shows the fields.
    """

    known_until: dt.date | None = None
    known_at: dt.datetime | None = None
    why: str = ""
    fixed_by: str = ""
    fixed_at: dt.datetime | None = None
    same_as: str = ""
    """The ID of the finding into which the user has merged this one."""
    runs: tuple[str, ...] = ()
    """The runs that the user has assigned to this finding, whatever they look like, as paths in the store."""
    symptoms: tuple[str, ...] = ()
    needs: tuple[tuple[str, ...], ...] | None = None
    """The faults that a run must have for this known finding to cover its failure: one of each tuple.

    It is None if that has not been found out yet. `symptoms` narrows the finding further (`scope.py`).
    """
    consequences: tuple[str, ...] | None = None
    settings: Settings = None
    controls: tuple[SeedResults, ...] = ()

    @property
    def marked_at(self) -> dt.datetime:
        """When the finding was declared known, or the earliest time if that was not recorded."""
        at = self.known_at or dt.datetime.min  # noqa: DTZ901  it gets its zone below
        return at.replace(tzinfo=at.tzinfo or dt.UTC)

    @property
    def says_more_than_scope(self) -> bool:
        """Whether this entry has any field set besides those that describe the bug, such as `needs`.

        An entry with only those fields doesn't say that the finding is known, fixed or merged. It only limits
        which failures are covered by a finding that is declared known elsewhere, such as in a campaign file.
        """
        rest = replace(self, symptoms=(), needs=None, consequences=None, settings=None, controls=())
        return rest != Remark()


def repository_file() -> Path:
    """Return the path of the `splitbrain-findings.toml` that applies to the current folder.

    It is looked for from the current folder up to the root of the checkout. If there is none, the result is
    the path that it would have in the root.
    """
    here = Path.cwd()
    top = checkout_of(here) or here
    files = (folder / IN_REPOSITORY for folder in (here, *here.parents) if folder.is_relative_to(top))
    return next(filter(Path.is_file, files), top / IN_REPOSITORY)


def read_remarks(store: Path) -> dict[str, Remark]:
    """Return the user's entries about findings, by ID, from a store and from the current checkout.

    Raises:
        UsageError: the file can't be read, or says what can't be understood; the sentence tells where.
    """
    remarks = _read(store / REMARKS)
    # The checkout's file wins in each part that it has. Runs are paths in the store, so they come from there.
    for name, shared in _read(repository_file()).items():
        own = remarks.get(name, shared)
        state = shared if shared.known_until or shared.fixed_by else own
        scope = own if shared.needs is None else shared
        remarks[name] = replace(
            state,
            same_as=shared.same_as or own.same_as,
            runs=own.runs,
            symptoms=scope.symptoms,
            needs=scope.needs,
            consequences=own.consequences if shared.consequences is None else shared.consequences,
            settings=scope.settings if shared.settings is None else shared.settings,
            controls=shared.controls if own is shared else (*shared.controls, *own.controls),
        )
    return _by_current_id(remarks)


def is_marked_in_repository(finding: str) -> bool:
    """Return whether the checkout's `splitbrain-findings.toml` marks a finding as known or fixed.

    A mark in that file takes precedence over the store's.
    """
    shared = _read(repository_file()).get(finding, Remark())
    return bool(shared.known_until or shared.fixed_by)


def _read(path: Path) -> dict[str, Remark]:
    if not os.path.exists(path):  # noqa: PTH110  it never raises
        return {}
    document = parse_toml(load_text(path, "The file of marks"), path)
    version_of(document, VERSION, path)
    document.pop("version", None)
    remarks = {name: from_json(Remark, value, f"{path}, {name}") for name, value in document.items()}
    for name, remark in remarks.items():
        if () in (remark.needs or ()):
            raise UsageError(f"{path}, {name}: `needs` has an empty list in it; name a fault there.")
        if remark.settings == ():
            raise UsageError(f"{path}, {name}: `settings` is empty; write [[]] for the default settings.")
        if remark.same_as and remarks.get(remark.same_as, Remark()).same_as:
            raise UsageError(
                f"{path}, {name}: `same-as` is {remark.same_as}, which is itself the same as another; "
                "name that one."
            )
    return _by_current_id(remarks)


def _by_current_id(remarks: dict[str, Remark]) -> dict[str, Remark]:
    """Return the user's entries about findings, keyed by today's IDs instead of those of earlier releases.

    If several old IDs are one finding today, their entries are combined. The entry of today's ID has
    precedence. Next comes one that says "known", since a finding is not fixed while a part of it is open.
    """
    combined: dict[str, Remark] = {}
    for name in sorted(remarks, key=lambda name: (current_id(name) != name, not remarks[name].known_until)):
        finding = current_id(name)
        remark = remarks[name]
        first = combined.get(finding, remark)
        same_as = current_id(first.same_as)
        runs = tuple(dict.fromkeys((*first.runs, *remark.runs)))
        if first is not remark and first.known_until and remark.known_until:
            first = _covering_both(first, remark)
        combined[finding] = replace(first, same_as="" if same_as == finding else same_as, runs=runs)
    # Merges of old IDs may now form a chain or a cycle. Point each at the end of its chain.
    for finding, remark in combined.items():
        chain = [finding]
        while (target := combined.get(chain[-1], Remark()).same_as) and target not in chain:
            chain.append(target)
        # A `target` is left only if the chain runs into a cycle, whose smallest ID then stands for all.
        end = min(chain[chain.index(target) :]) if target else chain[-1]
        combined[finding] = replace(remark, same_as="" if end == finding else end)
    return combined


def _covering_both(one: Remark, other: Remark) -> Remark:
    """Merge the entries of two known findings into one that covers every failure which either covers.

    The result expires on the later of the two dates. If the entry with the earlier date has already expired,
    it is ignored. For example, the `needs` [["kill"]] and [["pause"]] become [["kill", "pause"]], which
    either fault satisfies.
    """
    one, other = sorted((one, other), key=lambda mark: mark.known_until or dt.date.min, reverse=True)
    if other.known_until and other.known_until < dt.datetime.now(dt.UTC).date():
        return one
    if one.consequences is not None and other.consequences is not None:
        one = replace(one, consequences=tuple(sorted({*one.consequences, *other.consequences})))
    if isinstance(one.settings, tuple) and isinstance(other.settings, tuple):
        one = replace(one, settings=tuple(sorted({*one.settings, *other.settings})))
    else:
        one = replace(one, settings=None)
    if one.needs is None or other.needs is None:
        return replace(one, symptoms=(), needs=None)
    either = {tuple(sorted({*mine, *theirs})) for mine in one.needs for theirs in other.needs}
    symptoms = tuple(sorted({*one.symptoms, *other.symptoms})) if one.symptoms and other.symptoms else ()
    return replace(one, symptoms=symptoms, needs=tuple(sorted(either)))


def change_remark(store: Path, finding: str, **said: Any) -> None:
    """Set fields of a finding's entry; None removes one. The rest of the file stays as it is.

    Raises:
        UsageError: the file can't be read or written.
    """
    change_remark_in(store / REMARKS, finding, **said)


def change_remark_in(path: Path, finding: str, **said: Any) -> None:
    """Set fields of a finding's entry in a file, as `change_remark` does."""
    import tomlkit
    from tomlkit.items import Table

    path = path.resolve()  # the user may have linked one file into several stores
    with _locked(path):
        marked = _read(path).get(finding, Remark())
        text = without_paste_marks(load_text(path, "The file of marks")) or f"version = {VERSION}\n"
        document = tomlkit.parse(text)
        # Entries under the finding's old IDs are replaced by one under today's.
        for old in [marked_id for marked_id in document if current_id(marked_id) == finding != marked_id]:
            del document[old]
            said = asdict(marked) | said
        entry = document.get(finding)
        if not isinstance(entry, Table) or entry.is_super_table():
            # Dotted keys and inline tables can't take every change, so such an entry is written anew.
            fields = entry.unwrap() if entry is not None else {}
            if entry is not None:
                del document[finding]
                document = tomlkit.parse(tomlkit.dumps(document))
            document[finding] = entry = tomlkit.table()
            entry.update(fields)
        for name, value in said.items():
            key = name.replace("_", "-")
            entry.pop(key, None)
            # For these two, an empty list means "none", and a missing key "not yet found out".
            if value or (name in ("needs", "consequences") and value is not None):
                entry[key] = to_builtins(value, builtin_types=(dt.date, dt.datetime))
        if not entry:
            del document[finding]
        replace_file(path, tomlkit.dumps(document))


@contextmanager
def _locked(path: Path) -> Iterator[None]:
    """Keep other commands from changing a file during the block. A missing file is made empty."""
    while True:
        with writing(path):
            file = path.open("ab")
        with file:
            with suppress(ImportError, OSError):  # Windows and some file systems have no such locks
                import fcntl

                fcntl.flock(file, fcntl.LOCK_EX)
            # Whoever held the lock before may have replaced the file, whose lock is then of no use.
            if os.path.samestat(os.fstat(file.fileno()), path.stat()):
                if os.name == "nt":
                    file.close()  # Windows can't replace an open file
                yield
                return
