"""`splitbrain conformance PROGRAM`: does a program follow the lockstep protocol?"""

from __future__ import annotations

import json
import os
from pathlib import Path
from textwrap import indent

import click

from ..errors import INVALID, VALID
from ..plugins.allowed_code import allow
from ..search.conformance import check_conformance
from .options import emit, json_option

MARKS = {True: "ok", False: "FAILED", None: "skipped"}


@click.command()
@click.argument("system")
@click.option(
    "--runs", type=click.IntRange(min=1), default=6, help="How many simulated runs to test the program with."
)
@json_option
def conformance(system: str, runs: int, *, json_output: bool) -> int:
    """Check that SYSTEM (./program, or ./file.py:Class) follows the lockstep protocol.

    It checks that the nodes' answers are well-formed and deterministic, and that they restart and exit. Use
    `explore` to find out whether the system is correct. Exit code 1 means that a rule failed.
    """
    if Path(system).is_file() and os.access(system, os.X_OK):
        allow(Path(system))
        system = f"{Path(system).absolute()}:lockstep"
    results = check_conformance(system, runs)
    conforms = all(each.held is not False for each in results)
    if json_output:
        emit(json.dumps({"valid": conforms, "system": system, "rules": [each._asdict() for each in results]}))
    else:
        for rule, held, reason in results:
            emit(f"{MARKS[held]:8}{rule}{f' ({reason})' if held is None else ''}")
            if held is False:
                emit(indent(reason, " " * 10))
    return VALID if conforms else INVALID
