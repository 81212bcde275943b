"""KV rule by rule: what is logged, what answers wait for, and what a replay gives back."""

import json

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.systems.kv import KvSystem
from tests.systems.one_node import OneNode


def ask(kv, kind, msg_id, src="c1", key="x", **operands):
    return kv.hear(src, kind, msg_id=msg_id, key=key, **operands)


def read(kv):
    ask(kv, "read", 10**6, "reader").sync()
    (_, _, answer) = kv.replies.pop()
    return answer.get("value")


@pytest.fixture
def kv():
    return OneNode(KvSystem)


def test_a_write_is_answered_only_when_its_record_is_durable(kv):
    ask(kv, "write", 1, value=5)
    assert kv.replies == []
    kv.sync()
    assert kv.replies == [("c1", 1, {"type": "write_ok"})]


def test_a_read_of_an_unsynced_write_waits_for_it(kv):
    """Else a power cut takes back what somebody has read (a dirty read)."""
    ask(kv, "write", 1, value=5)
    ask(kv, "read", 1, src="c2")
    assert kv.replies == []
    kv.sync()
    assert kv.replies[-1] == ("c2", 1, {"type": "read_ok", "value": 5})


def test_a_read_writes_nothing_and_is_answered_at_once(kv):
    ask(kv, "write", 1, value=5).sync()
    ask(kv, "read", 2)
    assert kv.replies[-1] == ("c1", 2, {"type": "read_ok", "value": 5})
    assert len(kv.log) == 1


def test_an_acknowledged_write_survives_a_power_cut_and_an_unsynced_one_does_not(kv):
    ask(kv, "write", 1, value=5).sync()
    ask(kv, "write", 2, value=6)
    assert read(kv.power_cut()) == 5


@pytest.mark.parametrize(
    "crash", [None, OneNode.kill, OneNode.power_cut], ids=["no crash", "kill", "power cut"]
)
@pytest.mark.parametrize(
    ("kind", "operands", "first", "value"),
    [
        ("append", {"value": "a"}, "append_ok", "sa"),
        ("cas", {"from": "s", "to": "t"}, "cas_ok", "t"),
        ("cas", {"from": "z", "to": "t"}, "error", "s"),
        ("delete", {}, "delete_ok", None),
    ],
)
def test_a_retry_gets_the_first_answer_and_is_applied_once(kind, operands, first, value, crash):
    kv = OneNode(KvSystem)
    ask(kv, "write", 1, value="s").sync()
    ask(kv, kind, 2, **operands).sync()
    answer = kv.replies[-1]
    assert answer[2]["type"] == first
    if crash is not None:
        kv = crash(kv)
    ask(kv, kind, 2, **operands).sync()
    assert kv.replies[-1] == answer
    assert read(kv) == value


def test_a_retry_while_the_first_is_not_yet_durable_waits_for_it(kv):
    ask(kv, "append", 1, value="a")
    ask(kv, "append", 1, value="a")
    assert kv.replies == []
    kv.sync()
    assert {answer["type"] for _, _, answer in kv.replies} == {"append_ok"}
    assert read(kv) == "a"


def test_an_unequal_cas_stays_unequal_for_its_retry_whatever_was_written_since(kv):
    """Else the client may take the late first answer for the outcome of the second."""
    ask(kv, "cas", 1, **{"from": 1, "to": 2}).sync()
    ask(kv, "write", 1, src="c2", value=1).sync()
    ask(kv, "cas", 1, **{"from": 1, "to": 2}).sync()
    assert kv.replies[-1][2]["type"] == "error"
    assert read(kv) == 1


def test_a_request_that_its_client_gave_up_is_ignored(kv):
    ask(kv, "write", 2, value="new").sync()
    ask(kv, "write", 1, value="old").sync()
    assert [msg_id for _, msg_id, _ in kv.replies] == [2]
    assert read(kv) == "new"


def test_the_same_msg_id_of_another_client_is_another_operation(kv):
    ask(kv, "append", 1, value="a")
    ask(kv, "append", 1, src="c2", value="b").sync()
    assert read(kv) == "ab"


def test_an_operation_that_it_does_not_know_is_refused_and_not_logged(kv):
    ask(kv, "increment", 1)
    assert kv.replies[0][2]["code"] == 10
    assert kv.log == []


def test_a_torn_record_is_none(kv):
    ask(kv, "write", 1, value=5).sync()
    ask(kv, "write", 2, value=6)
    torn = kv.log[1][:-1]
    assert torn.endswith('"value":6}')
    assert read(kv.next_life(kv.log[:1], torn)) == 5


REQUESTS = st.lists(
    st.tuples(
        st.sampled_from(["c1", "c2"]),
        st.integers(1, 6),
        st.sampled_from(["read", "write", "cas", "append", "delete"]),
        st.sampled_from(["x", "y"]),
        st.sampled_from([None, "a", "b"]),
        st.sampled_from([None, "a", "b"]),
        st.booleans(),
    ),
    max_size=30,
)


@pytest.mark.costly
@settings(max_examples=100, deadline=None)
@given(REQUESTS)
def test_replay_gives_back_the_state_and_the_answers(requests):
    kv = OneNode(KvSystem)
    answers = {}
    for src, msg_id, kind, key, one, other, sync in requests:
        ask(kv, kind, msg_id, src, key, value=one, **{"from": one, "to": other})
        if sync:
            kv.sync()
    kv.sync()
    again = kv.kill()
    assert again.node.machine.snapshot() == kv.node.machine.snapshot()
    logged = {tuple(json.loads(record)["request"][:2]) for record in kv.log}
    answers = {(src, msg_id): answer for src, msg_id, answer in kv.replies if (src, msg_id) in logged}
    newest = {src: max(number for name, number in answers if name == src) for src, _ in answers}
    for src, msg_id in newest.items():
        ask(again, "append", msg_id, src, value="again").sync()
        assert again.replies[-1] == (src, msg_id, answers[src, msg_id])
