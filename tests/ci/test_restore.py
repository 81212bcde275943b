"""A night without its cache gets the store of the last artifact, or else passes only as the first night."""

import shutil
from pathlib import Path

import pytest

from splitbrain.campaign.ci.jobs import ARCHIVE
from splitbrain.main import main
from tests.ci.service_api import TOKEN, serving


def artifact(folder, provider, text):
    (folder / "made/runs").mkdir(parents=True)
    (folder / "made/runs/findings.toml").write_text(text)
    if provider == "github":
        shutil.make_archive(folder / "packed" / ARCHIVE.removesuffix(".tar.gz"), "gztar", folder / "made")
    content = folder / ("packed" if provider == "github" else "made")
    return Path(shutil.make_archive(folder / "artifact", "zip", content))


@pytest.mark.parametrize("provider", ["github", "gitlab"])
@pytest.mark.parametrize(
    ("earlier", "token", "code", "restored"),
    [
        ([], TOKEN, 0, None),
        ([("push", "of a push")], TOKEN, 0, None),
        ([("schedule", "old"), ("schedule", "new"), ("push", "of a push")], TOKEN, 0, "new"),
        ([("schedule", "old"), ("schedule", None)], TOKEN, 0, "old"),
        ([("schedule", None)], TOKEN, 2, None),
        ([], "refused", 2, None),
    ],
)
def test_a_night_restores_its_past_or_is_unknown(
    tmp_path, monkeypatch, provider, earlier, token, code, restored
):
    jobs = [
        (event, text and artifact(tmp_path / str(number), provider, text))
        for number, (event, text) in enumerate(earlier)
    ]
    monkeypatch.delenv("GITHUB_API_URL", raising=False)
    with serving(provider, jobs) as variables:
        variables |= {
            "GITHUB_TOKEN": token,
            "SPLITBRAIN_GITLAB_TOKEN": token,
            "CI_PIPELINE_SOURCE": "schedule",
        }
        for name, value in variables.items():
            monkeypatch.setenv(name, value)
        assert main(["runs", "restore", "--store", str(tmp_path / "runs")]) == code
    marks = tmp_path / "runs/findings.toml"
    assert (marks.read_text() if marks.exists() else None) == restored
