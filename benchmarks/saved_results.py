"""What a long benchmark has found so far: a JSON object a line, so that the next call can go on."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from pathlib import Path


def read(results: Path) -> list[dict[str, Any]]:
    """Return what was found before."""
    if not results.exists():
        return []
    return [json.loads(line) for line in results.read_text(encoding="utf-8").splitlines()]


def keep(results: Path, found: dict[str, Any]) -> None:
    """Write down one finding."""
    with results.open("a", encoding="utf-8") as file:
        file.write(json.dumps(found, default=str) + "\n")
