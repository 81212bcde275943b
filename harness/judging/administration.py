"""Checks that each change which a node confirmed to an administrator was really made.

For example, a node confirms `add_server` of n4. Then n4 must be among the members of some configuration that
was in force between the request and its answer. That is linearizability, with the nodes' notes in the place
of reads.

A note is an event that a node records for the checkers. Nodes note each committed version of the set that is
changed, such as the members, with a number that rises, before they act on it. A version is in force from its
first note until the first note of a higher one. A system without such notes is not checked.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.protocols.notes import cited_notes
from splitbrain.checkers.result import CheckResult, Violation

from .rules.objections import seconds

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.properties import NodeNote, Run

    from ..faults.occurrence import FaultRecord

CHECK, KIND = "administration", "ADMIN"


class AdministeredSet(NamedTuple):
    """The names by which requests and notes refer to one set, such as a cluster's members.

    `add` and `remove` are types of requests, whose field `argument` names the element. `note` is the kind of
    note that announces a version, and `number` and `elements` are the names of its fields.
    """

    add: str
    remove: str
    argument: str
    note: str
    number: str
    elements: str


SETS = (
    AdministeredSet("add_server", "remove_server", "server", "members-committed", "index", "members"),
    AdministeredSet("join", "leave", "group", "placed", "number", "groups"),
)


class Version(NamedTuple):
    """A committed version of a set, such as a cluster's members.

    The nodes first noted the version between the times `earliest` and `latest`.
    """

    number: int
    elements: Sequence[str]
    earliest: int
    latest: int
    note: NodeNote


def check_administration(run: Run, faults: Sequence[FaultRecord]) -> list[CheckResult]:
    """Check that each change of members or shards that a node confirmed was really made.

    The list is empty unless a request was confirmed and the nodes have noted the set that it changes.
    """
    actions = [action for fault in faults for action in fault.evidence]
    confirmed = [action for action in actions if "answered_at" in action.get("outcome", ())]
    results: list[Violation | None] = []
    for administered in SETS:
        requests_by_node = defaultdict(list)
        for action in confirmed:
            if action["body"].get("type") in (administered.add, administered.remove):
                requests_by_node[action["outcome"]["node"]].append(action)
        for node, requests in requests_by_node.items():
            if versions := _versions(run, administered, node):
                results += [
                    _refute(action["body"], action["outcome"], administered, versions) for action in requests
                ]
    if not results:
        return []
    violations = [violation for violation in results if violation]
    reason = violations[0].summary if violations else "Each change that a node confirmed had been made."
    return [CheckResult(CHECK, not violations, "notes", reason, violations)]


def _versions(run: Run, administered: AdministeredSet, node: str) -> list[Version]:
    """Return the committed versions of a set, such as the cluster's members, in the order of their numbers.

    They are read from the notes of all nodes in the same group as `node`, since each group numbers its own
    versions.
    """
    groups = {member.name: (member.role, member.group) for member in run.members}
    notes = [note for note in run.known(administered.note) if groups.get(note.node) == groups.get(node)]
    versions: dict[int, Version] = {}
    for note in sorted(notes, key=lambda note: note.time):
        number = note.fields.get(administered.number)
        elements = note.fields.get(administered.elements)
        if type(number) is int and isinstance(elements, list | tuple):
            margin = run.margins.get(note.node, 0)  # the error bound of the clock of the node's host
            noted = Version(number, elements, note.time - margin - note.margin, note.time + margin, note)
            first = versions.get(number, noted)
            versions[number] = first._replace(earliest=min(first.earliest, noted.earliest))
    return [versions[number] for number in sorted(versions)]


def _refute(
    request: Mapping[str, Any],
    outcome: Mapping[str, Any],
    administered: AdministeredSet,
    versions: list[Version],
) -> Violation | None:
    """Return a violation if a node confirmed a change, such as adding a member, that was never made.

    `versions` are the committed versions of the changed set, such as the list of members. The change was not
    made if it is missing from every version that may have been current between the request and its answer.
    """
    element = request.get(administered.argument)
    adds = request["type"] == administered.add
    # In force were at most the last version that certainly preceded the request, and those that may have
    # followed by the time of the answer.
    before_the_request = [version.number for version in versions if version.latest < outcome["asked_at"]]
    oldest = max(before_the_request, default=0)
    possible = [
        version
        for version in versions
        if version.number >= oldest and version.earliest <= outcome["answered_at"]
    ]
    if not possible or any((element in version.elements) == adds for version in possible):
        return None
    summary = (
        f"{outcome['node']} confirmed {request['type']} of {element} at {seconds(outcome['answered_at'])}, "
        f"but {element} was {'not' if adds else 'still'} among the committed {administered.elements}."
    )
    cited = [(possible[-1].note, f"these {administered.elements} are committed")]
    return Violation(KIND, summary, {"notes": cited_notes(cited), "time": outcome["answered_at"]})
