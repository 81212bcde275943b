"""Transactions with predicates: verdicts, names and certificates against brute force, and long histories."""

import json
import runpy
from collections import Counter
from pathlib import Path
from random import Random

import pytest

import splitbrain
from splitbrain.checkers.budget import Budget
from splitbrain.checkers.decide import check_history
from splitbrain.checkers.isolation.predicates.names import ANOMALIES, name_of
from splitbrain.checkers.isolation.predicates.statements import group_of
from splitbrain.checkers.models.predicates import ClosedPredicate
from splitbrain.checkers.sensitivity.score import measure_sensitivity
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history
from tests.checkers.oracles import predicate_oracle as oracle

groups_of_rows = runpy.run_path(str(Path(__file__).parents[3] / "benchmarks/predicates.py"))["groups_of_rows"]
BASES = ("read-uncommitted", "read-committed", "repeatable-read", "snapshot-isolation", "serializable")


def named(history):
    group = group_of(history)
    return name_of(group, group.transactions, Budget())


def concurrent(*transactions, final=None, failed=()):
    """Return the lines of transactions that all overlap, on the rows {1: 10, 3: 30}."""
    lines = [
        {"process": 9, "type": kind, "f": "init", "value": {"1": 10, "3": 30}} for kind in ("invoke", "ok")
    ]
    for kind in ("invoke", "ok"):
        for process, actions in enumerate(transactions):
            status = "fail" if kind == "ok" and process in failed else kind
            lines.append({"process": process, "type": status, "f": "txn", "value": actions})
    reads = [["rp", True, final]]
    return lines + [
        {"process": 9, "type": kind, "f": "final-read", "value": reads} for kind in ("invoke", "ok") if final
    ]


TWOS = ["between", 20, 29]
TEXTBOOK = {
    "garbage-read": concurrent([["r", 1, 99]], [["w", 1, 11]]),
    "key-twice": concurrent([["insert", 1, 21], ["rp", True, [[1, 10], [1, 21], [3, 30]]]], [["delete", 1]]),
    "lost-write": concurrent([["w", 1, 11]], final={"1": 10, "3": 30}),
    "G0": concurrent([["w", 1, 11], ["w", 3, 31]], [["w", 1, 12], ["w", 3, 32]], final={"1": 12, "3": 31}),
    "G1a": concurrent([["w", 1, 11]], [["r", 1, 11], ["w", 2, 22]], failed=[0]),
    "G1b": concurrent([["w", 1, 11], ["w", 1, 12]], [["r", 1, 11]]),
    "G1c": concurrent([["w", 1, 11], ["r", 3, 32]], [["w", 3, 32], ["r", 1, 11]]),
    "internal": concurrent([["w", 1, 11], ["r", 1, 10]]),
    "OTV": concurrent([["w", 1, 11], ["w", 3, 31]], [["r", 1, 11], ["r", 3, 30]]),
    "non-repeatable-read": concurrent([["r", 1, 10], ["r", 1, 11]], [["w", 1, 11]]),
    "G-single": concurrent([["r", 1, 10], ["r", 3, 31]], [["w", 1, 11], ["w", 3, 31]]),
    "phantom": concurrent([["rp", TWOS, {}], ["rp", TWOS, {"2": 21}]], [["insert", 2, 21]]),
    "lost-update": concurrent([["r", 1, 10], ["w", 1, 11]], [["r", 1, 10], ["w", 1, 12]]),
    "write-past-snapshot": concurrent([["r", 1, 10], ["lock", ["keys", [1]], {"1": 11}]], [["w", 1, 11]]),
    "key-reinserted": concurrent([["r", 1, 10], ["insert", 1, 21]], [["delete", 1]]),
    "G-nonadjacent": concurrent(
        [["w", 1, 11]], [["w", 3, 31]], [["rp", True, {"1": 11, "3": 30}]], [["rp", True, {"1": 10, "3": 31}]]
    ),
    "G2-item": concurrent([["r", 1, 10], ["w", 3, 31]], [["r", 3, 30], ["w", 1, 12]]),
    "G2": concurrent([["count", TWOS, 0], ["insert", 2, 21]], [["rp", TWOS, {}], ["insert", 4, 22]]),
    "read-only": concurrent([["r", 3, 30], ["w", 1, 11]], [["w", 3, 32]], [["r", 3, 32], ["r", 1, 10]]),
}


@pytest.mark.parametrize("anomaly", TEXTBOOK)
def test_each_anomaly_of_the_textbooks_has_its_name_and_breaks_the_levels_that_forbid_it(anomaly):
    from splitbrain.checkers.isolation.levels import implied

    lines = TEXTBOOK[anomaly]
    for level in BASES:
        verdict = splitbrain.check(lines, consistency=level)
        if implied(level) & set(ANOMALIES[anomaly].forbidden_from):
            assert [each.evidence["anomaly"] for each in verdict.violations] == [anomaly], level
        elif anomaly in ("phantom", "G2", "G2-item") or level.startswith("read-"):
            assert verdict.valid is True or "nothing was tested" in verdict.reason, level
        assert verdict.certificate is None or splitbrain.verify(verdict.certificate, lines).holds is True


def compare(seeds):
    """Hold verdicts, names and certificates to brute force."""
    names = Counter()
    verdicts = Counter()
    databases = list(oracle.DATABASES)
    for seed in seeds:
        random = Random(seed)
        database = random.choice(databases)
        lines = oracle.draw("", random, database)
        history = build_history(lines, keyed="no")
        told = "\n".join([f"seed {seed}", *map(json.dumps, lines)])
        name = named(history)
        assert name == oracle.name(history), told
        milder = databases[: databases.index(database) + 1]
        assert name is None or any(name in oracle.DATABASES[each] for each in milder), told
        names[name] += 1
        for level in (*BASES, *random.sample(sorted(oracle.LEVELS.keys() - set(BASES)), 2)):
            result = check_history(history, ClosedPredicate, consistency=level)
            truth = oracle.explains(oracle.LEVELS[level], history)
            assert result.valid is truth or (truth and "nothing was tested" in result.reason), (
                f"{level} {told}"
            )
            verdicts[result.valid] += 1
            if result.certificate:
                assert verify(json.loads(json.dumps(result.certificate)), history).holds is True, told
            if result.valid is True:  # no part of a valid history may be refutable
                some = [position for position, _, _ in result.certificate["commits"] if random.random() < 0.8]
                forged = {**result.certificate, "kind": "no-execution", "transactions": some}
                assert verify(forged, history).holds is False, told
            elif (
                result.valid is False
                and (weak := check_history(history, ClosedPredicate, consistency=BASES[0])).valid is True
            ):
                assert verify({**weak.certificate, "consistency": level}, history).holds is False, told
    print(names, verdicts)  # noqa: T201 - the counts of a sweep, shown with -s
    assert min(verdicts[True], verdicts[False]) > verdicts.total() / 20


@pytest.mark.costly
def test_verdicts_names_and_certificates_agree_with_brute_force():
    compare(range(25))


@pytest.mark.slow
@pytest.mark.seeds(fixed=250, seconds=90)
def test_so_they_do_on_many_histories(seeds):
    compare(seeds)


@pytest.mark.nightly
def test_the_histories_that_are_drawn_have_each_anomaly():
    drawn = (Random(seed) for seed in range(10_000))
    lines = (oracle.draw("", random, random.choice(list(oracle.DATABASES))) for random in drawn)
    names = {named(build_history(each, keyed="no")) for each in lines}
    assert TEXTBOOK.keys() - names <= {"G-nonadjacent"}  # a long fork is too rare to be drawn


def test_an_update_that_skips_a_row_which_is_deleted_and_inserted_again_is_no_intermediate_read():
    lines = concurrent([["delete", 1], ["insert", 1, 11]], [["update", ["keys", [1]], 22, 0]])
    assert splitbrain.check(lines, consistency="read-committed").valid is True
    assert splitbrain.check(lines).violations[0].evidence["anomaly"] == "write-past-snapshot"


def test_an_order_that_contradicts_a_session_or_real_time_is_named_so():
    def stale(reader):
        pairs = [(0, [["insert", 2, 21]]), (reader, [["rp", TWOS, {}]])]
        return [
            {"process": p, "type": kind, "f": "txn", "value": v}
            for p, v in pairs
            for kind in ("invoke", "ok")
        ]

    assert splitbrain.check(stale(0), consistency="serializable").valid is True
    assert splitbrain.check(stale(0)).violations[0].evidence["anomaly"] == "session-order"
    assert splitbrain.check(stale(1), consistency="sequential").valid is True
    assert splitbrain.check(stale(1)).violations[0].evidence["anomaly"] == "real-time-order"


def test_a_valid_run_at_the_strictest_level_has_no_sensitivity_to_measure():
    history = build_history(concurrent([["w", 1, 11]], [["rp", TWOS, {}]]))
    proof = check_history(history, ClosedPredicate).certificate
    assert not measure_sensitivity(history, ClosedPredicate(), proof, Random(0)).complete


def test_a_level_between_the_decided_ones_is_settled_by_them_or_unknown():
    verdicts = {name: splitbrain.check(TEXTBOOK[name], consistency="read-atomic").valid for name in TEXTBOOK}
    assert (verdicts["G2"], verdicts["phantom"], verdicts["G1b"]) == (True, "unknown", False)


@pytest.mark.slow
@pytest.mark.parametrize("level", ["strict-serializable", "serializable", "snapshot-isolation"])
def test_an_anomaly_deep_in_a_long_group_is_proved_by_a_few_transactions(level):
    lines = groups_of_rows(300, 300)
    valid = splitbrain.check(lines, consistency=level)
    assert splitbrain.verify(valid.certificate, lines).holds is True
    lost = [[["r", 1, 5], ["w", 1, value]] for value in (6, 7)]
    extra = [("invoke", 20, [["w", 1, 5]]), ("ok", 20, [["w", 1, 5]])]
    extra += [(kind, 21 + n, each) for kind in ("invoke", "ok") for n, each in enumerate(lost)]
    lines += [
        {"process": process, "type": kind, "f": "txn", "key": 0, "value": v} for kind, process, v in extra
    ]
    verdict = splitbrain.check(lines, consistency=level)
    assert len(verdict.violations[0].evidence["operations"]) <= 3
    assert splitbrain.verify(verdict.certificate, lines).holds is True


@pytest.mark.costly
def test_a_group_that_is_too_long_to_search_is_unknown_and_says_what_to_do(monkeypatch):
    monkeypatch.setattr("splitbrain.checkers.isolation.predicates.check.MAX_STEPS", 1000)
    # A count that no subset of thirty inserts explains, since each inserts two rows.
    inserts = [[["insert", 100 + n, n], ["insert", 200 + n, n]] for n in range(30)]
    verdict = splitbrain.check(concurrent(*inserts, [["count", True, 33]]), consistency="serializable")
    assert verdict.valid == "unknown"
    assert "only in short groups" in verdict.reason


def test_elles_own_shape_is_read_with_independent_keys(tmp_path):
    calls = [
        ("init", "{1 0}", "{1 0}"),
        ("await-init", "[[:r 1 nil]]", "[[:r 1 nil]]"),
        ("txn", "[[:delete 1] [:insert 2 4]]", "[[:delete 1 nil] [:insert 2 4]]"),
        ("txn", "[[:rp [:mod 2 0] nil] [:rp :true nil]]", "[[:rp [:mod 2 0] {2 4}] [:rp :true {2 4}]]"),
    ]
    text = "".join(
        f"{{:process 0, :type :{kind}, :f :{f}, :value [7 {value}]}}\n"
        for f, asked, told in calls
        for kind, value in (("invoke", asked), ("ok", told))
    )
    for told, valid in (("{2 4}", True), ("{1 0}", False)):
        (tmp_path / "h.edn").write_text(text.replace(":true {2 4}", f":true {told}"))
        verdict = splitbrain.check(tmp_path / "h.edn")
        assert (verdict.model, verdict.valid) == ("closed-predicate", valid)


@pytest.mark.parametrize(
    ("asked", "told"),
    [
        (["rp", ["like", "a"], None], ["rp", ["like", "a"], {}]),
        (["rp", ["mod", 0, 0], None], ["rp", ["mod", 0, 0], {}]),
        (["rp", True, None], ["rp", True, None]),
        (["count", True, None], ["count", ["=", 1], 0]),
        (["insert", 1, 2], ["insert", 1, 3]),
    ],
)
def test_an_action_that_the_model_does_not_know_is_refused(asked, told):
    lines = [
        {"process": 0, "type": kind, "f": "txn", "value": [v]}
        for kind, v in (("invoke", asked), ("ok", told))
    ]
    with pytest.raises(splitbrain.UsageError, match="position 0 doesn't fit the model closed-predicate"):
        splitbrain.check(lines)


@pytest.mark.parametrize("field", ["commits", "consistency", "keyed", "model"])
@pytest.mark.parametrize("value", [None, [], [[2]], [[2, -1, []]], [[2, 0, [["9", 1]]]], "read-atomic", {}])
def test_a_damaged_certificate_is_rejected(field, value):
    lines = TEXTBOOK["G2"]
    proof = splitbrain.check(lines, consistency="snapshot-isolation").certificate
    assert verify({**proof, field: value}, build_history(lines)).holds is False


def on_two_keys(random):
    """Return a history of clients that read stale rows, with the field `key`, and the same without it."""
    keyed = []
    plain = []
    states = {"A": [{}], "B": [{}]}
    for value in range(1, random.randint(4, 7)):
        process = random.randrange(2)
        key = random.choice("AB")
        row = {"A": 1, "B": 2}[key]
        if random.random() < 0.45:
            actions = [["w", row, value]]
            states[key].append({row: value})
        else:
            actions = [["rp", ["keys", [row]], list(map(list, random.choice(states[key][-2:]).items()))]]
        for kind in ("invoke", "ok"):
            plain.append({"process": process, "type": kind, "f": "txn", "value": actions})
            keyed.append({**plain[-1], "key": key})
    return build_history(keyed), build_history(plain, keyed="no")


@pytest.mark.costly
@pytest.mark.parametrize("count", [60, pytest.param(1_500, marks=pytest.mark.slow)])
def test_keys_change_no_verdict_of_any_level(count):
    for seed in range(count):
        keyed, plain = on_two_keys(Random(seed))
        for level in (each for each in oracle.LEVELS if "strong" in each):
            result, truth = (
                check_history(each, ClosedPredicate, consistency=level) for each in (keyed, plain)
            )
            assert result.valid == truth.valid, (seed, level)
            assert result.certificate is None or verify(result.certificate, keyed).holds is True, (
                seed,
                level,
            )
            if result.valid is True:
                everyone = [position for position, _, _ in result.certificate["commits"]]
                forged = {**result.certificate, "kind": "no-execution", "transactions": everyone}
                assert verify(forged, keyed).holds is False, (seed, level)


def test_a_session_binds_the_orders_of_different_keys():
    steps = [(0, "A", ["insert", "x", 1]), (1, "B", ["insert", "y", 1])]
    steps += [(0, "B", ["rp", True, {}]), (1, "A", ["rp", True, {}])]
    lines = [
        {"process": process, "type": kind, "f": "txn", "key": key, "value": [action]}
        for process, key, action in steps
        for kind in ("invoke", "ok")
    ]
    verdict = splitbrain.check(lines, consistency="strong-session-serializable")
    assert verdict.violations[0].evidence["anomaly"] == "session-order"
    assert splitbrain.verify(verdict.certificate, lines).holds is True
    each_alone = splitbrain.check(lines, consistency="serializable").certificate
    forged = {**each_alone, "consistency": "strong-session-serializable"}
    assert "client's own order" in splitbrain.verify(forged, lines).reason
