"""Paces the operations of a simulated run that has bursts of load, as some stored replay files do."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ..generators import Answer, Context, Event, Generator, Pending
from ..generators.timing import Paced

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..spec.run_spec import Burst


@dataclass(frozen=True, slots=True)
class Bursty(Generator):
    """Operations `interval` nanoseconds apart on average, and closer together during `bursts`.

    It wraps the generator `paced`, and changes that one's interval whenever a burst begins or ends.
    Generators are immutable: `op` returns an answer and the generator to ask next. The answer is an
    operation, `Pending` with the time at which to ask again, or None at the end.
    """

    paced: Generator
    interval: int
    bursts: Sequence[Burst]

    def op(self, context: Context) -> Answer:
        now = context.time
        paced = self.paced
        if isinstance(paced, Paced):
            current = [burst.interval for burst in self.bursts if burst.at <= now < burst.at + burst.lasts]
            interval = min(current, default=self.interval)
            if interval != paced.interval:
                paced = replace(paced, interval=interval, due=now)  # the new pace begins at once
        answer, paced = paced.op(context)
        if isinstance(answer, Pending):
            # Wake up for the next burst too, even if no operation is due by then.
            wakes = [burst.at for burst in self.bursts if burst.at > now]
            if answer.until is not None:
                wakes.append(answer.until)
            answer = Pending(min(wakes, default=None))
        return answer, Bursty(paced, self.interval, self.bursts)

    def update(self, context: Context, event: Event) -> Generator:
        paced = self.paced.update(context, event)
        return self if paced is self.paced else Bursty(paced, self.interval, self.bursts)
