"""The scenarios that the manual has for OpenLDAP and OVSDB end as it says."""

import runpy
import subprocess
import sys
from pathlib import Path

import pytest

from splitbrain.testing import ViolationFound

DOCS = Path(__file__).parents[2] / "docs"
pytestmark = [pytest.mark.cluster, pytest.mark.nightly(in_turn=True), pytest.mark.usefixtures("namespaces")]


@pytest.mark.needs("slapd")
def test_openldap_merges_both_sides_of_a_partition():
    pytest.importorskip("ldap3", reason="needs the package ldap3")
    runpy.run_path(DOCS / "examples/test_openldap.py")["test_both_sides_of_a_partition_are_merged"]()


@pytest.mark.needs("ovsdb-server", "nft")
def test_the_stale_read_of_ovsdb_shows_without_splitbrain():
    script = [sys.executable, DOCS / "bugs/confirm_ovsdb.py", "stale-read"]
    printed = subprocess.check_output(["unshare", "--map-root-user", "--net", *script], text=True)
    assert int(printed.split()[1]) > 0


@pytest.mark.needs("ovsdb-server")
def test_a_scenario_finds_the_stale_read_of_ovsdb():
    scenario = runpy.run_path(DOCS / "examples/test_ovsdb.py")["test_a_deposed_leader_answers_no_read"]
    with pytest.raises(ViolationFound, match="yet it read 1"):  # noqa: PT012  the old leader may step down in time
        for _ in range(5):
            scenario()
