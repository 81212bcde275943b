"""A table that is translated column by column gives the same history as row by row."""

from dataclasses import fields

import pytest

import splitbrain
from splitbrain.histories.dialects import plain_rows, translation
from splitbrain.histories.readers import csv_table
from tests.histories.twins import write_twin


def all_of(history):
    """Return everything that a history holds, in a form that can be compared."""
    named = {
        each.name: getattr(history, each.name)
        for each in fields(history)
        if each.name not in ("log", "lines")
    }
    operations = [(repr(each), each.line, each.client) for each in history]
    return named, operations, history.log and history.log.records_by_process


def row_by_row(monkeypatch):
    monkeypatch.setattr(translation, "plain_rows", lambda *_: [])
    monkeypatch.setattr(plain_rows, "_is_plain", lambda *_: False)
    monkeypatch.setattr(csv_table, "ROWS_PER_BATCH", 1)


@pytest.mark.costly
def test_twins_are_read_alike(tmp_path, monkeypatch):
    twins = [write_twin(number, tmp_path) for number in range(40)]

    def histories():
        return [all_of(splitbrain.load_history(twin.log, reading=twin.reading)) for twin in twins]

    in_bulk = histories()
    row_by_row(monkeypatch)
    assert histories() == in_bulk


TABLE = """\
client,op,key,value,result,node,start,end
ann,put,x,1,ok,n1,1,2
bob,get,x,,1,n2,3,4
ann,put,y,"a, b",timeout,n1,3,
eve,put,7,"[1, 2]",ok,n3,5,6
bob,get,7,,"[1, 2]",n1,7,8
bob,put,x,"two
lines",ok,n1,9,10
eve,put,x,"3",ok,n1,9,10
"""


def test_ordinary_rows_are_not_translated_one_by_one(tmp_path, monkeypatch):
    file = tmp_path / "table.csv"
    file.write_text(TABLE)
    translated = []
    completion = translation.Translation._completion

    def spy(self, row, *rest):
        translated.append(row.line)
        return completion(self, row, *rest)

    monkeypatch.setattr(translation.Translation, "_completion", spy)
    history = splitbrain.load_history(file)
    assert translated == [4]
    assert [each.line for each in history] == [2, 4, 3, 5, 6, 7, 9]
    row_by_row(monkeypatch)
    assert all_of(splitbrain.load_history(file)) == all_of(history)


def test_equal_cells_share_no_list(tmp_path):
    file = tmp_path / "table.csv"
    file.write_text('client,op,value,start,end\n0,put,"[1]",1,2\n0,put,"[1]",3,4\n')
    one, other = splitbrain.load_history(file)
    assert one.value == other.value
    assert one.value is not other.value
