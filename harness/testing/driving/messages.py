"""Chooses which messages of a driven cluster arrive. `backends/sim/chosen_messages.py` applies the rules."""

from __future__ import annotations

from typing import Literal, Unpack

from ...backends.base import CLIENTS
from ...backends.sim.chosen_messages import Message, Rule
from ...errors import UsageError
from ..operations import MessageChoice, MessageKeywords, Names, listed, members_named
from .waiting import Waiting


class Messages(Waiting):
    """Rules about messages, and the messages that they hold."""

    def hold(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> Rule:
        """From now on, keep messages of some types from arriving until `deliver`. Return a rule for `end`.

        `which` narrows that down, as `source="n1"` and `dest="n2"` do. Messages in flight are held too, and
        one that is never delivered counts as lost. Of several rules that match a message, the newest applies.
        """
        return self._add_rule("hold", kind, which)

    def drop(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> Rule:
        """From now on, lose messages, which are chosen as for `hold`."""
        return self._add_rule("drop", kind, which)

    def duplicate(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> Rule:
        """From now on, let chosen messages arrive, and hold a copy of each until `deliver`."""
        return self._add_rule("copy", kind, which)

    def held(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Return the messages that are held, or some of them, the oldest first."""
        return list(filter(self._choice(kind, which), self._seen.messages.held))

    def sent(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Return the messages that nodes have sent so far, or some of them, whether or not they arrived."""
        return list(filter(self._choice(kind, which), self._seen.messages.sent()))

    def deliver(self, kind: Names | Message | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Let one held message arrive, or all that match, and return them. If none is held yet, wait for one.

        Raises:
            NeverHappened: no such message came.
        """
        __tracebackhide__ = True
        if isinstance(kind, Message):
            if kind not in self._run.messages.held:
                raise UsageError(f"{kind} is not held. It may have been delivered before.")
            messages = [kind]
        else:
            choice = self._choice(kind, which)
            held = self._run.messages.held
            self.run_until(lambda: any(map(choice, held)), what=f"held {choice}")
            messages = self.held(kind, **which)
        for message in messages:
            self._run.deliver(message)
        return messages

    def _add_rule(
        self, action: Literal["hold", "drop", "copy"], kind: Names | None, which: MessageKeywords
    ) -> Rule:
        if self._run.world.has_sockets:
            raise UsageError("These nodes use sockets, whose messages can't be chosen; use a partition.")
        rule = Rule(action, self._choice(kind, which))
        self._run.messages.rules.insert(0, rule)
        return rule

    def _choice(self, kind: Names | None, which: MessageKeywords) -> MessageChoice:
        known = MessageKeywords.__annotations__
        for name in which.keys() - known:
            raise UsageError(f"Messages are chosen by {', '.join(known)}, and not by {name!r}.")
        source = which.get("source")
        dest = which.get("dest")
        return MessageChoice(
            None if kind is None else listed(kind),
            self.nodes if source is None else self._members(source),
            self.nodes if dest is None else members_named(dest, {**self._sets, CLIENTS: (CLIENTS,)}),
            which.get("where"),
            self.nodes,
        )
