"""A folder is read only when it may have changed, and no way of changing it is missed."""

import mmap
from io import FileIO

import pytest

from splitbrain.systems.library import folder as folders


@pytest.fixture
def folder():
    made = folders.Folder()
    made.create(None)
    yield made
    made.remove()


def changed(folder):
    """Log the folder's change, and return whether there was one."""
    change = folder.compare()
    if change is not None:
        (folder.apply_append if change.kind == "append" else folder.apply_changes)(**change.fields)
    return change is not None


def test_an_untouched_folder_is_not_read(folder, monkeypatch):
    (folder.path / "file").write_text("data")
    assert changed(folder)
    monkeypatch.delattr(folders, "_read")
    assert not changed(folder)


def test_each_kind_of_change_is_seen_in_a_subfolder(folder):
    inner = folder.path / "inner"
    file = inner / "file"
    other = inner / "other"
    for change in (
        inner.mkdir,
        file.touch,
        lambda: file.write_text("a"),
        lambda: file.rename(other),
        other.unlink,
    ):
        change()
        assert changed(folder)
        assert not changed(folder)


@pytest.mark.parametrize("name", ["file", "new/file"])
def test_a_write_through_a_memory_map_is_seen(folder, name):
    path = folder.path / name
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(b"old")
    with FileIO(path, "r+") as file:
        mapped = mmap.mmap(file.fileno(), 0)
    with mapped:
        assert changed(folder)
        assert not changed(folder)
        mapped[:] = b"new"
        assert changed(folder)


def test_an_open_file_that_is_not_mapped_is_read_only_after_a_write(folder, monkeypatch):
    folder.may_be_mapped = False
    with FileIO(folder.path / "file", "w") as file:
        assert changed(folder)
        file.write(b"data")
        assert changed(folder)
        monkeypatch.delattr(folders, "_read")
        assert not changed(folder)
