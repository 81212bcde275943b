"""A store's own files choose the model and the level; its stored verdict doesn't."""

import json

import pytest

from splitbrain.histories import read_history
from splitbrain.main import main


def edn(*operations):
    return "".join(
        f"{{:process {process}, :type :invoke, :f :{f}, :value {asked}}}\n"
        f"{{:process {process}, :type :ok, :f :{f}, :value {told}}}\n"
        for process, (f, asked, told) in enumerate(operations)
    )


STALE_SET = edn(("add", 1, 1), ("read", "nil", "[]"), ("read", "nil", "[1]"))
STALE_COUNTER = edn(("add", 1, 1), ("read", "nil", 0), ("read", "nil", 1))
UNWRITTEN = edn(("read", "nil", 0), ("write", 1, 1), ("read", "nil", 1))
REORDERED = edn(("enqueue", 1, 1), ("enqueue", 2, 2), ("drain", "nil", "[2 1 2]"))
LOST_UPDATE = edn(
    ("txn", "[[:r 1 nil] [:w 1 1]]", "[[:r 1 nil] [:w 1 1]]"),
    ("txn", "[[:r 1 nil] [:w 1 2]]", "[[:r 1 nil] [:w 1 2]]"),
)
PHANTOM = edn(
    ("txn", '[[:insert "x" 1]]', '[[:insert "x" 1]]'),
    ("txn", "[[:rp [:= 1] nil] [:rp [:= 1] nil]]", '[[:rp [:= 1] {}] [:rp [:= 1] {"x" 1}]]'),
)
RUN = "20240131T101500.000Z"


@pytest.fixture
def store(tmp_path):
    def make(history, files, folder="test"):
        run = tmp_path / "store" / folder / RUN
        run.mkdir(parents=True)
        for name, text in {"history.edn": history, **files}.items():
            (run / name).write_bytes(text.encode("latin-1"))
        return run

    return make


def verdict(capsys, *arguments):
    main(["check", *map(str, arguments), "--json"])
    return json.loads(capsys.readouterr().out)


@pytest.mark.parametrize(
    ("history", "files", "folder", "model", "valid"),
    [
        (STALE_SET, {}, "g-set", "g-set", True),
        (STALE_SET, {"jepsen.log": "lein run test -w g-set --bin ./node"}, "test", "g-set", True),
        (STALE_COUNTER, {"jepsen.log": "{:rate 5\n :workload :pn-counter}"}, "test", "pn-counter", True),
        (STALE_SET, {"results.edn": "{:valid? false, :stable-count 1}"}, "test", "g-set", True),
        (
            STALE_SET,
            {"results.edn": "{:valid? false,\n :lost-count 0, :stable-count 1}"},
            "test",
            "grow-set",
            False,
        ),
        (STALE_SET, {"results.edn": "{:valid? true}"}, "test", "grow-set", False),
        (STALE_COUNTER, {"results.edn": "{:valid? true, :reads [[1 1 1]]}"}, "test", "counter-bounds", False),
        (REORDERED, {"results.edn": "{:recovered-count 0}"}, "test", "total-queue", True),
        (UNWRITTEN, {}, "lin-kv", "cas-register", False),
        (UNWRITTEN, {}, "test", "cas-register", "unknown"),
        (STALE_COUNTER, {}, "g-set", "counter", False),
    ],
)
def test_the_store_names_the_model(store, capsys, history, files, folder, model, valid):
    found = verdict(capsys, store(history, files, folder))
    assert (found["model"], found["valid"]) == (model, valid)


@pytest.mark.parametrize(
    ("name", "text", "level"),
    [
        ("jepsen.log", "lein run test --consistency-models read-committed --rate 5", "read-committed"),
        ("jepsen.log", " :consistency-models (:read-uncommitted)\n", "read-uncommitted"),
        (
            "jepsen.log",
            " :consistency-models [:read-committed :serializable]\n",
            "read-committed serializable",
        ),
        ("test.jepsen", "--consistency-models\xe3Acausal,PL-2+\xe3", "causal PL-2+"),
        ("jepsen.log", " :expected-consistency-model :snapshot-isolation\n", "snapshot-isolation"),
        (
            "test.jepsen",
            "\xe3\x14--consistency-models\xe3\x0eread-committed\xe3\x0e--availability",
            "read-committed",
        ),
    ],
)
def test_the_store_names_the_level(store, name, text, level):
    assert read_history(store(LOST_UPDATE, {name: text})).tested.levels == tuple(level.split())


def test_the_verdict_says_where_the_level_came_from_and_an_option_wins(store, capsys):
    run = store(LOST_UPDATE, {"jepsen.log": "run --password hunter2 --consistency-models read-committed"})
    found = verdict(capsys, run / "history.edn")
    assert found["valid"] is True
    assert "according to jepsen.log the test was for read-committed" in found["remarks"][0]
    assert "hunter2" not in json.dumps(found)
    assert verdict(capsys, run, "--consistency", "serializable")["valid"] is False


def test_the_link_to_the_latest_run_is_followed(store, capsys):
    run = store(STALE_SET, {}, "g-set")
    (latest := run.parents[1] / "latest").symlink_to(run)
    assert verdict(capsys, latest)["model"] == "g-set"


def at_once(*transactions):
    lines = [
        f"{{:process {n}, :type :invoke, :f :txn, :value {each}}}\n" for n, each in enumerate(transactions)
    ]
    return "".join(lines) + "".join(lines).replace(":invoke", ":ok")


WRITE_SKEW = at_once("[[:r 1 nil] [:w 2 1]]", "[[:r 2 nil] [:w 1 1]]")
SERIAL = at_once("[[:w 1 1]]", "[[:r 1 1]]")
FROM_THE_FUTURE = at_once("[[:r 1 1]]") + at_once("[[:w 1 1]]")


@pytest.mark.parametrize(
    ("history", "levels", "valid", "checks"),
    [
        (WRITE_SKEW, "[:snapshot-isolation :repeatable-read]", False, "repeatable-read snapshot-isolation"),
        (WRITE_SKEW, "#{:PL-2.99\n  :PL-SI}", False, "repeatable-read snapshot-isolation"),
        (WRITE_SKEW, "[:read-committed :PL-SI :cursor-stability]", True, "snapshot-isolation"),
        (
            WRITE_SKEW,
            "[:read-committed :update-serializable]",
            "unknown",
            "update-serializable read-committed",
        ),
        (WRITE_SKEW, "[:view-serializable :serializable]", False, "serializable view-serializable"),
        (SERIAL, "[:serializable :view-serializable]", "unknown", "view-serializable serializable"),
        (SERIAL, "[:serializable :never-heard-of]", "unknown", "never-heard-of serializable"),
        (FROM_THE_FUTURE, "[:read-committed :strong-session-PL-2]", False, "strong-session-read-committed"),
        (SERIAL, "[:session-guarantees]", "unknown", "session-guarantees"),
        (PHANTOM, "[:repeatable-read :snapshot-isolation]", False, "snapshot-isolation repeatable-read"),
        (PHANTOM, "[:repeatable-read :session-guarantees]", "unknown", "session-guarantees repeatable-read"),
        (edn(("init", '{"y" 2}', '{"y" 2}')) + PHANTOM, "[:repeatable-read]", True, "repeatable-read"),
    ],
)
def test_every_level_in_the_list_is_checked_or_named_as_unchecked(
    store, capsys, history, levels, valid, checks
):
    found = verdict(capsys, store(history, {"jepsen.log": f" :consistency-models {levels}\n :rate 5"}))
    assert (found["valid"], [each["checker"] for each in found["checks"]]) == (valid, checks.split())
    assert valid is True or checks.split()[0] in found["reason"]


def bank(*reads):
    move = "{:from 0, :to 1, :amount 0.1M}"
    steps = [step for read in reads for step in (("transfer", move, move), ("read", "nil", read))]
    return edn(*steps)


@pytest.mark.parametrize(
    ("reads", "log", "valid"),
    [
        (["{0 49.9M, 1 50.1M}", "{0 49.8M, 1 50.2M}"], ":total-amount 100\n", True),
        (["{0 47.9M, 1 48.1M}", "{0 47.8M, 1 48.2M}"], ":total-amount 100\n", False),
        (["[0.1 0.2]", "[0.0 0.3]"], ":total-amount 0.3M}", True),
        (["[10 10]", "[9.9 10.1]"], "", True),
        (["[10 10]", "[9 9]"], "", False),
        (["{0 20, 1 nil}"], "", False),
        (["[10 10]", "nil"], "", False),
        (["[0 10]", "[-0.1 10.1]"], ":total-amount 10\n :negative-balances? true", True),
    ],
)
def test_a_bank_has_the_stated_total_in_any_form_of_balances(store, capsys, tmp_path, reads, log, valid):
    run = store(bank(*reads), {"jepsen.log": log})
    proof = tmp_path / "proof.json"
    assert verdict(capsys, run, "--certificate", proof)["valid"] is valid
    assert main(["verify", str(proof), str(run)]) == 0


def test_an_incomplete_answer_is_blamed_and_not_the_kind_of_transaction(store, capsys):
    reason = verdict(capsys, store(edn(("txn", "[[:r 8 nil] [:w 8 1]]", "[[:r 8 nil]]")), {}))["reason"]
    assert "rw-register comes closest" in reason


@pytest.mark.parametrize(
    ("log", "folder", "valid"),
    [
        ("", "test", True),
        ("lein run test -w txn-rw-register --bin ./node", "test", False),
        ("", "txn-rw-register", False),
        (":wfr-keys? true\n :sequential-keys? true", "test", False),
    ],
)
def test_writes_follow_reads_at_read_uncommitted_if_the_test_assumes_it(
    store, capsys, tmp_path, log, folder, valid
):
    history = at_once("[[:w 1 1] [:r 2 2] [:w 2 1]]", "[[:w 2 2] [:r 1 1] [:w 1 2]]")
    run = store(history, {"jepsen.log": f"{log} --consistency-models read-uncommitted"}, folder)
    assert verdict(capsys, run, "--certificate", tmp_path / "proof.json")["valid"] is valid
    assert valid or main(["verify", str(tmp_path / "proof.json"), str(run)]) == 0
