"""The options and the file of a running system, without contacting one."""

import pytest

from splitbrain.errors import UsageError
from splitbrain.runner.prepare import prepare
from splitbrain.servers.endpoints import secrets_forgotten
from splitbrain.servers.running.settings import commands_of, endpoints_of
from splitbrain.spec.keywords import run_options
from splitbrain.spec.resolve import resolve

URL = "http://ann:hunter-2@127.0.0.1:1"


def spec_of(system="etcd", **options):
    with secrets_forgotten():
        return prepare(run_options(system, {"at": URL, **options})).spec


def test_flags_are_laid_over_the_file_and_each_fault_is_planned(tmp_path):
    file = tmp_path / "faults.toml"
    file.write_text('[faults.stop]\nbegin = "stop $SPLITBRAIN_HOST"\nend = "start"\n')
    spec = spec_of(commands=file, end={"stop": "go"}, begin={"kill": "a=b"})
    faults = commands_of(spec.settings)
    assert (faults["stop"].end, faults["stop"].is_aimed) == ("go", True)
    assert (faults["kill"].begin, faults["kill"].is_aimed) == ("a=b", False)
    assert {entry.fault for entry in spec.plan.faults} == {"stop", "kill"}
    assert "hunter" not in repr(spec)


def test_the_load_is_modest_and_nothing_is_maintained():
    spec = spec_of("postgresql", at="postgresql://127.0.0.1:1/shop")
    assert (spec.rate, spec.concurrency, spec.plan.faults) == (50, 4, ())


@pytest.mark.parametrize(
    ("system", "url", "endpoints"),
    [
        ("etcd", "http://ann:hunter-2@a:1,[::1]:2", ["http://ann@a:1", "http://ann@[::1]:2"]),
        (
            "mongodb",
            "mongodb://a,b:2/db?replicaSet=x",
            ["mongodb://a/db?replicaSet=x", "mongodb://b:2/db?replicaSet=x"],
        ),
        ("postgresql", "postgresql://a:1,b:2/db?target_session_attrs=read-write", None),
        ("postgresql", "postgresql:///db?host=/run/postgresql", None),
        ("postgresql", "postgresql+psycopg://a/db", None),
        ("redis", "unix:///run/redis.sock?db=2", None),
    ],
)
def test_a_list_of_hosts_is_an_endpoint_for_each_unless_the_driver_chooses(system, url, endpoints):
    with secrets_forgotten():
        spec = prepare(run_options(system, {"at": url})).spec
        assert {each.password for each in endpoints_of(spec.settings)} == {"hunter-2" * ("hunter" in url)}
    assert list(spec.endpoints.values()) == (endpoints or [url])


def test_a_seed_list_is_looked_up_once(monkeypatch):
    found = {"nodelist": [("b", 2), ("a", 1)], "options": {"tls": True, "authSource": "admin"}}
    monkeypatch.setattr(pytest.importorskip("pymongo.uri_parser"), "parse_uri", lambda _url: found)
    spec = spec_of("mongodb", at="mongodb+srv://ann:hunter-2@cluster.example/db?w=majority")
    rest = "db?tls=true&authSource=admin&w=majority"
    assert list(spec.endpoints.values()) == [f"mongodb://ann@a:1/{rest}", f"mongodb://ann@b:2/{rest}"]


def test_the_time_to_recover_is_the_users_to_state():
    spec = spec_of(recovery=42, accept=["quota", "replica,connections"])
    assert (resolve(spec).system.recovery, spec.settings["server.accept"]) == (
        42,
        "quota,replica,connections",
    )


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ({"at": "db1:2379"}, "has to name one host"),
        ({"at": "http://ann:hunter-2/3@127.0.0.1"}, "as %2F"),
        ({"at": [URL, URL]}, "is named twice"),
        ({"at": "redis://127.0.0.1:1"}, "is no URL of etcd"),
        ({"at": None, "begin": {"stop": "true"}}, "add --at URL"),
        ({"at": None, "recovery": 5}, "--recovery is for a running system"),
        ({"begin": {"stop": " "}}, "is empty"),
        ({"begin": {"Stop!": "true"}}, "needs a name such as"),
        ({"end": {"stop": "true"}}, "no command that begins it"),
        ({"begin": {"stop": "login hunter-2"}}, "contains the password"),
        ({"faults": ["partition"]}, "only the faults that you define"),
        ({"on": "netns"}, "leave out --on"),
        ({"nodes": 5}, "each URL is one node"),
        ({"image": "etcd:3"}, "--image is for servers that splitbrain starts"),
        ({"check": "true"}, "needs --load"),
        ({"system": "raft"}, "--at needs an adapter"),
        ({"system": "patroni"}, "can't be used with --at"),
        ({"system": "running"}, "add --load COMMAND"),
    ],
)
def test_a_mistake_is_one_sentence_without_the_password(options, said):
    with pytest.raises(UsageError) as raised:
        spec_of(**options)
    assert said in str(raised.value)
    assert "hunter" not in str(raised.value)
