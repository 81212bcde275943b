"""Finds the nodes, times and faults that were involved in a violation in a history file of any format.

The result has the form of a run's context (`judging/context.py`). A folder or a log of Jepsen or Maelstrom
adds these fields:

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
from splitbrain.histories.clock import SECOND, has_real_times, has_ticks, origin_of
from splitbrain.histories.columns import column
from splitbrain.histories.dialects.quoting import native_lines, quoted
from splitbrain.histories.directories import files_of
from splitbrain.histories.history import LAST
from splitbrain.histories.nemesis import faults_of, load_of
from splitbrain.histories.nodes import named_nodes
from splitbrain.histories.readers.times import in_nanoseconds

from ..judging.context import context_of, cut_in_words

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.checkers.budget import Budget
    from splitbrain.histories import History
    from splitbrain.histories.jepsen_cluster import Cluster

    from ..verdict import Verdict

DERIVED = "The history names no nodes, so they are derived from the process numbers, as Jepsen assigns them."
DATED = "The times are those at which jepsen.log has the operations."
NOT_COMPARED = "The time or memory ran out before the rest of the history was searched for the same symptom."
_GRUDGE = re.compile(r'[":]([\w.-]+)"? (?:#\{|[\[(])([^})\]]*)')
_FIELD = re.compile(r", :([\w?-]+) ")
USUAL_FIELDS = frozenset({"index", "time", "type", "process", "f", "value", "key"})


class HistoryFile:
    """A history, with the extra facts that its file and the Jepsen or Maelstrom folder around it give."""

    def __init__(self, history: History) -> None:
        source = Path(history.source)
        files = files_of(source) if source.is_dir() else []
        self.path = files[0] if len(files) == 1 else source
        is_native = history.log is None or history.log.is_native
        self.is_of_jepsen = is_native and history.format in ("edn", "jepsen-log")
        self.cluster = _cluster(self.path, history.format) if self.is_of_jepsen else None
        dated = _with_logged_times(history, self.cluster) if self.cluster and history else None
        self.is_dated = dated is not None
        may_have_dates = is_native and not self.is_of_jepsen and not history.has_nanoseconds
        self.history = dated or (in_nanoseconds(history) if may_have_dates else history)
        """The history, with dates in nanoseconds, and with the times of `jepsen.log` if it had none."""

    def nodes(self, indices: Sequence[int]) -> tuple[list[str], bool]:
        """Return the node of each operation in `indices` ("" if unknown), and whether they were inferred.

        If the history names no nodes, they are inferred from the process numbers, as Jepsen assigns them.
        """
        named = named_nodes(self.history, self.path, indices)
        cluster = self.cluster
        if any(named) or cluster is None or not (cluster.nodes and cluster.concurrency):
            return named, False
        return [cluster.node_of(self.history.process[index]) for index in indices], True


def _cluster(path: Path, its_format: str) -> Cluster | None:
    # Here and below, what only Jepsen's files need is imported late: the check of a small file must be quick.
    from splitbrain.histories.jepsen_cluster import cluster_in_log, cluster_of

    return cluster_of(path) or (cluster_in_log(path) if its_format == "jepsen-log" else None)


def placed(verdict: Verdict, budget: Budget | None = None) -> Verdict:
    """Return the verdict on a file with the nodes, times and faults of its violations added as context.

    A verdict that has no violation, or that already has a context, is returned unchanged. If `budget` is used
    up, what takes a pass over the whole history is left out, and a remark says so.
    """
    if verdict.context is not None or verdict.history is None or not verdict.violations:
        return verdict
    file = HistoryFile(verdict.history)
    history, cluster = file.history, file.cluster
    # Without a format, `context_of` doesn't read the file for the nodes, which are found here for any format.
    operations = context_of(verdict.violations, replace(history, format=""))["operations"]
    nodes, are_derived = file.nodes([bisect_left(history.invoke, each["position"]) for each in operations])
    lines = _quotes(file, [each["position"] for each in operations])
    for operation, node in zip(operations, nodes, strict=True):
        operation["node"] = node or None
        for name in ("time", "end_time"):
            operation[name] = _on_the_clock(history, operation[name])
        if operation["position"] in lines:
            operation["quoted"] = lines[operation["position"]]
    has_clock = file.is_of_jepsen or has_real_times(history)
    every_fault = _faults(history, cluster.nodes if cluster else ()) if has_clock else ()
    faults = sorted(every_fault, key=lambda fault: fault["began"])
    context: dict[str, Any] = {"operations": operations}
    context |= {"in_nanoseconds": True} if history.has_nanoseconds else {}
    context |= {"has_order": False} if history.tested and not history.tested.real_time else {}
    context |= {"faults": faults} if faults else {}
    if cluster is None:
        return replace(verdict, context=context)
    from ..judging.symptoms import with_symptoms

    is_late = budget is not None and budget.ended
    in_common = NOT_COMPARED if is_late else ""
    if verdict.model in REGISTERS and not is_late:
        in_common = _in_common(history, faults, cluster if are_derived else None)
    context |= {
        "logs": [[node, str(path)] for node, path in cluster.logs()],
        "wall_clock": _wall_clock(history, cluster),
        "remarks": [in_common, DERIVED * are_derived, DATED * file.is_dated],
    }
    checks = [check if is_late else with_symptoms(check, verdict.history) for check in verdict.checks]
    return replace(verdict, context=context, checks=checks)


def _on_the_clock(history: History, second: float | None) -> float | None:
    """Convert a time to seconds since the history began. Return None if it or its unit is unknown."""
    if second is None or second >= round(LAST / SECOND) - 1 or has_ticks(history):
        return None
    return round(second - origin_of(history) / SECOND, 6)


def _quotes(file: HistoryFile, positions: Sequence[int]) -> dict[int, list[str]]:
    """Return the file's lines for the operations at `positions`, if they are worth quoting.

    They are worth quoting if the meaning of their fields was guessed, or if they say more than the parsed
    operations do.
    """
    if not file.is_of_jepsen:
        return quoted(file.history, positions)
    lines = native_lines(replace(file.history, source=str(file.path)), positions)
    fields = {name for pair in lines.values() for line in pair for name in _FIELD.findall(line)}
    return lines if file.cluster is not None or not fields <= USUAL_FIELDS else {}


def _with_logged_times(history: History, cluster: Cluster) -> History | None:
    """Return a history that has no times, such as `history.txt`, with the times from Jepsen's log.

    Return None if the history already has times, or if the log does not have the same events.
    """
    from ..support.log_lines import DAY_SECONDS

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
    """Return the second of the day at which the history's clock began, or None if it is unknown.

    For older logs this can be derived only from the time at which the first operation was logged.
    """
    first = history[0]
    if first.time is not None and (logged := cluster.logged.get(str(first.process))):
        return logged[0] - (first.time - origin_of(history)) / SECOND
    return cluster.began


def _faults(history: History, nodes: Sequence[str]) -> Iterator[dict[str, Any]]:
    """Yield the faults of the nemesis. A fault may hold until the step that ends it has completed."""
    origin = origin_of(history)
    load = load_of(history)
    for fault in faults_of(history.nemesis, nodes):
        if fault.begin.time is None:
            continue
        links = _cut_links(fault.begin.values[-1])
        hit = sorted({node for link in links for node in link}) or list(fault.nodes)
        ended = fault.end and fault.end.completed_time
        yield {
            "id": None,
            "fault": fault.name if fault.is_step else "partition" if links else _kind(fault.name),
            "nodes": hit,
            "effect": cut_in_words(links) if links else ", ".join(hit),
            "cut": sorted(map(list, links)),
            "began": (fault.begin.time - origin) / SECOND,
            "ended": None if ended is None else (ended - origin) / SECOND,
            **({"is_step": True} if fault.is_step else {}),
            **({} if load.met(fault) else {"met_operations": False}),
        }


def _kind(name: str) -> str:
    return "a fault" if name == "start" else name


def _cut_links(value: Any) -> set[tuple[str, str]]:
    """Return the links that a Jepsen partition cuts, as pairs of sender and receiver.

    `value` maps each node to the nodes whose packets it drops. Older versions of Jepsen logged it as text.
    """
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
    """Return sentences on how many reads are stale and on which nodes, or "" if fewer than two are."""
    from ..judging.stale_reads import stale_reads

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
