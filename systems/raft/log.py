"""The replicated log in memory, with a chained digest of every prefix.

Indices begin at 1; index 0 is the empty log, of term 0. An entry is a term and a command. The command is null
for a leader's no-op, `{"members": [...]}` for a configuration, and otherwise `[client, msg_id, operation,
at]` with the leader's time in nanoseconds. The client is null for the leader's own proposals.

A configuration, the set of servers in the cluster (Ongaro's thesis, chapter 4), takes effect as soon as it is
in a server's log. So the log tracks the current one: the newest that it holds, or else its initial one.

A prefix that a snapshot covers is discarded (section 7). The index, term and digest of its last entry, the
base, are kept for the consistency check and the digest chain.

An entry's digest covers the previous digest, its term and its command, so two logs with equal digests at an
index are equal up to it. The Log Matching Property (Ongaro & Ousterhout 2014, section 5.3) can therefore be
checked externally by comparing single digests. Appending costs time in the size of the entry only. The chain
continues across snapshots.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from hashlib import blake2b
from typing import TYPE_CHECKING

from ..json_text import encoder

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ..contract import Json

DIGEST_BYTES = 8
EMPTY_DIGEST = "0" * (2 * DIGEST_BYTES)
"""The digest of the empty log."""

_canonical = encoder(sort_keys=True)


def chain(previous: str, term: int, command: Json) -> str:
    """Return the digest of a log that ends in this entry, from the digest of the log before it."""
    text = f"{previous} {term} {_canonical(command)}"
    return blake2b(text.encode(), digest_size=DIGEST_BYTES).hexdigest()


@dataclass(frozen=True, slots=True)
class Configuration:
    """The members, and the index and term of the entry that made them so (0 and 0 at first)."""

    index: int
    term: int
    members: tuple[str, ...]


def initial_configuration(members: Iterable[str]) -> Configuration:
    """Return the configuration of a cluster that was never changed."""
    return Configuration(0, 0, tuple(sorted(members)))


def configuration_command(members: Iterable[str]) -> dict[str, Json]:
    """Return the command of an entry that makes these servers the members (thesis 4.1)."""
    return {"members": sorted(members)}


def is_configuration(command: Json) -> bool:
    """Return whether a command is a configuration. Other commands are lists or null."""
    return type(command) is dict


class Log:
    """The entries from `base_index + 1` to `last_index`. It grows at its end, and can be cut at both ends.

    The base is entry 0 by default. An index argument must be the base or an entry in the log.
    """

    def __init__(
        self,
        base_index: int = 0,
        base_term: int = 0,
        base_digest: str = EMPTY_DIGEST,
        configuration: Configuration | None = None,
    ) -> None:
        self.base_index = base_index
        self.last_index = base_index
        # In these three lists, element 0 is the base, and entry i is element i - base_index.
        self._terms: list[int] = [base_term]
        self._commands: list[Json] = [None]
        self._digests: list[str] = [base_digest]
        # The log as runs of entries with one term: the term of each run, and the index at which it starts.
        # After the base 0, entries of the terms [2, 2, 5] give the terms [0, 2, 5] and the starts [0, 1, 3].
        self._run_terms: list[int] = [base_term]
        self._run_starts: list[int] = [base_index]
        self._configurations = [configuration or initial_configuration(())]

    @property
    def base_term(self) -> int:
        """The term of the last entry that was compacted away, 0 if none was."""
        return self._terms[0]

    @property
    def last_term(self) -> int:
        """The term of the last entry, 0 for the empty log."""
        return self._terms[-1]

    @property
    def configuration(self) -> Configuration:
        """The newest configuration that the log holds or began with (thesis 4.1)."""
        return self._configurations[-1]

    @property
    def base_configuration(self) -> Configuration:
        """The configuration at the base."""
        return self._configurations[0]

    def configuration_at(self, index: int) -> Configuration:
        """Return the configuration that was in force when the log ended at `index`."""
        for configuration in reversed(self._configurations):
            if configuration.index <= index:
                return configuration
        return self.base_configuration

    def term_at(self, index: int) -> int:
        return self._terms[index - self.base_index]

    def command_at(self, index: int) -> Json:
        return self._commands[index - self.base_index]

    def digest_at(self, index: int) -> str:
        """Return the digest of the log up to `index`."""
        return self._digests[index - self.base_index]

    def holds(self, index: int, term: int) -> bool:
        """Return whether the log has an entry, or its base, at that index with that term."""
        return self.base_index <= index <= self.last_index and self._terms[index - self.base_index] == term

    def append(self, term: int, command: Json) -> int:
        """Append an entry and return its index."""
        self._digests.append(chain(self._digests[-1], term, command))
        self._terms.append(term)
        self._commands.append(command)
        self.last_index = index = self.last_index + 1
        if term != self._run_terms[-1]:
            self._run_terms.append(term)
            self._run_starts.append(index)
        if is_configuration(command):
            self._configurations.append(Configuration(index, term, tuple(command["members"])))
        return index

    def extend(self, entries: Iterable[list[Json]]) -> None:
        """Append entries given as `[term, command]`."""
        for term, command in entries:
            self.append(term, command)

    def truncate(self, first: int) -> None:
        """Delete the entries from `first` on, and any configurations among them."""
        offset = max(first - self.base_index, 1)
        del self._terms[offset:]
        del self._commands[offset:]
        del self._digests[offset:]
        self.last_index = self.base_index + len(self._terms) - 1
        while len(self._run_starts) > 1 and self._run_starts[-1] >= first:
            self._run_starts.pop()
            self._run_terms.pop()
        while len(self._configurations) > 1 and self._configurations[-1].index >= first:
            self._configurations.pop()

    def compact(self, index: int) -> None:
        """Forget all entries up to `index`, which becomes the base (section 7)."""
        offset = index - self.base_index
        del self._terms[:offset]
        del self._commands[:offset]
        self._commands[0] = None
        del self._digests[:offset]
        run = bisect_right(self._run_starts, index) - 1
        del self._run_terms[:run]
        del self._run_starts[:run]
        self._run_starts[0] = index
        while len(self._configurations) > 1 and self._configurations[1].index <= index:
            del self._configurations[0]
        self.base_index = index

    def first_of_term_at(self, index: int) -> int:
        """Return the first index of the run of equal terms that the entry at `index` is in."""
        return self._run_starts[bisect_right(self._run_starts, index) - 1]

    def last_of_term(self, term: int) -> int | None:
        """Return the last index of an entry of `term`, or None if there is none.

        Terms never decrease along a log (section 5.3), so this is a binary search. A seeded bug may break
        that order; the result is then only a hint, which is all that the caller needs.
        """
        next_run = bisect_right(self._run_terms, term)
        if self._run_terms[next_run - 1] != term:
            return None
        return self.last_index if next_run == len(self._run_starts) else self._run_starts[next_run] - 1

    def entries(self, first: int, limit: int | None = None) -> list[list[Json]]:
        """Return the entries from `first` on, at most `limit` of them, each as `[term, command]`."""
        begin = first - self.base_index
        end = None if limit is None else begin + limit
        return list(map(list, zip(self._terms[begin:end], self._commands[begin:end], strict=True)))

    def fingerprints(self, first: int, last: int) -> list[list[Json]]:
        """Return `[term, digest]` of the entries from `first` to `last`."""
        begin = first - self.base_index
        end = last + 1 - self.base_index
        return list(map(list, zip(self._terms[begin:end], self._digests[begin:end], strict=True)))

    def digests(self, first: int, last: int) -> list[str]:
        return self._digests[first - self.base_index : last + 1 - self.base_index]
