"""Hosts as they are named, and the sentences that wrong ones get."""

from __future__ import annotations

import pytest

from splitbrain.backends.hosts.inventory import NamedHost, read_host, read_hosts
from splitbrain.errors import UsageError


def test_a_file_names_a_host_a_line_with_what_differs(tmp_path):
    file = tmp_path / "hosts"
    file.write_text("# ours\ndb1\n\nadmin@db2  address=10.0.0.2 ports=7000-7010  # the new one\n")
    assert read_hosts(file) == (
        NamedHost("db1"),
        NamedHost("admin@db2", address="10.0.0.2", ports="7000-7010"),
    )


@pytest.mark.parametrize(
    ("line", "told"),
    [
        ("", "names no host"),
        ("address=10.0.0.2", "names no host"),
        ("-oProxyCommand=evil", "names no host"),
        ("db1 adress=10.0.0.2", "no setting 'adress=10.0.0.2'; the settings are address, ports"),
        ("db1 ports=7000", "FIRST-LAST"),
        ("db1 ports=7010-7000", "FIRST-LAST"),
        ("db1 via=telnet", "must be paramiko or openssh"),
        ("db1 'folder=/tmp", "quotation"),
    ],
)
def test_a_wrong_line_is_told_in_a_sentence(line, told):
    with pytest.raises(UsageError, match=told):
        read_host(line)


def test_a_file_without_hosts_is_refused(tmp_path):
    file = tmp_path / "hosts"
    file.write_text("# none yet\n")
    with pytest.raises(UsageError, match="names no host"):
        read_hosts(file)
