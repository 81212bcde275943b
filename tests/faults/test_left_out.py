"""A search says which faults it does without because a program is missing."""

from splitbrain.faults.kinds import connections
from splitbrain.systems.raft import RaftSystem


def test_the_faults_that_need_iptables_are_named_where_it_is_missing(monkeypatch, tmp_path):
    monkeypatch.setattr(connections, "WHERE", str(tmp_path))
    assert connections.strikes_for(RaftSystem, "netns") == ()
    sentence = connections.strikes_left_out(RaftSystem, "netns")
    assert all(word in sentence for word in ("lost-reply", "connection-reset", "iptables"))
    assert connections.strikes_left_out(RaftSystem, "local") == ""

    (tmp_path / "iptables-restore").touch(0o755)
    assert connections.strikes_for(RaftSystem, "netns")
    assert connections.strikes_left_out(RaftSystem, "netns") == ""
