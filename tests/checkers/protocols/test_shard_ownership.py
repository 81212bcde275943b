"""Ownership of shards: two groups that serve one turn contradict each other, whatever the clocks say."""

from __future__ import annotations

from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.protocols.shard_ownership import ShardOwnership
from splitbrain.checkers.verifier import verify_notes
from splitbrain.systems.properties import NodeNote, Run


def checked(*claims):
    """Check who said that its group serves which shards, or carried out which operation of a client.

    The verifier has to agree.
    """
    notes: dict[str, list[NodeNote]] = {}
    for time, (node, *shards) in enumerate(claims):
        own = notes.setdefault(node, [])
        kind = "owns"
        fields = {"group": node[0], "shards": shards}
        if shards and isinstance(shards[0], int):
            kind = "took-effect"
            fields = {"group": node[0], "client": "c", "msg_id": shards[0]}
        own.append(NodeNote(node, len(own), time, kind, fields))
    result = decide(ShardOwnership(), Run(members=(), operations=(), notes=notes))
    verification = verify_notes(result.certificate, notes)
    assert verification.holds is True, verification.reason
    return result


def test_a_shard_that_goes_to_another_group_and_comes_back_has_one_owner_at_a_time():
    result = checked(("a1", [3, 1]), ("a1",), ("b1", [3, 2]), ("b1",), ("a2", [3, 3]), ("a1", [3, 3]))
    assert result.valid is True


def test_a_replica_that_is_behind_says_nothing_wrong():
    assert checked(("b1", [3, 2]), ("a2", [3, 1])).valid is True


def test_two_groups_that_serve_one_turn_of_a_shard_are_named():
    result = checked(("a1", [3, 1], [4, 1]), ("b1", [4, 2]), ("a1", [3, 1], [4, 2]))
    assert [each.kind for each in result.violations] == ["OWNER"]
    assert result.reason == "b and a both served shard 4 in the same ownership turn (2)."


def test_an_operation_takes_effect_in_one_group_whoever_of_it_tells():
    assert checked(("a1",), ("a1", 7), ("a2", 7), ("b1", 8)).valid is True


def test_an_operation_that_two_groups_carried_out_is_told():
    result = checked(("a1",), ("a1", 7), ("b1", 7))
    assert [each.kind for each in result.violations] == ["DUP"]
    assert result.reason == "Operation 7 of c took effect in a and again in b."


def test_a_certificate_that_calls_two_owners_kept_is_refused():
    notes = {node: [NodeNote(node, 0, 0, "owns", {"group": node, "shards": [[3, 1]]})] for node in ("a", "b")}
    certificate = {"kind": "promise-kept", "promise": "shard-ownership", "notes": {"a": 1, "b": 1}}
    assert verify_notes(certificate, notes).holds is False
