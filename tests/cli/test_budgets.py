"""`--time-limit` and `--max-memory`: an unknown at once, with a sentence and never a traceback."""

import json

import pytest

from splitbrain.main import main


def _write(path, operations, f="write"):
    lines = []
    for number in range(operations):
        value = [number % 7, True] if f == "add" else number
        for kind in ("invoke", "ok"):
            told = value if kind == "ok" or f == "write" else value[0]
            lines.append(json.dumps({"process": number % 5, "type": kind, "f": f, "value": told}))
    path.write_text("\n".join(lines) + "\n")
    return str(path)


@pytest.mark.slow
@pytest.mark.parametrize("operations", [1, 20_500])
@pytest.mark.parametrize(
    ("option", "value", "says"),
    [
        ("--max-memory", "1", "the memory limit of 1 MB was reached"),
        ("--time-limit", "0", "the time limit of 0 s was reached"),
        ("--time-limit", "0.000001", "the time limit of 1e-06 s was reached"),
    ],
)
@pytest.mark.parametrize("method", ["auto", "fast", "priced", "configurations"])
def test_a_check_without_means_is_unknown_at_once(operations, option, value, says, method, tmp_path, capsys):
    path = _write(tmp_path / "history.jsonl", operations)
    assert main(["check", path, option, value, "--method", method]) == 2
    told = capsys.readouterr()
    assert says in " ".join(told.out.split())
    assert "was not decided" in " ".join(told.out.split())
    assert all(line.startswith("checking ") for line in told.err.splitlines()), (
        "a slow machine says how far it is"
    )


@pytest.mark.parametrize(
    ("option", "value"),
    [
        ("--time-limit", "-1"),
        ("--time-limit", "nan"),
        ("--time-limit", "inf"),
        ("--time-limit", "1e300"),
        ("--time-limit", "soon"),
        ("--max-memory", "0"),
        ("--max-memory", "-5"),
        ("--max-memory", "nan"),
        ("--max-memory", "0.5"),
    ],
)
@pytest.mark.parametrize("verb", ["check", "explain"])
def test_means_that_are_no_number_are_refused_with_a_sentence(verb, option, value, tmp_path, capsys):
    assert main([verb, _write(tmp_path / "history.jsonl", 1), option, value]) == 64
    told = capsys.readouterr()
    assert told.out == ""
    assert option in told.err
    assert "Traceback" not in told.err


def test_guessing_the_data_type_is_a_part_of_checking(tmp_path, capsys):
    path = _write(tmp_path / "history.jsonl", 5000, "add")
    assert main(["check", path, "--time-limit", "0", "--json"]) == 2
    verdict = json.loads(capsys.readouterr().out)
    assert verdict["valid"] == "unknown"
    assert "while guessing the model (--model skips that)" in verdict["reason"]
    assert verdict["model"] is None
    assert main(["check", path, "--time-limit", "0"]) == 2
    assert "None" not in capsys.readouterr().out


def test_the_help_says_what_the_time_does_not_include(capsys):
    assert main(["check", "--help"]) == 0
    assert "not counting reading" in " ".join(capsys.readouterr().out.split())
