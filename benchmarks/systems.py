"""What an operation costs in each system: messages between nodes, and round trips until the client knows.

    python benchmarks/systems.py [--write docs]

Simulated, without faults or chance: each message takes 10 ms and syncs take nothing, so the latency of an
operation is a number of message delays, and two of them are a round trip. Operations come one after the
other, each from a client of another node; the client that was served best counts, since it asks the right
node. What nodes send anyway (heartbeats) is counted apart, in a run without operations.

With --write it draws the space-time diagram of each system's run, and renews the table in README.md.
"""

from __future__ import annotations

import argparse
from pathlib import Path
from statistics import mean
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.backends.sim.environment import Disk, Environment, Network
from splitbrain.backends.sim.trace import PROBE
from splitbrain.faults.plan import Plan
from splitbrain.plugins import registry
from splitbrain.report.spacetime.diagram import render_lamport
from splitbrain.report.text import render_table
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve
from splitbrain.spec.run_spec import RunSpec, ScriptedOperation, places

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.simulation.simulate import SimulatedOutcome
    from splitbrain.systems.system import System

MILLISECOND = 1_000_000
SECOND = 1_000 * MILLISECOND
DELAY = 10 * MILLISECOND
WARM = 2 * SECOND
"""Until then a cluster has elected whom it needs."""
OPERATIONS, PAUSE = 40, 250 * MILLISECOND
MARK = "<!-- benchmarks/systems.py -->"
DRAWN, START = 3, SECOND


class Cost(NamedTuple):
    """What was measured; `idle` is messages a second."""

    system: str
    members: int
    messages: float
    round_trips: str
    idle: float


def quiet(
    system: str, seconds: float, operations: Sequence[ScriptedOperation], delay: int = DELAY
) -> RunSpec:
    """Return a run without faults or chance that does just these operations."""
    described: type[System] = registry.find("systems", system).value
    return RunSpec(
        system=system,
        members=places(described.members()),
        workload=described.workloads[0],
        plan=Plan(0, seconds, 0.0),
        concurrency=len(described.served_by(described.members())),
        operation_timeout=5.0,
        patience=0.0,
        operations=tuple(operations),
        environment=Environment(Network(delay), Disk(0)),
    )


def ordinary(system: str, count: int, first: int = WARM, pause: int = PAUSE) -> list[ScriptedOperation]:
    """Return what the system's workload asks for first, spread over time."""
    described: type[System] = registry.find("systems", system).value
    found = registry.find("workloads", described.workloads[0], beside=described)
    case = quiet(system, 5.0, ())
    drawn = simulate(
        RunSpec(
            **{
                **{name: getattr(case, name) for name in case.__struct_fields__},
                "operations": None,
                "rate": 20.0,
            }
        ),
        resolve(case),
    )
    asked = [line for line in drawn.lines if line["type"] == "invoke"][:count]
    assert asked, f"{found.name} makes no operations"
    return [
        ScriptedOperation(
            first + number * pause, number % case.concurrency, line["f"], line.get("key"), line.get("value")
        )
        for number, line in enumerate(asked)
    ]


def between_nodes(outcome: SimulatedOutcome) -> int:
    """Count what nodes sent to each other once the cluster was up."""
    assert outcome.trace is not None
    return sum(
        each.kind == "send"
        and {each.node, each.peer} <= outcome.notes.keys()
        and each.fields["type"] != PROBE
        and each.time >= WARM
        for each in outcome.trace.entries
    )


def measure(system: str) -> Cost:
    """Measure a system."""
    operations = ordinary(system, OPERATIONS)
    seconds = (WARM + len(operations) * PAUSE) / SECOND
    busy, idle = (
        simulate(case, resolve(case), trace=True)
        for case in (quiet(system, seconds, operations), quiet(system, seconds, ()))
    )
    rest = between_nodes(idle) / (idle.ended - WARM)
    return Cost(
        system,
        len(busy.members),
        (between_nodes(busy) - rest * (busy.ended - WARM)) / len(operations),
        round_trips(busy),
        rest * SECOND,
    )


def round_trips(outcome: SimulatedOutcome) -> str:
    """Return what the client that was best served waited for."""
    began: dict[int, int] = {}
    took: dict[int, list[float]] = {}
    for line in outcome.lines:
        client = line["process"]
        if line["type"] == "invoke":
            began[client] = line["time"]
        elif line["type"] == "ok":
            took.setdefault(client, []).append(round((line["time"] - began[client]) / DELAY) / 2)
    best = min(took.values(), key=mean)
    return f"{min(best):g}" if min(best) == max(best) else f"{min(best):g} to {max(best):g}"


def draw(system: str) -> str:
    """Return the diagram of a run with one operation of each kind, asked where it is served at once."""
    asked = {each.f: each for each in reversed(ordinary(system, OPERATIONS))}
    threads = quiet(system, 0.0, ()).concurrency
    runs = []
    for thread in range(threads):
        operations = [
            ScriptedOperation(START + number * PAUSE // 5, thread, each.f, each.key, each.value)
            for number, each in enumerate(list(asked.values())[-DRAWN:])
        ]
        case = quiet(system, (operations[-1].at + PAUSE // 5) / SECOND, operations, delay=2 * MILLISECOND)
        runs.append((case, simulate(case, resolve(case), trace=True)))
    case, outcome = min(runs, key=lambda run: sum(each.kind == "answer" for each in run[1].trace.entries))
    return render_lamport(case, outcome, assess(resolve(case), outcome))


def main() -> None:
    """Measure every system, or those that are named."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("systems", nargs="*")
    parser.add_argument("--write", type=Path)
    asked = parser.parse_args()
    names = asked.systems or registry.names("systems")
    costs = [measure(name) for name in names]
    rows = [row(cost) for cost in costs]
    print(render_table(rows, list(rows[0])))
    if asked.write:
        for name in names:
            (asked.write / "systems" / f"{name}.svg").write_text(draw(name), encoding="utf-8")
        if not asked.systems:
            renew_table(Path(__file__).with_name("README.md"), rows)


def row(cost: Cost) -> dict[str, str]:
    """Return a line of the table."""
    return {
        "system": cost.system,
        "nodes": str(cost.members),
        "round trips per operation": cost.round_trips,
        "messages per operation": f"{cost.messages:.1f}",
        "messages per second when idle": f"{cost.idle:.0f}",
    }


def renew_table(page: Path, rows: Sequence[Mapping[str, str]]) -> None:
    """Replace the table between the two marks in a page."""
    before, _, rest = page.read_text(encoding="utf-8").partition(MARK)
    _, _, after = rest.partition(MARK)
    link = "[{0}](../docs/reference/catalog/systems.md#{0})"
    linked = [{**each, "system": link.format(each["system"])} for each in rows]
    lines = [list(rows[0]), ["---"] * len(rows[0]), *(list(each.values()) for each in linked)]
    table = "\n".join(f"| {' | '.join(line)} |" for line in lines)
    page.write_text(f"{before}{MARK}\n{table}\n{MARK}{after}", encoding="utf-8")


if __name__ == "__main__":
    main()
