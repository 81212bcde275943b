"""Public histories of registers whose strongest level their project states: each level is as it should be."""

import json
import os
from pathlib import Path

import pytest

from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.models import RwRegister
from splitbrain.histories import read_history

BESIDE = Path(__file__).parents[4] / "shared" / "corpus"
CORPUS = Path(os.environ.get("SPLITBRAIN_CORPUS", BESIDE))
MANIFEST = CORPUS / "manifest.json"
LISTED = json.loads(MANIFEST.read_text()) if MANIFEST.is_file() else []
ENTRIES = [entry for entry in LISTED if "strongest" in entry]
WEAK = ("read-committed", "read-atomic", "causal")

pytestmark = pytest.mark.skipif(
    not ENTRIES, reason="the corpus is absent: set SPLITBRAIN_CORPUS, or put it at ../shared/corpus"
)


@pytest.mark.parametrize("entry", ENTRIES, ids=lambda entry: entry["file"])
def test_the_strongest_level_is_the_published_one(entry):
    history = read_history(CORPUS / entry["file"])
    held = [level for level in WEAK if check_isolation(history, RwRegister, consistency=level).valid is True]
    assert held == list(WEAK[: WEAK.index(entry["strongest"]) + 1])
