"""Each run that an adapter lists has its verdict on the real server. CI runs five; the others are nightly."""

import re
import shutil
import subprocess
from glob import glob
from pathlib import Path

import pytest

from splitbrain.agent.servers.builds import is_installed
from splitbrain.errors import UsageError
from splitbrain.plugins import registry

DOCS = Path(__file__).parents[2] / "docs"
ROW = re.compile(r"^\| `splitbrain run (.+?)` \| (?:valid|invalid: .*?`(.+?)`)", re.MULTILINE)
ROWS = ROW.findall((DOCS / "reference/catalog/databases.md").read_text(encoding="utf-8"))
IN_CI = (
    "etcd --faults partition,kill,pause,power-cut ",
    "etcd --setting serializable=true ",
    "etcd --workload watch --faults compact ",
    "postgresql --faults kill ",
    "postgresql --setting isolation=repeatable-read --faults ",
)


def needs(name):
    if subprocess.run(["unshare", "--net", "true"], capture_output=True, check=False).returncode:
        pytest.skip("this needs root and network namespaces")
    try:
        system = registry.find("systems", name).value
    except UsageError as error:
        pytest.skip(str(error))
    folders = ":".join(["/usr/sbin", *(each for pattern in system.path for each in glob(pattern))])  # noqa: PTH207  absolute patterns
    for program, package in system.packages.items():
        if not (shutil.which(program) or is_installed(program, folders)):
            pytest.skip(f"this needs {package}")


@pytest.fixture
def comes_out(judged):
    def run(arguments, words):
        """A valid row has one seed, unless it meets a known bug. An anomaly's row has three."""
        needs(arguments[0])
        for seed in (1, 2, 3):
            ended = judged("run", *arguments, "--seed", seed)
            found = [f"{each['kind']} {each['summary']}" for each in ended.verdict.get("violations", ())]
            if not words and ended.verdict.get("context", {}).get("upstream"):
                continue
            assert ended.code in ((0, 1, 2) if words else (0,)), ended.out + ended.err
            if not words or any(words in each for each in found):
                return ended
        pytest.fail(f"three runs, and the last says: {ended.verdict.get('reason')}")

    return run


def cases():
    for arguments, words in ROWS:
        mark = pytest.mark.slow if arguments.startswith(IN_CI) else pytest.mark.nightly(in_turn=True)
        yield pytest.param(arguments, words, marks=mark, id=arguments)


def test_the_page_has_every_adapter_and_the_rows_that_ci_runs():
    that_start_servers = set(registry.names("servers")) - {"running", "s3"}
    assert {arguments.split()[0] for arguments, _ in ROWS} == that_start_servers
    in_ci = [bool(words) for arguments, words in ROWS if arguments.startswith(IN_CI)]
    assert in_ci == [False, True, True, False, True]


@pytest.mark.cluster
@pytest.mark.timeout(900)  # `conclusive` may make three runs, and one of Patroni takes minutes
@pytest.mark.parametrize(("arguments", "words"), list(cases()))
def test_a_row_has_its_verdict_and_the_verifier_accepts_the_proof(splitbrain, comes_out, arguments, words):
    ended = comes_out(arguments.split(), words)
    if words == "did not recover":
        return  # an outage has no certificate
    (certificate,) = ended.run.glob("certificates/*.json")
    verified = splitbrain("verify", certificate, ended.run)
    assert verified.code == 0, verified.out + verified.err


@pytest.mark.cluster
@pytest.mark.nightly(in_turn=True)
@pytest.mark.parametrize(("serializable", "words"), [("false", ""), ("true", "not linearizable")])
def test_etcd_has_the_same_verdicts_from_a_toml_file(splitbrain, comes_out, serializable, words):
    options = ["--setting", f"serializable={serializable}", "--faults", "partition", "--time-limit", 10]
    comes_out([str(DOCS / "examples" / "etcd.toml"), *options], words)


@pytest.mark.cluster
@pytest.mark.nightly(in_turn=True)
@pytest.mark.parametrize(
    ("arguments", "plan", "words"),
    [("valkey", "aof-manifest", "base.rdb"), ("valkey-cluster --workload set", "nodes-conf", "LIVE")],
)
def test_the_plans_of_the_bug_reports_show_their_bugs(comes_out, arguments, plan, words):
    comes_out([*arguments.split(), "--plan", DOCS / "bugs" / f"{plan}.json"], words)
