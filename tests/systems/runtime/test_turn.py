"""Effects in order: what waits for a sync, when timers fire, what a trigger lets out first."""

import json

import pytest

WRITE = {"trigger": "t1", "effect": "persist entry"}


@pytest.fixture
def node(start):
    return start()


def kinds(node):
    return [kind for kind, _ in node.notes if kind not in ("started", "began")]


@pytest.mark.costly
def test_effects_that_wait_keep_their_order_and_others_overtake_them(node):
    assert node.client().call("order") == {"type": "ordered"}
    assert kinds(node) == ["at-once", "persisted", "after-first", "after-second", "after-first-again"]


@pytest.mark.costly
def test_two_persists_of_one_turn_are_announced_once_by_the_last_id(node):
    node.client().call("order")
    assert ("persisted", {"id": 2}) in node.notes
    assert ("persisted", {"id": 1}) not in node.notes


@pytest.mark.costly
def test_an_effect_that_waits_for_a_durable_persist_is_performed(node):
    client = node.client()
    assert client.call("write", record=1) == {"type": "written"}
    assert client.call("write", record=2) == {"type": "written"}


@pytest.mark.costly
def test_timers_fire_in_order_and_moved_or_cancelled_ones_do_not(start):
    node = start(watch=["fired"])
    node.client().call("timers")
    fired = [node.report("note")["fields"]["name"] for _ in range(3)]
    assert fired == ["batch", "moved", "late"]
    assert ("fired", {"name": "cancelled"}) not in node.notes


@pytest.mark.costly
def test_a_timer_of_delay_0_fires_after_all_input_of_the_turn(start):
    node = start()
    node.command({"arm": {"trigger": "t1", "effect": "answer set"}})
    client = node.client()
    client.call("timers")
    node.report("triggered")
    client.ask("ping")  # arrives while the node stands still, so it is input of the next turn ...
    other = node.client("c2").ask("timers").ask("ping")
    node.command({"resume": True})
    for answers in (client, other, other):
        answers.answer()
    # ... in which both of c2's requests were taken before the timer that the first one set.
    assert kinds(node).index("fired") > kinds(node).index("set")
    last_set = len(kinds(node)) - 1 - kinds(node)[::-1].index("set")
    assert kinds(node)[last_set + 1] == "pinged"


@pytest.mark.costly
def test_watched_notes_are_reported_and_others_are_not(start):
    node = start(watch=["pinged"])
    client = node.client()
    client.call("write", record=1)
    client.call("ping")
    assert node.report("note") == {"kind": "pinged", "fields": {"src": "c1"}}


@pytest.mark.costly
def test_notes_are_timed_and_a_new_incarnation_appends_to_them(start):
    first = start(seed=7)
    first.kill()
    second = start(seed=8)
    assert [kind for kind, _ in second.notes] == ["started", "began"] * 2
    assert second.notes[0][1] == {"pid": first.process.pid, "records": 0, "torn": False}
    assert [fields["seed"] for kind, fields in second.notes if kind == "began"] == [7, 8]
    times = [json.loads(line)["time"] for line in second.note_lines]
    assert times == sorted(times)
    assert times[0] > 0


@pytest.mark.costly
def test_a_new_incarnation_drops_a_torn_line_of_notes(start):
    first = start().kill()
    with (first.directory / "notes.jsonl").open("a") as notes:
        notes.write('{"time":1,"kind":"torn","fi')
    second = start()
    assert [kind for kind, _ in second.notes] == ["started", "began"] * 2


@pytest.mark.costly
def test_a_trigger_stops_the_node_behind_its_effect_until_it_is_resumed(node):
    node.command({"arm": WRITE})
    client = node.client().ask("write", record=1)
    assert node.report("triggered") == {"trigger": "t1", "effect": "persist entry"}
    client.socket.settimeout(0.1)
    with pytest.raises(TimeoutError):
        client.receive()  # the answer waits for the sync, which comes later
    client.socket.settimeout(10)
    node.command({"resume": True})
    assert client.answer()["type"] == "written"


@pytest.mark.costly
def test_a_trigger_fires_once(node):
    node.command({"arm": WRITE})
    client = node.client().ask("write", record=1)
    node.report("triggered")
    node.command({"resume": True})
    client.answer()
    assert client.call("write", record=2) == {"type": "written"}


@pytest.mark.costly
def test_a_trigger_skips_and_matches_fields(node):
    node.command({"arm": WRITE | {"where": {"value": "c"}}})
    node.command({"arm": WRITE | {"trigger": "t2", "skip": 3}})
    client = node.client()
    for value in "ab":
        client.call("write", record=value)
    client.ask("write", record="c")
    assert node.report("triggered")["trigger"] == "t1"
    node.command({"resume": True})
    client.answer()
    client.ask("write", record="d")
    assert node.report("triggered") == {"trigger": "t2", "effect": "persist entry"}


@pytest.mark.costly
def test_a_disarmed_trigger_does_not_fire(node):
    node.command({"arm": WRITE})
    node.command({"disarm": "t1"})
    assert node.client().call("write", record=1) == {"type": "written"}


@pytest.mark.costly
def test_the_effect_at_which_a_node_stops_is_out_with_all_before_it(start):
    """The answer reaches its client, and the note of it the file, although the node never goes on."""
    node = start()
    node.command({"arm": {"trigger": "t1", "effect": "answer pong"}})
    client = node.client().ask("ping")
    node.report("triggered")
    node.kill()
    assert client.answer()["type"] == "pong"
    assert ("pinged", {"src": "c1"}) in node.notes


@pytest.mark.costly
def test_a_node_that_stands_at_a_trigger_ends_with_its_supervisor(node):
    node.command({"arm": WRITE})
    node.client().ask("write", record=1)
    node.report("triggered")
    node.process.stdin.close()
    assert node.wait_end() == 0
