"""Migrates finding IDs of release 01f1afb, which ended in the kinds of faults that the failure needed.

`raft-lc-3f9a2c-crash` and `raft-lc-3f9a2c-network` both become `raft-lc-3f9a2c`.
"""

from __future__ import annotations

import re

_WITH_FAULTS = re.compile(r"(.+-[0-9a-f]{6})(?:-(?:crash|network|pause|clock|other|none))+")


def current_id(finding: str) -> str:
    """Return a finding's ID without the kinds of faults at its end."""
    found = _WITH_FAULTS.fullmatch(finding)
    return found[1] if found else finding
