"""Exactly-once requests: each has its effect once, however often it is sent and whoever crashes.

A request is an operation `request` with a key of its own. A node that carries it out notes `executed {key}`,
and notes it again when it recovers that effect. A request is broken if

    DUP    it was carried out twice, by one node or by two
    LOST   its client got an answer and nobody carried it out; or its client never got one, since it was sent
           to a server that was known to be gone

For the second half of LOST whoever spreads the requests notes `routed {key, to}`, and `ejected {server}` and
`readmitted {server}` as it loses and finds its servers. A request whose client gave up is not lost for that
alone: nobody knows beforehand that a server is about to crash.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.promise import Broken, Promise

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.systems.promise import ClientOperation, NodeNote, Reads, Run


class ExactlyOnce(Promise):
    """No request is lost, and none is repeated."""

    name: ClassVar[str] = "exactly-once"
    summary: ClassVar[str] = "each request has its effect, and has it once"
    reads: ClassVar[Reads] = {
        "executed": {"key": object},
        "routed": {"key": object, "to": str},
        "ejected": {"server": str},
        "readmitted": {"server": str},
    }

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the requests that were lost or repeated, in the order of the history."""
        effects = _effects(run)
        in_vain = _sent_in_vain(run)
        for request in run.operations:
            if request.f == "request":
                key = str(request.key)
                done = effects.get(key, [])
                if len(done) > 1:
                    yield _repeated(request, *done[:2])
                elif request.status == "ok" and not done:
                    told = f"The request {key} was answered, but no server had carried it out."
                    yield Broken("LOST", told, ((request, "its client got an answer"),))
                elif request.status == "info" and key in in_vain:
                    yield _lost(request, *in_vain[key])

    def check_so_far(self, run: Run) -> Iterator[Broken]:
        """Leave out what is lost: an answer or a note may be on its way."""
        return (each for each in self.check(run) if each.kind == "DUP")


def _effects(run: Run) -> dict[str, list[NodeNote]]:
    """Return who carried out each request, and when: a note for each time."""
    effects: dict[str, list[NodeNote]] = {}
    for note in sorted(run.known("executed"), key=lambda note: note.time):
        done = effects.setdefault(str(note.fields["key"]), [])
        # A crash may have lost the first note, so one that recovery made stands for it.
        if not note.again or all(each.node != note.node for each in done):
            done.append(note)
    return effects


def _repeated(request: ClientOperation, first: NodeNote, second: NodeNote) -> Broken:
    who = f"{first.node} twice" if first.node == second.node else f"{first.node} and by {second.node}"
    return Broken(
        "DUP",
        f"The request {request.key} was carried out by {who}.",
        ((request, "it is one request"), (first, "it is carried out"), (second, "and again")),
    )


def _lost(request: ClientOperation, ejected: NodeNote, routed: NodeNote) -> Broken:
    server = routed.fields["to"]
    return Broken(
        "LOST",
        f"{routed.node} sent the request {request.key} to {server}, which it knew to be gone, and its client "
        "never got an answer.",
        (
            (ejected, "the server is silent"),
            (routed, "it gets a request all the same"),
            (request, "which is never answered"),
        ),
    )


def _sent_in_vain(run: Run) -> dict[str, tuple[NodeNote, NodeNote]]:
    """Return the requests that went to a server after it was ejected, each with the notes of both."""
    found: dict[str, tuple[NodeNote, NodeNote]] = {}
    for notes in run.notes.values():
        gone: dict[str, NodeNote] = {}
        for note in notes:
            if note.kind == "started":
                gone.clear()
            elif note.kind == "ejected":
                gone[str(note.fields["server"])] = note
            elif note.kind == "readmitted":
                gone.pop(str(note.fields["server"]), None)
            elif note.kind == "routed" and str(note.fields["to"]) in gone:
                found[str(note.fields["key"])] = gone[str(note.fields["to"])], note
    return found
