"""All stores of this folder, each under each of its workloads."""

from tests.workloads.reach import commands, containers, coordination, jobs, keys, maelstrom, transactions

CASES = [
    case
    for module in (commands, containers, coordination, jobs, keys, maelstrom, transactions)
    for node in vars(module).values()
    if getattr(node, "__module__", "") == module.__name__ and "cases" in vars(node)
    for case in node.cases
]
CORRECT = [case for case in CASES if not case.anomaly]
BROKEN = [case for case in CASES if case.anomaly]
