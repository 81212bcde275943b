"""Starts a server on the data folder that a crash left behind, to see whether that alone shows the bug.

The folder shows the bug if the server exits for the same cause, or keeps giving the same error. A wrong value
doesn't count, because whether it is wrong depends on what clients were told before, and that is not in the
folder.
"""

from __future__ import annotations

import secrets
import shutil
import tempfile
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...agent.exits import excerpt
from ...backends.events import ClientMessage, NodeExited
from ...errors import HarnessError, UndecidedError, UsageError
from ...faults.plan import Plan
from ...runner.deployment import cluster_for
from ...runner.prepare import prepare_again
from ...store.findings.crashes import cause_of
from ...support.log_lines import kind_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from splitbrain.histories import Operation

    from ...backends.process_cluster import ProcessCluster
    from ...spec.run_spec import RunSpec

RESTORE = 'find "$1" -mindepth 1 -delete && tar --extract --no-same-owner --file="$2" --directory="$1"'
RETRY_NS = SECOND // 4


def exits_again(spec: RunSpec, node: str, archive: Path, crash: Mapping[str, Any]) -> bool:
    """Return whether a node started on the data folder in `archive` exits for the same cause as `crash`."""
    ending, log, _ = _start_on(spec, node, archive, None)
    cause = cause_of(crash["status"], "\n".join(excerpt(log)))
    return crash["status"] in ending and cause.shape == cause_of(crash["status"], crash["log"]).shape


def fails_again(spec: RunSpec, node: str, archive: Path, failed: Operation) -> bool:
    """Return whether a node started on the data in `archive` keeps giving the error that `failed` got.

    The operation is retried for the whole time that the system has to recover.
    """
    _, _, errors = _start_on(spec, node, archive, failed)
    return bool(errors) and all(errors) and kind_of(str(errors[-1])) == kind_of(str(failed.error))


def _start_on(spec: RunSpec, node: str, archive: Path, asked: Operation | None) -> tuple[str, str, list[Any]]:
    """Start a node on the data folder in `archive`, and keep sending it the operation `asked`, if any.

    Return how the node ended if it did, its log, and the error or None from each try of the operation.
    """
    prepared = prepare_again(replace(spec, plan=Plan(spec.seed, 0.0)))
    with tempfile.TemporaryDirectory(prefix="splitbrain-folder-") as name:
        # The server may run as another user, who can read the copy only by its name.
        folder = Path(name)
        folder.chmod(0o711)
        copy = Path(shutil.copyfile(archive, folder / secrets.token_hex()))
        copy.chmod(0o644)
        (folder / "nodes").mkdir(mode=0o700)
        cluster = cluster_for(prepared.resolved, prepared.spec, folder / "nodes")
        launch = cluster.launches[node]
        launch["prepare"] = [
            *launch["prepare"],
            ["sh", "-c", RESTORE, "restore", launch["folder"], str(copy)],
        ]
        launch["start"] = launch["restart_command"]
        try:
            with cluster:
                ending, errors = _watch(cluster, node, asked, prepared.resolved.system.recovery)
        except (UsageError, UndecidedError, HarnessError) as refusal:
            ending = str(refusal)
            errors = []
        log = folder / "nodes" / node / "node.log"
        if not log.exists():
            return ending, "", errors
        return ending, log.read_text(encoding="utf-8", errors="replace"), errors


def _watch(
    cluster: ProcessCluster, node: str, asked: Operation | None, seconds: float
) -> tuple[str, list[Any]]:
    errors: list[Any] = []
    sessions = count()
    next_try = 0
    while cluster.now() < seconds * SECOND:
        if cluster.now() >= next_try:
            next_try = cluster.now() + RETRY_NS
            if asked is not None:
                cluster.send(
                    f"c{next(sessions)}", node, {"f": asked.f, "key": asked.key, "value": asked.value}
                )
        for event in cluster.poll(next_try):
            if isinstance(event, NodeExited) and event.node == node:
                return event.status, []
            if isinstance(event, ClientMessage):
                _outcome, _value, error, _fields = event.body["result"]
                errors.append(error)
                cluster.retire(event.client)
    return "", errors
