"""The loop from a job to a desk, for a server that has to be built and can't be simulated."""

import json
import re
import shlex
import shutil

import pytest

from splitbrain.store.findings.replay_rate import CLEAN_NIGHTS
from tests.end_to_end.compiled_server import ADAPTER, REGRESSION, write_server
from tests.end_to_end.desk import Desk, commands_in
from tests.end_to_end.service import Service

pytestmark = [pytest.mark.cluster, pytest.mark.needs("cc", "make", "git"), pytest.mark.timeout(1800)]
PLAN = {
    "seed": 1,
    "duration": 2,
    "recovery": 1,
    "faults": [{"id": "a", "fault": "kill", "at": 1, "for": 0.1}],
}
STORE = ("--store", "../artifact")


@pytest.fixture(scope="module")
def failed(tmp_path_factory):
    """Return a repository, its guilty commit, and the store of a run in a checkout that is gone."""
    service = Service(tmp_path_factory.mktemp("compiled"))
    repository = service.repository.folder
    write_server(repository)
    service.commit()
    write_server(repository, REGRESSION)
    guilty = service.commit()
    service.commit()
    job = clone(repository, service.folder / "job")
    (job.folder / "plan.json").write_text(json.dumps(PLAN))
    assert "Building: make" in job.type("run", "./shelf.toml", "--plan", "plan.json", "--seed", 1, codes=[1])
    store = shutil.move(job.folder / "store", service.folder / "store")
    shutil.rmtree(job.folder)
    return repository, guilty, store


def clone(repository, folder, name="shelf"):
    desk = Desk(folder / name, folder / "home")
    assert desk.shell(f"git clone -q {repository} .").returncode == 0
    return desk


@pytest.fixture
def desk(failed, tmp_path):
    """A checkout that was never built, in an empty home, with the job's store beside it."""
    shutil.copytree(failed[2], tmp_path / "artifact", symlinks=True)
    return clone(failed[0], tmp_path, "mine")


def printed(text, verb):
    return [shlex.split(each)[1:] for each in commands_in(text) if each.split()[1] == verb]


def finding_page(desk):
    # This desk has not allowed the run's code, and no page needs it.
    assert "could not be made" not in desk.type("serve", *STORE, "--html", "../pages", codes=[0])
    return min(desk.folder.parent.glob("pages/finding-*.html")).read_text()


@pytest.mark.slow
def test_printed_commands_lead_to_the_guilty_commit_and_confirm_it(failed, desk):
    (show,) = printed(desk.type("findings", *STORE), "findings")
    (bisect,) = printed(desk.type(*show), "bisect")
    answer = desk.type(*bisect)
    assert re.search(rf"{failed[1]} \(.*\) introduced the failure, with 99", " ".join(answer.split())), answer
    fails, passes = printed(answer, "replay")
    desk.type(*fails, codes=[1])
    desk.type(*passes, codes=[0, 2])  # 2 on a starved machine
    assert desk.shell("git status --short; git worktree list | tail -n +2").stdout == ""


@pytest.mark.slow
def test_the_replay_of_a_page_builds_this_checkout_and_takes_no_neighbour(failed, desk, tmp_path):
    replay = printed(finding_page(desk), "replay")[0]
    assert clone(failed[0], tmp_path).shell("make").returncode == 0  # it has the name of the job's checkout
    assert "never allowed" in desk.type(*replay[:2], codes=[64])
    assert not (desk.folder / "bin").exists()
    write_server(desk.folder)
    assert "working copy of the code, shelf.toml" in desk.type(*replay, codes=[0, 2])
    assert "the run's copy" in desk.at("../artifact").type(*replay, codes=[1])


@pytest.mark.slow
def test_each_refusal_advises_a_command_that_works(desk):
    run = str(min(desk.folder.parent.glob("artifact/shelf/2*")))
    allow = ("--allow", f"{run}/code")
    advised = [
        printed(desk.type(*words, *allow, codes=[64]), "shrink")
        for words in (("replay", run, "--on", "sim"), ("explain", run, "--cause"))
    ]
    assert advised == [[["shrink", run]]] * 2
    desk.type("shrink", run, "--runs", 1, *allow, codes=[1, 2])
    (desk.folder / "shelf.toml").write_text(ADAPTER.replace('build = "make"', ""))
    assert "Add --build make" in desk.type("bisect", run, "--allow", ".", codes=[64])


@pytest.mark.nightly
def test_nights_say_new_still_failing_and_gone_and_a_commit_closes_the_finding(tmp_path):
    service = Service(tmp_path)
    repository = service.repository
    options = ("--install", "vendor/splitbrain", "--time-limit", 8, "--night", 15, "--", "--on", "local")
    repository.type("ci", "github", write_server(repository.folder, REGRESSION), *options)
    service.commit()
    first = service.run("schedule")
    findings = re.findall(r"^ +(shelf-\S+)  new$", first.log, re.MULTILINE)
    assert (first.is_green, bool(findings), "  fails  " in first.log) == (
        False,
        True,
        True,
    ), first.log

    for symptom in {re.match(r"shelf-\w+-\w{6}", each)[0] for each in findings}:
        repository.type("findings", "known", symptom, "--until", "2999-01-01", "--in-repo")
    service.commit()
    assert ": still failing." in service.run("schedule").log

    write_server(repository.folder)
    service.commit()
    for _ in range(CLEAN_NIGHTS - 1):
        assert ": not seen in " in service.run("schedule").log
    assert ": gone." in service.run("schedule").log

    for finding in findings:
        repository.type("findings", "fixed", finding, "--by", "HEAD", "--in-repo")
    service.commit()
    assert f"{findings[0]}  fixed by " in service.run("schedule").log
