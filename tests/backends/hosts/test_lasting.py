"""`splitbrain hosts create` and `remove`: SSH hosts on this machine that outlive the command."""

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from splitbrain.backends.hosts.admin import Report
from splitbrain.backends.hosts.failures import HostFailure
from splitbrain.backends.hosts.made.lasting import all_lasting_hosts, create
from splitbrain.backends.hosts.made.sshd_hosts import SshdHosts
from splitbrain.main import main
from splitbrain.report.hosts import render_hosts, usable_in_words

HOSTS = Path("hosts")
pytestmark = pytest.mark.usefixtures("_in_a_folder")


@pytest.fixture
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "my state"))


def ssh(hosts, *words):
    command = ["ssh", "-F", hosts.config, "-oBatchMode=yes", *words]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def devices():
    return subprocess.check_output(["ip", "-oneline", "link"], text=True)


def wait_until(condition):
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


@pytest.mark.slow
@pytest.mark.cluster
@pytest.mark.usefixtures("private_machine")
class TestOnThisMachine:
    def test_hosts_are_made_checked_and_removed(self, capsys):
        assert main(["hosts", "create", "--count", "2"]) == 0
        assert "h1 (198.18.0.1) and h2 (198.18.0.2)" in capsys.readouterr().out
        (hosts,) = all_lasting_hosts()
        assert ssh(hosts, "h2", "hostname").stdout == "h2\n"
        assert main(["hosts", "check", "--hosts", "hosts"]) == 0
        assert capsys.readouterr().out.splitlines()[-1].startswith("All 2 hosts are usable")
        assert main(["hosts", "create"]) == 64
        assert "splitbrain hosts remove hosts" in capsys.readouterr().err
        assert main(["hosts", "remove"]) == 0
        assert (all_lasting_hosts(), HOSTS.exists(), hosts.device in devices()) == ([], False, False)

    def test_a_host_is_closed_to_other_keys_and_networks_and_has_no_secret_of_the_machine(self):
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")  # of the test's own network
        hosts = create(HOSTS, 1)
        assert Path(f"/proc/sys/net/ipv4/conf/{hosts.device}/forwarding").read_text() == "0\n"
        assert "default" not in ssh(hosts, "h1", "ip route").stdout
        assert ssh(hosts, "h1", "test -e /etc/shadow").returncode == 1
        assert ssh(hosts, "h1", "test -w /usr").returncode == 1
        assert hosts.folder.stat().st_mode & 0o077 == 0
        for name in ("key", "key.pub"):
            (hosts.folder / name).unlink()
        SshdHosts.make_key(hosts.folder / "key")
        assert "Permission denied (publickey)" in ssh(hosts, "h1", "true").stderr

    def test_a_host_is_like_a_real_one_in_an_awkward_place(self, tmp_path, monkeypatch):
        (state := tmp_path / "100%d").mkdir()
        monkeypatch.setenv("XDG_STATE_HOME", str(state))
        subprocess.run(["ip", "route", "add", "196.0.0.0/6", "dev", "lo"], check=True)
        script = f"""
            mount -t tmpfs -o noexec tmpfs {state}
            mount -t tmpfs tmpfs /usr/local/sbin; touch /usr/local/sbin/a
            splitbrain() {{ {sys.executable} -m splitbrain "$@"; }}
            splitbrain hosts create --count 1; trap 'splitbrain hosts remove' EXIT
            splitbrain hosts check --hosts hosts
            config={state}/splitbrain/hosts/0/config
            scp -F $config hosts h1:/tmp/
            ssh -F $config h1 'cat /tmp/hosts /sys/devices/system/cpu/possible /usr/local/sbin/a'
            ssh -F $config h1 '! test -w /usr/local/sbin'
        """
        subprocess.run(["unshare", "--mount", "sh", "-ec", script], check=True)

    def test_after_a_crash_the_hosts_are_down_and_clean_removes_their_files(self, capsys):
        hosts = create(HOSTS, 1, bare=True)
        assert main(["clean"]) == 0
        assert "are still up" in capsys.readouterr().out
        os.kill(int(hosts.lock.read_text()), signal.SIGKILL)
        wait_until(lambda: not hosts.is_up and hosts.device not in devices())
        assert main(["clean"]) == 0
        assert "since they were down" in capsys.readouterr().out
        assert (hosts.folder.exists(), HOSTS.exists()) == (False, False)

    def test_clean_spares_hosts_that_are_up_and_says_how_to_remove_them(self, capsys):
        lost = create(HOSTS, 1, bare=True)
        kept = create(Path("other"), 1, bare=True)
        HOSTS.rename("moved")
        assert main(["clean"]) == 0
        assert ssh(lost, "h1", "true").returncode == 0
        assert f"hosts remove '{lost.folder}'`" in capsys.readouterr().out
        assert main(["hosts", "remove", str(lost.folder)]) == 0
        assert (all_lasting_hosts(), lost.device in devices()) == ([kept], False)
        assert ssh(kept, "h1", "true").returncode == 0

    def test_an_edited_file_is_kept_and_a_routed_network_is_avoided(self, capsys):
        subprocess.run(["ip", "route", "add", "198.18.0.0/23", "dev", "lo"], check=True)
        assert main(["hosts", "create", "--count", "1", "--bare", "--json"]) == 0
        assert json.loads(capsys.readouterr().out)["hosts"] == {"h1": "198.18.2.1"}
        HOSTS.write_text(f"{HOSTS.read_text()}mine\n")
        assert main(["hosts", "remove"]) == 0
        assert HOSTS.read_text().endswith("mine\n")

    def test_a_file_that_exists_or_cannot_be_written_leaves_nothing(self):
        HOSTS.write_text("db1\n")
        assert [main(["hosts", "create", name]) for name in ("hosts", "no/folder")] == [64, 64]
        assert (HOSTS.read_text(), all_lasting_hosts()) == ("db1\n", [])


def test_the_file_of_other_hosts_is_not_removed(capsys):
    HOSTS.write_text("db1\n")
    assert main(["hosts", "remove"]) == 64
    assert "has made no hosts of hosts" in capsys.readouterr().err
    assert HOSTS.exists()


def test_a_check_names_each_problem_once_and_ends_with_its_answer():
    facts = {"python": "3.11", "user": "root", "free": 1e9, "faults": {"disks": "no FUSE"}, "netem": False}
    reports = {"h1": Report(facts), "h2": Report(facts)}
    text = render_hosts(reports)
    assert (text.count("h1 and h2: no disk faults: no FUSE"), text.count("netem")) == (1, 1)
    assert usable_in_words(reports, is_refused=False).startswith("All 2 hosts are usable, except")
    assert "not usable" in usable_in_words(reports, is_refused=True)
    reports["h3"] = Report(failure=HostFailure("login", "no key", "Install one."))
    assert usable_in_words(reports, is_refused=False) == "h3 can't be used."
