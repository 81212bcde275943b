"""The batch job workload: jobs over lines of text, small enough that hundreds run between faults."""

from collections.abc import Mapping, Sequence
from random import Random
from typing import Any

from ..generators import Generator, Invocation
from .base import Workload, at_least
from .grouped import Grouped
from .mix import long_tail
from .unusual import with_unusual
from .values import UNICODE

WORDS = ("ant", "bee", "cat", "cow", "dog", "eel", "elk", "emu", "fox", "gnu", "hen", "koi", "owl", "yak")


class Jobs(Workload):
    """Count words, sort lines and join tables. Which output is right follows from the input alone."""

    name = "jobs"
    summary = "count words, sort lines, join two tables"
    functions = ("word-count", "sort", "join")
    options = {"lines": 8}
    most_operations = 80  # a job takes dozens of messages
    cannot_show = "bugs that need more input than fits into memory"

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        """Return the endless stream of jobs, each under a key of its own."""
        at_least(options, lines=1)

        def job(random: Random, _number: int) -> tuple[str, Any]:
            f = random.choice(self.functions)
            return f, [LINES[f](random) for _ in range(options["lines"])]

        usual = Grouped(job, 1, 1, random.getrandbits(64))
        return with_unusual(usual, random, self._other_input) if self.run_mix.is_wide else usual

    def _other_input(self, op: Invocation, random: Random, _recent: Sequence[Invocation]) -> Invocation:
        """Give a job an unusual input: a single line, many lines, or each line twice.

        It may also be empty or have Unicode, if the system declares that it accepts such values.
        """
        lines = op.value
        takes = self.run_mix.takes
        many = [LINES[op.f](random) for _ in range(long_tail(random, 2 * len(lines), 8 * len(lines)))]
        inputs = [lines[:1], many, lines * 2]
        if "empty" in takes:
            inputs.append([])
        if "unicode" in takes:
            inputs.append(
                [line.replace("e", random.choice(UNICODE)) if op.f != "join" else line for line in lines]
            )
        return op._replace(value=random.choice(inputs))


def _sentence(random: Random) -> str:
    return " ".join(random.choices(WORDS, k=3))


def _row(random: Random) -> str:
    return f"{random.choice(('left', 'right'))} {random.choice(WORDS[:4])} {random.randrange(100)}"


LINES = {"word-count": _sentence, "sort": _sentence, "join": _row}
"""The generator of input lines for each kind of job."""
