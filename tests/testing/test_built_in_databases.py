"""Each built-in database passes a plain scenario without a warning."""

import pytest

from splitbrain.testing import Cluster

PROGRAMS = {
    "redis": "redis-server",
    "valkey": "valkey-server",
    "etcd": "etcd",
    "postgresql": "pg_ctlcluster",
    "redis-sentinel": "redis-server",
    "nats": "nats-server",
    "minio": "minio",
    "mariadb": "mariadbd",
    "valkey-cluster": "valkey-server",
    "mongodb": "mongod",
    "zookeeper": "java",
    "patroni": "patroni",
    "galera": "mariadbd",
    "rabbitmq": "rabbitmq-server",
}


@pytest.mark.nightly(in_turn=True)
@pytest.mark.cluster
@pytest.mark.filterwarnings("error::splitbrain.testing.IdleStep")
@pytest.mark.parametrize(
    "system",
    [pytest.param(name, marks=pytest.mark.needs(program, "ip")) for name, program in PROGRAMS.items()],
)
def test_its_samples_can_be_sent_and_it_serves_after_a_restart(system):
    # The samples of `objects` would show a bug of MinIO's conditional put (docs/bugs/minio.md).
    with Cluster(system, workload="plain-objects" if system == "minio" else None) as cluster:
        for sample in cluster.sample_operations():
            cluster.call(**sample)
        cluster.restart(cluster.served[-1])
