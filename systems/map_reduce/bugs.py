"""Seeded bugs of MapReduce: each removes one rule by overriding one method."""

from ..system import SeededBugs
from .coordinator import Coordinator, Task
from .worker import Worker

BUGS = SeededBugs({"coordinator": Coordinator, "worker": Worker}, time_limit=8)


@BUGS.seed("M1", "DUP", "SPARK-4879")
class BothCommit(Coordinator):
    """A task and its backup task both add to the output."""

    def file_name(self, number: int, worker: str) -> str:
        """Put the worker's name into the output file's name, so that a task run twice counts twice.

        The correct rule: all executions of a task store their output under the same name.
        """
        return f"part-{number:05}-{worker}"


@BUGS.seed("M2", "LOST", "Dean & Ghemawat 2004, section 3.3")
class LostMapOutput(Coordinator):
    """Map tasks that a dead worker had completed are not re-executed.

    What a dead worker had mapped is missing from the output.
    """

    def lose_output(self, task: Task) -> None:
        """Forget where a dead worker's map output was, but leave the task marked as completed.

        The correct rule: a map task is done again if its output is lost.
        """
        task.place = ""


# The client has to wait until the worker is back, which takes seconds on a busy machine.
@BUGS.seed("M3", "LOST", "Dean & Ghemawat 2004, section 3.3", operation_timeout=5.0)
class NoAtomicRename(Worker):
    """A file that was only partly written counts as the output of its task.

    A worker that crashed while writing its output treats the partial file as complete.
    """

    def wrote_create(self, job: str, number: int) -> None:
        """Write a reduce task's output directly to its final file.

        The correct rule: the output goes to a temporary file, which is renamed when it is complete.
        """
        self.temporary[job, number] = self.output[job, number] = []
