"""The sanity checks that compare what was served with what the system claims.

A *stretch* is a period in which the same faults are on (`timeline.py`). It is *testable* if the system claims
to serve in it, and it lasts at least as long as the system may take to recover. `Availability` counts how
often each function (read, write, ...) was invoked and ok within each testable stretch. Three checks follow:

    during_faults    each function was ok under each fault
    after_faults     something was ok soon after each fault, and each function by the end of that stretch
    while_healthy    most operations were served while no fault was on

A cas whose comparison failed is ok too. The claim is that of the whole system, so nodes are pooled here;
`service.py` and `rates.py` look at each node.

Only what was sent counts against a system. A kind of operation that nobody tried in a stretch is a gap
(`gaps.py`). If nothing at all was ok although clients asked, the check fails. A kind that was tried in vain
while others were served fails it in two cases:

- Its share of the run lets one expect a success: if half of all operations are writes, then 30 that were ok
  and no write among them are no chance. And it was not ok in a comparable stretch either, which is one under
  the same kind of fault for `during_faults`, and any later one for `after_faults`.
- It failed more often than chance explains, both beside the other kinds in this stretch and beside its own
  attempts in others. The level of that test is divided by the number of such tests (Bonferroni), so a correct
  system is as likely to pass with a thousand faults as with ten.

`during_faults` also fails if a kind was served only at the start of a stretch, while the system had not yet
noticed the fault.

The system has `Facts.recovery` to get used to a fault. After one it also has the time that `--skip-idle`
grants, and the sum is `_time_to_recover`.

Each check returns a `Gate`: whether it held, and what it observed. Times are nanoseconds. An `Attempt` is one
operation of a client, and a *track* holds attempts in order, such as those of one function. An attempt is
*served* if it was ok, or if the system answered by aborting it.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, defaultdict
from functools import cached_property
from itertools import dropwhile
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.checkers.values import listed

from ...verdict import Gate
from .attempts import FOREVER, Attempt, unseen
from .facts import Facts, Span
from .gaps import with_gaps, without_any
from .objections import seconds
from .service import has_lasted
from .shares import Share, chance_of_rise
from .thresholds import FAULTS_FOR_A_LATE_RECOVERY, IN_FLIGHT, LATE_FACTOR, MIN_REFUSALS, SIGNIFICANCE_LEVEL
from .timeline import Stretch, absences, stretches

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from ...faults.occurrence import FaultRecord

LATE = "late after"
SLOWED = "only timeouts under"
"""This and `NOT_ASKED` are keys in what `after_faults` has observed. Each lists the faults that it
excused."""
NOT_ASKED = "not asked after"


class Availability:
    """The three checks of one run."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._time_to_recover = facts.recovery + facts.skip_idle
        self._functions = {f: facts.attempts.by_function[f] for f in facts.functions}
        # Final reads come after a quiet period, in which the system is asked nothing.
        end = max((attempt.invoked for track in self._functions.values() for attempt in track), default=0)
        if facts.ending.final is not None:
            end = min(end, facts.ending.final)
        # A server is already down while the request for its removal waits for an answer.
        faults = [
            replace(fault, began=facts.injection_of(fault)) if fault.silent else fault
            for fault in facts.disturbances
        ]
        self._stretches = stretches([*faults, *absences(facts)], end, facts.members, facts.system)
        self._successes = {
            stretch: {
                f: track.succeeded_during(stretch.start, stretch.end) for f, track in self._functions.items()
            }
            for stretch in filter(self._is_testable, self._stretches)
        }
        """For each testable stretch, in order, how often each function was ok."""
        number_of_tests = max(1, len(self._successes) * len(self._functions))
        self._significance = SIGNIFICANCE_LEVEL / number_of_tests

    def _is_testable(self, stretch: Stretch) -> bool:
        return stretch.claimed and stretch.end - stretch.start >= self._facts.recovery

    def during_faults(self) -> Gate:
        """Check that each kind of operation was ok under each fault that the system claims to serve under.

        A system that claims too little can't fail this check, so the result also says how many those are.
        """
        missing: dict[str, list[str]] = {}
        # By fault, `missing` has the functions that fail the check. `absent` has all that were never ok in
        # some stretch, among which `with_gaps` looks for gaps.
        absent: dict[str, set[str]] = defaultdict(set)
        testable_stretches = claimed_faults = ended_faults = 0
        stretches_by_fault = self._stretches_by_fault()
        ok_under_kind = self._functions_ok_by_kind_of_fault(stretches_by_fault)
        for fault in self._facts.faults:
            if fault.began is None or fault.ended is None:
                continue
            during = stretches_by_fault[fault.id]
            ended_faults += 1
            claimed_faults += any(stretch.claimed for stretch in during)
            for stretch in filter(self._is_testable, during):
                testable_stretches += 1
                absent[fault.id] |= without_any(self._successes[stretch])
                in_vain = self._functions_tried_in_vain(stretch, ok_under_kind[fault.fault])
                if unserved := in_vain or self._functions_served_only_at_first(stretch):
                    missing[fault.id] = [*dict.fromkeys([*missing.get(fault.id, ()), *unserved])]
        counts: dict[str, Any] = {"asked": testable_stretches, "claimed": claimed_faults, "of": ended_faults}
        if slowed := self._faults_that_only_slowed(missing, tested=absent):
            counts[SLOWED] = slowed
            for fault_id in slowed:
                del missing[fault_id], absent[fault_id]
        return with_gaps(gate_with("served-during-faults", counts, missing), absent)

    def _faults_that_only_slowed(self, failed: Collection[str], *, tested: Collection[str]) -> list[str]:
        """Return those of the `failed` faults under which even a correct system may serve nothing in time.

        A leader with slow or lossy links is still heard, so it stays, and all requests may time out
        (`healthy_spans.py`). That is excused if nothing was refused at once, and the system did serve under
        most of the `tested` faults of that kind.
        """
        faults = [fault for fault in self._facts.faults if fault.id in tested]
        tests = Counter(fault.fault for fault in faults)
        failures = Counter(fault.fault for fault in faults if fault.id in failed)
        suspects = [fault for fault in faults if fault.id in failed and fault.strained]
        return [
            fault.id
            for fault in suspects
            if 2 * failures[fault.fault] < tests[fault.fault] and not self._has_prompt_refusal(fault)
        ]

    def _has_prompt_refusal(self, fault: FaultRecord) -> bool:
        attempts = self._facts.attempts.all.within(fault.began or 0, fault.ended or FOREVER)
        return any(attempt.is_prompt and not attempt.served for attempt in attempts)

    def _functions_ok_by_kind_of_fault(
        self, stretches_by_fault: Mapping[str, Sequence[Stretch]]
    ) -> dict[str, set[str]]:
        """Return the functions that were ok under any kill, those under any partition, and so on."""
        functions = defaultdict[str, set[str]](set)
        for fault in self._facts.faults:
            for stretch in filter(self._is_testable, stretches_by_fault[fault.id]):
                functions[fault.fault].update(f for f, count in self._successes[stretch].items() if count)
        return functions

    def after_faults(self) -> Gate:
        """Check the first long stretch after a fault: any kind ok within the claim, and all by its end.

        Elections are random, so a correct system misses its claim now and then. One recovery in a hundred
        may therefore take twice as long, and the pass names it. It also names each recovery that could not
        be timed, because no client was free to ask.
        """
        missing: dict[str, list[str]] = {}
        absent: dict[str, set[str]] = {}
        late: list[str] = []
        not_asked: list[str] = []
        faults_by_stretch = self._faults_before_stretches()
        recoveries = sum(map(len, faults_by_stretch.values()))
        late_ones_allowed = recoveries // FAULTS_FOR_A_LATE_RECOVERY
        # By function, the start of the last testable stretch in which it was ok.
        last_ok = {
            f: stretch.start for stretch, counts in self._successes.items() for f in counts if counts[f]
        }
        for stretch, faults in faults_by_stretch.items():
            suspects = self._faults_to_blame(faults, stretch)
            absent |= dict.fromkeys((fault.id for fault in faults), without_any(self._successes[stretch]))
            ok_later = [f for f, start in last_ok.items() if start > stretch.start]
            unserved = self._functions_tried_in_vain(stretch, ok_later)
            if self._waited_only_for_lost_requests(stretch, until=stretch.end):
                unserved = []
            deadline = stretch.start + self._time_to_recover
            # Nothing was ok in time. That is excused if no client was free to ask, or as one of the few late
            # recoveries that a long run may have.
            if self._was_silent(Span(stretch.start, deadline)):
                late_deadline = min(stretch.end, stretch.start + LATE_FACTOR * self._time_to_recover)
                if self._waited_only_for_lost_requests(stretch, until=deadline):
                    not_asked.append(suspects[-1])
                elif len(late) < late_ones_allowed and self._any_ok(Span(stretch.start, late_deadline)):
                    late.append(suspects[-1])
                else:
                    unserved.insert(0, f"any operation within {self._facts.system.recovery:g} s")
            if unserved:
                missing |= dict.fromkeys(suspects, unserved)
        excused = {reason: ids for reason, ids in ((LATE, late), (NOT_ASKED, not_asked)) if ids}
        counts = {"asked": recoveries, **excused}
        return with_gaps(gate_with("served-after-faults", counts, missing), absent)

    def _faults_before_stretches(self) -> dict[Stretch, list[FaultRecord]]:
        """Group the faults by the first testable stretch after each, in the order of their ends."""
        testable = list(self._successes)
        preceding = defaultdict(list)
        for fault in sorted(self._facts.faults, key=lambda fault: fault.cleared or 0):
            cleared = FOREVER if fault.cleared is None else fault.cleared
            following = bisect_left(testable, cleared, key=lambda stretch: stretch.start)
            if following < len(testable):
                preceding[testable[following]].append(fault)
        return preceding

    def _faults_to_blame(self, faults: Sequence[FaultRecord], stretch: Stretch) -> list[str]:
        """Name the last fault before a stretch, and earlier ones after which nothing was served."""
        served = (track.last_served(stretch.start) for track in self._functions.values())
        last = max((attempt.invoked for attempt in served if attempt is not None), default=0)
        return [fault.id for fault in faults if (fault.cleared or 0) > last or fault is faults[-1]]

    def _any_ok(self, span: Span) -> bool:
        return any(track.succeeded_during(*span) for track in self._functions.values())

    def while_healthy(self) -> Gate:
        """Check that most operations were served without a fault: what hardly serves is hardly tested.

        An aborted operation counts as served if others were ok. A run too short for the claim to recover (a
        cluster has to elect a leader first) is asked as a whole.
        """
        quiet = [stretch for stretch in self._stretches if not stretch.active]
        spans = []
        for start, end, *_ in filter(self._is_testable, quiet):
            grace = self._time_to_recover if start > 0 else self._facts.recovery
            spans.append(Span(start + grace, end))
        had_no_faults = quiet == self._stretches
        if not spans and had_no_faults:
            spans = [Span(0, FOREVER)]
        gate = self._check_mostly_served(spans)
        if gate.held:
            return gate
        # What is sent just before a fault is hit by it, and may be all that a short span has.
        fault_starts = {stretch.start for stretch in self._stretches if stretch.active}
        shortened = [Span(start, end - IN_FLIGHT if end in fault_starts else end) for start, end in spans]
        return self._check_mostly_served(shortened)

    def _check_mostly_served(self, spans: Sequence[Span]) -> Gate:
        attempts = [attempt for span in spans for attempt in self._attempts_without_standbys(span)]
        ok = sum(attempt.status == "ok" for attempt in attempts)
        served = sum(attempt.served for attempt in attempts)
        are_too_few_to_judge = len(attempts) < MIN_REFUSALS
        held = are_too_few_to_judge or (ok > 0 and 2 * served > len(attempts))
        return Gate("served-while-healthy", held, {"ok": ok, "aborted": served - ok, "of": len(attempts)})

    def _attempts_without_standbys(self, span: Span) -> Iterator[Attempt]:
        """Yield the attempts of a span, but not those of nodes that served none while others did."""
        for tracks in self._facts.tracks.values():
            by_node = [track.invoked_during(*span) for track in tracks.values()]
            serving = [attempts for attempts in by_node if any(attempt.served for attempt in attempts)]
            for attempts in serving or by_node:
                yield from attempts

    def _stretches_by_fault(self) -> dict[str, list[Stretch]]:
        """Return by id the stretches in which a fault was on, and had not begun to end."""
        ends = {fault.id: fault.ended for fault in self._facts.faults if fault.ended is not None}
        by_fault = defaultdict(list)
        for stretch in self._stretches:
            for fault in stretch.active:
                if fault in ends and stretch.end <= ends[fault]:
                    by_fault[fault].append(stretch)
        return by_fault

    def _was_silent(self, span: Span) -> bool:
        """Return whether nothing was ok in a span, although clients asked or waited for an answer."""
        if self._any_ok(span):
            return False
        shortly_before = _last_chance(span)
        tracks = self._functions.values()
        has_failed = any(track.within(*span) for track in tracks)
        return has_failed or any(track.open_during(shortly_before, shortly_before) for track in tracks)

    def _waited_only_for_lost_requests(self, stretch: Stretch, *, until: int) -> bool:
        """Return whether no client asked in a stretch until some time, as all waited for earlier requests.

        What a fault has lost is never answered, however soon the system recovers. That is an excuse only if
        the first new request of the stretch was served. An answer that came late shows a slow recovery.
        """
        attempts = self._facts.attempts.all
        new = attempts.invoked_during(stretch.start, stretch.end)
        if not new or new[0].invoked <= _last_chance(Span(stretch.start, until)):
            return False
        waiting = [
            attempt for attempt in attempts.invoked_during(0, stretch.start) if attempt.ended > stretch.start
        ]
        were_lost = bool(waiting) and not any(attempt.served for attempt in waiting)
        return were_lost and new[0].served

    def _functions_tried_in_vain(self, stretch: Stretch, ok_elsewhere: Collection[str]) -> list[str]:
        """Return the functions that fail a stretch. Those of `ok_elsewhere` were ok in a comparable one."""
        counts = self._successes[stretch]
        if not any(counts.values()):
            return list(counts) if self._was_silent(Span(stretch.start, stretch.end)) else []
        missing_beyond_chance = set(unseen(self._functions, counts)).difference(ok_elsewhere)
        in_vain = [f for f, count in counts.items() if not count and self._tries(f, stretch)]
        return [f for f in in_vain if f in missing_beyond_chance or self._was_singled_out(f, stretch)]

    def _tries(self, f: str, stretch: Stretch) -> list[Attempt]:
        """Return the attempts that ended within a stretch, or had the time to."""
        return [
            attempt
            for attempt in self._functions[f].invoked_during(stretch.start, stretch.end)
            if min(attempt.ended, attempt.invoked + IN_FLIGHT) <= stretch.end
        ]

    def _was_singled_out(self, f: str, stretch: Stretch) -> bool:
        """Return whether it is no chance that all attempts of a function failed, once another had been ok.

        Two comparisons must both be significant: with the other functions in this stretch, and with this
        function's own usual share of failures. `chance_of_rise` gives the p-value of each.
        """
        others = [attempt for name in self._functions if name != f for attempt in self._tries(name, stretch)]
        resumed_at = min((attempt.invoked for attempt in others if attempt.status == "ok"), default=FOREVER)
        tries = [attempt for attempt in self._tries(f, stretch) if attempt.invoked >= resumed_at]
        must_serve_from = stretch.start + self._facts.recovery
        if len(tries) < MIN_REFUSALS and all(attempt.invoked < must_serve_from for attempt in tries):
            return False  # reads may be back before writes are
        share_of_others = _share_not_ok([attempt for attempt in others if attempt.invoked >= resumed_at])
        failed = Share(len(tries), len(tries))
        references = (share_of_others, self._usual_shares[f])
        return all(chance_of_rise(reference, failed) < self._significance for reference in references)

    @cached_property
    def _usual_shares(self) -> dict[str, Share]:
        """By function, how often it was not ok in the stretches in which it worked, once it had begun to."""
        shares = dict.fromkeys(self._functions, Share(0, 0))
        for stretch in self._stretches:
            for f, track in self._functions.items():
                attempts = track.within(stretch.start, stretch.end) if stretch.claimed else []
                shares[f] += _share_not_ok(list(dropwhile(lambda attempt: attempt.status != "ok", attempts)))
        return shares

    def _functions_served_only_at_first(self, stretch: Stretch) -> list[str]:
        """Return the functions that were served only at first, as until a dead leader's lease ends."""
        given_up = []
        for f, track in self._functions.items():
            attempts = track.invoked_during(stretch.start, stretch.end)
            served = [attempt for attempt in attempts if attempt.served and attempt.ended <= stretch.end]
            if not served or max(attempt.ended for attempt in served) >= stretch.start + self._facts.recovery:
                continue
            # An operation that hangs may still succeed when the fault ends, so it counts whatever its result.
            later = [attempt for attempt in attempts if attempt.invoked > served[-1].invoked]
            # The shortest stretch lasts `recovery`, and the first successes may take up half of that.
            was_asked_long_enough = has_lasted(later, self._facts.recovery // 2)
            if was_asked_long_enough and self._has_stopped_for_good(f, stretch, served[-1]):
                given_up.append(f)
        return given_up

    def _has_stopped_for_good(self, f: str, stretch: Stretch, last: Attempt) -> bool:
        """Return whether no function was ok after the last success of one, or that one alone failed."""
        if not self._any_ok(Span(last.ended, stretch.end)):
            return True
        return self._was_singled_out(f, stretch._replace(start=last.ended))


def remarks_on_late_recoveries(facts: Facts, gates: Sequence[Gate]) -> Iterator[str]:
    """Name the recoveries that a long run has passed although they were late."""
    for gate in gates:
        if gate.gate == "served-after-faults" and LATE in gate.observed:
            yield (
                f"The system took longer than the {facts.system.recovery:g} s that it claims to recover from "
                f"{listed(gate.observed[LATE])}. Among {gate.observed['asked']:,} faults, that may be chance."
            )


def remarks_on_slowed_service(gates: Sequence[Gate]) -> Iterator[str]:
    """Name the slow or lossy links under which a passing system's requests timed out."""
    for gate in gates:
        if gate.gate == "served-during-faults" and SLOWED in gate.observed:
            yield (
                f"Requests kept timing out under {listed(gate.observed[SLOWED])}, though not under most such "
                "faults. That happens if the links of a leader are bad, but good enough for it to stay in "
                "office. To see whether the system is only slow then, raise --operation-timeout."
            )


def remarks_on_untimed_recoveries(facts: Facts, gates: Sequence[Gate]) -> Iterator[str]:
    """Name the recoveries during which no client was free to ask."""
    for gate in gates:
        if gate.gate == "served-after-faults" and NOT_ASKED in gate.observed:
            yield (
                f"The run does not show whether the system recovered within {facts.system.recovery:g} s from "
                f"{listed(gate.observed[NOT_ASKED])}: all clients were still waiting for requests that had "
                "been lost. To test that, raise --concurrency."
            )


def remarks_on_slower_recoveries(facts: Facts, gates: Sequence[Gate]) -> Iterator[str]:
    """Give the usual cause if a long run began to miss its claim only after many faults."""
    for gate in gates:
        if gate.gate == "served-after-faults" and not gate.held:
            missed = {*gate.observed["missing"], *gate.observed.get(LATE, ())}
            first = min(fault.cleared or 0 for fault in facts.faults if fault.id in missed)
            in_time = sum(fault.cleared is not None and fault.cleared < first for fault in facts.faults)
            if in_time >= FAULTS_FOR_A_LATE_RECOVERY:
                yield (
                    f"The system first missed its claim to recover at {seconds(first)}, after {in_time:,} "
                    "faults. If a restart has more to read as the run goes on, let the servers compact their "
                    "data, or raise `recovery`."
                )


def _last_chance(span: Span) -> int:
    """Return the time after which an operation is sent too late to succeed within a span.

    That is `IN_FLIGHT` before its end, but never earlier than its middle.
    """
    return max(span.end - IN_FLIGHT, (span.start + span.end) // 2)


def _share_not_ok(attempts: Sequence[Attempt]) -> Share:
    return Share(sum(attempt.status != "ok" for attempt in attempts), len(attempts))


def gate_with(name: str, counts: Mapping[str, Any], missing: Mapping[str, Any]) -> Gate:
    """Return a sanity check that holds unless something is missing."""
    if missing:
        return Gate(name, held=False, observed={**counts, "missing": dict(missing)})
    return Gate(name, held=True, observed=dict(counts))
