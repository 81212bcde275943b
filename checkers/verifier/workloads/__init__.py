"""The verifier's own rules for the workloads that promise less than linearizability.

The certificates:

    {"kind": "workload-valid", "model": "broadcast", "keyed": false, "operations": 207}
    {"kind": "workload-anomaly", "model": "kafka", "keyed": false, "anomaly": "lost-write", "at": 2}

The first holds if the history has that many operations, tests the model's guarantee, and has no anomaly. The
second holds if the named anomaly shows at the operation at that position.
"""
