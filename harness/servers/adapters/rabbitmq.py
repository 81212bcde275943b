"""Adapter for RabbitMQ's quorum queues.

The usual verdicts of `splitbrain run` with RabbitMQ 4.2.5:

    run rabbitmq --faults kill --time-limit 15
        valid

A plain run can be invalid, because a power cut may damage the file of feature flags, and the node then
can't boot. docs/bugs/rabbitmq.md describes that bug.
"""

from collections.abc import Sequence
from typing import Any

import pika

from splitbrain.errors import UsageError
from splitbrain.servers import Failed, ServerNode, Servers

QUEUE = "queue"


class RabbitMQ(Servers):
    """Three RabbitMQ nodes with a quorum queue. Publishes are confirmed, and deliveries acknowledged."""

    port = 5672
    packages = {
        "rabbitmq-server": "rabbitmq-server from conda-forge or Debian 13, and put its folder on the PATH"
    }
    workloads = ("queue",)
    takes = ("int64", "negative")
    tolerates = ("partition", "kill", "pause", "power-cut")
    recovery = 20.0
    startup = 120.0
    defaults = {"rate": 50, "operation_timeout": 3, "workload_options": {"redelivery": 10.0}}

    def files(self, node: ServerNode) -> dict[str, str]:
        lines = [
            f"listeners.tcp.1 = {node.address}:{node.port}",
            f"distribution.listener.interface = {node.address}",
            "loopback_users = none",
            "net_ticktime = 4",  # notice a silent peer in seconds, not in a minute
            "log.console = true",
            "log.file = false",
            "cluster_formation.peer_discovery_backend = classic_config",
            *(
                f"cluster_formation.classic_config.nodes.{peer.number} = {_name(peer)}"
                for peer in node.cluster
            ),
        ]
        return {"rabbitmq.conf": "\n".join(lines) + "\n", "plugins": "[].\n"}

    def start(self, node: ServerNode) -> list[str]:
        return ["rabbitmq-server"]

    def version_command(self, node: ServerNode) -> list[str]:
        return ["rabbitmqctl", "version"]

    def environment(self, node: ServerNode) -> dict[str, Any]:
        return {
            "RABBITMQ_NODENAME": _name(node),
            "RABBITMQ_USE_LONGNAME": "true",
            "RABBITMQ_CONFIG_FILE": node.home / "rabbitmq.conf",
            "RABBITMQ_ENABLED_PLUGINS_FILE": node.home / "plugins",
            "RABBITMQ_MNESIA_BASE": node.folder,
            "RABBITMQ_LOG_BASE": node.home,
            "RABBITMQ_PID_FILE": node.home / "pid",
            "ERL_EPMD_ADDRESS": node.address,
            # By default the schedulers spin while they wait, which starves the other nodes of one machine.
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-setcookie test +sbwt none +sbwtdcpu none +sbwtdio none",
        }

    def connect(self, node: ServerNode, timeout: float) -> Any:
        # Heartbeats make the server give up a lost client, and deliver its messages to others.
        parameters = pika.ConnectionParameters(
            node.address, node.port, heartbeat=3, socket_timeout=timeout, stack_timeout=timeout
        )
        channel = pika.BlockingConnection(parameters).channel()
        channel.confirm_delivery()
        return channel

    def close(self, db: Any) -> None:
        db.connection.close()

    def form(self, dbs: Sequence[Any]) -> None:
        # A dequeue that fails may be repeated any number of times, so the message must never be given up.
        # Only RabbitMQ 4 takes -1 for no limit. Earlier ones would drop a message at its first return.
        arguments = {
            "x-queue-type": "quorum",
            "x-quorum-initial-group-size": len(dbs),
            "x-delivery-limit": 1_000_000,
        }
        dbs[0].queue_declare(QUEUE, durable=True, arguments=arguments)

    def ready(self, db: Any) -> None:
        db.queue_declare(QUEUE, passive=True)

    def enqueue(self, db: Any, key: str, value: int) -> None:
        _require_queue(key)
        _require_open(db)
        db.basic_publish("", key, b"%d" % value, pika.BasicProperties(delivery_mode=2), mandatory=True)

    def dequeue(self, db: Any, key: str) -> int | None:
        _require_queue(key)
        _require_open(db)
        try:
            delivery, _, body = db.basic_get(key)
        except pika.exceptions.AMQPError as error:
            raise Failed(repr(error)) from error  # what was not acknowledged is delivered again
        if delivery is None:
            return None
        db.basic_ack(delivery.delivery_tag)
        return int(body)

    final_dequeue = dequeue


def _require_queue(key: str) -> None:
    if key != QUEUE:
        raise UsageError(f'There is no queue {key!r}; use the key "{QUEUE}".')


def _require_open(channel: Any) -> None:
    if not channel.is_open:
        # Nothing was sent. With this cause, the next operation gets a new connection.
        raise Failed("the channel is closed") from ConnectionError()


def _name(node: ServerNode) -> str:
    return f"rabbit@{node.address}"
