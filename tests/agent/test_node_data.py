"""Which of a node's data a remote host sends."""

import random
import zlib

from splitbrain.agent import node_data


def test_whole_files_are_sent_while_they_fit_and_the_others_are_named(tmp_path, monkeypatch):
    monkeypatch.setattr(node_data, "MAX_COMPRESSED_BYTES", 50_000)
    monkeypatch.setattr(node_data, "MAX_BYTES", 4 << 20)
    files = {"empty": b"", "noise": random.Random(0).randbytes(60_000), "wal": b"x" + bytes(2 << 20)}
    for name, content in (files | {"zeros": bytes(3 << 20)}).items():
        (tmp_path / name).write_bytes(content)
    sent = {name: b"".join(map(zlib.decompress, pieces)) for name, pieces in node_data.data_files(tmp_path)}
    left_out = b"60000 noise\n3145728 zeros\n"
    assert sent == {"data/empty": b"", "data/wal": files["wal"], "data-left-out.txt": left_out}
