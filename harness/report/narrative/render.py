"""The story of a simulated run: its violation, what happened in virtual time, and why that is wrong.

A long run is cut to what is near the violation's evidence. What is left out is counted where it was.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from functools import lru_cache
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...backends.sim.steps import Steps
from ...spec.members import as_typed
from ...verdict import kind_in_words, ordered_violations
from ..text import DEFAULT_WIDTH, GAP, plural, printable, shorten, wrap
from ..witness.view import POSITIONS
from .arrivals import arrival_sentences, mishaps_in_words
from .events import RunEvents, read_events
from .faults_and_notes import incident_sentences, note_sentences, rule_sentences
from .messages import (
    CITED,
    MESSAGE,
    OPERATION,
    RELATED,
    Sentence,
    fused,
    message_sentences,
    seconds,
    seconds_to_nearest,
)
from .operations import operation_sentences, whole
from .records import record_sentences
from .values import told_apart

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from splitbrain.checkers.result import Violation

    from ...judging.assessment import Assessment
    from ...simulation.simulate import SimulatedOutcome
    from ...spec.run_spec import RunSpec

MIN_TIMELINE_LINES, MAX_TIMELINE_LINES = 12, 140
MAX_UNCITED_LINES = 50
"""Maximum lines about uncited operations, in a timeline that has to be cut."""
MAX_VIOLATIONS = 4
"""Maximum violations shown in full. The rest are counted."""
OMISSION_LINE_MIN_OPERATIONS = 8
"""This many omitted operations in one place get a line. Fewer are counted on the line before."""
MAX_EXPLANATION_SENTENCES = 12
MARKED_GAP_NS = SECOND // 2
"""A period without a line that is at least this long gets a mark."""
SECONDS_PER_RANK = 1.0
"""A line this many seconds from any evidence matters as little as a line one rank lower."""
LOG_LINES = 8
TIME_COLUMNS = 11
GAP_MARK = f"{'⋮':>{TIME_COLUMNS - 3}}      "


def render_narrative(
    case: RunSpec,
    outcome: SimulatedOutcome,
    assessment: Assessment,
    *,
    width: int = DEFAULT_WIDTH,
    height: int | None = None,
) -> str:
    """Return the story of a run that was made with `trace=True`, at most `width` columns wide.

    With `height` it has about so many lines at most, and only its opening says what the violation is.

    Raises:
        ValueError: the run was made without a trace.
    """
    events = read_events(case, outcome, assessment)
    opening = _opening(case, events, assessment, width)
    room = MAX_TIMELINE_LINES if height is None else max(MIN_TIMELINE_LINES, height - len(opening) - 3)
    paragraphs = [
        opening,
        wrap("What happened (virtual time; >> marks the steps that prove the violation):", width),
        _timeline(events, width, room),
        _why(assessment.violations, events, width) if height is None else [],
        wrap(race, width) if assessment.violations and (race := _race(case, events)) else [],
    ]
    return "\n\n".join("\n".join(lines) for lines in paragraphs if lines) + "\n"


def _opening(case: RunSpec, events: RunEvents, assessment: Assessment, width: int) -> list[str]:
    bugs = f" with the seeded bug {', '.join(case.bugs)}" if case.bugs else ""
    settings = f" ({as_typed(case.settings)})" if case.settings else ""
    faults = Counter(each.fault for each in events.spans)
    injected = ", ".join(
        f"{fault} ({count} times)" if count > 1 else fault for fault, count in faults.items()
    )
    points = plural(len(case.crash_points), "crash point") if case.crash_points else ""
    digits = 1 if events.end >= SECOND else 3
    text = (
        f"{_short(case.system)}{bugs}{settings} on {plural(len(events.nodes), 'node')} "
        f"({', '.join(events.nodes)}), simulated with seed {case.seed}: "
        f"{plural(len(events.operations), 'operation')} of the workload {_short(case.workload)}, "
        f"{plural(len(events.messages), 'message')}, {events.end / SECOND:.{digits}f} s of virtual time; "
        f"faults: {', '.join(filter(None, (injected, points, *mishaps_in_words(events)))) or 'none'}."
        f"{_left_out(case)}"
    )
    if not assessment.violations:
        return wrap(f"{text} No violation was found.", width)
    first = ordered_violations(assessment.checks)[0]
    return [*wrap(first.summary, width, "INVALID  ", GAP), *wrap(text, width, GAP)]


def _left_out(case: RunSpec) -> str:
    """Return a sentence saying that the shrinker dropped messages or delayed timers in this run, or "".

    The story doesn't show those steps.
    """
    steps = case.steps or Steps()
    kept = {"other messages are lost": steps.messages, "some timers are late": steps.timers}
    parts = [words for words, listed in kept.items() if listed is not None]
    return (
        f" To keep the story short, {' and '.join(parts)}; the run fails without that too." if parts else ""
    )


def _short(reference: str) -> str:
    """Return a reference to a user's file without its folders."""
    return reference.rpartition("/")[2]


def _timeline(events: RunEvents, width: int, room: int) -> list[str]:
    sentences = told_apart(lambda: _sentences(events))
    cited = events.cited_times
    # Events after the violation don't explain it.
    kept = {at for at, sentence in enumerate(sentences) if not cited or sentence.time <= cited[-1]}
    if len(kept) > room or (room < MAX_TIMELINE_LINES and len(_laid_out(sentences, kept, width)) > room):
        order = sorted(kept, key=lambda at: (_distance(sentences[at], cited), at))
        others = [at for at in order if sentences[at].rank in (RELATED, OPERATION)]
        excess = set(others[MAX_UNCITED_LINES:])
        order = [at for at in order if at not in excess]

        def lines_for(count: int) -> int:  # with the marks of what is left out
            return len(_laid_out(sentences, set(order[:count]), width))

        counts = range(1, min(room, len(order)) + 1)
        kept = set(order[: bisect_right(counts, room, key=lines_for)])
    return _laid_out(sentences, kept, width)


def _sentences(events: RunEvents) -> list[Sentence]:
    incidents = incident_sentences(events)
    hard = sorted({sentence.time for sentence in incidents})
    sentences = [
        *incidents,
        *note_sentences(events),
        *message_sentences(events, hard),
        *arrival_sentences(events),
        *record_sentences(events),
        *operation_sentences(events),
        *rule_sentences(events),
    ]
    by_position = {each.position: each for each in events.operations}
    ordered = sorted(sentences, key=lambda sentence: (sentence.time, sentence.order))
    return fused(ordered, lambda sentence: whole(by_position[sentence.operation]))


def _distance(sentence: Sentence, cited: Sequence[int]) -> float:
    """Return a score by which a story's lines are cut, the highest first.

    It grows with the line's rank, and with its distance in time from the violation's evidence.
    """
    if sentence.rank == CITED:
        return 0.0
    return sentence.rank + seconds_to_nearest(sentence.time, cited) / SECONDS_PER_RANK


def _laid_out(sentences: Sequence[Sentence], kept: set[int], width: int) -> list[str]:
    """Return the lines of the kept sentences, with a count of what was left out between them."""
    lines: list[str] = []
    left_out: list[Sentence] = []
    before: int | None = None
    shown: str | None = None
    for at, sentence in enumerate(sentences):
        if at not in kept:
            left_out.append(sentence)
            continue
        counted = _counted(left_out)
        if counted and (not lines or _worth_a_line(left_out) or len(lines[-1]) + len(counted) + 3 > width):
            lines += _wrapped(f"left out: {counted}", width, GAP_MARK)
        elif counted:
            lines[-1] += f" … {counted}"
        elif before is not None and sentence.time - before >= MARKED_GAP_NS:
            lines.append(f"{'…':>{TIME_COLUMNS - 3}}")
        left_out = []
        time = seconds(sentence.time)
        mark = ">>" if sentence.rank == CITED else "  "
        head = f"{'' if time == shown else time:>{TIME_COLUMNS - 1}} {mark} "
        lines += _wrapped(sentence.text, width, head)
        before = sentence.time
        shown = time
    counted = _counted(left_out)
    if counted:
        lines += _wrapped(f"after that: {counted}", width, GAP_MARK)
    return lines


@lru_cache(maxsize=4 * MAX_TIMELINE_LINES)  # the timeline is laid out several times, to find how much fits
def _wrapped(text: str, width: int, head: str) -> list[str]:
    return wrap(text, width, head, " " * (len(head) + 2))


def _worth_a_line(left_out: Iterable[Sentence]) -> bool:
    """Return whether some lines that a story omits deserve a line of their own that counts them.

    They don't if they are only about messages and a few operations.
    """
    ranks = Counter(each.rank for each in left_out)
    operations = ranks.pop(OPERATION, 0) + ranks.pop(RELATED, 0)
    return operations >= OMISSION_LINE_MIN_OPERATIONS or any(rank != MESSAGE for rank in ranks)


def _counted(sentences: Iterable[Sentence]) -> str:
    counts: Counter[str] = Counter()
    for sentence in sentences:
        counts.update(sentence.counts)
    return ", ".join(plural(count, noun) for noun, count in counts.items() if count)


def _why(violations: Sequence[Violation], events: RunEvents, width: int) -> list[str]:
    if not violations:
        return []
    lines = ["Why this is a violation:"]
    for violation in violations[:MAX_VIOLATIONS]:
        lines += wrap(f"{kind_in_words(violation.kind, violation.summary)}: {violation.summary}", width, GAP)
        explanation = list(violation.evidence.get("explanation", ()))
        for number, sentence in enumerate(explanation[:MAX_EXPLANATION_SENTENCES], start=1):
            lines += wrap(str(sentence), width, f"  {number:>3}. ")
        if (more := len(explanation) - MAX_EXPLANATION_SENTENCES) > 0:
            lines.append(f"       and {plural(more, 'more sentence')}")
        for note in violation.evidence.get("notes", ()):
            lines += wrap(
                f"{note.get('node')} noted: {note.get('says') or note.get('kind')}", width, "    - "
            )
        log = str(violation.evidence.get("log", "")).rstrip().split("\n")
        lines += [shorten(f"    | {printable(line)}", width) for line in log[-LOG_LINES:] if line.strip()]
    if len(violations) > MAX_VIOLATIONS:
        lines.append(f"  and {plural(len(violations) - MAX_VIOLATIONS, 'more violation')}")
    if any(each.cited for each in events.operations):
        lines += wrap(POSITIONS, width)
    return lines


def _race(case: RunSpec, events: RunEvents) -> str:
    """Return a sentence that names the thread switches which a shrunk failure still has, or "".

    The shrinker tries to remove every switch, so those that remain point to a race.
    """
    if case.operations is None or not case.settings.get("preemption"):
        return ""
    places = dict.fromkeys(each.fields.get("at", "") for each in events.notes if each.kind == "preempted")
    if not places:
        return ""
    return (
        "Likely a race between threads: the failure needs a switch between threads at "
        f"{', '.join(list(places)[:5])}."
    )
