"""`splitbrain maelstrom test`: Maelstrom's own flags and defaults, translated to those of `run`."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

import click

from ..runner.prepare import RunOptions, prepare
from ..spec.members import arguments_as_settings
from .options import COUNT, POSITIVE, RATE, SECONDS, json_option, store_option
from .run import show_run
from .run_flags import fault_names

if TYPE_CHECKING:
    from pathlib import Path

SETTINGS = ("latency", "latency_dist", "topology", "key_count", "max_txn_length", "max_writes_per_key")
"""Flags that become settings of the same name."""


@click.group(no_args_is_help=False)
def maelstrom() -> None:
    """Run tests with Maelstrom's command line."""


@maelstrom.command()
@click.argument("arguments", nargs=-1, metavar="[-- ARGUMENTS]")
@click.option("--bin", "program", required=True, metavar="FILE", help="The executable that each node runs.")
@click.option(
    "-w",
    "--workload",
    default="lin-kv",
    metavar="NAME",
    help="The workload: which requests the clients send.",
)
@click.option("--node-count", type=POSITIVE, metavar="N", help="How many nodes  [default: 5]")
@click.option(
    "--nodes",
    metavar="NAME,...",
    help="Start a node for each name. Whatever the names, the nodes are called n0, n1, ...",
)
@click.option(
    "--concurrency", default="1n", metavar="N", help="How many clients send requests; 2n is two per node."
)
@click.option(
    "--time-limit",
    type=SECONDS,
    default=60,
    metavar="S",
    help="For how many seconds the clients send requests.",
)
@click.option("--rate", type=RATE, default=5, metavar="R", help="Requests per second.")
@click.option(
    "--nemesis", callback=fault_names, metavar="NAME,...", help="Faults: partition, kill, pause, ..."
)
@click.option(
    "--nemesis-interval", type=SECONDS, metavar="S", help="Mean length of a fault, and of the gap after it."
)
@click.option("--latency", type=COUNT, metavar="MS", help="Mean latency between servers  [default: 0]")
@click.option("--latency-dist", metavar="NAME", help="constant (the default), uniform or exponential.")
@click.option("--topology", metavar="NAME", help="grid (the default), line, total, tree2, tree3 or tree4.")
@click.option(
    "--consistency-models", metavar="NAME,...", help="The models to check  [default: strict-serializable]"
)
@click.option("--availability", metavar="SHARE|total", help="The share of requests that must succeed.")
@click.option("--key-count", type=POSITIVE, metavar="N", help="How many keys the clients use at a time.")
@click.option(
    "--max-txn-length", type=POSITIVE, metavar="N", help="Most operations in a transaction  [default: 32]"
)
@click.option("--max-writes-per-key", type=POSITIVE, metavar="N", help="Most writes of a key  [default: 256]")
@click.option(
    "--test-count",
    type=POSITIVE,
    default=1,
    metavar="N",
    help="How many times to run the test. Stops at the first run that fails.",
)
@click.option(
    "--log-stderr", is_flag=True, expose_value=False, help="This option is ignored: logs are always kept."
)
@click.option("--log-net-send", "--log-net-recv", is_flag=True, expose_value=False, help="Ignored.")
@click.option(
    "--require", metavar="LIST", help='Bounds, such as "messages-per-operation<=30,stable-max<=1s".'
)
@click.option("--setting", "settings", multiple=True, metavar="NAME=VALUE", help="As for `splitbrain run`.")
@click.option(
    "--seed", type=COUNT, metavar="N", help="The random seed that chooses the operations and faults."
)
@store_option
@json_option
def test(store: Path, *, json_output: bool, **flags: Any) -> int:
    """Test a program that speaks Maelstrom's protocol. ARGUMENTS are passed to it."""
    for word in flags["arguments"]:
        # One Gossip Glomers page prints --nemesis this way.
        if word.startswith(("\N{EN DASH}", "\N{EM DASH}")):
            click.echo(
                f"warning: {word} begins with a long dash, so it is passed to the program. Did you mean --?",
                err=True,
            )
    given = {**{name: flags[name] for name in SETTINGS}, "consistency": flags["consistency_models"]}
    settings = [f"{name}={value}" for name, value in given.items() if value is not None]
    share = "1" if flags["availability"] == "total" else flags["availability"]
    bounds = [each for each in (share and f"availability>={share}", flags["require"]) if each is not None]
    nodes = flags["node_count"] or (len(flags["nodes"].split(",")) if flags["nodes"] else 5)
    options = RunOptions(
        system=flags["program"] if "/" in flags["program"] else f"./{flags['program']}",
        workload=flags["workload"],
        nodes=str(nodes),
        settings=(*settings, *flags["settings"], *arguments_as_settings(flags["arguments"])),
        faults=flags["nemesis"] or (),
        fault_interval=flags["nemesis_interval"],
        time_limit=flags["time_limit"],
        rate=flags["rate"],
        concurrency=_clients(flags["concurrency"], nodes),
        seed=flags["seed"],
        require=",".join(bounds) if bounds else None,
    )
    runs = (show_run(prepare(options), store, json_output=json_output) for _ in range(flags["test_count"]))
    return next((verdict.exit_code for verdict, _ in runs if verdict.exit_code), 0)


def _clients(text: str, nodes: int) -> int:
    found = re.fullmatch(r"([1-9]\d{0,5})(n?)", text)
    if found is None:
        raise click.BadParameter(f"{text!r} is not a number such as 10 or 2n", param_hint="--concurrency")
    return int(found[1]) * (nodes if found[2] else 1)
