"""True answers never convict a correct log, and several open fields get one file to confirm."""

import json
import re
from pathlib import Path

import pytest

import splitbrain
from splitbrain.main import main
from tests.analysis.test_readings import rows, saved


def go_reply(value="", *, found=False):
    return {"reply": {"value": value, "found": found}}


# Go logs the zero values of a reply that a put doesn't use.
WITH_REPLIES = rows(
    ("put", "p", go_reply()),
    ("put", "q", go_reply()),
    ("cas", "r", {"expect": "q", **go_reply("q", found=True)}),
    ("get", None, go_reply("r", found=True)),
    ("delete", None, go_reply("r", found=True)),
    ("delete", None, go_reply()),
    ("get", None, go_reply()),
)


def with_level(level, *, usual="INFO", read="a", **more):
    return rows(("put", "a"), ("put", "b", {"level": level}), ("get", read), level=usual, **more)


def test_an_offer_about_one_function_leaves_the_others_alone():
    assert "--map previous=cas:reply.value." in splitbrain.check(WITH_REPLIES).reason
    ignored = ["delete:found", "delete:reply.value"]
    assert splitbrain.check(WITH_REPLIES, map={"previous": "cas:reply.value"}, ignore=ignored).valid is True


def test_a_previous_value_that_is_stated_for_all_writes_is_asked_about_where_it_is_always_empty():
    options = {"ignore": ["delete:found", "delete:reply.value"]}
    verdict = splitbrain.check(WITH_REPLIES, map={"previous": "reply.value"}, **options)
    assert (verdict.valid, verdict.checks[0].offers[0].options) == ("unknown", "--ignore put:reply.value")
    assert (
        splitbrain.check(WITH_REPLIES, map={"previous": "reply.value+put:reply.value"}, **options).valid
        is False
    )


def test_a_violation_names_the_option_that_made_it():
    lines = rows(("put", 1, {"proto": "http"}), ("get", 1, {"proto": "grpc"}), key="a")
    verdict = splitbrain.check(lines, map={"key": "key+proto"})
    assert verdict.valid is False
    assert verdict.remarks[-1].startswith("This violation rests on --map key=key+proto.")


@pytest.mark.parametrize(("level", "usual"), [("ERROR", "INFO"), ("warning", "debug"), (50, 30)])
def test_an_alarming_level_may_be_an_outcome(level, usual):
    lines = with_level(level, usual=usual)
    assert splitbrain.check(lines).valid == "unknown"
    assert splitbrain.check(lines, rename={f"put:level:{level}": "fail"}).valid is True
    assert splitbrain.check(lines, ignore=["level"]).valid is False


def test_a_level_raises_no_question_if_it_is_calm_or_the_log_passes_or_states_its_outcomes():
    assert splitbrain.check(with_level("DEBUG")).valid is False
    assert splitbrain.check(with_level("WARN", read="b")).valid is True
    assert splitbrain.check(with_level("WARN", ok=True)).valid is False


def test_several_open_fields_get_one_file_which_decides_once_it_is_confirmed(tmp_path, capsys):
    log = saved(tmp_path, WITH_REPLIES)
    file = Path(f"{log}.reading.toml")
    assert main(["check", log, "--json"]) == 2
    verdict = json.loads(capsys.readouterr().out)
    assert f"--reading {file}." in verdict["reason"]
    assert "use --" not in verdict["reason"]
    assert verdict["offers"]
    assert '##   in delete: "r", ""' in file.read_text()
    assert main(["check", log, "--reading", str(file)]) == 2
    confirmed = re.sub(r"(?m)^# (?=\S+ = |\[outcomes)", "", file.read_text())
    file.write_text(confirmed)
    assert main(["check", log, "--reading", str(file)]) == 0
    assert main(["check", log]) == 2
    assert file.read_text() == confirmed


def test_one_open_field_keeps_its_short_question(tmp_path, capsys):
    log = saved(tmp_path, with_level("ERROR"))
    assert main(["check", log]) == 2
    assert "--rename put:level:ERROR=fail" in capsys.readouterr().out
    assert not list(tmp_path.glob("*.toml"))
