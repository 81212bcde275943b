"""No record of a replaced log counts as torn, on a real disk or a simulated one."""

import pytest

from splitbrain.backends.sim.host import SimulatedDisk
from splitbrain.systems.contract import Replace
from splitbrain.systems.runtime.log import DiskError, Log, record_line

SNAPSHOT = '{"type":"snapshot"}'


def replaced_log(folder):
    log = Log(folder, fsync=False)
    log.replace([SNAPSHOT])
    log.close()
    return (folder / "log").read_bytes()


def test_a_flipped_bit_anywhere_is_refused_and_the_file_is_kept(tmp_path):
    intact = replaced_log(tmp_path)
    for offset in range(len(intact)):
        damaged = bytearray(intact)
        damaged[offset] ^= 1
        (tmp_path / "log").write_bytes(damaged)
        with pytest.raises(DiskError, match="Synced data was damaged"):
            Log(tmp_path, fsync=False)
        assert (tmp_path / "log").read_bytes() == damaged


def test_a_torn_record_after_the_snapshot_is_dropped(tmp_path):
    intact = replaced_log(tmp_path)
    (tmp_path / "log").write_bytes(intact + record_line('{"type":"later"}')[:-4])
    log = Log(tmp_path, fsync=False)
    log.close()
    assert log.recovered.records == [{"type": "snapshot"}]
    assert (tmp_path / "log").read_bytes() == intact


def test_a_simulated_node_refuses_a_rotten_snapshot_each_time():
    disk = SimulatedDisk()
    disk.write(Replace(0, [SNAPSHOT]))
    disk.sync(0)
    disk.spoil("bit-rot", 1)
    assert [disk.recover(), disk.recover()] == [None, None]
