"""Migrates the finding IDs of earlier releases.

Those of release 01f1afb ended in the kinds of faults that the failure needed: `raft-lc-3f9a2c-crash` and
`raft-lc-3f9a2c-network` both become `raft-lc-3f9a2c`. Up to 0.7.0, a real server's stale read had another ID
if it found nothing: `trio-lin-3f9a2c-1df2` becomes `trio-lin-3f9a2c-ef40`.
"""

from __future__ import annotations

import re

_WITH_FAULTS = re.compile(r"(.+-[0-9a-f]{6})(?:-(?:crash|network|pause|clock|other|none))+")
_OF_A_READ = re.compile(r"(.+-lin-[0-9a-f]{6}-)([0-9a-f]{4})(-no-faults|-under-.+)?")
_FOUND_NOTHING = {"1df2": "ef40", "4da8": "ae95", "41b5": "d5f7", "bd1f": "1962"}
"""The digests of the shapes `read nothing` and `get nothing`, under faults and without, and today's."""


def current_id(finding: str) -> str:
    """Return the ID that a finding has today."""
    if found := _OF_A_READ.fullmatch(finding):
        return found[1] + _FOUND_NOTHING.get(found[2], found[2]) + (found[3] or "")
    found = _WITH_FAULTS.fullmatch(finding)
    return found[1] if found else finding
