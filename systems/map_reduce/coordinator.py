"""The coordinator of MapReduce, called master in the paper (Dean & Ghemawat 2004, section 3).

It splits a job's input, assigns map tasks, then reduce tasks, and answers with their output. It persists no
jobs: if it fails they are aborted, and clients retry (3.3).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .. import Heartbeats, Node
from ..errors import MALFORMED_REQUEST
from .programs import PROGRAMS

if TYPE_CHECKING:
    from .. import Json, Request


@dataclass
class Task:
    """One map or reduce task: idle, in progress on some workers, or completed by one (section 3.2)."""

    kind: str
    number: int
    running: dict[str, float] = field(default_factory=dict)  # worker -> start time
    completed: bool = False
    place: str = ""  # the worker that has the output of a map task


@dataclass
class Job:
    """A client's request, its tasks, and the files of its output."""

    request: Request
    program: str
    splits: list[list[str]]
    maps: list[Task]
    reduces: list[Task]
    output: dict[str, list[Json]] = field(default_factory=dict)


class Coordinator(Node):
    """Keeps every task of every job going until it is completed."""

    def setup(self) -> None:
        self.workers = Heartbeats(self.settings["patience"])
        self.jobs: dict[str, Job] = {}

    def started(self) -> None:
        self.timer("ping", delay=0)

    # Running a job (section 3.1).

    def serve_run(self, request: Request, program: str, lines: list[str]) -> None:
        """Split the input into one piece for each map task, unless too many jobs are under way."""
        if program not in PROGRAMS or not all(isinstance(line, str) for line in lines):
            self.refuse(request, MALFORMED_REQUEST, f"it takes lines of text, for {', '.join(PROGRAMS)}")
        elif len(self.jobs) >= self.settings["most_jobs"]:
            self.redirect(request)  # each ping resends the tasks of all jobs, even abandoned ones
        else:
            maps, reduces = self.settings["maps"], self.settings["reduces"]
            self.jobs[self.new_id()] = Job(
                request,
                program,
                [lines[number::maps] for number in range(maps)],
                [Task("map", number) for number in range(maps)],
                [Task("reduce", number) for number in range(reduces)],
            )

    def end_step(self) -> None:
        """Assign each task that is ready but not running. Reduce tasks wait for all map tasks."""
        for name, job in self.jobs.items():
            for task in self.due(job):
                if not task.running:
                    self.assign(name, task)

    def due(self, job: Job) -> list[Task]:
        """Return the tasks that can be worked on and are not completed."""
        maps = [task for task in job.maps if not task.completed]
        return maps or [task for task in job.reduces if not task.completed]

    def assign(self, name: str, task: Task) -> None:
        """Give a task to some worker that doesn't have it yet."""
        idle = [worker for worker in self.workers.alive(self.now) if worker not in task.running]
        if idle:
            worker = self.random.choice(idle)
            if task.running:
                self.note("backup", job=name, task=f"{task.kind} {task.number}")
            task.running[worker] = self.now
            self.tell(worker, name, task)

    def tell(self, worker: str, name: str, task: Task) -> None:
        """Send a worker a task: a map task with its input lines, or a reduce task with where its input is."""
        job = self.jobs[name]
        what: dict[str, Json] = {"job": name, "number": task.number, "program": job.program}
        if task.kind == "map":
            self.send(worker, "map", **what, lines=job.splits[task.number], parts=len(job.reduces))
        else:
            places = [[each.number, each.place] for each in job.maps if each.place]
            self.send(worker, "reduce", **what, places=places)

    def on_mapped(self, src: str, job: str, number: int) -> None:
        """Take note of a completed map task; ignore that it was completed again (section 3.3)."""
        if job in self.jobs and not self.jobs[job].maps[number].completed:
            task = self.jobs[job].maps[number]
            task.completed = True
            task.place = src

    def on_reduced(self, src: str, job: str, number: int, output: list[Json]) -> None:
        """Store the output of a reduce task, and answer the client once all of them are completed."""
        if job not in self.jobs:
            return
        found = self.jobs[job]
        found.reduces[number].completed = True
        found.output[self.file_name(number, src)] = output
        if all(task.completed for task in found.reduces):
            del self.jobs[job]
            records = [record for _, part in sorted(found.output.items()) for record in part]
            self.note("completed", job=job)
            self.answer(found.request, value=records)

    def file_name(self, number: int, worker: str) -> str:
        """Return the name of a reduce task's output file (section 3.3).

        It doesn't depend on the worker, so a task that is executed twice still has one output.
        """
        return f"part-{number:05}"

    # Failures and stragglers.

    def when_ping(self) -> None:
        """Ping every worker, and free the tasks of silent ones to be assigned again (section 3.3)."""
        self.send(self.of_role("worker"), "ping")
        alive = self.workers.alive(self.now)
        for name, job in self.jobs.items():
            for task in (*job.maps, *job.reduces):
                for worker in [each for each in task.running if each not in alive]:
                    del task.running[worker]
                if task.place and task.place not in alive:
                    self.note("map-output-lost", job=name, worker=task.place)
                    self.lose_output(task)
            for task in self.due(job):
                self.back_up(name, task)
                for worker in task.running:
                    self.tell(worker, name, task)  # again: it may not know, or have been restarted
        self.timer("ping", delay=self.settings["ping"])

    def on_alive(self, src: str) -> None:
        self.workers.hear(src, self.now)

    def lose_output(self, task: Task) -> None:
        """Do a completed map task again: its output lies on the disk of a worker that is gone."""
        task.completed = False
        task.place = ""

    def back_up(self, name: str, task: Task) -> None:
        """Have a straggler's task done by another worker as well (section 3.6)."""
        if task.running and self.now - max(task.running.values()) > self.settings["straggling"]:
            self.assign(name, task)
