"""PyKafka: one BalancedConsumer of a group owns a partition. Kafka itself is a stub."""

from types import SimpleNamespace

from pykafka.balancedconsumer import BalancedConsumer
from pykafka.handlers import ThreadingHandler

from zabcheck.testing import exclusive


class Partition:
    def __init__(self, topic):
        self.id, self.topic, self.leader = 0, topic, SimpleNamespace(id=1)


class Consumer(BalancedConsumer):
    def _setup_internal_consumer(self, partitions=None, start=True):  # noqa: FBT002
        if partitions:
            with exclusive("the partition"):
                pass

    def _set_watches(self):
        pass  # the threads of its three watchers would multiply the states, so each consumer rebalances once

    def __del__(self):
        pass


def before(client):
    for path in "/brokers/ids", "/brokers/topics", "/consumers/group/ids", "/consumers/group/owners/b'logs'":
        client.ensure_path(path)


def work(client, me):
    topic = SimpleNamespace(name=b"logs")
    topic.partitions = {0: Partition(topic)}
    cluster = SimpleNamespace(handler=ThreadingHandler())
    Consumer(topic, cluster, "group", zookeeper=client, rebalance_max_retries=1)
