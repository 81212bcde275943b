import subprocess
import sys

import pytest

from splitbrain.errors import UsageError
from splitbrain.support.guests import PASSWORD, Endpoint, is_guest_name, new_guest_name


@pytest.mark.parametrize(
    ("url", "shown", "password"),
    [
        ("postgresql://ann:hunter2@db:5432/shop", "postgresql://ann@db:5432/shop", "hunter2"),
        ("mysql://ann:hun%2Fter2@[::1]/shop?ssl=1", "mysql://ann@[::1]/shop?ssl=1", "hun/ter2"),
        ("mysql://ann:hun@ter2@db", "mysql://ann@db", "hun@ter2"),
        ("redis://:hunter2@db", "redis://db", "hunter2"),
        ("postgresql://db/shop?password=hun+ter2&a=b", "postgresql://db/shop?a=b", "hun+ter2"),
        ("postgresql://db/shop?sslpassword=hunter2", "postgresql://db/shop", ""),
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


def test_a_password_on_the_command_line_leaves_the_process_list(tmp_path):
    program = tmp_path / "program.py"
    program.write_text(
        "import sys\n"
        "from splitbrain.support.guests import Endpoint, hide_passwords\n"
        "hide_passwords()\n"
        "print(open('/proc/self/cmdline').read().count('hunter'))\n"
        "print(*(Endpoint.parse(each.removeprefix('--at=')).password for each in sys.argv[1:]))\n"
    )
    words = [sys.executable, program, "pg://ann:hunter2@one/db", "--at=pg://ann:hunter3@two/db"]
    assert subprocess.check_output(words, text=True).split() == ["0", "hunter2", "hunter3"]


def test_only_our_own_names_are_recognised():
    name = new_guest_name()
    assert name != new_guest_name()
    assert all(map(is_guest_name, [name, f"{name}_2"]))
    assert not any(map(is_guest_name, ["splitbrain", "splitbrain_results", f"my_{name}", f"{name}; --"]))
