"""Checks that each request takes effect exactly once, despite retries and crashes.

A request is an operation `request` with a unique key. A node that executes it notes `executed {key}`, and
repeats the note when it recovers that effect. The violations:

    DUP    it was executed twice, by one node or by two
    LOST   its client got an answer but no node executed it; or its client got no answer because it was sent
           to a server that was known to be down

A request may be executed after its answer, so a run waits for that at its end (`runner/executions.py`).

For the second case of LOST the balancer notes `routed {key, to}`, `ejected {server}` and `readmitted
{server}`. A client's timeout alone is not a loss, because a balancer can't know that a server is about to
crash.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.properties import Broken, Property

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.systems.properties import ClientOperation, NodeNote, Reads, Run


class ExactlyOnce(Property):
    """No request is lost, and none is repeated."""

    name: ClassVar[str] = "exactly-once"
    summary: ClassVar[str] = "each request takes effect exactly once"
    reads: ClassVar[Reads] = {
        "executed": {"key": object},
        "routed": {"key": object, "to": str},
        "ejected": {"server": str},
        "readmitted": {"server": str},
    }

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the requests that were lost or repeated, in the order of the history."""
        effects = _effects(run)
        misrouted = _routed_to_ejected(run)
        for request in run.operations:
            if request.f == "request":
                key = str(request.key)
                done = effects.get(key, [])
                if len(done) > 1:
                    yield _repeated(request, *done[:2])
                elif request.status == "ok" and not done:
                    sentence = f"The request {key} was answered, but no server had executed it."
                    yield Broken("LOST", sentence, ((request, "its client got an answer"),))
                elif request.status == "info" and key in misrouted:
                    yield _lost(request, *misrouted[key])

    def check_so_far(self, run: Run) -> Iterator[Broken]:
        """Yield the duplicate executions, which are already certain while the run is still going on.

        Lost requests are not reported yet, since an answer or a note may still arrive.
        """
        return (each for each in self.check(run) if each.kind == "DUP")


def _effects(run: Run) -> dict[str, list[NodeNote]]:
    """Return a note for each execution of each request."""
    effects: dict[str, list[NodeNote]] = {}
    for note in sorted(run.known("executed"), key=lambda note: note.time):
        done = effects.setdefault(str(note.fields["key"]), [])
        # A crash may have lost the original note, so a repeated one counts in its place.
        if not note.again or all(each.node != note.node for each in done):
            done.append(note)
    return effects


def _repeated(request: ClientOperation, first: NodeNote, second: NodeNote) -> Broken:
    who = f"{first.node} twice" if first.node == second.node else f"{first.node} and by {second.node}"
    sent = (request, "the client sends one request")
    cited = (sent, (first, "it is executed"), (second, "it is executed again"))
    return Broken("DUP", f"The request {request.key} was executed by {who}.", cited)


def _lost(request: ClientOperation, ejected: NodeNote, routed: NodeNote) -> Broken:
    server = routed.fields["to"]
    return Broken(
        "LOST",
        f"{routed.node} sent the request {request.key} to {server}, which it had already ejected, and its "
        "client never got an answer.",
        (
            (ejected, "it takes the server out of rotation"),
            (routed, "it still sends the request to that server"),
            (request, "the request is never answered"),
        ),
    )


def _routed_to_ejected(run: Run) -> dict[str, tuple[NodeNote, NodeNote]]:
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
