"""`splitbrain verify` says what a certificate assumes, and no certificate takes all memory."""

import json
import resource
import subprocess
import sys

import pytest

from splitbrain.analysis.verifying import differing_assumption
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models import BUILT_IN
from splitbrain.faults.plan import Plan
from splitbrain.histories import read_history
from splitbrain.main import main
from splitbrain.spec.record import RunRecord, write_record
from splitbrain.spec.run_spec import Place, RunSpec
from splitbrain.store.directory import RunDirectory

GIGABYTE = 1 << 30


def event(process, kind, f, value):
    return {"process": process, "type": kind, "f": f, "key": "x", "value": value}


def write(path, *events):
    path.write_text("".join(json.dumps(each) + "\n" for each in events))
    return path


ENDLESS = {
    "kv": (("append", "a"), ("get", "b")),
    "fifo-queue": (("enqueue", 1), ("dequeue", 2)),
}
"""What can be repeated for ever, each time with a new state, and a result that never comes of it."""


@pytest.mark.parametrize("model", ENDLESS)
@pytest.mark.slow
def test_a_certificate_of_two_operations_does_not_take_all_memory(model, tmp_path):
    (grow, value), (see, never) = ENDLESS[model]
    history = write(
        tmp_path / "history.jsonl",
        event(0, "invoke", grow, value),
        event(1, "invoke", see, None),
        event(1, "ok", see, never),
    )
    proof = tmp_path / "proof.json"
    proof.write_text(
        json.dumps(
            {
                "kind": "prices",
                "model": model,
                "initial": None,
                "nil_reads": "exact",
                "failed_cas": "ignored",
                "keyed": True,
                "key": "x",
                "operations": [{"position": 0, "as": "kept"}, {"position": 1, "as": "kept"}],
                "prices": [],
            }
        )
    )
    command = [sys.executable, "-m", "splitbrain", "verify", proof, history, "--max-memory", "200"]
    ended = subprocess.run(
        command,
        capture_output=True,
        text=True,
        check=False,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (2 * GIGABYTE, 2 * GIGABYTE)),
    )
    assert ended.returncode == 2
    assert all(line.startswith("verifying ") for line in ended.stderr.splitlines())  # progress, if it is slow
    assert ended.stdout == (
        "UNKNOWN  The certificate can't be checked within the memory limit of 200 MB.\n\n"
        "next:   add a longer --time-limit, or more --max-memory\n"
    )


@pytest.fixture
def nil_read(tmp_path):
    """A history that is linearizable only if a read of null means nothing, and its certificate."""
    history = write(
        tmp_path / "history.jsonl",
        event(0, "invoke", "put", 1),
        event(0, "ok", "put", 1),
        event(0, "invoke", "get", None),
        event(0, "ok", "get", None),
    )
    proof = tmp_path / "proof.json"
    options = ["--model", "kv", "--nil-reads", "any", "--certificate", str(proof)]
    assert main(["check", str(history), *options]) == 0
    return proof, history


def test_the_answer_names_what_the_certificate_assumes(nil_read, capsys):
    proof, history = nil_read
    capsys.readouterr()
    assert main(["verify", str(proof), str(history)]) == 0
    assert " ".join(capsys.readouterr().out.split()).endswith(
        "Assumed: each key follows the model kv, and begins as null; a read of null is always legal "
        "(--nil-reads any)."
    )
    assert main(["verify", str(proof), str(history), "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["assumed"] == {
        "model": "kv",
        "initial": None,
        "nil_reads": "any",
        "failed_cas": "ignored",
        "keyed": True,
    }


@pytest.fixture
def run_of(tmp_path):
    """Make the directory of a run that was checked against a model."""

    def make(history, model):
        run = tmp_path / "run"
        run.mkdir()
        spec = RunSpec(system="kv", members=(Place("n1", "node"),), workload="kv", plan=Plan(0, 1.0))
        write_record(RunDirectory(run), RunRecord(started="today", spec=spec, model=model))
        (run / "history.jsonl").write_bytes(history.read_bytes())
        return run

    return make


def test_a_certificate_that_assumes_something_else_than_its_run_is_refused(nil_read, run_of, capsys):
    proof, history = nil_read
    assert main(["verify", str(proof), str(run_of(history, "kv"))]) == 1
    told = " ".join(capsys.readouterr().out.split())
    assert 'REFUSED The certificate assumes --nil-reads "any", but the run was checked with --nil' in told
    assert "the history may be valid or not. next: splitbrain check" in told


def test_a_certificate_cannot_give_a_key_of_a_run_another_initial_value(run_of, tmp_path, capsys):
    history = write(tmp_path / "history.jsonl", event(0, "invoke", "read", None), event(0, "ok", "read", 7))
    model = next(model for model in BUILT_IN if model.name == "register")
    proof = tmp_path / "proof.json"
    proof.write_text(
        json.dumps(check_linearizable(read_history(history), model, initials=[("x", 7)]).certificate)
    )
    assert main(["verify", str(proof), str(run_of(history, "register"))]) == 1
    assert "assumes the keys' initial values" in capsys.readouterr().out


def test_a_run_that_names_code_of_its_own_does_not_have_it_run(nil_read, run_of, tmp_path, capsys):
    proof, history = nil_read
    (tmp_path / "evil.py").write_text(f"open({str(tmp_path / 'ran')!r}, 'w')\n")
    assert main(["verify", str(proof), str(run_of(history, f"{tmp_path}/evil.py:Model"))]) == 1
    assert "but the run was checked with the model" in " ".join(capsys.readouterr().out.split())
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize(
    ("assumption", "value", "sentence"),
    [
        ("model", "register", 'assumes the model "register", but the run was checked with the model "kv"'),
        ("initial", 0, "assumes the initial value 0, but the run was checked with the initial value null"),
        ("initial", False, "assumes the initial value false"),
        ("failed_cas", "observed", 'assumes --failed-cas "observed"'),
    ],
)
def test_each_assumption_is_compared(assumption, value, sentence):
    own = {"model": "kv", "initial": None, "nil_reads": "exact", "failed_cas": "ignored"}
    assert differing_assumption(own, own) is None
    assert differing_assumption(own | {assumption: value}, {}) is None
    assert sentence in differing_assumption(own | {assumption: value}, own)


TRANSFER = {"from": "a", "to": "b", "amount": 0}
FIRST = {
    "write": (1, 1, "register", "cas-register"),
    "cas": ([None, [None, 1]], [1, [None, 1]], "versioned-register"),
    "get": (None, [0, None], "versioned-kv"),
    "put": (1, 1, "kv", "objects"),
    "add": (1, 1, "counter", "grow-set", "set-full"),
    "contains": (1, [1, False], "set"),
    "enqueue": (1, 1, "fifo-queue", "queue"),
    "push": (1, 1, "stack"),
    "insert": (1, 1, "priority-queue"),
    "acquire": (None, None, "mutex", "owned-mutex", "reentrant-lock", "fenced-lock"),
    "transfer": (TRANSFER, TRANSFER, "bank", "overdraft-bank", "bank-total"),
    "propose": (1, 1, "consensus"),
    "send": (1, 0, "log"),
    "range": ({"key": "a"}, {"count": 0, "kvs": []}, "etcd"),
    "txn": ([["r", "x", None]], [["r", "x", None]], "list-append", "rw-register", "multi-register"),
}
"""For each model an operation that may come first: what it asks, what it is told, and the models."""


@pytest.mark.parametrize("model", BUILT_IN, ids=lambda model: model.name)
def test_what_a_run_is_checked_with_is_what_its_certificate_assumes(model, run_of, tmp_path, capsys):
    f, (value, result, *_) = next(each for each in FIRST.items() if model.name in each[1])
    history = write(tmp_path / "history.jsonl", event(0, "invoke", f, value), event(0, "ok", f, result))
    proof = tmp_path / "proof.json"
    proof.write_text(json.dumps(check_linearizable(read_history(history), model).certificate))
    assert main(["verify", str(proof), str(run_of(history, model.name))]) == 0, capsys.readouterr().out


def test_a_certificate_larger_than_its_history_could_need_is_not_read(nil_read, capsys):
    proof, history = nil_read
    proof.write_text(json.dumps({"kind": "refutation", "initial": "x" * 2_000_000}))
    assert main(["verify", str(proof), str(history)]) == 64
    assert "is far larger than" in capsys.readouterr().err
