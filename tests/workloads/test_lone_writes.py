"""Some writes get a key of their own, which is read after the acknowledgement."""

from collections import defaultdict
from random import Random

from splitbrain.generators import Invocation
from splitbrain.generators.dry_run import crashing, simulate
from splitbrain.workloads.lone_writes import FIRST_KEY
from splitbrain.workloads.mix import VARIED, Mix
from splitbrain.workloads.register import ReadWriteWorkload


def functions_by_lone_key(*world):
    workload = ReadWriteWorkload()
    functions = defaultdict(list)
    workload.run_mix = Mix(VARIED)
    for event in simulate(workload.generator({}, Random(1)), *world, limit=1000):
        if isinstance(event, Invocation) and int(event.key[1:]) >= FIRST_KEY:
            functions[event.key].append(event.f)
    return list(functions.values())


def test_each_such_key_is_written_once_and_then_read():
    keys = functions_by_lone_key()
    assert 3 <= len(keys) <= 50
    assert keys[:-2] == [["write", "read"]] * (len(keys) - 2)


def test_clients_that_time_out_send_many():
    assert len(functions_by_lone_key(crashing)) > 200
