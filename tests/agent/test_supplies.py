"""A host's side of an upload: what reaches a bundle is whole, private, and fits the host."""

import base64
import hashlib
import os
import subprocess
import tempfile
import zlib
from pathlib import Path

import pytest

from splitbrain.agent.bootstrap import CACHE, expire
from splitbrain.agent.supplies.bundle import HostBundle
from splitbrain.agent.supplies.fit import misfit

CONTENT = b"a program"
DIGEST = hashlib.sha256(CONTENT).hexdigest()
FILE = ("/db/server", DIGEST, len(CONTENT), True)


def begin(folder, files=(FILE,), copies=()):
    """Return the bundle of a new run, and what it wants to be sent."""
    bundle = HostBundle(Path(tempfile.mkdtemp(dir=folder)), lambda: None, for_another_user=False)
    return bundle, bundle.lay_out(files, (), copies)


def send(bundle, *pieces):
    for piece in pieces:
        bundle.receive(DIGEST, base64.b64encode(zlib.compress(piece)).decode() if piece else "")


def test_a_file_is_sent_once_whatever_a_run_does_to_its_copy(tmp_path):
    first, _ = begin(tmp_path)
    send(first, CONTENT, b"")
    (first.place / "db/server").write_text("overwritten")
    second, wanted = begin(tmp_path)
    assert (wanted, (second.place / "db/server").read_bytes()) == ([], CONTENT)
    assert {folder.stat().st_mode & 0o777 for folder in (second.place, tmp_path / CACHE)} == {0o700}


def test_half_an_upload_is_not_used_and_does_not_disturb_another(tmp_path):
    first, _ = begin(tmp_path)
    send(first, CONTENT[:3])
    second, wanted = begin(tmp_path)
    assert wanted == [DIGEST]
    send(second, CONTENT, b"")
    send(first, CONTENT[3:], b"")
    assert {(bundle.place / "db/server").read_bytes() for bundle in (first, second)} == {CONTENT}


@pytest.mark.parametrize(
    "spoil", [lambda file: file.write_text("b program"), lambda file: os.utime(file, (0, 0))]
)
def test_a_file_that_was_changed_or_has_expired_is_sent_again(tmp_path, spoil):
    send(begin(tmp_path)[0], CONTENT, b"")
    spoil(tmp_path / CACHE / DIGEST)
    expire(tmp_path)
    assert begin(tmp_path)[1] == [DIGEST]


def test_a_file_that_changes_on_the_way_is_an_error(tmp_path):
    with pytest.raises(OSError, match="changed while it was uploaded"):
        send(begin(tmp_path)[0], b"the next build", b"")
    assert not any((tmp_path / CACHE).iterdir())


def test_an_upload_that_would_fill_the_disk_does_not_begin(tmp_path):
    with pytest.raises(OSError, match="MB are free, and the run needs"):
        begin(tmp_path, [("/db/server", DIGEST, 1 << 60, True)])


@pytest.mark.parametrize("content", [CONTENT, b"old build"])
def test_a_copy_made_by_hand_is_used_only_if_it_is_equal(tmp_path, content):
    (copy := tmp_path / "server").write_bytes(content)
    bundle, wanted = begin(tmp_path, (), [(str(copy), *FILE[1:])])
    assert (wanted, Path(f"{bundle.place}{copy}").exists()) == ([], content == CONTENT)


@pytest.mark.costly
@pytest.mark.needs("cc")
def test_a_program_that_does_not_fit_is_explained(tmp_path):
    def compile_to(name, source, *flags):
        command = ["cc", "-o", name, "-xc", "-", *flags]
        subprocess.run(command, input=source, text=True, cwd=tmp_path, check=True)

    def make_library(version):
        (tmp_path / "versions").write_text(f"{version} {{ global: *; }};")
        compile_to("libengine.so", "int go(void) { return 0; }", "-shared", "-Wl,--version-script=versions")

    make_library("NEW")
    compile_to("db", "int go(void); int main(void) { return go(); }", "-L.", "-lengine")
    program = tmp_path / "db"
    environment = {"LD_LIBRARY_PATH": str(tmp_path)}
    assert misfit(program, environment) == ""
    assert "libengine.so: cannot open" in misfit(program, {})
    make_library("OLD")
    assert "version `NEW' not found" in misfit(program, environment)
    binary = program.read_bytes()
    program.write_bytes(binary.replace(b"/ld-", b"/no-"))
    assert "needs the C library of" in misfit(program, environment)
    program.write_bytes(binary[:18] + bytes([243]) + binary[19:])
    assert "built for riscv64" in misfit(program, environment)


def test_the_path_of_a_bundle_is_one_word_whatever_its_host_is_called(tmp_path):
    (run := tmp_path / "folder/run-db1:22").mkdir(parents=True)
    assert HostBundle(run, lambda: None, for_another_user=False).place.parent == run.parent
