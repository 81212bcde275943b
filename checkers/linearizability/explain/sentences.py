"""Explains the contradiction of a witness in sentences.

This module only produces text; it decides nothing.
"""

from __future__ import annotations

from functools import cached_property
from itertools import pairwise
from typing import TYPE_CHECKING

from ...values import listed, name_of_key, sentence, show
from ..calls import NONE
from .differences import difference
from .forced_order import Stale, forced_order
from .naming import Names
from .sentences_search import SearchExplanation

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.histories.history import History, Operation

    from .data_type import DataType
    from .witness import Witness

_EDGES_SHOWN = 12
_LOOKING = {"read": ("to read", "read"), "get": ("to get it", "got"), "list": ("to list it", "saw")}
"""Verb forms for the start and the result of a read. Other operations use "its cas" and "found"."""


class Explanation:
    """Explains in sentences how the operations of one witness contradict each other.

    An operation is given by its index in the witness's `calls`. `start` is the call that left the state from
    which the witness begins, and `earlier` the last call before it that left the value which was wrongly
    found. Either may be None. `order` has the orderings that any linearization of the `shown` calls would
    have to respect.
    """

    def __init__(
        self,
        history: History,
        witness: Witness,
        shown: Sequence[int],
        data_type: DataType,
        *,
        key_named: bool,
    ) -> None:
        self.calls = witness.calls
        self.kinds = witness.kinds  # those of a container number its values anew, unlike its window
        if witness.window.start is not None:
            self.kinds = witness.kinds._replace(initial=witness.window.initial)
        self.names = Names(history, self.kinds, witness, shown, data_type, key_named=key_named)
        self.operations = self.names.operations
        self.members = self.names.members
        behind = range(len(self.members), len(self.operations))
        self.start: int | None = behind[0] if behind else None
        self.earlier: int | None = behind[1] if len(behind) > 1 else None
        self.order = forced_order(self.calls, self.kinds, shown, self.names.brief, self.start)
        self._stale = self.order.stale if data_type.overwrites else None
        """A stale call, if that is the explanation."""
        self._data_type = data_type
        self._refutation = witness.refutation
        self._cut = (
            None
            if witness.refutation.cut is None
            else SearchExplanation(self.names, witness.refutation, witness.refutation.cut, self.start)
        )
        self._key_named = key_named

    # Names of things.

    def name(self, number: int) -> str:
        """Return a call in words, with its process and position."""
        return self.names.name(number)

    def _value(self, identifier: int) -> str:
        return self.names.value(identifier)

    def _needs(self, number: int) -> int:
        return self.kinds.reads[self.calls.kinds[number]]

    def _holds(self, number: int) -> int:
        """Return the value that is there just after the call."""
        if number == self.start:
            return self.kinds.initial
        written = self.kinds.writes[self.calls.kinds[number]]
        return self._needs(number) if written == NONE else written

    def _origin(self) -> str:
        """Return a clause that describes the initial state."""
        if self.start is None:
            return f"the initial value is {self._value(self.kinds.initial)}"
        return self._outcome(self.start)

    def _outcome(self, number: int) -> str:
        """Return a clause that describes the state just after a call."""
        verb = "found" if self._finds(number) else "left"
        return f"{self.name(number)} {verb} {self._value(self._holds(number))}"

    def _finds(self, number: int) -> bool:
        kind = self.calls.kinds[number]
        return self.kinds.writes[kind] == NONE and self.kinds.flat[kind]

    def _since(self) -> str:
        return "" if self.start is None else " since"

    # The headline.

    def headline(self) -> str:  # noqa: PLR0911 - one return a kind of contradiction
        """Return the contradiction in one clause."""
        refutation = self._refutation
        specific_headline = self._data_type.headline(self.names, refutation, self._origin())
        if specific_headline is not None:
            return specific_headline
        core = [self.name(number) for number in refutation.core]
        if refutation.rule == "never-written":
            return self._observed(refutation.core[0], self.start)
        if refutation.rule == "read-from-the-future":
            first = "the first to write that value"
            return f"{core[0]} had returned before {core[1]}, {first}{self._since()}, was invoked"
        if refutation.rule == "two-cas":
            value = self._value(self._needs(refutation.core[-1]))
            once = f"which was stored only once{self._by_then(refutation.core[-2:])}"
            return f"{core[-2]} and {core[-1]} both replaced {value}, {once}"
        if refutation.rule == "cas-cycle" and len(core) == 1:
            value = self._value(self._needs(refutation.core[0]))
            return f"{core[0]} found {value}, which no other operation had written{self._since()} by then"
        if refutation.rule == "cas-cycle":
            return f"each of {listed(core)} needs the value of the one before it, in a cycle"
        if refutation.rule == "counted":
            return (
                f"no order of its {len(self.members)} operations works if each one of unknown outcome took "
                "effect at most once"
            )
        if self._stale is not None:
            return self._stale_headline(self._stale)
        if self._cut is None:
            numbers = [*self.members] if self.start is None else [self.start, *self.members]
            return f"{listed([self.name(number) for number in numbers])} contradict each other"
        return self._cut.headline()

    def _stale_headline(self, stale: Stale) -> str:
        """Return the headline for a read of a value that had been overwritten.

        The wording differs by whether the overwriting write was acknowledged, or timed out and was only seen
        by another call, since those point to different bugs.
        """
        if self.operations[stale.overwriter].status != "info":
            return self._too_late(stale.reader, f" by {self.name(stale.overwriter)}")
        return (
            f"{self.name(stale.overwriter)} was never acknowledged, but {self.name(stale.seen)} showed that"
            f" it had taken effect, and then it vanished: {self.name(stale.reader)} began later, and found"
            " the value from before it"
        )

    def _overwritten_step_by_step(self, stale: Stale) -> list[str]:
        """Explain how the value is known to be overwritten, from real time or other calls' results."""
        value = self._value(self._needs(stale.reader))
        first = []
        if stale.writer is None:
            origin = f"The initial value is {value}" if self.start is None else self._origin()
            first = [f"{origin}."]
        no_writer = f"No{' other' * (stale.writer is not None)} operation can have written {value}"
        when = "by then" if self.start is None else "since"
        steps = dict.fromkeys(edge.text for step in stale.steps for edge in step.with_premises())
        return [*first, *(f"{text}." for text in steps), f"{no_writer} {when}."]

    def _observed(self, call: int, start: int | None) -> str:
        """Return the headline for a call that found a value which no operation in the witness had written.

        `start` is the call from whose state the witness begins, or None if it begins with the history.
        """
        value = self._value(self._needs(call))
        if start is None and self._is_written_later(call):
            key = self.names.key_of(call)
            return f"{self.name(call)} found {value}, which no other operation had written{key} by then"
        if start is None:
            refused = self._refused(call)
            writes = "no operation writes" if refused is None else f"only a failed {refused.f} wrote"
            if refused is not None and refused.status == "ok":
                writes = f'only a cas that was answered "unequal" ({refused.by}, {refused.place}) would write'
            if refused is None and self.stray_write is not None:
                writes = f"was sent only to another key, {show(self.stray_write.key)}"
            return f"{self.name(call)} observed {value}, which {writes}{self.names.key_of(call)}"
        if self.earlier is not None and self._is_overwritten(self.earlier, start):
            since = f"{self._origin()}, and no operation wrote {value} since"
            return f"{self._too_late(call, '')}: {since}"
        left = "" if self._finds(start) else f", which left {self._value(self._holds(start))}"
        values = self.kinds.values
        wrong = difference(values[self._needs(call)], values[self._holds(start)])
        if wrong is not None:
            return f"{self.name(call)} came after {self.name(start)}, and {wrong}"
        return f"{self.name(call)} came after {self.name(start)}{left}, and no operation wrote {value} since"

    def _is_overwritten(self, earlier: int, start: int) -> bool:
        """Return whether the call `start` shows that the value left by the call `earlier` was overwritten.

        A write does. A read of another value does only if some operation may have written that value in
        between.
        """
        found = self.kinds.values[self._holds(start)]
        return not self._finds(start) or self.names.may_be_written_between(earlier, start, found)

    @property
    def overwriter(self) -> Operation | None:
        """The acknowledged write that a stale read failed to see, or None for another kind of violation."""
        write = None if self._stale is None else self.operations[self._stale.overwriter]
        return write if write is not None and write.status != "info" else None

    @cached_property
    def stray_write(self) -> Operation | None:
        """The likely source of a value that a key never held: a refused write, or a write of another key."""
        if self._refutation.rule != "never-written" or self.earlier is not None:
            return None
        call = self._refutation.core[0]
        if self._is_written_later(call):
            return None
        return self._refused(call) or self.names.written_elsewhere(call, self.kinds.values[self._needs(call)])

    def _too_late(self, reader: int, by: str) -> str:
        operation = self.operations[reader]
        value = self._value(self._needs(reader))
        looking, found = _LOOKING.get(operation.f, (f"its {operation.f}", "found"))
        return (
            f"{self._named_value(value)} was overwritten{by} before {operation.by} began"
            f" {looking} ({operation.place}), yet it {found} {value}"
        )

    def _named_value(self, value: str) -> str:
        """Return a value with its key, as `x=7` where the key is a plain word."""
        key = self.calls.key
        if not self._key_named:
            return f"the value {value}"
        named = name_of_key(key)
        return f"{named}={value}" if named == key else f"the value {value} of key {named}"

    # The sentences.

    def sentences(self) -> list[str]:
        """Return the contradiction step by step."""
        specific_sentences = self._data_type.sentences(self.names, self._refutation, self._origin())
        if specific_sentences is not None:
            return specific_sentences
        rule = self._refutation.rule
        explainers = {
            "never-written": self._never_written,
            "read-from-the-future": self._from_the_future,
            "two-cas": self._two_cas,
            "cas-cycle": self._cas_cycle,
        }
        if rule in explainers:
            return explainers[rule]()
        if self._stale is not None and rule not in ("prices", "supply"):
            return self._overwritten_step_by_step(self._stale)
        return self._order_of_values() if rule in ("cas-chain", "zones") else self._rest()

    def _refused(self, call: int) -> Operation | None:
        return self.names.refused(call, self.kinds.values[self._needs(call)])

    def _is_written_later(self, call: int) -> bool:
        return self.names.is_written_later(call, self.kinds.values[self._needs(call)])

    def _by_then(self, calls: Sequence[int]) -> str:
        """Return " by then" if the value that the last of `calls` found is written later, or else "".

        It is appended to a statement that nobody wrote the value, which would otherwise be false.
        """
        return " by then" * self._is_written_later(max(calls, key=self.calls.returns.__getitem__))

    def _never_written(self) -> list[str]:
        (call,) = self._refutation.core
        if self.start is None and self._is_written_later(call):
            return [f"{sentence(self._origin())}, so {self._value(self._needs(call))} was not yet stored."]
        if self.start is None:
            never = f"{sentence(self._origin())}, so {self._value(self._needs(call))} was never stored."
            refused = self._refused(call)
            if refused is None:
                return [never]
            if refused.status == "ok":
                return [
                    (
                        f"The cas at {refused.place} said that it found another value than it expected, so "
                        "it changed nothing."
                    ),
                    never,
                ]
            failed = f"The {refused.f} at {refused.place} failed, so it did not store this value"
            return [
                (
                    f"{failed}. (If it may have taken effect, its type must be `info` and not `fail`. "
                    "An adapter records `fail` by raising `Failed`, or by its pattern `failed`.)"
                ),
                never,
            ]
        start = self.names.brief(self.start)
        sentences = []
        if self.earlier is not None:
            sentences.append(f"{self._outcome(self.earlier)}, and had returned before {start} was invoked.")
        return [*sentences, f"{start} had returned before {self.names.brief(call)} was invoked."]

    def _from_the_future(self) -> list[str]:
        value = self._value(self._needs(self._refutation.core[0]))
        return [f"{sentence(self._origin())}, and no operation writes {value} earlier{self._since()}."]

    def _two_cas(self) -> list[str]:
        *writer, one, other = self._refutation.core
        value = self._value(self._needs(one))
        writes = f"writes {value}{self._since() or self._by_then([one, other])}"
        no_writer = f"{self._origin()}, and no operation {writes}"
        source = f"Only {self.name(writer[0])} {writes}" if writer else sentence(no_writer)
        return [
            f"{source}.",
            f"{self.names.brief(one)} and {self.names.brief(other)} can't both have found {value}.",
        ]

    def _cas_cycle(self) -> list[str]:
        core = self._refutation.core
        if len(core) == 1:
            return [f"{sentence(self._origin())}, so {self._value(self._needs(core[0]))} was not yet stored."]
        needs = [
            f"{self.name(late)} needs the value that only {self.name(early)} writes{self._since()}."
            for early, late in pairwise([core[-1], *core])
        ]
        return [*needs, "So none of these operations can have been the first."]

    def _order_of_values(self) -> list[str]:
        """Return sentences that explain why the register's values can't have come in any order.

        Real time, and the cas calls that replaced one value with another, require each of two values to come
        first.
        """
        invokes, returns = self.calls.invokes, self.calls.returns
        core = self._refutation.core
        sentences = []
        initially = self.kinds.initial in {self._holds(call) for call in core}
        if initially or self.start is not None:
            sentences.append(f"{sentence(self._origin())}{', so it precedes all other values' * initially}.")
        for early in core:
            for late in core:
                held = self._holds(early)
                then = self._holds(late)
                if returns[early] < invokes[late] and held != then:
                    sentences.append(
                        f"{self.name(late)} was invoked after {self.name(early)} had returned, so "
                        f"{self._value(held)} came before {self._value(then)}."
                    )
        links = [
            call
            for call in self.members
            if NONE not in (self._needs(call), self.kinds.writes[self.calls.kinds[call]])
        ]
        sentences.extend(
            f"{self.name(call)} found {self._value(self._needs(call))} and replaced it with "
            f"{self._value(self._holds(call))}."
            for call in links
        )
        once = f"Each value was current for only one unbroken interval{self._since()}"
        return [*sentences, f"{once}, so no order of the values fits."]

    # Where no rule names the contradiction.

    def _rest(self) -> list[str]:
        if self._cut is None:
            return self._forced()
        sentences = [] if self.start is None or len(self.members) == 1 else [f"{sentence(self._origin())}."]
        return [*sentences, *self._cut.sentences()]

    def _forced(self) -> list[str]:
        """Return sentences that list the orderings which any linearization would have to respect.

        This is the explanation for a violation that has no more specific wording.
        """
        sentences = [f"{edge.text}." for edge in self.order.edges]
        more = len(sentences) - _EDGES_SHOWN
        rest = [f"({more} more such constraints are left out.)"] if more > 0 else []
        return [
            *sentences[:_EDGES_SHOWN],
            *rest,
            "No order that respects these constraints gives these results.",
        ]
