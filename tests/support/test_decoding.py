"""The same file gives the same result however it was saved, and different bytes never become equal."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

import splitbrain
from splitbrain.decoding import Decoder
from splitbrain.histories import HistoryError
from splitbrain.histories.reading import read_files
from splitbrain.store.findings.marks import change_remark, read_remarks
from splitbrain.support.typed_json import load_text

ENCODINGS = ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"]
WORDS = {"cp1252": ("café €", "cafè €"), "cp1250": ("šťáva", "šŤáva"), "cp1251": ("ёж", "уж")}
FORMS = {
    "jsonl": '{{"process": 0, "type": "{}", "f": "{}", "value": "{}"}}\n',
    "edn": '{{:process 0, :type :{}, :f :{}, :value "{}"}}\n',
    "csv": "0,{},{},{}\n",
}


def in_pieces(data, size):
    decoder = Decoder()
    pieces = [decoder.in_utf8(data[at : at + size], is_last=False) for at in range(0, len(data), size)]
    return b"".join(pieces) + decoder.in_utf8(b"")


def history(form, *operations):
    lines = [FORMS[form].format(kind, f, value) for f, value in operations for kind in ("invoke", "ok")]
    return "process,type,f,value\n" * (form == "csv") + "".join(lines)


@pytest.mark.costly
@given(st.text(), st.sampled_from(ENCODINGS), st.integers(2, 40))
def test_unicode_is_read_exactly_in_pieces_of_any_size(text, encoding, size):
    if encoding != "utf-8":
        text = "the first line of a file that has no byte order mark\n" * 20 + text
    assert in_pieces(f"# {text}".encode(encoding), size).decode() == f"# {text}"


@given(
    st.lists(
        st.sampled_from([b"\xe9", b"\xe8", b"\x81", b"\x80", b"\xc3\xa9", b"\xc3", b"e"]), max_size=4
    ).map(b"".join),
    st.data(),
)
def test_different_bytes_never_become_equal_text(first, data):
    others = data.draw(
        st.lists(
            st.sampled_from([b"\xe9", b"\xc3\xa9", b"\xef\xbf\xbd", b"\xff", b"?"]) | st.binary(max_size=3)
        )
    )
    values = [each.replace(b"\n", b"") for each in (first, *others)]
    converted = Decoder().in_utf8(b"".join(b"value " + each + b"\n" for each in values))
    assert len(set(converted.split(b"\n")[:-1])) == len(set(values))


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(
    ("encoding", "words"), [*WORDS.items(), *((each, WORDS["cp1252"]) for each in ENCODINGS)]
)
def test_a_history_has_the_same_verdict_in_each_encoding(form, encoding, words, tmp_path):
    verdicts = []
    for read in words:
        text = history(form, ("write", words[0]), ("write", words[1]), ("read", read))
        (tmp_path / "history").write_bytes(text.encode(encoding))
        verdicts.append(splitbrain.check(tmp_path / "history", "register"))
    assert [each.valid for each in verdicts] == [False, True]
    assert ("Windows-1252" in " ".join(verdicts[1].remarks)) is (encoding in WORDS)
    assert words[0] in verdicts[0].reason or encoding in ("cp1250", "cp1251")


def test_a_code_page_is_noticed_far_down_a_file(tmp_path):
    text = history("jsonl", *(("write", number) for number in range(5000)), ("write", "é"), ("read", "é"))
    (tmp_path / "history").write_bytes(text.encode("cp1252"))
    assert splitbrain.check(tmp_path / "history", "register").history.results[-1] == "é"


@pytest.mark.parametrize("form", FORMS)
def test_damaged_utf_8_is_refused_with_its_line_and_its_values_do_not_change(form, tmp_path):
    text = history(form, ("write", "café")).encode() + history(form, ("read", "café")).split("value\n")[
        -1
    ].encode("cp1252")
    (tmp_path / "history").write_bytes(text)
    with pytest.raises(HistoryError, match=f"line {3 + (form == 'csv')}: not UTF-8"):
        splitbrain.check(tmp_path / "history", "register")


def test_one_of_several_files_that_is_damaged_before_its_first_letter_is_refused(tmp_path):
    def write(name, process, f, before=b""):
        rows = [
            {"process": process, "type": kind, "f": f, "value": "é", "time": 2 * process + time}
            for time, kind in enumerate(("invoke", "ok"))
        ]
        text = "".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows).encode()
        (tmp_path / name).write_bytes(text.replace(b'"f"', before + b'"f"', 1))

    write("a.jsonl", 0, "write")
    write("b.jsonl", 1, "read", b'"note": "\xff", ')
    with pytest.raises(HistoryError, match=r"b\.jsonl, line 1: in UTF-8, but"):
        read_files(sorted(tmp_path.iterdir()))


@pytest.mark.parametrize("encoding", [*ENCODINGS, "cp1252"])
def test_settings_and_marks_are_read_in_each_encoding(encoding, tmp_path):
    text = 'version = 1\n\n[kv-lin-3f9a2c]\nwhy = "a café for 5 €" # é'
    (tmp_path / "findings.toml").write_bytes(text.replace("\n", "\r\n").encode(encoding))
    assert load_text(tmp_path / "findings.toml", "The file") == text
    change_remark(tmp_path, "another", why="later")
    assert read_remarks(tmp_path)["kv-lin-3f9a2c"].why == "a café for 5 €"
