"""The parts of a finding's ID (`findings/fingerprint.py`). Stores keep them, so they are fixed."""

from __future__ import annotations

import re
from hashlib import sha256


def slug(name: str) -> str:
    """Return `name` in lower case with hyphens for other characters, as it appears in a finding's ID."""
    return re.sub(r"[^a-z0-9]+", "-", name.lower()).strip("-")


def symptom_digest(system: str, kind: str, shape: str) -> str:
    """Return the part of a finding's ID that hashes its symptom: the `3f9a2c` of `minio-lin-3f9a2c-81be`."""
    return sha256(f"{system}\n{kind}\n{shape}".encode()).hexdigest()[:6]


_VARIABLE = re.compile(r"""0x[0-9a-f]+|"[^"]*"|(?<!\w)'[^']*'|(?<![\w.])/[^\s:,)]+|\b[\w-]*\d[\w.-]*""")
"""What differs from run to run in a message: addresses, quoted texts, paths, and words with digits."""
_CUT = re.compile(r"\.?…(?= <|$)")
"""The mark of a message that was shortened. Stored IDs were computed without it."""


def without_variable_parts(message: str) -> str:
    """Return a message with `_` for each part that differs from run to run."""
    return " ".join(_VARIABLE.sub("_", message).split())


def signature_digest(shape: str, *, without_faults: bool) -> str:
    """Return the part of a finding's ID that hashes its signature: the `81be` of `minio-lin-3f9a2c-81be`."""
    shape = _CUT.sub("", shape)
    return sha256(f"{shape}\n{without_faults}".encode()).hexdigest()[:4]
