"""The findings of a store follow from its runs, and from what people said."""

import datetime as dt
import json
import subprocess

import pytest

from splitbrain.errors import UsageError
from splitbrain.main import main
from splitbrain.plugins import registry
from splitbrain.plugins.revisions import commit_of, revision_of
from splitbrain.store.findings.catalog import findings
from splitbrain.store.findings.crashes import cause_of
from splitbrain.store.findings.fingerprint import fingerprint
from splitbrain.store.findings.index import Index
from splitbrain.store.findings.known import known_findings
from splitbrain.store.findings.lookup import find, look_up, runs_of, split_off
from splitbrain.store.findings.marks import REMARKS, change_remark
from splitbrain.store.findings.nights import Night, record_nights
from splitbrain.store.run_journals import RunResult, record_runs
from tests.findings.violations import violations_of

LATER = 2**62
TODAY = dt.date(2026, 12, 24)
STALE = {"kind": "LIN", "summary": "a stale read", "evidence": {"circle": [{"why": "value"}]}}
TWO_LEADERS = {"kind": "ES", "summary": "two leaders", "evidence": {"notes": [{"kind": "role"}]}}


class Store:
    """A store whose runs are made up, as far as the index reads them."""

    def __init__(self, path):
        self.path = path

    def run(self, name, *violations, on="sim", bugs=(), revision="", operations=10, seed=7, needs=""):
        folder = self.path / name
        (folder / "nodes").mkdir(parents=True)
        spec = {"system": "raft", "workload": "kv", "on": on, "seed": seed, "bugs": bugs}
        started = f"2026-12-{name[-2:]}T00:00:00+00:00"
        record = {"started": started, "spec": spec, "revision": revision, "outcome": {"needs": needs}}
        verdict = {
            "valid": not violations,
            "reason": "so",
            "operations": operations,
            "violations": violations,
        }
        (folder / "run.json").write_text(json.dumps(record))
        (folder / "verdict.json").write_text(json.dumps(verdict))

    def ask(self, question):
        index = Index(self.path)
        index.refresh(LATER)
        try:
            return question(index)
        finally:
            index.close()

    def findings(self, today=TODAY):
        return self.ask(lambda index: findings(index, today))


@pytest.fixture
def store(tmp_path):
    (tmp_path / "store").mkdir()
    return Store(tmp_path / "store")


def test_failures_that_look_alike_are_one_finding_and_all_runs_tell_how_rare_it_is(store):
    store.run("raft/run-01", STALE, revision="aaa")
    store.run("raft/run-02")
    store.run("raft/run-03", {**STALE, "summary": "another stale read"}, revision="bbb")
    store.run("kv/run-04")
    record_runs(store.path, [RunResult(system="raft", started="2026-12-05", verdict="valid", runs=7)])
    (found,) = store.findings()
    assert (found.system, found.kind, found.state) == ("raft", "LIN", "new")
    assert (found.runs, found.of, found.per_1000) == (2, 10, 200)
    assert (found.first.revision, found.last.revision) == ("aaa", "bbb")
    assert found.sentence == "a stale read"  # of the run that its command repeats


def test_what_a_seeded_bug_shows_says_nothing_of_the_system_as_it_is(store):
    store.run("raft/run-01", STALE, bugs=["unconfirmed-read"])
    store.run("raft/run-02")
    (found,) = store.findings()
    assert (found.state, found.bugs, found.of) == ("seeded", ("unconfirmed-read",), 1)
    store.run("raft/run-03", STALE)
    (found,) = store.findings()
    assert (found.state, found.bugs, found.runs, found.of) == ("new", (), 1, 2)


def test_a_known_finding_wants_nobody_until_its_day_is_over(store):
    store.run("raft/run-01", STALE)
    store.run("raft/run-02", TWO_LEADERS)
    stale = find(store.findings(), "lin").id
    change_remark(store.path, stale, known_until=TODAY, why="ticket 12")
    assert [each.state for each in store.findings()] == ["new", "known"]
    assert {each.id: each.state for each in store.findings(TODAY + dt.timedelta(days=1))}[stale] == "overdue"


def test_a_fixed_finding_returns_if_it_is_seen_again(store):
    store.run("raft/run-01", STALE)
    (found,) = store.findings()
    change_remark(store.path, found.id, fixed_by="abc", fixed_at=dt.datetime(2026, 12, 2, tzinfo=dt.UTC))
    assert store.findings()[0].state == "fixed"
    store.run("raft/run-03", STALE)
    assert store.findings()[0].state == "returned"


@pytest.mark.needs("git")
@pytest.mark.parametrize("later_code", ["changed fix", "squashed fix", "changed ancestor"])
def test_only_code_that_is_older_than_the_fix_brings_nothing_back(store, later_code):
    def git(*words):
        identity = ("-c", "user.name=n", "-c", "user.email=e")
        done = subprocess.run(["git", *identity, *words], cwd=store.path, check=True, capture_output=True)
        return done.stdout.decode().strip()

    git("init", "--quiet")
    commits = []
    for name in ("broken", "fixed"):
        git("commit", "--quiet", "--allow-empty", "--message", name)
        commits.append(git("rev-parse", "HEAD"))
    store.run("raft/run-09", STALE, revision=commits[0])
    (found,) = store.findings()
    change_remark(store.path, found.id, fixed_by=commits[1], fixed_at=dt.datetime(2026, 12, 2, tzinfo=dt.UTC))
    assert store.findings()[0].state == "fixed"
    squashed = git("commit-tree", "HEAD^{tree}", "-p", commits[0], "-m", "squashed")
    revisions = {
        "changed fix": f"{commits[1]}-dirty",
        "squashed fix": squashed,
        "changed ancestor": f"{commits[0]}-dirty",
    }
    store.run("raft/run-10", STALE, revision=revisions[later_code])
    assert store.findings()[0].state == "returned"
    assert commit_of("HEAD", store.path) == commits[1][:12]


@pytest.mark.needs("git")
def test_the_revision_of_an_executable_is_its_own_and_not_ours(tmp_path):
    for name in ("tracked", "loose"):
        (tmp_path / name).touch(0o755)
    for words in (["init"], ["add", "tracked"], ["commit", "--message", "first"]):
        identity = ("-c", "user.name=n", "-c", "user.email=e")
        subprocess.run(["git", *identity, *words], cwd=tmp_path, check=True, capture_output=True)
    tracked, loose = (registry.find("systems", str(tmp_path / each)).value for each in ("tracked", "loose"))
    assert (revision_of(tracked), revision_of(loose)) == (commit_of("HEAD", tmp_path), "")


def test_what_people_merge_is_counted_together_and_what_they_split_apart(store):
    store.run("raft/run-01", STALE)
    store.run("raft/run-02", STALE)
    store.run("raft/run-03", TWO_LEADERS)
    stale, leaders = (find(store.findings(), kind).id for kind in ("lin", "es"))
    change_remark(store.path, stale, same_as=leaders)
    (merged,) = store.findings()
    assert (merged.id, merged.runs, merged.also) == (leaders, 3, (stale,))
    assert find([merged], stale) is merged

    def split(what):
        return store.ask(lambda index: split_off(index, findings(index, TODAY), leaders, [what]))

    (new,) = split("raft/run-02")
    assert {each.id: each.runs for each in store.findings()} == {leaders: 2, new: 1}
    assert split(stale[-6:]) == [stale]
    assert {each.id: each.runs for each in store.findings()} == {leaders: 1, new: 1, stale: 1}
    with pytest.raises(UsageError, match="run-02 is neither a run that shows"):
        split("raft/run-02")


def test_a_finding_is_repeated_by_its_smallest_replay(store):
    store.run("raft/run-01", STALE, on="local", operations=1)
    (found,) = store.findings()
    assert (found.replay, found.repeated) == (store.path / "raft/run-01", (1, 1))
    store.run("raft/run-02", on="local")
    assert store.findings()[0].repeated == (1, 2), "the same seed, and nothing happened"
    store.run("raft/run-03", STALE, operations=50)
    store.run("raft/run-04", STALE, operations=40)
    (store.path / "raft/run-04/replay.json").write_text("{}")
    (found,) = store.findings()
    assert (found.replay, found.repeated) == (store.path / "raft/run-04/replay.json", None)
    shrunk = store.path / "findings" / f"{found.id}.json"
    shrunk.parent.mkdir()
    shrunk.write_text("{}")
    assert look_up(store.path, "raft-lin", dt.datetime(2026, 12, 24, tzinfo=dt.UTC)).replay == shrunk


def test_journals_are_read_as_they_grow(store):
    def totals():
        return store.ask(lambda index: index.ask("SELECT sum(runs) AS runs FROM others"))[0]["runs"]

    journal = store.path / "campaigns" / "nightly" / "runs.jsonl"
    journal.parent.mkdir(parents=True)
    line = json.dumps({"system": "raft", "started": "2026-12-01", "verdict": "valid", "seed": 3}) + "\n"
    journal.write_text(line * 2 + line[:20])
    assert totals() == 2
    kept = (
        json.dumps({"system": "raft", "started": "2026-12-01", "verdict": "invalid", "where": "raft/run-01"})
        + "\n"
    )
    failed = json.dumps({"system": "raft", "started": "2026-12-01"}) + "\n"
    journal.write_text(line * 3 + kept + failed + "garbage\n")
    assert totals() == 3, "run directories are counted as such, and one without a verdict is no run"
    journal.write_text(line)
    assert totals() == 1


def test_what_was_written_by_hand_stays(store):
    remarks = store.path / REMARKS
    remarks.write_text('# ours\n[raft-lin-1]  # Ann knows\nwhy = "ticket 12"\n')
    change_remark(store.path, "raft-lin-2", fixed_by="abc")
    assert remarks.read_text().startswith('# ours\n[raft-lin-1]  # Ann knows\nwhy = "ticket 12"\n')
    change_remark(store.path, "raft-lin-2", fixed_by=None)
    assert "raft-lin-2" not in remarks.read_text()


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("[a]\nknown = 3", "toml, a: it has no field `known`"),
        ("[a]\nknown-until = 'soon'", "toml, a: `known-until`"),
        ("[a", "findings.toml:1:3: Expected"),
        ("[a]\nsame-as = 'b'\n[b]\nsame-as = 'c'", "toml, a: `same-as` is b, which is itself"),
    ],
)
def test_a_mistake_made_by_hand_is_told_with_its_place(store, text, told):
    (store.path / REMARKS).write_text(text)
    with pytest.raises(UsageError, match=told):
        store.findings()


def test_a_part_of_an_id_that_fits_several_is_refused(store):
    store.run("raft/run-01", STALE)
    store.run("raft/run-02", TWO_LEADERS)
    with pytest.raises(UsageError, match="'raft' is ambiguous: raft-"):
        find(store.findings(), "raft")
    with pytest.raises(UsageError, match="no finding 'kv'"):
        find(store.findings(), "kv")


def test_a_finding_knows_its_runs_the_newest_first(store):
    store.run("raft/run-01", STALE)
    store.run("raft/run-02", STALE)
    runs = store.ask(lambda index: runs_of(index, findings(index, TODAY)[0]))
    assert [each["path"] for each in runs] == ["raft/run-02", "raft/run-01"]


@pytest.fixture
def symptom(store):
    """The ID of a finding that 01f1afb listed as two, by the faults that they needed."""
    store.run("raft/01", STALE, needs="crash")
    store.run("raft/02", STALE, needs="crash")
    store.run("raft/03", STALE, needs="network-pause")
    return fingerprint("raft", violations_of([STALE])).id


def counted(store):
    return {each.id: (each.runs, each.state) for each in store.findings()}


def test_an_old_id_finds_the_finding_and_its_shrunk_replay(store, symptom):
    shrunk = store.path / "findings" / f"{symptom}-crash.json"
    shrunk.parent.mkdir()
    shrunk.write_text("{}")
    found = find(store.findings(), f"{symptom}-network-pause")
    assert (found.id, found.runs, found.replay) == (symptom, 3, shrunk)


def test_of_the_marks_on_old_ids_a_known_one_counts_and_a_new_mark_replaces_them(store, symptom):
    marks = store.path / "findings.toml"
    marks.write_text(f'[{symptom}-crash]\nfixed-by = "abc"\n[{symptom}-none]\nknown-until = {TODAY}\n')
    assert counted(store) == {symptom: (3, "known")}
    change_remark(store.path, symptom, why="ticket")
    assert counted(store) == {symptom: (3, "known")}
    change_remark(store.path, symptom, known_until=None)
    assert counted(store) == {symptom: (3, "new")}


def test_merges_of_old_ids_hold_even_where_they_now_form_a_cycle(store, symptom):
    store.run("raft/04", TWO_LEADERS, needs="none")
    other = fingerprint("raft", violations_of([TWO_LEADERS])).id
    (store.path / "findings.toml").write_text(
        f'[{symptom}-crash]\nsame-as = "{other}-none"\n[{other}-pause]\nsame-as = "{symptom}-network"\n'
    )
    assert list(counted(store).values()) == [(4, "new")]


BELOW_A_HANDLER = """=== REDIS BUG REPORT START: Cut & paste starting from here ===
Redis 6.0.0 crashed by signal: 11
server(logStackTrace+0x2d)[0x1]
server(sigsegvHandler+0xa0)[0x2]
/lib/libc.so.6(+0x3c050)[0x3]
server(appendEntry+0x10)[0x4]
"""


@pytest.mark.parametrize("released_id", ["raft-crash-722d57-12b3", "raft-crash-722d57"])
def test_a_mark_from_0_8_0_holds_for_a_crash_that_is_no_longer_named_after_its_handler(store, released_id):
    status = "signal 11 (SIGSEGV)"
    cause = cause_of(status, BELOW_A_HANDLER)
    evidence = {"status": status, "log": BELOW_A_HANDLER, "signature": {"shape": cause.shape}}
    store.run("raft/run-01", {"kind": "CRASH", "summary": "a crash", "evidence": evidence})
    (store.path / REMARKS).write_text(f"[{released_id}]\nknown-until = 2099-01-01\n")
    (found,) = store.findings()
    assert (cause.frames, found.state, find([found], released_id)) == (("appendEntry",), "known", found)
    assert known_findings(store.path, lambda _: found.former_ids)(found.id)


def test_a_run_with_only_known_findings_is_no_error_of_a_job(store, capsys):
    store.run("raft/run-01", STALE)
    store.run("raft/run-02", STALE, TWO_LEADERS, on="local")
    change_remark(store.path, find(store.findings(), "lin").id, known_until=dt.date.max)
    assert main(["runs", "--store", str(store.path), "--format", "github"]) == 0
    assert [line.split()[0] for line in capsys.readouterr().out.splitlines()] == ["::error", "::notice"]
    assert main(["runs", "--store", str(store.path), "--format", "junit"]) == 0
    assert 'failures="1"' in capsys.readouterr().out


@pytest.mark.costly
@pytest.mark.needs("git")
@pytest.mark.parametrize("how", ["declared", "replayed"])
@pytest.mark.parametrize("merge", [["--no-edit"], ["--squash"]])
def test_a_finding_returns_only_in_code_that_has_the_fix_of_a_branch(store, how, merge):
    def git(*words):
        identity = ("-c", "user.name=n", "-c", "user.email=e")
        subprocess.run(["git", *identity, *words], cwd=store.path.parent, check=True, capture_output=True)

    def commit(file, text):
        (store.path.parent / file).write_text(text)
        git("add", file)
        git("commit", "--message", text)
        return commit_of("HEAD", store.path)

    git("init", "--initial-branch", "main")
    store.run("raft/run-01", STALE, revision=commit("db.c", "broken"))
    (found,) = store.findings()
    git("switch", "--create", "mend")
    fix = commit("db.c", "mended")
    at = dt.datetime(2026, 12, 2, tzinfo=dt.UTC)
    if how == "declared":
        change_remark(store.path, found.id, fixed_by=fix, fixed_at=at)
    else:
        change_remark(store.path, found.id, known_until=dt.date.max)
        record_nights(
            store.path, [Night(finding=found.id, started=at.isoformat(), revision=fix, change="gone")]
        )
    git("switch", "main")
    store.run("raft/run-03", STALE, revision=commit("NOTES", "notes"))
    states = [store.findings()[0].state]
    git("merge", *merge, "mend")
    commit("NOTES", "merged")
    states.append(store.findings()[0].state)
    store.run("raft/run-04", STALE, revision=commit("db.c", "broken"))
    states.append(store.findings()[0].state)
    assert states == (["new", "fixed", "returned"] if how == "declared" else ["known", "gone", "returned"])
