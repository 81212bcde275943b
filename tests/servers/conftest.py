"""Clusters of toy servers, driven action by action."""

import itertools
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest

from splitbrain.agent.disk.mounts import device_problem
from splitbrain.backends.events import ActionDone, ClientMessage
from splitbrain.runner.deployment import cluster_for
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.systems.contract import Complete

TOY = Path(__file__).with_name("toy.py")
PATIENCE = 30_000_000_000


class Driven:
    """An open cluster. Events that the test has not asked for yet are kept."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.events = []
        self._sessions = itertools.count()

    def once(self, kind, **fields):
        deadline = self.cluster.now() + PATIENCE
        while self.cluster.now() < deadline:
            for event in self.events:
                if isinstance(event, kind) and all(getattr(event, name) == fields[name] for name in fields):
                    self.events.remove(event)
                    return event
            self.events += self.cluster.poll(deadline)
        raise AssertionError(f"no {kind.__name__} with {fields}")

    def attempt(self, action):
        return self.once(ActionDone, ticket=self.cluster.perform(action))

    def do(self, action):
        done = self.attempt(action)
        assert done.error is None, f"{done.error} Other events: {self.events}"
        return done.outcome

    def call(self, node, f, key=None, value=None):
        """Perform an operation in a new session, and return its completion."""
        session = f"c{next(self._sessions)}"
        self.cluster.send(session, node, {"f": f, "key": key, "value": value})
        complete = Complete(*self.once(ClientMessage, client=session).body["result"])
        self.cluster.retire(session)
        return complete

    def state(self, node):
        complete = self.call(node, "ask", "state")
        assert complete.type == "ok", complete.error
        return complete.value


@pytest.fixture(scope="session")
def namespaces(require):
    require("ip", "nft", "iptables")
    if subprocess.run(
        ["unshare", "--net", "nft", "list", "ruleset"], capture_output=True, check=False
    ).returncode:
        pytest.skip("this needs root and network namespaces")


@pytest.fixture(scope="session")
def fuse(namespaces):
    if problem := device_problem():
        pytest.skip(problem)


@pytest.fixture(scope="session")
def toys(tmp_path_factory):
    """Return a context manager that opens a cluster of a class in `toy.py`, or of a reference.

    Its agents exit if nobody polls it for ten seconds, and workers run a file's tests in any order. So a file
    can share a cluster only if all of its tests drive that one.
    """

    @contextmanager
    def opened(name, needs=(), **options):
        prepared = prepare(RunOptions(name if ":" in name else f"{TOY}:{name}", faults=(), **options))
        directory = tmp_path_factory.mktemp("nodes")
        with cluster_for(prepared.resolved, prepared.spec, directory, needs) as cluster:
            yield Driven(cluster)

    return opened
