"""Public histories without any option: right, or unknown with the name of the option that is missing."""

import json
import os
from pathlib import Path

import pytest

from splitbrain.main import main

BESIDE = Path(__file__).parents[3] / "shared" / "corpus"
CORPUS = Path(os.environ.get("SPLITBRAIN_CORPUS", BESIDE))
MANIFEST = CORPUS / "manifest.json"
ENTRIES = json.loads(MANIFEST.read_text()) if MANIFEST.is_file() else []

pytestmark = pytest.mark.skipif(
    not ENTRIES, reason="the corpus is absent: set SPLITBRAIN_CORPUS, or put it at ../shared/corpus"
)
MISSING = {
    "knossos/multi-register/good/multi-register.edn": "--initial 0",
    "fastlin/queue/nonlin_simple_0.jsonl": "--model queue, or --model fifo-queue",
}
"""The option that a file needs: its system held something else than null at first, or might keep no order."""
NEVER_READ = "elle-cli/jepsen/counter.edn"
"""It is published as valid, but has no read, so no counter could have failed it."""


@pytest.fixture(scope="module")
def verdicts():
    """Return the exit code's and the file's verdicts, all decided by one command."""
    import contextlib
    import io

    out = io.StringIO()
    with contextlib.redirect_stdout(out):
        main(["check", "--json", *(str(CORPUS / entry["file"]) for entry in ENTRIES)])
    return [json.loads(line) for line in out.getvalue().splitlines()]


@pytest.mark.slow
def test_each_verdict_is_right_or_names_the_missing_option(verdicts):
    wrong = []
    for entry, verdict in zip(ENTRIES, verdicts, strict=True):
        wanted = {64: "unknown", 2: "unknown"}.get(entry.get("exit"), entry.get("valid"))
        option = MISSING.get(entry["file"])
        if option is not None:
            right = verdict["valid"] == "unknown" and f"use {option}." in verdict["reason"]
        elif entry["file"] == NEVER_READ:
            right = verdict["valid"] == "unknown" and verdict["reason"].startswith("No read succeeded")
        elif "strongest" in entry:
            continue  # their levels are weaker than what `check` asks for
        else:
            right = verdict["valid"] == wanted
        if not right:
            wrong.append((entry["file"], verdict["valid"], verdict["reason"][:200]))
    assert wrong == []
