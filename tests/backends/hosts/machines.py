"""Bare hosts behind ssh: they have none of the controller's files, and no Python (`bare_system.py`).

Each has the logins root; `cloud`, who may run anything with sudo; `admin`, who may run the commands that
docs/ssh.md lists; and `guest`, who has no sudo.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

from tests.backends.hosts.bare_system import make_usr
from tests.backends.hosts.sshd_hosts import Servers

USERS = {"root": 0, "sshd": 100, "cloud": 2001, "admin": 2002, "guest": 2003, "nobody": 65534}
COPIED_FROM_ETC = ("alternatives", "ld.so.cache", "protocols")
MANUAL = Path(__file__).parents[3] / "docs/ssh.md"

INIT = """#!/bin/sh -e
mount -t tmpfs tmpfs /dev
mknod -m 666 /dev/null c 1 3
mknod -m 666 /dev/urandom c 1 9
mknod -m 666 /dev/fuse c 10 229
mkdir /dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts /dev/pts
ln -s pts/ptmx /dev/ptmx
ln -s /proc/self/fd/1 /dev/stdout
ln -s /proc/self/fd/2 /dev/stderr
hostname {name}
/usr/sbin/sshd -D -e -f /sshd_config &
wait
"""

ENTER_ROOT = """
mount --rbind "$0" "$0"
cd "$0"
mount -t proc proc proc
pivot_root . mnt
umount --lazy /mnt
exec env -i PATH=/usr/sbin:/usr/bin /init
"""


class Machines(Servers):
    """Hosts that share this kernel, and start in a moment. Each has its own processes and monotonic clock."""

    def boot(self, name: str) -> None:
        root = self.install(name)
        mounts = self.furnish(root)
        clock = ["--time", "--monotonic", str(100_000 * (1 + self.names.index(name)))]
        apart = ["unshare", "--mount", "--uts", "--ipc", "--pid", "--kill-child", *clock]
        self.serve(name, [*apart, "sh", "-ec", mounts + ENTER_ROOT, str(root)])

    def furnish(self, root: Path) -> str:
        """Give a host its programs, and return the commands that mount any others."""
        if not (usr := self.folder / "usr").exists():
            make_usr(usr)
        shutil.copytree(usr, root / "usr", copy_function=os.link, dirs_exist_ok=True)
        return ""

    def install(self, name: str) -> Path:
        """Make the root folder of a host."""
        root = self.folder / name
        self.configure_sshd(root, seen_as=Path("/"))
        for folder in ("dev", "etc/pam.d", "mnt", "proc", "run/sshd", "tmp", "usr", "var/tmp"):
            (root / folder).mkdir(parents=True)
        for folder in ("tmp", "var/tmp"):
            (root / folder).chmod(0o1777)
        for folder in ("bin", "sbin", "lib", "lib64"):
            (root / folder).symlink_to(f"usr/{folder}")
        subprocess.run(["cp", "-a", *COPIED_FROM_ETC, root / "etc"], cwd="/etc", check=True)
        admin_rule = re.search(r"admin ALL=.*?/tc\n", MANUAL.read_text(), re.DOTALL)[0]
        files = {
            "etc/passwd": "".join(f"{user}:*:{uid}:{uid}::/:/bin/sh\n" for user, uid in USERS.items()),
            "etc/group": "".join(f"{user}:*:{uid}:\n" for user, uid in USERS.items()),
            "etc/hosts": f"127.0.0.1 localhost {name}\n",
            "etc/pam.d/other": "account required pam_permit.so\nsession required pam_permit.so\n",
            "etc/sudoers": f"Defaults use_pty\ncloud ALL=(ALL) NOPASSWD: ALL\n{admin_rule}",
            "init": INIT.format(name=name),
        }
        for path, text in files.items():
            (root / path).write_text(text)
        (root / "init").chmod(0o755)
        return root

    def __exit__(self, *exception):
        super().__exit__(*exception)
        for large in ("usr", "*/usr", "*/var/tmp"):  # pytest keeps the folders of its last sessions
            for folder in self.folder.glob(large):
                shutil.rmtree(folder, ignore_errors=True)

    def options(self, user: str, settings: str = "") -> list[str]:
        """Return the options of splitbrain that name all hosts."""
        return [f"--host={user}@{name} config={self.config} {settings}" for name in self.names]

    def shell(self, name: str, script: str) -> str:
        """Run a script as root of a host, and return its output."""
        command = ["ssh", "-F", self.config, "-oKexAlgorithms=curve25519-sha256", name, script]
        return subprocess.check_output(command, stdin=subprocess.DEVNULL, text=True)

    def copy(self, file: Path, to: Path | None = None) -> None:
        """Put a file on each host, by default at the path that it has here."""
        for name in self.names:
            copy = self.folder / name / (to or file).relative_to("/")
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy)


class EquippedMachines(Machines):
    """Hosts with the controller's /usr, and so with its interpreters."""

    def furnish(self, root: Path) -> str:
        for settings in Path("/etc").glob("java*"):
            shutil.copytree(settings, root / "etc" / settings.name, symlinks=True)
        return 'mount --bind -o ro /usr "$0/usr"'


MODULES = (
    *("virtio_pci", "virtio_net", "virtio_rng", "9pnet_virtio", "9p", "fuse"),
    *("crc32c_generic", "nf_tables", "nft_numgen", "sch_htb", "sch_netem", "cls_u32"),
)

EARLY_INIT = """#!/busybox sh
for module in /*.ko; do /busybox insmod $module; done
/busybox mkdir /shared /new
/busybox mount -t 9p -o trans=virtio,ro root /shared
/busybox mount -t tmpfs -o mode=755 tmpfs /new
/busybox cp -a /shared/. /new
/busybox mount -t 9p -o trans=virtio,ro,cache=loose,msize=262144 usr /new/usr
/busybox mount -t proc proc /new/proc
/busybox ip address add $address/24 dev eth0
/busybox ip link set eth0 up
/busybox ip link set lo up
export PATH=/usr/sbin:/usr/bin
exec /busybox switch_root /new /init
"""

BRIDGE_TO_TAP = """
address flush dev eth0
tuntap add tap0 mode tap
link add wire up type bridge
link set eth0 master wire
link set tap0 master wire up
"""


def debian_kernel() -> Path | None:
    """Return the kernel in the unpacked package that SPLITBRAIN_KERNEL names."""
    if "SPLITBRAIN_KERNEL" not in os.environ:
        return None
    return next(Path(os.environ["SPLITBRAIN_KERNEL"]).glob("boot/vmlinuz-*"), None)


class EmulatedMachines(Machines):
    """The same hosts in QEMU, with Debian's kernel, which has netem. They need no KVM, and are slow.

    Unpacking a Python would take them minutes, so they see the controller's /usr.
    """

    boot_seconds = 600

    def boot(self, name: str) -> None:
        root = self.install(name)
        with self.network.inside(name):
            subprocess.run(["ip", "-batch", "-"], input=BRIDGE_TO_TAP, text=True, check=True)
        # Self-tests and mitigations take long on an emulated processor.
        hurry = "cryptomgr.notests mitigations=off norandmaps no_timer_check tsc=reliable"
        command = ["qemu-system-x86_64", "-accel", "tcg", "-m", "1024", "-nodefaults", "-display", "none"]
        command += ["-kernel", debian_kernel(), "-initrd", self._initramfs(name)]
        command += ["-append", f"console=ttyS0 quiet {hurry} address={self.network.addresses[name]}"]
        command += ["-serial", f"file:{root}.console", "-device", "virtio-rng-pci"]
        command += ["-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no"]
        command += ["-device", f"virtio-net-pci,netdev=net,romfile=,mac=52:54:00:00:00:0{name[-1]}"]
        for tag, folder in (("root", root), ("usr", "/usr")):
            command += ["-virtfs", f"local,path={folder},mount_tag={tag},security_model=none,readonly=on"]
        self.serve(name, command)

    def _initramfs(self, name: str) -> Path:
        kernel = debian_kernel()
        folder = self.folder / f"{name}-early"
        folder.mkdir()
        modprobe = ["modprobe", "-d", kernel.parents[1], "-S", kernel.name.removeprefix("vmlinuz-")]
        needed = subprocess.check_output([*modprobe, "--all", "--show-depends", *MODULES], text=True)
        for number, module in enumerate(dict.fromkeys(re.findall(r"insmod (\S+)", needed))):
            shutil.copy(module, folder / f"{number:03}.ko")
        shutil.copy(shutil.which("busybox"), folder)
        (folder / "init").write_text(EARLY_INIT)
        (folder / "init").chmod(0o755)
        names = "\n".join(file.name for file in folder.iterdir()).encode()
        packed = subprocess.check_output(["busybox", "cpio", "-o", "-H", "newc"], input=names, cwd=folder)
        folder.with_suffix(".cpio").write_bytes(packed)
        return folder.with_suffix(".cpio")
