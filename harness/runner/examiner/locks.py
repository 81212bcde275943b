"""Acquires every lock once more at the end of a run, when no client holds one.

A refused `acquire` is an answer, so a service whose locks are all taken for good looks healthy to the load.
The holders therefore release their locks, and all connections are closed. Then the clients ask for each lock
until one gets it, for as long as the session of a lost client may last.
"""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...generators import on_threads, phases
from ...judging.rules.timeline import must_serve
from ...spec.ending import Unanswered
from ...workloads.locks import LockWorkload, has_acquired
from ..read_back import RETRY, Conversations

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...generators import Liftable
    from ..ongoing_run import OngoingRun
    from ..read_back import Conversation


def _goes_on(run: OngoingRun) -> bool:
    return not (run.stopped or run.loop.cut_short)


def ask_for_every_lock(run: OngoingRun, send: Callable[[Liftable], None]) -> None:
    """Record the locks that nobody can acquire any more. `send` runs operations to their end."""
    workload = run.workload
    if not isinstance(workload, LockWorkload) or run.spec.brief or run.ending.stuck or run.ending.deaf_nodes:
        return
    if run.ending.healed is None or not (workload.ledger.locks and must_serve(run.facts())):
        return
    interpreter = run.loop.interpreter
    releases = [
        on_threads([process % interpreter.concurrency], {"f": "release", "key": lock})
        for process, lock in workload.ledger.held.items()
    ]
    send(phases(*releases, None))
    if not (_goes_on(run) and interpreter.is_idle):
        return
    run.loop.act(interpreter.reconnect())
    began = run.now()
    end = max(began, run.facts().horizon) + round(workload.delivery_seconds * SECOND)
    owed = sorted(workload.ledger.locks)

    def script(thread: int) -> Conversation[None]:
        due = 0
        for turn in count(thread):
            if not owed or due > end:
                return
            lock = owed[turn % len(owed)]
            done = yield {"f": "acquire", "key": lock}, due
            due = done.time
            if not has_acquired(done):
                due += RETRY
                continue
            if lock in owed:
                owed.remove(lock)
            yield {"f": "release", "key": lock}, due

    send(Conversations(script, interpreter.concurrency))
    if owed and _goes_on(run):
        run.record(lost_locks=Unanswered(tuple(owed), began, run.now()))
