"""What a folder of Jepsen or Maelstrom tells about a violation: its nodes, faults and logs.

The result has the form of a run's context (`judging/context.py`), with these further fields:

    logs         each log in the folder, as its node and its path
    wall_clock   the second of the day at which the history's clock began, if `jepsen.log` has it
    remarks      sentences on what was derived, and on what the stale reads have in common
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections import defaultdict
from dataclasses import replace
from math import remainder
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.isolation.levels import REGISTERS
from splitbrain.checkers.values import listed
from splitbrain.histories.columns import column
from splitbrain.histories.dialects.quoting import native_lines
from splitbrain.histories.directories import files_of
from splitbrain.histories.jepsen_cluster import Cluster, cluster_in_log, cluster_of
from splitbrain.histories.nemesis import faults_of

from ..judging.context import cut_in_words
from ..judging.stale_reads import stale_reads
from ..support.log_lines import DAY_SECONDS
from .history_data import SECOND, origin_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.histories import History

DERIVED = "The history names no nodes, so they are derived from the process numbers, as Jepsen assigns them."
DATED = "The times are those at which jepsen.log has the operations."
_NODE = re.compile(r':node [":]([\w.-]+)')
_GRUDGE = re.compile(r'[":]([\w.-]+)"? (?:#\{|[\[(])([^})\]]*)')
_FIELD = re.compile(r", :([\w?-]+) ")
USUAL_FIELDS = frozenset({"index", "time", "type", "process", "f", "value", "key"})


def jepsen_context(
    history: History, model: str | None, operations: Sequence[Mapping[str, Any]]
) -> dict[str, Any]:
    """Return the context of some `operations` of a history in Jepsen's format."""
    source = Path(history.source)
    files = files_of(source) if source.is_dir() else []
    file = files[0] if len(files) == 1 else source
    cluster = cluster_of(file) or (cluster_in_log(file) if history.format == "jepsen-log" else None)
    dated = _with_logged_times(history, cluster) if cluster else None
    history = dated or history
    lines = native_lines(
        replace(history, source=str(file)), [operation["position"] for operation in operations]
    )
    fields = {name for pair in lines.values() for line in pair for name in _FIELD.findall(line)}
    derives = bool(cluster and cluster.nodes and cluster.concurrency) and "node" not in fields
    placed = []
    for operation in operations:
        quoted = lines.get(operation["position"], [])
        node = next(iter(_NODE.findall(" ".join(reversed(quoted)))), operation["node"])
        index = bisect_left(history.invoke, operation["position"])
        if cluster and derives:
            node = cluster.node_of(history.process[index])
        says_more = cluster is not None or not fields <= USUAL_FIELDS
        placed.append({**({"quoted": quoted} if says_more else {}), **operation, "node": node})
        if dated:
            placed[-1] |= {"time": dated.time[index] / SECOND, "end_time": dated.end_time[index] / SECOND}
    faults = faults_in(history, cluster.nodes if cluster else ())
    context: dict[str, Any] = {"operations": placed, **({"faults": faults} if faults else {})}
    if cluster is None:
        return context
    in_common = _in_common(history, faults, cluster if derives else None) if model in REGISTERS else ""
    return context | {
        "logs": [(node, str(path)) for node, path in cluster.logs()],
        "wall_clock": _wall_clock(history, cluster),
        "remarks": [in_common, DERIVED * derives, DATED * bool(dated)],
    }


def _with_logged_times(history: History, cluster: Cluster) -> History | None:
    """Give a history without times, such as `history.txt`, those of the log, if that has the same events."""
    if not cluster.logged or history[0].time is not None:
        return None
    positions = defaultdict(list, nemesis=[line["position"] for line in history.nemesis])
    for operation in history:
        ends = (operation.invoke, operation.complete)
        positions[str(operation.process)] += [end for end in ends if end is not None]
    # An exception ends its process, and is logged in another form.
    crashed = {str(operation.process) for operation in history if operation.status == "info"}
    first = next(iter(cluster.logged.values()))[0] if cluster.began is None else cluster.began
    times = {}
    for process, of_process in positions.items():
        logged = cluster.logged.get(process, ())
        if len(logged) != len(of_process) and (process not in crashed or len(logged) != len(of_process) - 1):
            return None
        for position, second in zip(of_process, logged, strict=False):
            times[position] = round(remainder(second - first, DAY_SECONDS) * SECOND)
    last = max(times.values())
    return replace(
        history,
        time=column([times[position] for position in history.invoke]),
        end_time=column([times.get(position, last) for position in history.complete]),
        nemesis=tuple({**line, "time": times[line["position"]]} for line in history.nemesis),
    )


def _wall_clock(history: History, cluster: Cluster) -> float | None:
    """Return when the history's clock began. Older logs tell it only by the time of the first operation."""
    first = history[0]
    if first.time is not None and (logged := cluster.logged.get(str(first.process))):
        return logged[0] - (first.time - origin_of(history)) / SECOND
    return cluster.began


def faults_in(history: History, nodes: Sequence[str] = ()) -> list[dict[str, Any]]:
    """Return the faults of a history in any format, as a context has them. `nodes` are all, if known."""
    return sorted(_faults(history, nodes), key=lambda fault: fault["began"])


def _faults(history: History, nodes: Sequence[str]) -> Iterator[dict[str, Any]]:
    """Yield the faults of the nemesis. A fault may hold until the step that ends it has completed."""
    origin = origin_of(history)
    for fault in faults_of(history.nemesis, nodes):
        if fault.begin.time is None:
            continue
        links = _cut_links(fault.begin.values[-1])
        hit = sorted({node for link in links for node in link}) or list(fault.nodes)
        ended = fault.end and fault.end.completed_time
        yield {
            "id": None,
            "fault": "partition" if links else "a fault" if fault.name == "start" else fault.name,
            "nodes": hit,
            "effect": cut_in_words(links) if links else ", ".join(hit),
            "cut": sorted(map(list, links)),
            "began": (fault.begin.time - origin) / SECOND,
            "ended": None if ended is None else (ended - origin) / SECOND,
        }


def _cut_links(value: Any) -> set[tuple[str, str]]:
    """Read a partition's map from each node to those whose packets it drops. It was once logged as text."""
    match value:
        case ["isolated", dict(grudge)]:
            lists = {
                node: peers for node, peers in grudge.items() if isinstance(peers, list | tuple | frozenset)
            }
        case str() if value.startswith("Cut off"):
            lists = {node: re.findall(r"[\w.-]+", peers) for node, peers in _GRUDGE.findall(value)}
        case _:
            return set()
    return {(str(peer), str(node)) for node, peers in lists.items() for peer in peers}


def _in_common(history: History, faults: Sequence[Mapping[str, Any]], cluster: Cluster | None) -> str:
    """Count the stale reads of the whole history, and say where they were."""
    reads = list(stale_reads(history))
    origin = origin_of(history)
    if len(reads) < 2:
        return ""
    total = f"At least {len(reads):,} reads in the history are stale"
    if cluster is None:
        return f"{total}."
    nodes = [cluster.node_of(read.process) for read in reads]
    cut_off = sum(
        any(_cuts_off(fault, node, (read.time - origin) / SECOND, len(cluster.nodes)) for fault in faults)
        for node, read in zip(nodes, reads, strict=True)
        if read.time is not None
    )
    share = "All" if cut_off == len(reads) else f"{cut_off:,}"
    where = f" {share} of them began on a node that was cut off from the majority." if cut_off else ""
    return f"{total}, on {listed(sorted(set(nodes)))}.{where}"


def _cuts_off(fault: Mapping[str, Any], node: str, second: float, size: int) -> bool:
    is_on = fault["began"] <= second and (fault["ended"] is None or second <= fault["ended"])
    return is_on and 2 * sum(receiver == node for _, receiver in fault["cut"]) >= size
