"""Makes a fault of steps, each of which knows how it is undone.

A subclass of `Fault` returns `in_steps(...)` from its `begin`. The faults that an adapter declares with
`@fault` and `@maintenance` are such subclasses too (`servers/faults/administration.py`).
"""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, TypeAlias

from ..backends.base import (
    Call,
    ClearLinks,
    Kill,
    LinkPolicy,
    Maintain,
    MayExit,
    Pause,
    Restart,
    Resume,
    RunCommand,
    SetLinks,
)
from ..errors import UserCodeError
from .base import Injection
from .evidence import Evidence, action_to_json, actions_succeeded, every, links_alive, links_silent
from .kinds.partition import split

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..backends.base import Action
    from .plan import PlannedFault
    from .targets import ClusterView


@dataclass(frozen=True)
class Cut:
    """A step that cuts some nodes off from all others. Your fault then needs `asks = ("cut",)`."""

    nodes: Sequence[str]


@dataclass(frozen=True)
class Run:
    """A step that runs a command beside a server, as its user and in its environment.

    The command is a list of words, and has to exit with status 0 within 25 s. The command `undo` runs when
    the fault ends, even if splitbrain is killed. The server need not answer meanwhile.
    """

    node: str
    command: Sequence[object]
    undo: Sequence[object] = ()


Step: TypeAlias = Call | Cut | Kill | Pause | MayExit | Run | Maintain | RunCommand


def in_steps(entry: PlannedFault, view: ClusterView, *steps: Step) -> Injection:
    """Return a fault that takes these steps one after another, and undoes them in reverse when it ends.

    The steps are `Call`, `Run`, `Cut`, `Kill`, `Pause` and `MayExit`. Each is recorded in the run's
    `faults.jsonl`, with its time and its result. The fault's time counts from when the last step is done.
    """
    begin = [_action(step, f"{entry.id}/{number}", view) for number, step in enumerate(steps, 1)]
    end = tuple(filter(None, map(_undoing, reversed(begin))))
    nodes = [node for step in steps for node in (step.nodes if isinstance(step, Cut) else [step.node])]
    injection = Injection(
        nodes=tuple(dict.fromkeys(nodes)),
        begin=tuple(begin),
        end=end,
        has_ended=Evidence(actions_succeeded("end") if end else lambda _seen: True),
        # What a command does to its node is not known, so that node need not serve meanwhile.
        lost=tuple(
            dict.fromkeys(action.node for action in begin if isinstance(action, RunCommand | MayExit))
        ),
        in_order=True,
        is_slow_to_begin=True,
    )
    links = tuple(link for action in begin if isinstance(action, SetLinks) for link in action.links)
    if not links or any(
        isinstance(action, Kill | Pause | MayExit) for action in begin
    ):  # no probe is answered
        return injection
    return replace(
        injection,
        took_effect=Evidence(every(actions_succeeded("begin"), links_silent), links),
        has_ended=Evidence(every(actions_succeeded("end"), links_alive), links),
    )


def check_steps(fault: str, injection: Injection, nodes: Sequence[str]) -> None:
    """Check what the `begin` of a user's fault has returned.

    Raises:
        UserCodeError: it names a node that is not among the `nodes`, or has a value that can't be sent.
    """
    actions = [action_to_json(action) for action in (*injection.begin, *injection.end)]
    for node in (*injection.nodes, *(action["node"] for action in actions if "node" in action)):
        if node not in nodes:
            raise UserCodeError(
                f"The fault {fault} has a step on the node {node!r}, which doesn't exist; take one of "
                f"`view.nodes` ({', '.join(nodes)})."
            )
    for action in actions:
        try:
            json.dumps(action)
        except (TypeError, ValueError) as error:
            raise UserCodeError(
                f"The fault {fault} has a step `{action['action']}` with a value that is no JSON ({error}); "
                "pass only numbers, strings, lists and dictionaries."
            ) from error


def _action(step: Step, name: str, view: ClusterView) -> Action:
    if isinstance(step, Cut):
        return SetLinks(name, dict.fromkeys(sorted(split([step.nodes], view.nodes)), LinkPolicy(cut=True)))
    if isinstance(step, Run):
        if isinstance(step.command, str) or isinstance(step.undo, str):
            raise TypeError('a command is a list of words, such as ["sh", "-c", "..."]')
        given = {"begin": step.command, "end": step.undo}
        commands = {stage: [*map(str, words)] for stage, words in given.items() if words}
        return RunCommand(step.node, name, "", "begin", commands=commands)
    return step


def _undoing(action: Action) -> Action | None:
    match action:
        case SetLinks():
            return ClearLinks(action.fault)
        case Kill() | Pause() | MayExit():
            return (Resume if isinstance(action, Pause) else Restart)(action.node)
        case RunCommand():
            return replace(action, step="end")
        case Maintain():
            return replace(action, stop=True)
        case Call(undo=str(method)):
            return Call(action.node, method)
    return None
