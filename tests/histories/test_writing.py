"""A history that is written in another form, and read again, says the same."""

import random

import pytest

from splitbrain.histories import build_history, read_history
from splitbrain.histories.writing import FORMS
from splitbrain.main import main

VALUES = {
    "write": [1, "a b", None, [1, [2]], "ä\n"],
    "read": [None],
    "cas": [[1, 2], ["x", None]],
    "txn": [[["r", "x", None], ["append", 5, 1]]],
}


def drawn(seed, *, keyed):
    """Return a history of any shape: every ending, and clients that overlap."""
    chance = random.Random(seed)
    running = {}
    lines = []
    for _ in range(60):
        process = chance.randrange(4)
        if process not in running:
            f = chance.choice(list(VALUES)) if keyed else chance.choice(["write", "read"])
            running[process] = {"f": f, "value": chance.choice(VALUES[f])}
            if keyed:
                running[process]["key"] = chance.choice(["x", "y"])
            lines.append({"process": process, "type": "invoke", **running[process]})
        else:
            end = {
                "process": process,
                "type": chance.choice(["ok", "ok", "fail", "info"]),
                **running.pop(process),
            }
            if end["type"] == "ok" and end["f"] == "read":
                end["value"] = 7
            if end["type"] == "ok" and end["f"] == "cas" and chance.random() < 0.5:
                end["applied"] = False
            lines.append(end)
    return build_history(lines)


def told(history, *, fails):
    """Return what is comparable: Porcupine knows no fails, Jepsen's fail is also a cas that was unequal."""
    order = {position: rank for rank, position in enumerate(sorted(_positions(history, fails=fails)))}
    return [
        (
            each.f,
            each.key,
            each.value,
            each.result,
            each.status == "ok",
            order[each.invoke],
            order.get(each.complete),
        )
        for each in history
        if fails or each.status != "fail"
    ]


def _positions(history, *, fails):
    for each in history:
        if fails or each.status != "fail":
            yield each.invoke
            if each.status == "ok" or fails:
                yield each.complete if each.complete is not None else -1


@pytest.mark.costly
@pytest.mark.parametrize("keyed", [True, False])
@pytest.mark.parametrize("ending", FORMS)
def test_what_is_written_is_read_again(ending, keyed, tmp_path):
    for seed in range(20):
        history = drawn(seed, keyed=keyed)
        path = tmp_path / f"{seed}{ending}"
        path.write_text("\n".join(FORMS[ending](history)) + "\n")
        again = read_history(path, keyed="yes" if keyed and ending == ".edn" else "auto")
        if ending == ".jsonl":
            assert told(again, fails=True) == told(history, fails=True)
        elif ending == ".json":
            assert told(again, fails=False) == told(history, fails=False)
        else:
            certain = [each for each in history if each.status != "ok" or each.applied]
            assert [(each.f, each.key, each.value) for each in again] == [
                (each.f, each.key, each.value) for each in history
            ]
            assert [each.result for each in again if each.status == "ok"] == [
                each.result for each in certain if each.status == "ok"
            ]


def test_a_history_in_which_only_some_operations_have_a_key_is_not_written_as_edn(write, tmp_path, capsys):
    file = write(
        '{"process": 0, "type": "invoke", "f": "grant", "value": 5}\n'
        '{"process": 0, "type": "ok", "f": "grant", "value": 1}\n'
        '{"process": 0, "type": "invoke", "f": "read", "key": "x", "value": null}\n'
        '{"process": 0, "type": "ok", "f": "read", "key": "x", "value": null}\n'
    )
    assert main(["convert", str(file), str(tmp_path / "out.edn")]) == 64
    assert "has both kinds" in " ".join(capsys.readouterr().err.split())
    assert not (tmp_path / "out.edn").exists()
