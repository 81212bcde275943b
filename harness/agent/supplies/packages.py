"""Installs packages with apt or dnf, and lets none of their services start, now or at the next boot."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
import time
from typing import TYPE_CHECKING

from ..bootstrap import MARK
from ..commands import WHERE
from ..time_limits import stretched

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

INSTALL_SECONDS = 1800.0
QUOTED_LINES = 3

KEEP_DISABLED = r"""
exec 9</usr/sbin; flock 9
enabled() {
    find /etc/systemd/system /etc/rc[2-5S].d -type l ! -lname /dev/null \
        ! -name 'K[0-9][0-9]*' 2>/dev/null || :
}
before=$(enabled)
disable_new() {
    enabled | grep -vxF "$before" | while read -r link; do
        case $link in
            /etc/rc*) mv "$link" "${link%/*}/K${link##*/S}" ;;
            *) rm "$link" ;;
        esac
    done
}
"""
"""A package enables its service by links, for systemd or for the old init. The new links are taken back."""

APT = r"""
policy=/usr/sbin/policy-rc.d
if ! grep -qs SPLITBRAIN_INSTALLS $policy; then
    if [ -e $policy ] || [ -L $policy ]; then mv $policy $policy.before-splitbrain; fi
    printf '%s\n' '#!/bin/sh' '[ -z "$SPLITBRAIN_INSTALLS" ] || exit 101' \
        '[ ! -x "$0.before-splitbrain" ] || exec "$0.before-splitbrain" "$@"' >$policy
    chmod 755 $policy
fi
trap 'disable_new; mv $policy.before-splitbrain $policy 2>/dev/null || rm $policy' EXIT
export SPLITBRAIN_INSTALLS=1 DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
waited=0
until said=$(LC_ALL=C apt-get -qq update 2>&1 9<&-); do
    case $said in *"Could not get lock"*) [ $((waited += 2)) -le 300 ] && sleep 2 && continue ;; esac
    failed_update=$said
    break
done
apt-get -qq -o DPkg::Lock::Timeout=300 install --no-install-recommends --no-remove --no-upgrade "$@" 9<&- ||
    { [ -z "$failed_update" ] || echo "Before that, the update failed: $failed_update" | head -n 1; exit 1; }
"""
"""Debian's packages ask `policy-rc.d` whether they may start a service. Ours refuses only for this command,
and otherwise asks the host's own, so it does no harm if the host goes down before it is removed.

apt waits only for dpkg's lock, so we wait for that of the lists. If an update fails otherwise, as it does for
one dead repository, the old lists may still do.
"""

DNF = 'trap disable_new EXIT; dnf --quiet --assumeyes --setopt=install_weak_deps=False install "$@" 9<&-'
"""The packages of Fedora and its relatives start no service."""

SCRIPTS = {"apt-get": KEEP_DISABLED + APT, "dnf": KEEP_DISABLED + DNF}


def package_manager() -> str:
    """Return the command that installs packages on this host, or "" if we know none of its."""
    return next(filter(shutil.which, SCRIPTS), "")


def install_packages(packages: Sequence[str], show_life: Callable[[], None]) -> None:
    """Install packages as root. Raises OSError with the end of the package manager's output.

    A half-finished installation needs repair by hand. So the package manager is no process of the run, and
    goes on if the run ends.
    """
    manager = package_manager()
    rights = ["sudo", "-n"] if os.geteuid() else []
    if rights and not shutil.which("sudo"):
        raise OSError(f"{manager} needs root, and the host has no sudo")
    environment = {name: value for name, value in os.environ.items() if name not in (MARK, "TMPDIR")}
    deadline = time.monotonic() + stretched(INSTALL_SECONDS)
    with tempfile.TemporaryFile() as output:
        process = subprocess.Popen(  # noqa: S603  the controller has checked that they are names of packages
            [*rights, "/bin/sh", "-ec", SCRIPTS[manager], manager, *packages],
            env={**environment, "PATH": f"{environment.get('PATH', os.defpath)}:{WHERE}"},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
        while process.poll() is None:
            if time.monotonic() > deadline:
                raise OSError(f"{manager} is still running after {stretched(INSTALL_SECONDS):.0f} s")
            show_life()
            time.sleep(0.05)
        if process.returncode:
            output.seek(0)
            lines = output.read().decode(errors="replace").strip().splitlines()[-QUOTED_LINES:]
            raise OSError(f"{manager} failed: {' '.join(lines)}")
