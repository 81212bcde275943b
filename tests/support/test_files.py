import os
import stat

import pytest

from splitbrain.errors import UsageError
from splitbrain.support.files import replace_file, replacing


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


def write_half(path):
    with replacing(path) as file:
        file.write(b"half")
        file.flush()
        raise KeyboardInterrupt


def test_an_interrupted_write_leaves_the_old_content_and_nothing_else(tmp_path):
    path = tmp_path / "marks.toml"
    path.write_text("old")
    with pytest.raises(KeyboardInterrupt):
        write_half(path)
    assert {each.name: each.read_text() for each in tmp_path.iterdir()} == {"marks.toml": "old"}


def test_two_writers_at_once_leave_one_whole_content(tmp_path):
    path = tmp_path / "deep/summary.json"
    with replacing(path) as first:
        first.write(b"the first")
        replace_file(path, "2nd")
    assert path.read_text() == "the first"


def test_a_file_keeps_its_mode_and_a_new_one_gets_the_usual_or_a_private_one(tmp_path):
    (tmp_path / "usual").touch()
    (tmp_path / "old").touch(0o700)
    replace_file(tmp_path / "old", "")
    replace_file(tmp_path / "new", "")
    replace_file(tmp_path / "private", "", is_private=True)
    modes = [mode_of(tmp_path / name) for name in ("old", "new", "private")]
    assert modes == [0o700, mode_of(tmp_path / "usual"), 0o600]


def test_a_link_is_replaced_and_what_it_points_to_stays(tmp_path):
    (tmp_path / "profile").write_text("mine")
    (tmp_path / "story.txt").symlink_to("profile")
    replace_file(tmp_path / "story.txt", "a story")
    assert [(tmp_path / name).read_text() for name in ("profile", "story.txt")] == ["mine", "a story"]


def test_a_pipe_is_written_to_and_stays_a_pipe(tmp_path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    with os.fdopen(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        replace_file(pipe, "é")
        assert reader.read() == "é".encode()
    assert pipe.is_fifo()


def test_a_file_that_can_not_be_written_is_named(tmp_path):
    (tmp_path / "file").touch()
    with pytest.raises(UsageError, match=r"The baseline .*file/below can't be written: "):
        replace_file(tmp_path / "file/below", "", "The baseline")
