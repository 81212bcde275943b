import json

from splitbrain.faults.occurrence import FaultRecord
from splitbrain.support.typed_json import from_json, to_json


def test_a_record_survives_its_file():
    times = {"began": 1, "ended": 2, "cleared": 3}
    record = FaultRecord(
        "k", "kill", ("n1",), ("n1",), (("n1", "n2"),), **times, took_effect=True, evidence=({"a": 1},)
    )
    assert from_json(FaultRecord, json.loads(json.dumps(to_json(record))), "The record") == record
