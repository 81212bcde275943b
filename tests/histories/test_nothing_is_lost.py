"""A verdict depends neither on how a history is written nor on a guess that the reader keeps to itself."""

import json
from random import Random

import pytest

import splitbrain
from splitbrain.histories import HistoryError
from tests.histories.rewritten import FORMATS, disagreement

HEADER = "client,op,key,value,start,end\n"
RESULTS = "client,op,key,value,result,start,end\n"
ERRORS = "client,op,key,value,start,end,error\n"


@pytest.fixture
def check(tmp_path):
    def run(text, *model, **options):
        (tmp_path / "history").write_text(text.replace(" / ", "\n") + "\n")
        return splitbrain.check(tmp_path / "history", *model, **options)

    return run


@pytest.mark.sampled(9)
@pytest.mark.parametrize("seeds", [range(40), range(40, 400)])
@pytest.mark.parametrize("name", FORMATS)
@pytest.mark.slow
def test_a_rewritten_history_gets_the_verdict_of_brute_force(name, seeds, tmp_path):
    assert [found for seed in seeds if (found := disagreement(name, seed, tmp_path))] == []


@pytest.mark.parametrize(
    ("text", "valid"),
    [
        (HEADER + "a,write,x,1,1,2 / a,read,x,,2,3 / b,write,y,1,2,4", False),
        (HEADER + "a,write,x,1,1,2 / a,read,x,,2,3 / b,write,y,1,1,2 / b,read,y,1,2,3", False),
        (HEADER + "a,write,x,1,1,2 / a,read,y,,2,3 / b,write,y,1,1,2 / b,read,x,,2,3", False),
        (HEADER + "a,write,x,1,1,2 / a,read,y,1,2,3 / b,write,y,1,1,2 / b,read,x,,2,3", True),
        (HEADER + "a,write,x,1,1,2 / a,read,y,,2,3 / b,write,y,1,1,2 / b,read,x,1,2,3", True),
        (HEADER + "a,write,x,1,0,0 / b,read,x,,2,3 / b,read,x,1,4,5", False),
        (HEADER + "a,write,x,1,1,0 / b,read,x,,2,3 / b,read,x,1,4,5", True),
        (HEADER + "a,write,x,1,1,2 / b,read,x,1,3,-1", "unknown"),
        (HEADER + "a,write,x,1,1,2 / a,write,x,2,3,4 / b,read,x,1,5,9223372036854775807", False),
        (HEADER + "a,write,x,1,1,2 / b,read,x,,3,9999999 / b,read,x,1,5,6", True),
        (HEADER + "a,write,x,1,1,2 / b,read,x,,3,7654 / c,read,x,1,5,6", False),
        (HEADER + "a,write,x,1,1,inf / a,read,x,,3,4 / a,read,x,1,5,6", True),
        (HEADER + "setup,write,x,1,1,5 / 0,read,x,1,2,6", True),
        (HEADER + "a,write,x,1,1,2 / a,read,x,1,3,4 / nemesis,read,x,,5,6", False),
        (HEADER + 'a,append,x,"one ",1,2 / a,append,x,"two ",3,4 / b,get,x,"one two ",5,6', True),
        (HEADER + "a,write,x,1,5,6 / a,read,x,1,7,8 / a,write,y,2,1,2 / a,read,y,2,3,4", True),
        (HEADER + "a,write,x,7,1,2 / a,read,x,7.0,3,4", True),
        (HEADER + "a,write,x,7,1,2 / a,write,x,7.0,3,4 / a,read,x,7,5,6", "unknown"),
        (HEADER + "a,write,x,1.1,1,2 / a,read,x,1.1,3,4 / a,read,x,1.10,5,6", "unknown"),
        (HEADER + "a,write,x,N/A,1,2 / a,read,x,N/A,3,4 / a,read,x,,5,6", False),
        (HEADER + "a,add,x,1,1,2 / a,add,x,1.0,3,4 / a,read,x,2,5,6", True),
        (RESULTS + "r,get,j,,failed,7,8 / r,get,j,,b,9,10 / w,put,j,failed,,1,2 / w,put,j,b,,3,4", False),
        (RESULTS + "w,put,j,a,,1,2 / r,get,j,,a,3,4 / r,get,j,,failed,5,6", "unknown"),
        (RESULTS + "w,put,j,a,ok,1,2 / r,get,j,,a,3,4 / r,get,j,,timeout,5,6", True),
        (ERRORS + "a,write,x,1,1,2, / a,read,x,1,3,4, / a,read,x,,5,6,key not found", False),
        (ERRORS + "a,write,x,1,1,2, / a,read,x,1,3,4, / a,read,x,,5,6,shard not found", "unknown"),
        (ERRORS + "a,read,x,,0,1,key not found / a,write,x,1,1,2, / a,read,x,1,3,4,", True),
        (ERRORS + "a,write,x,1,1,2,<nil> / a,read,x,1,3,4,<nil> / a,read,x,,5,6,<nil>", False),
    ],
)
def test_a_table_gets_its_verdict(check, text, valid):
    verdict = check(text, missing="null")
    assert verdict.valid == valid, verdict.reason


def test_a_clients_own_order_holds_at_a_level_without_real_time(check):
    rows = "a,write,x,1,1,2 / a,read,x,,2,3 / b,write,y,1,1,2 / b,read,y,1,2,3"
    assert check(HEADER + rows, consistency="sequential").valid is False


def test_a_witness_shows_no_times_where_their_unit_is_unknown(check):
    from splitbrain.report.output_files import with_context
    from splitbrain.report.verdict import render_verdict

    verdict = check(HEADER + "a,write,x,1,0,2 / a,write,x,2,3,4 / b,read,x,1,5,6")
    assert "write 2" in (text := render_verdict(with_context(verdict).stored))
    assert "0.000 s" not in text


def test_a_named_client_is_not_the_one_with_its_number(check):
    rows = "admin,acquire,x,,1,2 / 0,release,x,,3,4 / 0,acquire,x,,5,6"
    assert check(HEADER + rows, "owned-mutex").valid is False


@pytest.mark.parametrize(("null", "valid"), [("key not found", False), ("null", True)])
def test_an_option_says_whether_an_error_is_an_answer(check, null, valid):
    rows = "a,write,x,1,1,2, / a,read,x,1,3,4, / a,read,x,,5,6,key not found"
    assert check(ERRORS + rows, null=null).valid is valid


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("client,op,value,start,end,value / a,write,1,1,2,2", "two columns are called value"),
        ("client,op,value,start,end,Value / a,write,1,1,2,2", "both value and Value"),
        ("client=a op=write value=1 value=2 start=1 end=2", "value appears twice"),
    ],
)
def test_a_doubled_field_is_refused(check, text, words):
    with pytest.raises(HistoryError, match=words):
        check(text)


def lines(*calls, prefix=""):
    entries = (
        {"process": 0, "type": kind, "f": f, "value": value}
        for f, asked, told in calls
        for kind, value in (("invoke", asked), ("ok", told))
    )
    return "\n".join(prefix + json.dumps(each) for each in entries)


@pytest.mark.parametrize(("read", "valid"), [(2, "unknown"), (3, "unknown"), (1, False)])
def test_a_put_that_answered_false_may_or_may_not_have_happened(check, read, valid):
    assert (
        check(lines(("put", 1, True), ("put", 2, True), ("put", 3, False), ("get", None, read))).valid
        == valid
    )


def test_a_log_skips_other_objects_unless_they_look_like_operations(check):
    operations = lines(("write", 1, 1), ("read", None, 1), prefix="INFO ")
    verdict = check('INFO {"nodes": 3}\n' + operations)
    assert (verdict.valid, "which are no operations: 1" in " ".join(verdict.remarks)) == (True, True)
    with pytest.raises(splitbrain.HistoryError, match=r"line 1: .* but no type"):
        check('INFO {"f": "read", "value": 5}\n' + operations)


def test_an_empty_cell_of_applied_says_nothing(check):
    rows = '0,invoke,write,1, / 0,ok,write,1, / 0,invoke,cas,"[2,3]", / 0,ok,cas,"[2,3]",false'
    assert check(f"process,type,f,value,applied / {rows} / 0,invoke,read,, / 0,ok,read,1,").valid is True


def test_an_end_with_an_error_is_no_success(check):
    text = (
        "client=1 event=start op=write value=1 / client=1 event=end op=write err=<nil> / "
        "client=1 event=start op=write value=2 / client=1 event=end op=write err=timeout / "
        "client=2 event=start op=read / client=2 event=end op=read value=1"
    )
    assert check(text).valid is True


def test_each_clients_list_counts_though_its_first_operation_has_another_field(check):
    write = {"client": 0, "op": "write", "value": 1, "start": 0, "end": 1}
    read = {"client": 1, "op": "read", "value": None, "start": 2, "end": 3, "error": None}
    assert check(json.dumps({"a": [write], "b": [read]})).valid is False


@pytest.mark.slow
@pytest.mark.parametrize("stale", [False, True])
def test_thousands_of_ties_on_a_coarse_clock_are_broken(check, stale):
    random = Random(1)
    operations = []
    state = {}
    for client in range(8):
        end = 0
        for _ in range(250):
            start = end
            end = (point := start + random.expovariate(1)) + random.expovariate(1)
            operations.append(
                [point, client, random.choice(["read", "write"]), random.randrange(2), None, start, end]
            )
    for number, each in enumerate(sorted(operations)):
        state.update({each[3]: number} if each[2] == "write" else {})
        each[4:] = state.get(each[3], ""), int(each[5]), int(each[6])
    rows = [",".join(map(str, each[1:])) for each in operations]
    rows += ["a,write,z,1,99,100", "a,read,z,,100,101"] if stale else []
    assert check(HEADER + "\n".join(rows)).valid is not stale
