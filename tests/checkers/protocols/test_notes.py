"""Notes are read as they lie in a run directory, with their line numbers."""

from __future__ import annotations

import json
import tracemalloc

import pytest

from splitbrain.checkers.protocols.notes import NoteFile, count_kinds, load_notes, read_notes
from splitbrain.checkers.protocols.raft import pages
from splitbrain.checkers.protocols.raft.check import RaftSafety
from splitbrain.systems.properties import of_kind


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(text)


def test_notes_carry_node_line_time_kind_and_fields(tmp_path):
    write(
        tmp_path / "nodes/n1/notes.jsonl",
        b'{"time": 5, "kind": "started", "fields": {"pid": 1}}\n{"time": 6, "kind": "voted", "fields": {}}\n',
    )
    (first, second) = load_notes(tmp_path)["n1"]
    assert (first.node, first.line, first.time, first.kind, first.fields) == (
        "n1",
        0,
        5,
        "started",
        {"pid": 1},
    )
    assert second.line == 1


def test_a_torn_last_line_is_dropped(tmp_path):
    write(tmp_path / "nodes/n1/notes.jsonl", b'{"time": 5, "kind": "a", "fields": {}}\n{"time": 6, "ki')
    assert [note.kind for note in load_notes(tmp_path)["n1"]] == ["a"]


def test_a_last_line_without_its_newline_says_nothing_even_if_it_is_whole(tmp_path):
    write(tmp_path / "nodes/n1/notes.jsonl", b'{"time": 6, "kind": "a", "fields": {}}')
    assert load_notes(tmp_path) == {"n1": []}


def test_a_broken_line_in_the_middle_keeps_its_place_and_is_not_silence(tmp_path):
    write(
        tmp_path / "nodes/n1/notes.jsonl",
        b'\xff{nope\n[]\n{"time": 1, "kind": "elected", "fields": {"term": 1, "last": 0, "digest": ""}}\n',
    )
    notes = load_notes(tmp_path)
    assert [note.kind for note in notes["n1"]] == ["unreadable", "unreadable", "elected"]
    assert notes["n1"][2].line == 2
    assert RaftSafety().decide(notes).valid == "unknown"


def test_a_node_that_never_noted_anything_is_listed(tmp_path):
    (tmp_path / "nodes/n2").mkdir(parents=True)
    assert load_notes(tmp_path) == {"n2": []}


def test_a_directory_without_nodes_has_no_notes(tmp_path):
    assert load_notes(tmp_path) == {}


def test_values_keep_their_types(tmp_path):
    for node, value in (("n1", b"1"), ("n2", b"true"), ("n3", b"NaN")):
        write(tmp_path / f"nodes/{node}/notes.jsonl", b'{"time":5,"kind":"a","fields":{"v":%s}}\n' % value)
    assert [repr(note.fields["v"]) for (note,) in load_notes(tmp_path).values()] == ["1", "True", "nan"]


@pytest.mark.costly
def test_notes_that_stay_in_their_file_are_the_same_as_those_in_a_list(tmp_path):
    lines = [b'{"time":%d,"kind":"%c","fields":{"v":%d}}\n' % (n, b"abc"[n % 3], n) for n in range(60_000)]
    lines[30_000] = b"nonsense\n"
    path = tmp_path / "nodes/n1/notes.jsonl"
    write(path, b"".join(lines) + b'{"time": 6, "ki')
    streamed = load_notes(tmp_path, origin=7)["n1"]
    listed = read_notes("n1", path, origin=7)
    assert isinstance(streamed, NoteFile)
    assert list(streamed) == listed
    assert (len(streamed), streamed[-1], streamed[29_990:30_010]) == (
        60_000,
        listed[-1],
        listed[29_990:30_010],
    )
    assert list(of_kind(streamed, "c", "unreadable")) == list(of_kind(listed, "c", "unreadable"))
    assert count_kinds({"n1": streamed}) == count_kinds({"n1": listed})


def raft_notes(entries, other_digest_at=None):
    """Yield the lines of a server that stores, commits and applies one entry after the other."""
    for index in range(1, entries + 1):
        digest = "other" if index == other_digest_at else f"{index:016x}"
        for kind, fields in (
            ("appended", {"first": index, "entries": [[1, digest]], "previous": f"{index - 1:016x}"}),
            ("committed", {"index": index, "term": 1, "digest": digest, "in_term": 1}),
            ("applied", {"first": index, "digests": [digest], "term": 1}),
        ):
            yield json.dumps({"time": index, "kind": kind, "fields": fields}).encode() + b"\n"


@pytest.fixture
def packed_early(monkeypatch):
    monkeypatch.setattr(pages, "PAGES_BEFORE_PACKING", 10)


def test_pages_are_packed_only_when_there_are_many_and_then_all_but_a_few():
    table = pages.Pages()
    first = table.at(0)
    first["kept"] = True
    for number in range(pages.PAGES_BEFORE_PACKING):
        table.at(number * pages.PAGE_SIZE)
    assert table.at(0) is first
    last = table.at((pages.PAGES_BEFORE_PACKING - 10) * pages.PAGE_SIZE)
    table.at(pages.PAGES_BEFORE_PACKING * pages.PAGE_SIZE)
    assert table.at((pages.PAGES_BEFORE_PACKING - 10) * pages.PAGE_SIZE) is not last
    assert table.at(0) == {"kept": True}


@pytest.mark.costly
@pytest.mark.usefixtures("packed_early")
def test_a_contradiction_of_an_entry_whose_page_was_packed_long_ago_is_found(tmp_path):
    elected = b'{"time":0,"kind":"elected","fields":{"term":2,"last":2,"digest":"%016x"}}\n' % 2
    write(tmp_path / "nodes/n1/notes.jsonl", b"".join(raft_notes(8_000)))
    write(tmp_path / "nodes/n2/notes.jsonl", b"".join(raft_notes(3, other_digest_at=3)) + elected)
    result = RaftSafety().decide(load_notes(tmp_path))
    assert [violation.kind for violation in result.violations] == ["LM", "LC", "SMS"]
    assert [(note["node"], note["line"]) for note in result.violations[0].evidence["notes"]] == [
        ("n1", 6),
        ("n2", 6),
    ]


@pytest.mark.slow
@pytest.mark.usefixtures("packed_early")
def test_checking_raft_needs_little_memory_for_each_further_entry(tmp_path):
    def peak(entries):
        write(tmp_path / "nodes/n1/notes.jsonl", b"".join(raft_notes(entries)))
        tracemalloc.start()
        try:
            assert RaftSafety().decide(load_notes(tmp_path)).valid is True
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    assert (peak(24_000) - peak(8_000)) / 16_000 < 200
