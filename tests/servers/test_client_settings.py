"""The shell's settings for other servers don't reach the clients of a test."""

import pytest

from splitbrain.servers.clients import without_client_settings


@pytest.mark.parametrize(
    ("name", "stays"),
    [
        ("PGOPTIONS", False),
        ("PGSSLMODE", False),
        ("MYSQL_PWD", False),
        ("AWS_PROFILE", False),
        ("https_proxy", False),
        ("PGBIN", True),
        ("AWS_EC2_METADATA_DISABLED", True),
    ],
)
def test_only_what_a_client_library_reads_is_dropped(monkeypatch, name, stays):
    monkeypatch.setenv(name, "1")
    assert (name in without_client_settings()) is stays
