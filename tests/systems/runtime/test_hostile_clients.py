"""All that a hostile client can try on the ports of a real node, while an honest one goes on."""

import time
from types import SimpleNamespace

import pytest

from splitbrain.agent.event_loop import Loop
from splitbrain.agent.hostile import HostileClient, attempts

BODIES = ({"type": "write", "msg_id": 1}, {"type": "vote", "term": 1}, {"type": "", "msg_id": 2})
ROUND = 14
"""After so many attempts they begin anew."""

HALF_OPEN = 1
"""Who never says anything is let in, and not refused: there is nothing to refuse."""

REASONS = (
    "wrong token",
    "not JSON",
    "is not a peer",
    "not valid Unicode",
    "a line over",
    "on the connection of",
)


@pytest.mark.costly
def test_a_node_refuses_whatever_strangers_try_and_answers_the_others(start):
    node = start(system="splitbrain.systems.kv:KvSystem", peers={"n2": ("127.0.0.1", 1)})
    honest = node.client()
    target = SimpleNamespace(secret="secret", name="n1", incarnation=SimpleNamespace(ready=node.ready))
    loop = Loop(time.monotonic_ns)
    hostile = HostileClient(loop, target, ["n1", "n2"], BODIES)
    hostile.go_on()
    deadline = time.monotonic() + 60
    # An attempt that is held up leaves before it is refused, and comes again in the next round.
    while (
        hostile.tried < ROUND
        or len(hostile.refused) < ROUND - HALF_OPEN
        or not all(why in node.log for why in REASONS)
    ):
        assert time.monotonic() < deadline, (hostile.tried, hostile.refused, node.log)
        loop.turn(time.monotonic_ns() + 10_000_000)
        assert honest.write(hostile.tried) == {"type": "write_ok"}
    hostile.stop()
    loop.close()
    assert node.process.poll() is None


def test_each_session_has_a_name_of_its_own():
    tried = attempts("secret", "n1", ["n1"], BODIES)
    hellos = [next(tried).data.split(b"\n")[0] for _ in range(ROUND + 1)]
    assert hellos[0] != hellos[ROUND]
