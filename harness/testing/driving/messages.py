"""The methods of `Cluster` that hold back, drop, duplicate and deliver single messages in the simulator.

`Messages` is a base class of `Cluster`, which a test runs step by step. `_run` is the run. `_seen` is the
same run for reading only, and is still available after the run has ended.

A `Rule` is an action and a `MessageChoice`, the predicate that selects its messages.
`backends/sim/chosen_messages.py` applies the first rule that matches, so a new rule is put in front. While a
rule holds, drops or copies messages, the run's plan has an entry without actions for it (a `Span`). Otherwise
the verdict would say that there were no faults.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Literal, Unpack, cast

from splitbrain.systems.external import OWN_SOCKETS

from ...backends.base import CLIENTS
from ...backends.capabilities import any_can
from ...backends.sim.chosen_messages import Message, Rule
from ...errors import UsageError, meant
from ...faults.interventions import DroppedMessages, DuplicatedMessages, HeldMessages, Span
from ...plugins import registry
from ..message_types import handled_types
from ..operations import MessageChoice, MessageKeywords, Names, listed, members_named
from .waiting import Waiting

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...simulation.driven_run import DrivenRun

EXCHANGE_SECONDS = 0.02
"""The default seconds of `exchange`: enough for several round trips, each with its syncs."""
CHOOSING = "Choosing single messages"
SPANS: dict[str, type[Span]] = {"hold": HeldMessages, "drop": DroppedMessages, "copy": DuplicatedMessages}


class Messages(Waiting):
    """The methods of `Cluster` that hold, drop, duplicate and deliver chosen messages."""

    @cached_property
    def message_types(self) -> tuple[str, ...] | None:
        """The types of the messages between nodes, as found from the names of the nodes' `on_` methods.

        This is None if some node can also handle messages in another way.
        """
        return handled_types(self.system, self._case.bugs)

    @property
    def _network(self) -> DrivenRun:
        """The simulated run, whose messages can be chosen. Raises UsageError if it is real or has ended."""
        self._simulation(CHOOSING)
        return cast("DrivenRun", self._run)

    @property
    def _rules(self) -> list[Rule]:
        """The active rules that hold, drop, copy or pass messages. A real cluster has none."""
        return [] if self._is_real else self._network.messages.rules

    @property
    def _uses_sockets(self) -> bool:
        """Whether some node sends raw bytes over sockets, in which case no single message can be selected.

        This is false for a Maelstrom program, which sends whole messages.
        """
        return any_can(self._resolved.classes.values(), OWN_SOCKETS)

    def hold(
        self, kind: Names | None = None, *, if_any: bool = False, **which: Unpack[MessageKeywords]
    ) -> Rule:
        """From now on, keep messages of some types from arriving until `deliver`. Return a rule for `end`.

        `which` narrows that down. `source` and `dest` name nodes or roles, and `dest="clients"` chooses
        answers. `among` names the nodes at both ends, and `where` is a function of the message.

        Messages in flight are held too, and one that is never delivered counts as lost. Of several rules that
        match a message, the newest applies. With `if_any=True`, the rule need not meet a message, as when a
        correct system never sends one that matches.
        """
        return self._add_rule("hold", kind, which, if_any=if_any)

    def drop(
        self, kind: Names | None = None, *, if_any: bool = False, **which: Unpack[MessageKeywords]
    ) -> Rule:
        """From now on, drop the matching messages. The arguments and the result are those of `hold`."""
        return self._add_rule("drop", kind, which, if_any=if_any)

    def duplicate(
        self, kind: Names | None = None, *, if_any: bool = False, **which: Unpack[MessageKeywords]
    ) -> Rule:
        """From now on, duplicate the matching messages. The arguments and the result are those of `hold`.

        The original arrives as usual, and the copy is held back until `deliver`.
        """
        return self._add_rule("copy", kind, which, if_any=if_any)

    def held(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Return the messages that are held, or some of them, the oldest first."""
        return list(filter(self._choice(kind, which), self._simulation(CHOOSING).messages.held))

    def sent(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Return the messages that nodes have sent so far, or some of them, whether or not they arrived."""
        return list(filter(self._choice(kind, which), self._simulation(CHOOSING).sent()))

    def deliver(self, kind: Names | Message | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Let one held message arrive, or all that match, and return them. If none is held yet, wait for one.

        A message is lost if a partition cuts its link at that moment.

        Raises:
            NeverHappened: no such message came.
        """
        __tracebackhide__ = True
        if isinstance(kind, Message):
            if kind not in self._network.messages.held:
                raise UsageError(f"{kind} is not held. It may have been delivered before.")
            messages = [kind]
        else:
            choice = self._choice(kind, which)
            held = self._network.messages.held
            self.run_until(lambda: any(map(choice, held)), what=f"held {choice}")
            messages = self.held(kind, **which)
        for message in messages:
            self._network.deliver(message)
        return messages

    def lose(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Discard the held messages, or those that match, and return them."""
        messages = self.held(kind, **which)
        for message in messages:
            self._network.messages.lose(message)
        return messages

    def exchange(
        self,
        kind: Names | None = None,
        *,
        seconds: float | str = EXCHANGE_SECONDS,
        **which: Unpack[MessageKeywords],
    ) -> None:
        """Deliver the held messages that match, and let new matching ones pass for `seconds` (20 ms).

        After `hold()` has stopped all messages, a test can use this to run a protocol one phase at a time, as
        in `exchange(["prepare", "promise"], among=["proposer1", "acceptor1"])`.
        """
        __tracebackhide__ = True
        rule = self._add_rule("pass", kind, which)
        rules = self._network.messages.rules
        try:
            for message in self.held(kind, **which):
                self._network.messages.applied.add(rule)
                self._network.deliver(message)
            self.run(seconds)
        finally:
            if rule in rules:  # a crash of a node ends the run, and all rules with it
                rules.remove(rule)

    def _add_rule(
        self,
        action: Literal["hold", "drop", "copy", "pass"],
        kind: Names | None,
        which: MessageKeywords,
        *,
        if_any: bool = False,
    ) -> Rule:
        self._simulation(CHOOSING)
        if self._uses_sockets:
            raise UsageError("These nodes use sockets, whose messages can't be chosen; use a partition.")
        choice = self._choice(kind, which)
        rule = Rule(action, choice)
        self._network.messages.rules.insert(0, rule)
        applied = self._network.messages.applied
        steps = self._steps if action == "pass" else self._message_faults
        if not if_any:
            steps.watch(lambda: "" if rule in applied else f"The rule to {action} {choice} met no message.")
        if action in SPANS:
            receivers = tuple(node for node in choice.destinations if node != CLIENTS)
            self._begin_span(rule, SPANS[action], receivers or tuple(choice.sources) or self.nodes)
            if receivers:  # any system has to survive the loss of its answers to clients
                self._spans_between_nodes.append(self._spans[rule])
        return rule

    def _begin_span(self, cause: object, span: type[Span], nodes: tuple[str, ...]) -> None:
        with registry.lending(self._lent):
            self._spans[cause] = self._run.begin_fault(span.name, nodes, {}, seconds=None, when=None)

    def _end_spans(self, causes: Iterable[object]) -> None:
        if spans := [self._spans.pop(cause) for cause in causes if cause in self._spans]:
            self._run.end_faults(spans)

    def _choice(self, kind: Names | None, which: MessageKeywords) -> MessageChoice:
        """Return the predicate for some types of message and the keywords of `hold`, after checking them."""
        known = MessageKeywords.__annotations__
        for name in which.keys() - known:
            raise UsageError(f"Messages are chosen by {', '.join(known)}, and not by {name!r}.")
        source = which.get("source")
        dest = which.get("dest")
        among = which.get("among")
        sources = self.nodes if source is None else self._members(source)
        destinations = (
            self.nodes if dest is None else members_named(dest, {**self._sets, CLIENTS: (CLIENTS,)})
        )
        if among is not None:
            ends = self._members(among)
            sources = tuple(node for node in sources if node in ends)
            destinations = tuple(node for node in destinations if node in ends)
        types = None if kind is None else listed(kind)
        if CLIENTS not in destinations:  # no handler tells which answers there are
            for name in types or ():
                self._check_type(name)
        return MessageChoice(types, sources, destinations, which.get("where"), self.nodes)

    def _check_type(self, kind: str) -> None:
        """Raise `UsageError` for a type of message that no node handles, and that none has sent."""
        known = self.message_types
        if (
            known is None
            or kind in known
            or self._is_real
            or any(message.type == kind for message in self.sent())
        ):
            return
        have = f"there are {', '.join(known)}" if known else "they handle none"
        raise UsageError(
            f"There is no message of the type {kind!r} between the nodes{meant(str(kind), known)}; {have}. "
            'To choose answers to clients, add `dest="clients"`.'
        )
