"""Brings the manual up to date with the code.

    python -m docs.update                    the generated references, and the outputs on all pages
    python -m docs.update docs/reference     only the references, which takes a few seconds
    python -m docs.update docs/results.md    only the outputs on that page

It runs the commands that print the same every time, such as those in simulation. `generate/outputs.py` says
how a page marks the others.
"""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

from docs.generate import api, catalog, commands, outputs

DOCS = Path(__file__).resolve().parent
REFERENCE = DOCS / "reference"
GENERATED = {REFERENCE / "commands": commands, REFERENCE / "api": api, REFERENCE / "catalog": catalog}


def pages_with_output() -> list[Path]:
    """Return the written pages that show a command with its output, or a picture."""
    pages = [DOCS.parent / "README.md", *sorted(DOCS.rglob("*.md"))]
    texts = {page: page.read_text(encoding="utf-8") for page in pages if page.parent not in GENERATED}
    return [page for page, text in texts.items() if "```console" in text or "<!-- picture of" in text]


def write(page: Path, text: str) -> None:
    """Write a page if it has changed, and say so."""
    if not page.exists() or page.read_text(encoding="utf-8") != text:
        page.parent.mkdir(parents=True, exist_ok=True)
        page.write_text(text, encoding="utf-8")
        sys.stdout.write(f"updated {page.relative_to(DOCS.parent)}\n")


def main() -> int:
    """Update the pages at or below the given paths."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("paths", nargs="*", type=lambda word: Path(word).resolve(strict=True), metavar="PATH")
    parser.add_argument("--real", action="store_true", help="also run real servers; the pages name them")
    parser.add_argument("--pictures", action="store_true", help="also take the pictures, with Chromium")
    asked = parser.parse_args()
    paths = asked.paths or [DOCS.parent]
    for folder, source in GENERATED.items():
        if any(folder.is_relative_to(path) or path.is_relative_to(folder) for path in paths):
            pages = source.pages()
            for name, text in pages.items():
                write(folder / name, text)
            for old in [each for each in folder.iterdir() if each.name not in pages]:
                old.unlink()
    stale = False
    for page in pages_with_output():
        if any(page.is_relative_to(path) for path in paths):
            try:
                write(page, outputs.updated(page, real=asked.real, pictures=asked.pictures))
            except outputs.StalePageError as error:
                sys.stderr.write(f"{error}\n")
                stale = True
    return int(stale)


if __name__ == "__main__":
    sys.exit(main())
