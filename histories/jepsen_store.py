"""Reads test settings from the files beside a Jepsen or Maelstrom history.

The history alone does not show whether a set is linearizable or eventually consistent, or which isolation
level the database promised. The store does:

    jepsen.log, test.jepsen   the test's options: workload, consistency models, assumptions, a bank's total
    the folder's name         Maelstrom names it after the workload: store/g-set/20240131T101500.000Z
    results.edn               which checker ran, by the names of its fields

Only these facts are taken. The stored verdict is never copied, and nothing else of a command line is kept: it
may hold passwords.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from .history import Tested

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping
    from pathlib import Path

HEAD_BYTES = 1 << 20
"""How much of each file is read. The options are at the beginning of a log."""
SAME_NAMES = ("broadcast", "echo", "g-counter", "g-set", "kafka", "pn-counter", "unique-ids")
OF_MAELSTROM = {name: name for name in SAME_NAMES} | {"lin-kv": "cas-register"}
"""The models of Maelstrom's workloads. Transactional workloads are recognised by shape."""
BESIDE_TRANSACTIONS = frozenset({"init", "await-init", "final-read"})
"""The other operations of a test of predicates."""
RUN_FOLDER = re.compile(r"[0-9]{8}T[0-9]{6}.*|latest|current")
WORKLOAD = re.compile(rb"(?:\s:workload :|\s-w |\s--workload[ =])([a-z-]+)")
LEVELS = re.compile(
    rb":consistency-models\s+(?:[\[(]|#\{)([\w\s:.+,-]*)"
    rb"|:expected-consistency-model\s+:([\w.+-]+)"
    # In test.jepsen the option and its value are Fressian strings: 0xe3 and a length precede a long one.
    rb"|--(?:consistency-models|expected-consistency-model)(?:\xe3.|\W{1,3}?)(\w[\w.+,-]*)",
    re.DOTALL,
)
ASSUMPTIONS = re.compile(rb":((?:wfr|sequential|linearizable)-keys)\?\s+true")
BANK_TOTAL = re.compile(rb":total-amount\s+(-?[0-9]{1,18})(\.[0-9]{1,18})?[MN]?[\s,}]")
OVERDRAFT = re.compile(rb":negative-balances\?\s+true")
CHECKERS = (
    # set-full fails a test without lost elements only if the set was declared linearizable.
    (rb":valid\? false,\s+:lost-count 0\b", "grow-set"),
    (rb":stable-count\s", "g-set"),
    (rb":recovered(?:-count|-frac)?\s", "g-set"),
    (rb":final-reads\s", "pn-counter"),
    (rb":reads\s+[\[(]\[-?[0-9]", "counter-bounds"),
)
"""Patterns in the results of Jepsen's checkers, and the equivalent models."""


def folder_of(history: Path) -> Path:
    """Return the folder of the test to which a history belongs."""
    folder = history.absolute().parent
    return folder.parent.parent if folder.parent.name == "independent" else folder  # the history of one key


def tested(history: Path, functions: Collection[str]) -> Tested | None:
    """Return the test settings found in the store around a history, or None."""
    if not history.name.startswith("history."):
        return None
    folder = folder_of(history)
    logs = {name: _beginning(folder / name) for name in ("jepsen.log", "test.jepsen")}
    workload, source = _maelstrom_workload(folder, logs["jepsen.log"])
    if set(functions) - BESIDE_TRANSACTIONS == {"txn"}:
        return _of_transactions(logs, source if workload == "txn-rw-register" else "")
    if workload in OF_MAELSTROM:
        return Tested(OF_MAELSTROM[workload], source=source, starts_empty=True)
    if set(functions) <= {"read", "transfer"} and (bank := _of_bank(logs["jepsen.log"])):
        return bank
    return _of_results(folder, functions)


def _maelstrom_workload(folder: Path, log: bytes) -> tuple[str, str]:
    """Return the name of a Maelstrom workload and where it was found, or two empty strings."""
    known = (*OF_MAELSTROM, "txn-rw-register")
    found = WORKLOAD.search(log)
    if found and found[1].decode() in known:
        return found[1].decode(), "jepsen.log"
    for each in (folder, folder.resolve()):  # store/latest is a link
        if each.parent.name in known and RUN_FOLDER.fullmatch(each.name):
            return each.parent.name, "the folder's name"
    return "", ""


def _of_transactions(logs: Mapping[str, bytes], maelstrom_source: str) -> Tested | None:
    """Return the consistency levels and Elle's assumptions that a stored test's logs name, or None.

    Maelstrom sets `:wfr-keys?` for registers without logging it, so that is added for its tests.
    """
    stated = [each.decode() for each in ASSUMPTIONS.findall(logs["jepsen.log"])]
    assume = tuple(dict.fromkeys([*stated, "wfr-keys"] if maelstrom_source else stated))
    for name, text in logs.items():
        lists = b" ".join(part for found in LEVELS.findall(text) for part in found).decode()
        if levels := list(dict.fromkeys(re.findall(r"[\w.+-]+", lists))):
            return Tested(consistency=levels[0], other_levels=tuple(levels[1:]), assume=assume, source=name)
    return Tested(assume=assume, source=maelstrom_source or "jepsen.log") if assume else None


def _of_bank(log: bytes) -> Tested | None:
    model = "overdraft-bank" if OVERDRAFT.search(log) else None
    if found := BANK_TOTAL.search(log):
        total = float(found[1] + found[2]) if found[2] else int(found[1])
        return Tested(model, total=total, source="jepsen.log")
    return Tested(model, source="jepsen.log") if model else None


def _of_results(folder: Path, functions: Collection[str]) -> Tested | None:
    results = _beginning(folder / "results.edn")
    for fields, model in CHECKERS:
        if re.search(fields, results):
            # The checkers of sets and of queues write the same fields.
            return Tested("total-queue" if "enqueue" in functions else model, source="results.edn")
    return None


def _beginning(path: Path) -> bytes:
    try:
        if not path.is_file():  # a pipe would block
            return b""
        with path.open("rb") as file:
            return file.read(HEAD_BYTES)
    except OSError:
        return b""
