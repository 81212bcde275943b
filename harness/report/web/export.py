"""Exports the pages of a store as static files, for a CI artifact or any web server.

Every page is reachable from the first. So this crawls the links, and rewrites each to the exported file.
Secrets are masked, as in all that leaves the machine (`spec/sharing.py`).
"""

from __future__ import annotations

import re
from hashlib import sha256
from html import escape, unescape
from typing import TYPE_CHECKING, NamedTuple

from ...errors import UsageError
from ...store.masking import mask_page
from ...support.outputs import PAGE, RUN_ARCHIVE, write_output
from .run_links import rewrite_links

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from .site import Site

LINK = re.compile(r'href="(/[^"]*)"')
"""An internal link. Ordinary text can't match, since its quotes are escaped."""
MAX_FILE_NAME_CHARS = 80


class Exported(NamedTuple):
    """How many `pages` were written, and why each of the `missing` ones could not be made, by its address."""

    pages: int
    missing: dict[str, str]


def export(site: Site, folder: Path, progress: Callable[[int], None]) -> Exported:
    """Write every page that the first one leads to into a folder. For a missing one, a page says why.

    Raises:
        UsageError: the folder can't be written, or a file in it would be replaced that is not ours.
    """
    done: dict[str, str] = {}
    missing: dict[str, str] = {}
    waiting = ["/"]

    def to_files(text: str) -> str:
        waiting.extend({unescape(each) for each in LINK.findall(text)})
        return LINK.sub(lambda found: f'href="{escape(file_of(unescape(found[1])))}"', text)

    try:
        folder.mkdir(parents=True, exist_ok=True)
        while waiting:
            address = waiting.pop()
            if address in done:
                continue
            done[address] = file_of(address)
            page = site.page(address)
            text = mask_page(rewrite_links(address, page.text, to_files), site.secrets)
            content = page.download or text.encode("utf-8", "replace")
            write_output(folder / done[address], content, RUN_ARCHIVE if page.download else PAGE)
            if not page.is_ok:
                missing[address] = page.reason
            progress(len(done))
    except OSError as error:
        raise UsageError(f"The pages can't be written to {folder}: {error.strerror}.") from error
    return Exported(len(done) - len(missing), missing)


def file_of(address: str) -> str:
    """Return a readable and unique file name for an address."""
    if address == "/":
        return "index.html"
    suffix = ".zip" if address.startswith("/download/") else ".html"
    address = address.removesuffix(".zip") if suffix == ".zip" else address
    name = re.sub(r"[^\w.]+", "-", address).strip("-")
    if len(name) <= MAX_FILE_NAME_CHARS and "?" not in address and "%" not in address:
        return f"{name}{suffix}"
    return f"{name[:MAX_FILE_NAME_CHARS]}-{sha256(address.encode()).hexdigest()[:8]}{suffix}"
