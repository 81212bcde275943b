"""Writes a file so that a reader or a crash sees its old content or all of the new."""

from __future__ import annotations

import errno
import os
from contextlib import contextmanager
from typing import IO, TYPE_CHECKING, cast

from ..errors import UsageError, writing

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

NO_RENAMING = (errno.EBUSY, errno.EACCES, errno.EROFS)


@contextmanager
def replacing(path: Path, what: str = "", *, is_private: bool = False) -> Iterator[IO[bytes]]:
    """Yield a stream whose bytes replace a file when the block ends without an error. Makes its folders.

    A file that exists keeps its mode, and a new one that `is_private` can be read only by its owner.
    A symbolic link is replaced and not followed, since one in a stranger's run may point anywhere. To write
    through a link that the user made, pass the resolved path. A pipe or a device is simply written to.

    Raises:
        UsageError: it can't be written; `what` names it in the sentence.
    """
    import safer

    with writing(f"{what} {path}".lstrip()):
        if _is_stream(path):
            with path.open("ab") as device:
                yield device
            return
        if path.is_symlink():
            path.unlink()
        # A temporary file that `safer` names by itself is private.
        new = is_private or path.with_name(f".{os.urandom(8).hex()}.new")
        with safer.open(path, "wb", temp_file=new, make_parents=True) as file:
            stream = cast("IO[bytes]", file)
            yield stream
            stream.flush()
            os.fsync(stream.fileno())


def replace_file(path: Path, content: str | bytes, what: str = "", *, is_private: bool = False) -> None:
    """Replace the content of a file, as `replacing` does. Text is written as UTF-8.

    A file onto which none can be renamed is overwritten in place: it is mounted by itself, as in a container,
    or its folder can't be written.
    """
    data = content.encode() if isinstance(content, str) else content
    try:
        with replacing(path, what, is_private=is_private) as file:
            file.write(data)
    except UsageError as error:
        if getattr(error.__cause__, "errno", 0) not in NO_RENAMING or path.is_symlink() or not path.is_file():
            raise
        with writing(f"{what} {path}".lstrip()):
            path.write_bytes(data)


def _is_stream(path: Path) -> bool:
    """Return whether a path is a pipe, a device, or a descriptor of this process such as /dev/stdout."""
    if path.is_symlink():
        return str(path.parent) in ("/dev", "/dev/fd", "/proc/self/fd")
    return path.is_fifo() or path.is_char_device()
