import subprocess
import sys

import pytest

from splitbrain.errors import UsageError
from splitbrain.servers.endpoints import PASSWORD, Endpoint
from splitbrain.servers.running.names import data_name_of, has_check_digits, new_data_name


@pytest.mark.parametrize(
    ("url", "shown", "password"),
    [
        ("postgresql://ann:hunter2@db:5432/shop", "postgresql://ann@db:5432/shop", "hunter2"),
        ("mysql://ann:hun%2Fter2@[::1]/shop?ssl=1", "mysql://ann@[::1]/shop?ssl=1", "hun/ter2"),
        ("mysql://ann:hun@ter2@db", "mysql://ann@db", "hun@ter2"),
        ("redis://:hunter2@db", "redis://db", "hunter2"),
        ("postgresql://db/shop?password=hun+ter2&a=b", "postgresql://db/shop?a=b", "hun+ter2"),
        ("postgresql://db/shop?sslpassword=hunter2", "postgresql://db/shop", ""),
        ("postgresql://db/shop?pass%77ord=hunter2", "postgresql://db/shop", "hunter2"),
        ("postgresql://db/shop?password=hun@ter2&user=a@b", "postgresql://db/shop?user=a@b", "hun@ter2"),
        ("postgresql://ann:hunter2@a:1,b:2/shop", "postgresql://ann@a:1,b:2/shop", "hunter2"),
        ("postgresql://db/shop?scram_client_key=hunter2", "postgresql://db/shop", ""),
        ("postgresql://db/shop?options=-c%20app.secret%3Dhunter2", "postgresql://db/shop", ""),
        ("postgresql://db/shop?passfile=a&sslkey=b", "postgresql://db/shop?passfile=a&sslkey=b", ""),
        ("mongodb://db/?authMechanismProperties=A:b,AWS_SESSION_TOKEN:hunter2", "mongodb://db/", ""),
        ("mongodb://db/?w=1;tlsCertificateKeyFilePassword=hunter2", "mongodb://db/?w=1", ""),
        ("https://db/shop?api_key=hunter2&proxy=http://a:hunter2%40b", "https://db/shop", ""),
        ("sqlite:", "sqlite:", ""),
        ("sqlite:///home/a@b/shop.db", "sqlite:///home/a@b/shop.db", ""),
    ],
)
def test_an_endpoint_prints_no_secret(url, shown, password):
    endpoint = Endpoint.parse(url)
    assert (str(endpoint), endpoint.password) == (shown, password)
    assert "ter2" not in repr(endpoint) + endpoint.scrub(f"can't connect to {url}")


@pytest.mark.parametrize(
    "url",
    [
        "pg://ann:hun/ter2@db",
        "pg://ann:1/ter2@db",
        "pg://ann:hun#ter2@db",
        "ann:hunter2@db",
        "password=hunter2",
    ],
)
def test_a_malformed_url_is_refused_without_repeating_it(url):
    with pytest.raises(UsageError) as refusal:
        Endpoint.parse(url)
    assert "ter2" not in str(refusal.value)


def test_the_password_may_come_from_the_environment(monkeypatch):
    monkeypatch.setenv(PASSWORD, "hunter2")
    assert Endpoint.parse("pg://ann@db").password == "hunter2"
    assert Endpoint.parse("pg://ann:own@db").password == "own"


@pytest.mark.costly
def test_a_password_on_the_command_line_leaves_the_process_list(tmp_path):
    program = tmp_path / "program.py"
    program.write_text(
        "import sys\n"
        "from splitbrain.servers.endpoints import Endpoint, hide_passwords\n"
        "hide_passwords()\n"
        "print(open('/proc/self/cmdline').read().count('hunter'))\n"
        "print(*(Endpoint.parse(each.removeprefix('--at=')).password for each in sys.argv[1:]))\n"
    )
    words = [sys.executable, program, "pg://ann:hunter2@one/db", "--at=pg://ann:hunter3@two/db"]
    assert subprocess.check_output(words, text=True).split() == ["0", "hunter2", "hunter3"]


def test_only_our_own_names_are_recognised():
    name = new_data_name()
    assert name != new_data_name()
    assert has_check_digits(name)
    assert {data_name_of(each) for each in (name, f"{name}_2", f"{name}_hot/1".upper())} == {name}
    assert not any(map(data_name_of, ["splitbrain", "splitbrain_results", f"my_{name}", f"{name}; --"]))
    assert not any(has_check_digits(f"splitbrain_2026123004{minute:02}") for minute in range(60))
    assert not has_check_digits(name[:-1] + ("0" if name[-1] != "0" else "1"))
