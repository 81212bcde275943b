"""Two scenarios, a search and a state machine, as docs/pytest.md explains them."""

from hypothesis import Phase, settings
from hypothesis.stateful import invariant, rule

from splitbrain.testing import Cluster, ClusterMachine, simulate


def test_a_deposed_leader_answers_no_read():
    with Cluster("raft", nodes=3) as cluster:
        old = cluster.leader()
        cluster.call("write", "x", 1, at=old)
        cluster.isolate(old)
        new = cluster.leader(other_than=old)
        cluster.call("write", "x", 2, at=new)
        cluster.invoke("read", "x", at=old)


def test_a_value_that_one_acceptor_has_is_not_chosen():
    with Cluster("paxos") as cluster:
        cluster.hold("accept", source="proposer1")
        cluster.invoke("propose", "k", "Z", at="proposer1")
        cluster.deliver("accept", dest="acceptor1")
        cluster.kill("proposer1", "acceptor1")
        assert cluster.call("propose", "k", "A", at="proposer2") == "A"


def test_paxos_under_all_faults_that_it_tolerates():
    simulate("paxos")


class RaftMachine(ClusterMachine):
    """Three servers, whose leader is restarted now and then."""

    def make_cluster(self):
        return Cluster("raft", nodes=3)

    @rule()
    def restart_the_leader(self):
        for leader in self.cluster.leaders():
            self.cluster.restart(leader)

    @invariant()
    def nothing_is_applied_before_its_commit(self):
        for name in self.cluster.up:
            assert self.cluster[name].applied_index <= self.cluster[name].commit_index


TestRaft = RaftMachine.TestCase
TestRaft.settings = settings(max_examples=20, deadline=None, phases=set(Phase) - {Phase.explain})
