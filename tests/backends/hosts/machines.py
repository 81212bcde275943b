"""The product's bare and equipped hosts, with more logins and with helpers for tests.

Each has the logins root; `cloud`, who may run anything with sudo; `admin`, who may run the commands that
docs/ssh.md lists; and `guest`, who has no sudo.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

from splitbrain.backends.hosts.made import machines

USERS = {"cloud": 2001, "admin": 2002, "guest": 2003}
MANUAL = Path(__file__).parents[3] / "docs/ssh.md"


class Machines(machines.BareMachines):
    """Hosts that share this kernel, and have no Python."""

    def users(self):
        return {**super().users(), **USERS}

    def files(self, name):
        admin_rule = re.search(r"admin ALL=.*?/tc\n", MANUAL.read_text(), re.DOTALL)[0]
        sudoers = f"Defaults use_pty\ncloud ALL=(ALL) NOPASSWD: ALL\n{admin_rule}"
        return {**super().files(name), "etc/sudoers": sudoers}

    def __exit__(self, *exception):
        super().__exit__(*exception)
        for large in ("usr", "*/usr", "*/var/tmp"):  # pytest keeps the folders of its last sessions
            for folder in self.folder.glob(large):
                shutil.rmtree(folder, ignore_errors=True)

    def options(self, user: str, settings: str = "") -> list[str]:
        """Return the options of splitbrain that name all hosts."""
        settings += " network=trusted" * (user == "guest")  # who can't keep strangers out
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


class EquippedMachines(Machines, machines.EquippedMachines):
    """Hosts with the controller's /usr, and so with its interpreters."""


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
