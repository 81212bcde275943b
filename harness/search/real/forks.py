"""Prepares a search's process, so that its forks begin their runs at once."""

from __future__ import annotations

import gc
import os
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from ...agent.archive import build_archive
from ...backends.capabilities import NAMESPACES, has


def prepare_for_forks(on: str) -> bool:
    """Return whether forks can make runs on a backend, and if so, load what they need."""
    if has(on, NAMESPACES) and os.geteuid() != 0:
        return False  # a fork can't start anew as root
    _load_what_runs_need()
    return True


@cache
def _load_what_runs_need() -> None:
    import splitbrain.backends.hosts.ssh
    import splitbrain.backends.local.placement
    import splitbrain.backends.netns.placement
    import splitbrain.backends.process_cluster
    import splitbrain.checkers.linearizability.search.choose
    import splitbrain.checkers.linearizability.search.compiled.run
    import splitbrain.histories.readers.scanner  # noqa: F401  a run imports these only once it needs them

    with TemporaryDirectory() as folder:
        build_archive(Path(folder, "agent.pyz"))  # it remembers the bytecode
    gc.freeze()  # or each fork's first collection would copy all our memory
