"""Every way to check a history gives the same verdict on it."""

import json
import os
import re
import shlex
import threading
from pathlib import Path

import pytest

import splitbrain
from splitbrain.analysis import following, pipeline
from splitbrain.analysis.options import CheckOptions
from splitbrain.main import main
from splitbrain.testing import Inconclusive, NotConsistent, assert_consistent, assert_linearizable

RECIPES = (Path(__file__).parents[1] / "histories" / "recipes.md").read_text().partition("## Readings")[0]


def operation(process, f, asked, answer, start=None, end="ok"):
    times = ({}, {}) if start is None else ({"time": start}, {"time": start + 10})
    return [
        {"process": process, "type": "invoke", "f": f, "value": asked, **times[0]},
        {"process": process, "type": end, "f": f, "value": answer, **times[1]},
    ]


def versioned(value, version):
    return operation(0, "txn", [["w", "k", value]], [["w", "k", value, {"version": version}]])


def text(lines):
    return "".join(f"{json.dumps(line)}\n" for line in lines)


OWN = {
    "versions go back": (False, versioned(5, 9) + versioned(6, 8)),
    "versions go on": (True, versioned(5, 8) + versioned(6, 9)),
    "stale by time stamps": (
        "unknown",
        operation(1, "read", None, None, 70) + operation(2, "write", 4, 4, 20),
    ),
    "stale": (False, operation(2, "write", 4, 4) + operation(1, "read", None, None)),
    "began with 7": ("unknown", operation(1, "read", None, 7) + operation(2, "write", 4, 4)),
    "other names": (True, operation(1, "SET", 4, "OK") + operation(2, "GET", None, 4)),
    "failed by timeout": (
        "unknown",
        [{**line, "error": "timeout"} for line in operation(2, "write", 4, 4, end="fail")]
        + operation(1, "read", None, 4),
    ),
    "never read": ("unknown", operation(1, "add", 4, 4) + operation(2, "read", None, None, end="fail")),
}
DOCUMENTED = {
    name: sample
    for name, sample in re.findall(r"```text file=(\S+)\n(.*?)```", RECIPES, re.DOTALL)
    if not name.startswith("report/")  # the parts of one history
}
FLAGS = dict(re.findall(r"^\$ splitbrain check (\S+) (--(?:map|rename) .*)$", RECIPES, re.MULTILINE))
"""What some samples need to be read at all."""
SAMPLES = {**DOCUMENTED, **{name: text(lines) for name, (_, lines) in OWN.items()}}


@pytest.fixture(params=SAMPLES)
def path(request, tmp_path, capsys):
    path = tmp_path / Path(request.param).name
    path.write_text(SAMPLES[request.param])
    if request.param in FLAGS:
        main(["check", str(path), *shlex.split(FLAGS[request.param]), "--remember"])
        capsys.readouterr()
    return path


@pytest.fixture
def command(capsys):
    def run(*arguments):
        code = main([*map(str, arguments), "--json"])
        return code, json.loads(capsys.readouterr().out.splitlines()[0])

    return run


def without_times(document):
    checks = [{**each, "seconds": 0} for each in document["checks"]]
    return {**document, "seconds": 0, "checks": checks, "explanation": None}


def asserted(assertion, source):
    try:
        assertion(source)
    except NotConsistent:
        return False
    except Inconclusive:
        return "unknown"
    return True


def followed(content):
    """Return the verdict of --follow on a pipe, or None if it refuses."""
    reading, writing = os.pipe()

    def feed():
        with open(writing, "w") as pipe:  # noqa: PTH123 - a descriptor
            pipe.write(content)

    feeder = threading.Thread(target=feed)
    feeder.start()
    try:
        return following.follow(Path(f"/dev/fd/{reading}"), CheckOptions(), pipeline.check_source)
    except splitbrain.UsageError:
        return None
    finally:
        feeder.join()
        os.close(reading)


def test_the_commands_print_the_verdict_that_the_function_returns(path, command):
    verdict = splitbrain.check(path)
    expected = without_times(json.loads(json.dumps(verdict.to_json())))
    for arguments in (["check", path], ["explain", path], ["check", path, path]):
        code, document = command(*arguments)
        assert (code, without_times(document)) == (verdict.exit_code, expected)


def test_the_assertions_agree(path):
    verdict = splitbrain.check(path)
    assert asserted(assert_consistent, path) == verdict.valid
    if verdict.checks[0].checker in ("linearizable", "strict-serializable"):
        assert asserted(assert_linearizable, path) == verdict.valid


def test_a_missing_certificate_is_said_to_be_missing():
    verification = splitbrain.verify(None, [])
    assert verification.holds is False
    assert verification.reason.startswith("There is no certificate")


def test_the_certificate_holds(path, command):
    proof = path.with_name("proof.json")
    code, _ = command("check", path, "--certificate", proof)
    assert proof.exists() == (code != 2)
    if proof.exists():
        assert command("verify", proof, path)[1]["holds"] is True
        assert splitbrain.verify(proof, path).holds is True


def test_following_agrees_or_refuses(path):
    verdict = followed(path.read_text())
    assert verdict is None or verdict.valid == splitbrain.check(path).valid


@pytest.mark.parametrize("ending", [".jsonl", ".edn"])
def test_a_converted_history_has_the_same_verdict(path, ending, tmp_path_factory, capsys):
    out = tmp_path_factory.mktemp("converted") / f"history{ending}"
    assert main(["convert", str(path), str(out)]) == 0
    advised = dict(re.findall(r"check it with --(\w+) (\S+)", capsys.readouterr().out))
    assert splitbrain.check(out, **advised).valid == splitbrain.check(path).valid


@pytest.mark.parametrize("name", OWN)
def test_dictionaries_have_the_verdict_of_their_file(name):
    valid, lines = OWN[name]
    assert splitbrain.check(lines).valid == valid
    assert splitbrain.check(iter(lines)).valid == valid
    assert splitbrain.check(splitbrain.load_history(lines)).valid == valid


@pytest.mark.parametrize("name", ["versions go back", "stale by time stamps"])
def test_no_linearization_holds_against_versions_or_time_stamps(name):
    """It is that of the same operations without them."""
    lines = OWN[name][1]
    bare = json.loads(re.sub(r', \{"version": \d+\}|, "time": \d+', "", json.dumps(lines)))
    model = "rw-register" if name == "versions go back" else "register"
    proof = splitbrain.check_linearizable(
        splitbrain.load_history(bare), splitbrain.plugins.registry.find("models", model).make()
    ).certificate
    assert splitbrain.verify(proof, bare).holds is True
    assert splitbrain.verify(proof, lines).holds is False
    assert splitbrain.verify(proof, splitbrain.load_history(lines)).holds is False


def test_a_search_for_a_linearization_does_not_pass_over_versions():
    from splitbrain.checkers.models import RwRegister

    history = splitbrain.load_history(OWN["versions go back"][1])
    assert splitbrain.check_linearizable(history, RwRegister).valid == "unknown"


@pytest.mark.parametrize(
    ("tail", "valid"),
    [
        (operation(1, "read", None, 3, 900), True),
        (operation(1, "read", None, 1, 900), False),
        (operation(1, "read", None, 3, 900) + operation(2, "write", 9, 9, 800), "unknown"),
    ],
)
def test_following_agrees_beyond_the_lines_that_it_keeps(tail, valid, monkeypatch):
    monkeypatch.setattr(following, "MODEL_MIN_LINES", 4)
    monkeypatch.setattr(following, "HEAD_LINES", 8)
    lines = []
    for value in range(4):
        lines += operation(0, "write", value, value, 100 * value)
        lines += operation(1, "read", None, value, 100 * value + 50)
    assert splitbrain.check(lines + tail).valid == valid
    assert followed(text(lines + tail)).valid == valid
