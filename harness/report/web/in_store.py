"""Writes the pages of a campaign and of its findings into the store, where they open from disk.

They are the served pages, with each link led to the file that has its page, or else dropped:

    /campaign/NAME     campaigns/NAME/report.html
    /finding/ID        findings/ID.html
    /download/ID.zip   findings/ID.zip
    /run/PATH          PATH/report.html
"""

from __future__ import annotations

import os
import re
from contextlib import suppress
from html import escape, unescape
from math import inf
from pathlib import PurePosixPath
from time import monotonic
from typing import TYPE_CHECKING
from urllib.parse import quote, unquote

from ...errors import UsageError
from ...store.findings.catalog import SMALLEST
from ...support.files import replace_file
from ...support.outputs import PAGE, RUN_ARCHIVE, refuse_foreign
from ..campaign_page import render_campaign_page
from ..run_page import REPORT
from .campaigns import campaigns_with
from .run_links import rewrite_links
from .site import Site

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

    from ..campaign_summary import CampaignSummary

ANCHOR = re.compile(r'<a href="(/[^"]*)"([^>]*)>(.*?)</a>', re.DOTALL)
FILES = {
    "campaign": f"campaigns/{{}}/{REPORT}",
    "finding": f"{SMALLEST}/{{}}.html",
    "download": f"{SMALLEST}/{{}}",
    "run": f"{{}}/{REPORT}",
}


def write_pages(store: Path, summary: CampaignSummary, deadline: float = inf) -> bool:
    """Write the pages of a campaign whose summary is stored, of its findings, and of their reported runs.

    After the monotonic `deadline`, only the campaign's own page is made. Return whether all were.

    Raises:
        UsageError: the campaign's page can't be written.
    """
    site = Site(store, static=True, layout="base.html")
    own = f"/campaign/{quote(summary.campaign)}"
    addresses = [own]
    for each in summary.findings:
        addresses += [f"/finding/{quote(each.id)}", f"/download/{quote(each.id)}.zip"]
        run = each.in_campaign.run
        if run and os.path.isfile(f"{run}/{REPORT}"):  # noqa: PTH113  it never raises
            addresses.append(f"/run/{quote(os.path.relpath(run, store))}")
    made = {address: site.page(address) for address in addresses[1:] if monotonic() < deadline}
    pages = {address: page for address, page in made.items() if page.is_ok}
    written = {own, *pages}
    text = render_campaign_page(summary)
    replace_file(store / _file_of(own), _linked(text, own, written, store))
    for address, page in pages.items():
        with suppress(UsageError):  # the campaign's result stands without it
            content = page.download or _linked(page.text, address, written, store)
            refuse_foreign(store / _file_of(address), RUN_ARCHIVE if page.download else PAGE)
            replace_file(store / _file_of(address), content)
    return made.keys() == set(addresses[1:])


def renew_pages(store: Path, finding: str) -> None:
    """Write again the pages that campaigns have left of a finding and of themselves, to show a new mark."""
    site = Site(store, static=True, layout="base.html")
    nights = (f"/campaign/{quote(name)}" for name in campaigns_with(store, finding))
    for address in (f"/finding/{quote(finding)}", *nights):
        if (file := store / _file_of(address)).is_file() and (page := site.page(address)).is_ok:
            with suppress(UsageError):  # the mark stands without it
                refuse_foreign(file, PAGE)
                replace_file(file, _linked(page.text, address, (), store))


def _file_of(address: str) -> str:
    kind, _, name = address.strip("/").partition("/")
    return FILES[kind].format(unquote(name)) if name and kind in FILES else ""


def _linked(text: str, address: str, written: Collection[str], store: Path) -> str:
    folder = PurePosixPath(_file_of(address)).parent

    def anchor(found: re.Match[str]) -> str:
        file = _file_of(target := unescape(found[1]))
        if not file or not (target in written or (store / file).is_file()):
            return found[3]
        return f'<a href="{escape(quote(os.path.relpath(file, folder)))}"{found[2]}>{found[3]}</a>'

    return rewrite_links(address, text, lambda part: ANCHOR.sub(anchor, part))
