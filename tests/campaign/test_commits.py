"""Which commit a campaign tests, and which were made since the night before."""

import json
import os
import subprocess
from datetime import UTC, datetime
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.campaign.execute import keep_record, open_campaign
from splitbrain.campaign.summary import summarise
from splitbrain.plugins import registry, revisions
from splitbrain.report.campaign_page import render_campaign_page
from tests.fixtures.results import printed

pytestmark = pytest.mark.needs("git")
VOLATILE = Path(__file__).parents[2] / "docs/examples/volatile.py"


def commit(message):
    git = "git -c user.name=Ann -c user.email=ann@example.org -c commit.gpgsign=false"
    script = f"git init -q; git add *.py; {git} commit -q --allow-empty -m '{message}'; git rev-parse HEAD"
    revisions._revision.cache_clear()
    return subprocess.check_output(script, shell=True, text=True)[:12]


@pytest.fixture
def system(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text(VOLATILE.read_text())
    return registry.find("systems", "./mine.py:Volatile").value


@pytest.mark.costly
def test_a_page_names_the_commits_since_the_last_night(system):
    Path("night.toml").write_text('runs = 1\n[[tests]]\nsystem = "./mine.py:Volatile"\n')
    for messages in (["Begin"], ["Cache <reads>", "Fix a typo"]):
        first, *_ = map(commit, messages)
        now = datetime.now(UTC)
        campaign = open_campaign(Path("night.toml"), Path("store"), now)
        keep_record(campaign._replace(record=replace(campaign.record, ended=now.isoformat())))
        summary = printed(summarise(campaign, now.date()))
        (campaign.folder / "summary.json").write_text(json.dumps(summary))
    page = render_campaign_page(summary)
    assert f"2 commits to <b>{system.name}</b>" in page
    assert f"<code>{first}</code> Cache &lt;reads&gt; (Ann)" in page


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files away")
@pytest.mark.parametrize("given_away", [".", ".git"])
def test_a_checkout_of_another_user_is_read_if_the_code_is_theirs_too(system, given_away, monkeypatch):
    made = commit("Begin")
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    monkeypatch.setenv("GIT_CONFIG_NOSYSTEM", "1")
    subprocess.run(["chown", "-R", "1001", given_away], check=True)
    assert revisions.revision_of(system) == (made if given_away == "." else "")
    assert ("can't be recorded" in revisions.why_no_revision(system)) == (given_away == ".git")
    assert Path(".git/index").stat().st_uid == 1001


def test_without_git_the_user_is_told(system, monkeypatch):
    commit("Begin")
    monkeypatch.setenv("PATH", "/none")
    assert revisions.why_no_revision(system).startswith("The commit of mine.py can't be recorded: git can't")
