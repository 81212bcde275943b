"""Remarks on what was deployed: nodes that ran different programs, half an upgrade, and shared hosts.

Each node reports the digests of the files that it has run. Nodes of one role should agree in them, within
each `stage` of an upgrade (the old version or the new).
"""

from __future__ import annotations

from collections import defaultdict
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from splitbrain.systems.properties import all_of_kind, of_kind

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.systems.properties import NodeNote

    from ...backends.events import ServerProgram

DIGEST_CHARACTERS = 8


def remarks_on_programs(programs: Sequence[ServerProgram], roles: Mapping[str, str]) -> Iterator[str]:
    """Yield a remark if nodes of one role ran different programs, or an upgrade reached only some nodes.

    `roles` has the role of each node.
    """
    peers = defaultdict(list)
    for program in sorted(programs, key=lambda program: program.node):
        peers[roles.get(program.node), program.stage].append(program)
    for (role, _), alike in peers.items():
        if difference := _difference(alike):
            whose = f" of the role {role}" if len(set(roles.values())) > 1 else ""
            yield f"The nodes{whose} ran different programs: {difference}."
    old, new = ({program.node for program in programs if program.stage == stage} for stage in ("old", "new"))
    if left := sorted(old - new):
        yield (
            f"The upgrade reached {len(new)} of {len(old | new)} nodes: {', '.join(left)} never ran the new "
            "version. Each fault `upgrade` moves one node, so a longer --time-limit reaches more."
        )


def _difference(programs: Sequence[ServerProgram]) -> str:
    """Describe how some nodes' programs differ, or return "".

    The servers' own digests are compared first, and then those of the files that they executed, by file name.
    """
    servers: dict[str, list[ServerProgram]] = defaultdict(list)
    files: dict[str, dict[str, list[ServerProgram]]] = defaultdict(lambda: defaultdict(list))
    for program in programs:
        if program.digest:
            servers[program.digest].append(program)
        digests = {PurePosixPath(path).name: digest for path, digest in sorted(program.executed.items())}
        for name, digest in digests.items():
            files[name][digest].append(program)
    for by_digest in (servers, *files.values()):
        if len(by_digest) > 1:
            return "; ".join(_describe_program(digest, alike) for digest, alike in by_digest.items())
    return ""


def _describe_program(digest: str, programs: Sequence[ServerProgram]) -> str:
    first = programs[0]
    path = next((path for path, found in first.executed.items() if found == digest), first.path)
    details = ", ".join(filter(None, (first.version, f"sha256 {digest[:DIGEST_CHARACTERS]}")))
    return f"{path} ({details}) on {' and '.join(dict.fromkeys(program.node for program in programs))}"


def remarks_on_shared_hosts(hosts: Sequence[Sequence[str]]) -> list[str]:
    """Return a remark that names the nodes which shared a host, so that no network fault parted them.

    `hosts` has the nodes of each host.
    """
    shared = "; ".join(" and ".join(nodes) for nodes in hosts if len(nodes) > 1)
    return [f"Some nodes shared a host, so no network fault came between them: {shared}."] if shared else []


def remarks_on_exceptions(notes: Mapping[str, Sequence[NodeNote]]) -> Iterator[str]:
    """Name the exceptions that a simulated program logged, or that ended one of its threads or tasks."""
    for node, of_node in notes.items():
        raised = (
            note.fields for note in of_kind(of_node, "exception") if note.fields.keys() == {"error", "at"}
        )
        for exception in dict.fromkeys(f"{fields['error']} at {fields['at']}" for fields in raised):
            yield f"{node} survived {exception}; see nodes/{node}/node.log."


def remarks_on_ignored_options(notes: Mapping[str, Sequence[NodeNote]]) -> Iterator[str]:
    """Yield a remark for each socket option that would detect a dead peer, but is not simulated."""
    options = (note.fields.get("option") for note in all_of_kind(notes, "ignored_option"))
    for option in dict.fromkeys(map(str, filter(None, options))):
        yield f"{option} is not simulated, so a connection to a dead peer lasts longer."
