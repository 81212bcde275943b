"""A power cut of all nodes, at a crash point of one of them."""

import json

import pytest

from tests.servers.test_runs import plan, splitbrain, variant

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

WAITS_FOR_ITS_PEER = """nodes, defaults = 2, {"rate": 30}

    def connect(self, node, timeout):
        return super().connect(node.cluster[0], timeout)

    def start(self, node):
        sign = "SIGN"
        first = f"touch recovering {sign}" if node.number == 1 else f"until [ -e {sign} ]; do sleep 0.1; done"
        wrapper = [] if node.first_incarnation else ["sh", "-c", f'{first}; exec "$@"', "sh"]
        return [*wrapper, *super().start(node)]
"""


def test_it_does_not_wait_for_a_node_that_needs_the_held_one_to_come_up(tmp_path, namespaces, conclusive):
    sign = tmp_path / "recovered"
    adapter = variant(tmp_path, WAITS_FOR_ITS_PEER.replace("SIGN", str(sign)))
    in_recovery = {"effect": "create recovering", "node": "n1", "after": 0.5}
    faults = plan(
        tmp_path,
        {"fault": "power-cut", "when": in_recovery, "for": 0.5, "target": "all"},
        {"fault": "kill", "at": 1, "for": 0.5, "target": "all"},
        duration=8,
    )

    def run():
        sign.unlink(missing_ok=True)
        return json.loads(splitbrain("run", adapter, "--plan", faults, "--json", folder=tmp_path).stdout)

    verdict = conclusive(run, dict)
    assert verdict["valid"] is True, verdict["reason"]
