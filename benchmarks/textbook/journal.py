"""A file of records that survives crashes and power cuts."""

import json
import os
import zlib
from pathlib import Path
from typing import Any

Record = dict[str, Any]


def encode(record: Record) -> bytes:
    text = json.dumps(record).encode()
    return b"%08x %s\n" % (zlib.crc32(text), text)


class Journal:
    """One record a line, each with a checksum. `recovered` has the records that were found at the start."""

    def __init__(self) -> None:
        self.path = Path("journal")
        self.recovered: list[Record] = []
        content = self.path.read_bytes() if self.path.exists() else b""
        for line in content.split(b"\n"):
            if line[:9] != b"%08x " % zlib.crc32(line[9:]) or not line[9:]:
                break  # The rest was never synced.
            self.recovered.append(json.loads(line[9:]))
        self.replace(self.recovered)

    def append(self, record: Record, *, sync: bool = True) -> None:
        with self.path.open("ab") as file:
            file.write(encode(record))
            file.flush()
            if sync:
                os.fsync(file.fileno())

    def replace(self, records: list[Record]) -> None:
        """Put these records in place of all others, in one step."""
        draft = self.path.with_suffix(".new")
        with draft.open("wb") as file:
            file.writelines(map(encode, records))
            file.flush()
            os.fsync(file.fileno())
        draft.replace(self.path)
        folder = os.open(self.path.parent, os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)
