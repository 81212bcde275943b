"""What becomes of the runs of a killed command. `campaign/test_killed.py` kills real ones."""

import json

from splitbrain.runner import unfinished


def test_two_commands_that_begin_at_once_keep_an_abandoned_failure(tmp_path, monkeypatch):
    run = tmp_path / ".explore-killed" / "kv" / "first"
    run.mkdir(parents=True)
    for name in ("run.json", "history.jsonl", "verdict.json"):
        (run / name).write_text(json.dumps({"version": 1, "valid": False}))

    def place_after_another_command(*arguments):
        monkeypatch.undo()
        with unfinished.scratch_store(tmp_path, "replay"):
            unfinished.place_run(*arguments)

    monkeypatch.setattr(unfinished, "place_run", place_after_another_command)
    with unfinished.scratch_store(tmp_path, "explore"):
        assert (tmp_path / "kv" / "first-unfinished" / "history.jsonl").is_file()
    assert {entry.name for entry in tmp_path.iterdir()} == {".gitignore", "kv"}
