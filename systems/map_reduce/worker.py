"""A worker of MapReduce, which executes map and reduce tasks (Dean & Ghemawat 2004, section 3.1).

Its files are stored in its log. The intermediate file of a map task is one record, so it is written
atomically. The output of a reduce task has one log record per output record, and a final one that commits it.

Any message may be duplicated. A completed task is answered at once, from disk.
"""

from __future__ import annotations

from itertools import groupby
from operator import itemgetter
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from .. import Node
from .programs import PROGRAMS

if TYPE_CHECKING:
    from .. import Json

Task: TypeAlias = tuple[str, int]
"""Identifies a map or reduce task: the name of its job, and the task's number in that job."""


class Reading(NamedTuple):
    """A reduce task that reads: where each map task's output is, and what has come so far."""

    program: str
    places: list[Json]
    read: dict[int, list[Json]]


class Worker(Node):
    """Holds intermediate files and output files, by the names of their tasks."""

    def setup(self) -> None:
        self.intermediate: dict[Task, list[Json]] = {}  # pairs, in one list for each reduce task
        self.reading: dict[Task, Reading] = {}
        self.temporary: dict[Task, list[Json]] = {}
        self.output: dict[Task, list[Json]] = {}

    def on_ping(self, src: str) -> None:
        self.send(src, "alive", after=None)

    # Map tasks: steps 3 and 4.

    def on_map(self, src: str, job: str, number: int, program: str, lines: list[str], parts: int) -> None:
        """Map each line, and write the pairs to disk, partitioned for the reduce tasks."""
        if (job, number) not in self.intermediate:
            code = PROGRAMS[program]
            pairs: list[list[Json]] = [[] for _ in range(parts)]
            for key, value in (pair for line in lines for pair in code.map(line)):
                pairs[code.partition(key, parts)].append([key, value])
            self.persist("mapped", job=job, number=number, pairs=pairs)
        self.send(src, "mapped", job=job, number=number)

    def wrote_mapped(self, job: str, number: int, pairs: list[Json]) -> None:
        self.intermediate[job, number] = pairs

    def on_read(self, src: str, job: str, number: int, part: int) -> None:
        """Let a reduce task read its part of an intermediate file."""
        if (job, number) in self.intermediate:
            pairs = self.intermediate[job, number][part]
            self.send(src, "pairs", job=job, number=number, part=part, pairs=pairs)

    # Reduce tasks: steps 5 and 6.

    def on_reduce(self, src: str, job: str, number: int, program: str, places: list[Json]) -> None:
        """Ask for this task's part of each intermediate file that was not read yet."""
        if (job, number) in self.output:
            self.send(src, "reduced", job=job, number=number, output=self.output[job, number])
            return
        read = self.reading.get((job, number), Reading(program, places, {})).read
        self.reading[job, number] = Reading(program, places, read)
        for task, worker in places:
            if task not in read:
                self.send(worker, "read", job=job, number=task, part=number)
        self.reduce_what_was_read(job, number)

    def on_pairs(self, src: str, job: str, number: int, part: int, pairs: list[Json]) -> None:
        """Store the pairs that a reduce task has fetched from one map task, and reduce once all are there."""
        if (job, part) in self.reading:
            self.reading[job, part].read[number] = pairs
            self.reduce_what_was_read(job, part)

    def reduce_what_was_read(self, job: str, number: int) -> None:
        """Sort the pairs by key when all are there, and reduce those of each key."""
        program, places, read = self.reading[job, number]
        if any(task not in read for task, _ in places):
            return
        del self.reading[job, number]
        pairs = sorted((pair for task, _ in places for pair in read[task]), key=itemgetter(0))
        self.persist("create", job=job, number=number)
        for key, group in groupby(pairs, key=itemgetter(0)):
            for record in PROGRAMS[program].reduce(key, [value for _, value in group]):
                self.persist("output", job=job, number=number, record=record)
        self.persist("commit", job=job, number=number)
        output = self.output[job, number]
        self.send(self.of_role("coordinator"), "reduced", job=job, number=number, output=output)

    def wrote_create(self, job: str, number: int) -> None:
        """Start a temporary file, replacing any unfinished one that a crash left."""
        self.temporary[job, number] = []

    def wrote_output(self, job: str, number: int, record: Json) -> None:
        """Add a record to a temporary file."""
        self.temporary[job, number].append(record)

    def wrote_commit(self, job: str, number: int) -> None:
        """Rename the complete file to its final name (section 3.3)."""
        self.output[job, number] = self.temporary.pop((job, number))
