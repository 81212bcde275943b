"""The facts that Raft nodes state in their notes, indexed for the invariant checks.

A note is an event that a node reports about itself; `vocabulary.py` turns notes into these facts. A
digest is a hash of a log up to some index, so two different digests at one index mean two different
prefixes.

Log matching and state-machine safety each require a digest to be unique for its subject:

    log matching           subject (index, term)   the prefix that ends in that entry    `Facts.entries`
    state-machine safety   subject index           the prefix that was applied up to it  `Facts.states`

`Prefixes` keeps the first statement about each subject, and the lowest subject about which a later
statement differs.

A log may have millions of indices. So facts about single indices are kept in `Pages`, and name their note
only by its `Place`. `Pages.at(index)` returns the dictionary for a range of indices, and compresses those of
other ranges.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Generic, NamedTuple, TypeAlias, TypeVar

from .pages import Pages

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.systems.properties import NodeNote

Digest: TypeAlias = "str | int"
Place: TypeAlias = "tuple[str, int]"
"""A node, and the position of a note among its notes."""
Statement: TypeAlias = "tuple[Digest, Place]"
"""A digest, and the note that states it."""

Subject = TypeVar("Subject", int, tuple[int, int])


class Leadership(NamedTuple):
    """A node says that it leads `term`, in the incarnation that began with the note `startup`."""

    term: int
    startup: NodeNote | None
    note: NodeNote


class Election(NamedTuple):
    """A node became leader of `term` with a log that ends at `last` with `digest`."""

    term: int
    last: int
    digest: Digest | None
    note: NodeNote


class LogSpan(NamedTuple):
    """A log held `entries` (pairs of a term and a digest) from `first` on, and nothing after them.

    `before` is the digest at `first - 1`, if the note states it. `then` is the node's next note, if the fact
    depends on both: a truncation counts only if no new entries and no restart follow at once. `is_new_disk`
    says that the log is that of another machine under the same name.
    """

    first: int
    entries: Sequence[tuple[int, Digest]]
    before: Digest | None
    place: Place
    then: Place | None = None
    is_new_disk: bool = False


class Commit(NamedTuple):
    """The log up to `last` with `digest` was committed in `in_term` at the latest."""

    last: int
    digest: Digest
    in_term: int
    place: Place


class Vote(NamedTuple):
    """A node's vote for `candidate` in `term`.

    `replacements` is how often the node's machine had been replaced before, since a new machine may vote
    again.
    """

    term: int
    candidate: str
    note: NodeNote
    replacements: int


class Prefixes(Generic[Subject]):
    """Collects the hashes that nodes report for prefixes of their logs, and detects when two disagree.

    A subject identifies a prefix, such as by the index and term of its last entry. It must always have the
    same hash.
    """

    def __init__(self) -> None:
        self.first: Pages[Subject, Statement] = Pages()
        self.disputed: set[Subject] = set()
        self.lowest_conflict: tuple[Subject, Statement, Statement] | None = None
        """The lowest disputed subject, the first statement about it, and the first that differs."""

    def add(self, index: int, subject: Subject, digest: Digest, place: Place) -> None:
        """Record that the note at `place` gives `digest` for `subject`, and any conflict with another note.

        `index` is the log index of the subject. It only decides where the record is stored.
        """
        page = self.first.at(index)
        known = page.get(subject)
        if known is None:
            page[subject] = (digest, place)
        elif known[0] != digest:
            self.disputed.add(subject)
            if self.lowest_conflict is None or subject < self.lowest_conflict[0]:
                self.lowest_conflict = (subject, known, (digest, place))


class Commits:
    """For each committed index and digest, the commit with the lowest term.

    Leader completeness binds the leaders of all later terms, so the lowest term is the strongest statement.
    """

    def __init__(self) -> None:
        self._pages: Pages[int, dict[Digest, tuple[int, Place]]] = Pages()
        self.highest_in_term: dict[int, int] = {}
        """By term, the highest index for which `add` has recorded that term."""

    def add(self, index: int, digest: Digest, in_term: int, place: Place) -> None:
        digests = self._pages.at(index).setdefault(index, {})
        if digest not in digests or in_term < digests[digest][0]:
            digests[digest] = (in_term, place)
            if index > self.highest_in_term.get(in_term, -1):
                self.highest_in_term[in_term] = index

    def terms_at(self, index: int) -> Mapping[Digest, tuple[int, Place]]:
        """Return the term and the note of each digest that was committed at an index."""
        return self._pages.at(index).get(index) or {}

    def get(self, index: int, digest: Digest) -> Commit:
        return Commit(index, digest, *self.terms_at(index)[digest])

    def above(self, index: int) -> Iterator[Commit]:
        """Yield the commits of higher indices, by rising index."""
        for page in self._pages.starting_at(index):
            for higher in sorted(number for number in page if number > index):
                for digest, (in_term, place) in page[higher].items():
                    yield Commit(higher, digest, in_term, place)


class Spans:
    """What one node's notes say about the contents of its log, as a list in the order of the notes."""

    def __init__(self) -> None:
        self._pages: Pages[int, LogSpan] = Pages()
        self._count = 0

    def append(self, span: LogSpan) -> None:
        self._pages.at(self._count)[self._count] = span
        self._count += 1

    def __iter__(self) -> Iterator[LogSpan]:
        for page in self._pages.starting_at():
            yield from page.values()


@dataclass(frozen=True, slots=True)
class Facts:
    """The facts from the `notes` of all nodes, each with its note."""

    notes: Mapping[str, Sequence[NodeNote]]
    logs: Mapping[str, Spans]
    leaderships: list[Leadership] = field(default_factory=list)
    elections: list[Election] = field(default_factory=list)
    votes: list[Vote] = field(default_factory=list)
    commits: Commits = field(default_factory=Commits)
    entries: Prefixes[tuple[int, int]] = field(default_factory=Prefixes)
    """The prefix that ends in the entry of an (index, term), in any log or snapshot."""
    states: Prefixes[int] = field(default_factory=Prefixes)
    """The prefix that a state machine has at an index, by applying entries or from a snapshot."""
    snapshots: list[Place] = field(default_factory=list)
    malformed: list[Place] = field(default_factory=list)

    def note_at(self, place: Place) -> NodeNote:
        node, position = place
        return self.notes[node][position]

    @property
    def empty(self) -> bool:
        """Whether the notes state nothing that an invariant checks."""
        return not (
            self.leaderships or self.entries.first or self.commits.highest_in_term or self.states.first
        )
