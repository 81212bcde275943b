"""Counts what succeeded in each stretch of a run, and decides whether a missing success may be chance.

A *stretch* is a period in which the same faults are on (`timeline.py`). It is *testable* if the system claims
to serve in it, and it lasts at least as long as the system may take to recover. A *function* is the name of
an operation, such as `read`. An `Attempt` is one operation of a client. It is *ok* if it succeeded, as a cas
whose comparison failed has too. Times are nanoseconds.

Only what was sent counts against a system. If nothing at all was ok in a stretch although clients asked,
every function was *tried in vain*. If others were ok, a function without a success was tried in vain only in
these two cases:

- A success was to be expected. Say half of the run's operations are writes. Then among 30 that were ok, one
  should have been a write.
- It was *singled out*. Its attempts failed more often than chance explains, both when compared with the other
  functions in this stretch, and when compared with its own attempts in other stretches. The level of that
  test is divided by the number of such tests (Bonferroni), so a correct system is as likely to pass with a
  thousand faults as with ten.
"""

from __future__ import annotations

from functools import cached_property
from itertools import dropwhile
from typing import TYPE_CHECKING

from msgspec.structs import replace

from .attempts import FOREVER, Attempt, unseen
from .facts import Facts, Span
from .shares import Share, chance_of_rise
from .thresholds import IN_FLIGHT, MIN_REFUSALS, SIGNIFICANCE_LEVEL
from .timeline import Stretch, absences, stretches

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence


class Successes:
    """What was ok in the stretches of one run. All nodes are pooled."""

    def __init__(self, facts: Facts) -> None:
        self.facts = facts
        self.tracks = {f: facts.attempts.by_function[f] for f in facts.functions}
        """By function, its attempts in order."""
        self.stretches = self._cut_into_stretches()
        self.counts = {
            stretch: self._count_ok(stretch) for stretch in self.stretches if self._is_testable(stretch)
        }
        """For each testable stretch, in order, how often each function began and was ok within it."""
        number_of_tests = max(1, len(self.counts) * len(self.tracks))
        self._significance = SIGNIFICANCE_LEVEL / number_of_tests

    def _cut_into_stretches(self) -> list[Stretch]:
        facts = self.facts
        # Final reads come after a quiet period, in which the system is asked nothing.
        end = max((attempt.invoked for track in self.tracks.values() for attempt in track), default=0)
        if facts.ending.final is not None:
            end = min(end, facts.ending.final)
        # A fault that silences a node counts from its first action: a server is already down while the
        # request for its removal waits for an answer.
        faults = [
            replace(fault, began=facts.injection_of(fault)) if fault.silent else fault
            for fault in facts.disturbances
        ]
        down_without_a_fault = absences(facts)
        return stretches([*faults, *down_without_a_fault], end, facts.members, facts.system)

    def _is_testable(self, stretch: Stretch) -> bool:
        return stretch.claimed and stretch.end - stretch.start >= self.facts.recovery

    def _count_ok(self, stretch: Stretch) -> dict[str, int]:
        return {f: track.succeeded_during(stretch.start, stretch.end) for f, track in self.tracks.items()}

    def any_ok(self, span: Span) -> bool:
        """Return whether any attempt began and was ok within a span."""
        return any(track.succeeded_during(*span) for track in self.tracks.values())

    def was_silent(self, span: Span) -> bool:
        """Return whether nothing was ok in a span, although clients asked or waited for an answer."""
        if self.any_ok(span):
            return False
        tracks = self.tracks.values()
        has_failed = any(track.within(*span) for track in tracks)
        moment = last_chance(span)
        return has_failed or any(track.open_during(moment, moment) for track in tracks)

    def tried_in_vain(self, stretch: Stretch, ok_elsewhere: Collection[str]) -> list[str]:
        """Return the functions that fail a testable stretch.

        Those of `ok_elsewhere` were ok in a comparable stretch, so they fail only if they were singled out.
        """
        counts = self.counts[stretch]
        if not any(counts.values()):
            return list(counts) if self.was_silent(Span(stretch.start, stretch.end)) else []
        expected = set(unseen(self.tracks, counts)).difference(ok_elsewhere)
        never_ok = [f for f, count in counts.items() if not count and self._tries(f, stretch)]
        return [f for f in never_ok if f in expected or self.was_singled_out(f, stretch)]

    def _tries(self, f: str, stretch: Stretch) -> list[Attempt]:
        """Return the attempts that began in a stretch and ended in it, or had the time to."""
        return [
            attempt
            for attempt in self.tracks[f].invoked_during(stretch.start, stretch.end)
            if min(attempt.ended, attempt.invoked + IN_FLIGHT) <= stretch.end
        ]

    def was_singled_out(self, f: str, stretch: Stretch) -> bool:
        """Return whether it is no chance that all attempts of a function failed, once another had been ok."""
        others = [attempt for name in self.tracks if name != f for attempt in self._tries(name, stretch)]
        resumed_at = min((attempt.invoked for attempt in others if attempt.status == "ok"), default=FOREVER)
        tries = [attempt for attempt in self._tries(f, stretch) if attempt.invoked >= resumed_at]
        must_serve_from = stretch.start + self.facts.recovery
        if len(tries) < MIN_REFUSALS and all(attempt.invoked < must_serve_from for attempt in tries):
            return False  # reads may be back before writes are
        share_of_others = _share_not_ok([attempt for attempt in others if attempt.invoked >= resumed_at])
        failed = Share(len(tries), len(tries))
        references = (share_of_others, self._usual_shares[f])
        return all(chance_of_rise(reference, failed) < self._significance for reference in references)

    @cached_property
    def _usual_shares(self) -> dict[str, Share]:
        """By function, how often it was not ok in the stretches in which it worked, once it had begun to."""
        shares = dict.fromkeys(self.tracks, Share(0, 0))
        claimed = [stretch for stretch in self.stretches if stretch.claimed]
        for stretch in claimed:
            for f, track in self.tracks.items():
                attempts = track.within(stretch.start, stretch.end)
                from_first_ok = dropwhile(lambda attempt: attempt.status != "ok", attempts)
                shares[f] += _share_not_ok(list(from_first_ok))
        return shares


def last_chance(span: Span) -> int:
    """Return the time after which an operation is sent too late to succeed within a span.

    That is `IN_FLIGHT` before its end, but never earlier than its middle.
    """
    return max(span.end - IN_FLIGHT, (span.start + span.end) // 2)


def _share_not_ok(attempts: Sequence[Attempt]) -> Share:
    return Share(sum(attempt.status != "ok" for attempt in attempts), len(attempts))
