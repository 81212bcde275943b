"""Messages and notes in words, whoever's they are."""

from __future__ import annotations

import pytest

from splitbrain.plugins import registry
from splitbrain.report.narrative.events import Message, Noted
from splitbrain.report.narrative.phrases import (
    NO_WORDS,
    conjugate,
    say_fields,
    say_message,
    say_note,
    words_of,
)
from splitbrain.systems.raft.node import RaftNode
from splitbrain.systems.raft.phrases import MESSAGES
from splitbrain.systems.raft.system import RaftSystem

RAFT = words_of(RaftSystem)


def said(body, words=RAFT):
    return say_message(words, Message(1, "n1", "n2", 0, body))


def entries(previous, entries, term=3):
    fields = {"round": 1, "previous_term": 2, "commit": 4}
    return {"type": "append_entries", "term": term, "previous": previous, "entries": entries, **fields}


def test_a_heartbeat_is_of_one_family_with_the_next_and_entries_are_not():
    first = entries(4, [])
    second = entries(5, [])
    assert said(first).family == said(second).family
    full = entries(4, [[3, None], [3, None]])
    assert said(full).family != said(first).family
    assert said(full).text == "sends {to} entries 5 to 6 in term 3 (committed: 4)"


@pytest.mark.parametrize(
    ("body", "text"),
    [
        ({"type": "vote", "term": 2, "granted": True}, "votes for {to} in term 2"),
        ({"type": "vote", "term": 2, "granted": False}, "refuses {to} a vote in term 2"),
        (
            {"type": "prevote", "term": 1, "for": 2, "granted": False},
            "would not vote for {to} in term 2",
        ),
        (
            {"type": "request_vote", "term": 2, "last_index": 9, "last_term": 1},
            "asks {to} for votes in term 2 (its log ends at 9)",
        ),
        ({"type": "appended", "term": 2, "round": 3, "match": 9}, "acknowledges {to}'s entries up to 9"),
        (
            {
                "type": "rejected",
                "term": 2,
                "round": 3,
                "previous": 9,
                "conflict_term": 1,
                "conflict_first": 4,
            },
            "rejects {to}'s entries for lack of the preceding entry 9",
        ),
        (
            {"type": "install_snapshot", "term": 2, "index": 9, "offset": 64, "data": "{}", "done": True},
            "sends {to} the last part of its snapshot of entries up to 9 (from byte 64)",
        ),
        (
            {"type": "snapshot_received", "term": 2, "round": 3, "index": 9, "offset": 64},
            "has received 64 bytes of {to}'s snapshot of entries up to 9",
        ),
        ({"type": "outdated", "term": 2}, "rejects {to}'s stale term (the current term is 2)"),
    ],
)
def test_a_message_of_raft_is_told_by_what_it_means(body, text):
    assert said(body).text == text


def test_raft_has_words_for_each_message_that_its_nodes_take():
    taken = {name.removeprefix("on_") for name in dir(RaftNode) if name.startswith("on_")}
    assert taken == set(MESSAGES)


def test_a_message_that_nobody_has_words_for_is_told_by_its_type_and_fields():
    saying = said({"type": "vote", "color": "blue"})
    assert (saying.text, saying.fields) == ("sends {to} vote", {"color": "blue"})
    answer = said({"type": "pong", "in_reply_to": 3, "n": 1}, NO_WORDS)
    assert (answer.text, answer.fields) == ("answers {to} with pong", {"n": 1})


def test_a_note_without_words_of_its_own_is_told_by_its_kind():
    assert (
        say_note(RAFT, Noted(0, "n1", "role", {"role": "leader", "term": 3}, False, 0))
        == "is leader in term 3"
    )
    assert say_note(RAFT, Noted(0, "n1", "odd", {"x": 1}, False, 0)) == "notes odd (x 1)"


def test_long_fields_are_cut_and_many_are_counted():
    text = say_fields({"a": "x" * 100, **{f"b{number}": number for number in range(9)}})
    assert len(text) < 100
    assert text.endswith(", …)")


def test_verbs_agree_with_their_subjects():
    assert [conjugate(verb, 2) for verb in ("sends x", "has y", "is z", "would w")] == [
        "send x",
        "have y",
        "are z",
        "would w",
    ]
    assert conjugate("has y", 1) == "has y"


def test_a_package_brings_its_own_words_and_a_file_need_not(tmp_path):
    folder = tmp_path / "mine"
    folder.mkdir()
    (folder / "__init__.py").write_text("")
    (folder / "phrases.py").write_text("QUIET = ['hum']\ndef note(kind, fields):\n    return f'is {kind}'\n")
    system = "from splitbrain.systems.kv.system import KvSystem\nclass Mine(KvSystem):\n    name = 'mine'\n"
    (folder / "system.py").write_text(system)
    (tmp_path / "alone.py").write_text(system)
    words = words_of(registry.find("systems", f"{folder}/system.py:Mine").value)
    assert say_note(words, Noted(0, "n1", "odd", {}, False, 0)) == "is odd"
    assert words.quiet == {"hum"}
    assert said({"type": "ping"}, words).text == "sends {to} ping"
    assert words_of(registry.find("systems", f"{tmp_path}/alone.py:Mine").value) == NO_WORDS
