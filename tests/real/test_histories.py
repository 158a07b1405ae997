"""Histories from Apache ZooKeeper under partitions satisfy ZooKeeper's model, but are not linearizable."""

import json
import threading
import time
from contextlib import suppress
from itertools import count
from random import Random

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, KazooException
from kazoo.handlers.threading import KazooTimeoutError

import zabcheck
from tests.implementation.local.test_links import list_leaders
from tests.real.ensemble import TIMEOUT
from tests.real.jars import is_installed
from tests.real.mixed import run_mixed_ensemble
from tests.waiting import wait_until
from zabcheck.conformance.recipes.driver import SILENT_LOGGER
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]

KEYS = ("/x", "/y")
REPLY_SECONDS = 2
# The successful operations before, during and after the leader's partition.
SUCCESSES_PER_PHASE = 150


class Recorder:
    """Sends requests, and records them both as a Jepsen history and as a client history."""

    def __init__(self):
        self.jepsen, self.client_history = [], []
        self._values, self._processes = count(1), count()

    def connect(self, hosts):
        client = KazooClient(hosts, timeout=10, logger=SILENT_LOGGER)
        client.start(TIMEOUT)
        client.process = client.name = next(self._processes)
        return client

    def run(self, client, function, key):
        """Run one operation. A compare-and-set first reads the value and version that it replaces."""
        value, version = next(self._values), -1
        if function == "cas":
            if (current := self.run(client, "read", key)) is None:
                return None
            value, version = [current[0], value], current[1]
        entry = {
            "process": client.process,
            "f": function,
            "value": [key, None if function == "read" else value],
        }
        data = str(value[1] if function == "cas" else value)
        line = {"client": str(client.name), "op": "get" if function == "read" else "set", "path": key}
        line |= {"start": time.monotonic(), "value": data, "args": {"version": version}}
        self.jepsen.append(entry | {"type": "invoke"})
        result, outcome = None, "ok"
        try:
            if function == "read":
                data, stat = client.get_async(key).get(timeout=REPLY_SECONDS)
                result = int(data), stat.version
                entry["value"], line["value"], line["version"] = [key, int(data)], data.decode(), stat.version
            else:
                client.set_async(key, data.encode(), version).get(timeout=REPLY_SECONDS)
        except BadVersionError:
            outcome = "fail"
        except KazooException, KazooTimeoutError:
            outcome, client.process = "info", next(self._processes)
        self.jepsen.append(entry | {"type": outcome})
        self.client_history.append(
            line | {"end": time.monotonic(), "ok": {"ok": True, "fail": False}.get(outcome)}
        )
        return result

    def count_successes(self):
        return sum(entry["type"] == "ok" for entry in self.jepsen)

    def wait_for_successes(self):
        goal = self.count_successes() + SUCCESSES_PER_PHASE
        wait_until(lambda: self.count_successes() >= goal, "the clients have completed more operations")

    def repeat(self, client, stopping):
        random = Random(client.name)
        while not stopping.wait(0.02):
            self.run(client, random.choice(("read", "read", "write", "cas")), random.choice(KEYS))


def wait_for_other_leader(ensemble, old):
    deadline = time.monotonic() + TIMEOUT
    while not set(list_leaders(ensemble)) - {old}:
        assert time.monotonic() < deadline
        time.sleep(0.1)


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    layout = EnsembleLayout(tmp_path_factory.mktemp("ensemble"), client_port=free_ports(3)[0], sync_limit=6)
    recorder, stopping = Recorder(), threading.Event()
    with run_mixed_ensemble(layout, dict.fromkeys(layout.sids, "installed")) as ensemble:
        leader = ensemble.settle(TIMEOUT)
        follower = leader % 3 + 1
        writer, reader = (recorder.connect(f"127.0.0.1:{layout.port(sid)}") for sid in (leader, follower))
        for key in KEYS:
            writer.create(key, b"0")
        clients = [recorder.connect(ensemble.hosts) for _ in range(5)]
        threads = [threading.Thread(target=recorder.repeat, args=(client, stopping)) for client in clients]
        try:
            # An isolated follower serves reads until syncLimit passes.
            reader.sync("/")
            ensemble.isolate(follower)
            recorder.run(writer, "write", "/x")
            recorder.run(reader, "read", "/x")
            ensemble.heal()
            for thread in threads:
                thread.start()
            recorder.wait_for_successes()
            ensemble.isolate(leader := ensemble.settle(TIMEOUT))
            wait_for_other_leader(ensemble, leader)
            recorder.wait_for_successes()
            ensemble.heal()
            ensemble.settle(TIMEOUT)
            recorder.wait_for_successes()
        finally:
            stopping.set()
            for thread in filter(threading.Thread.is_alive, threads):
                thread.join()
            for client in (writer, reader, *clients):
                with suppress(KazooException):
                    client.stop()
                    client.close()
    return recorder


def check(folder, entries, **options):
    path = folder / "history.json"
    path.write_text("\n".join(map(json.dumps, entries)))
    return [
        zabcheck.validate(path, initial=0, consistency=model, **options).verdict
        for model in ("linearizable", "zookeeper")
    ]


def test_the_stale_read_fails_only_the_strict_model(recorded, tmp_path):
    assert recorded.count_successes() > 50
    assert any(entry["type"] == "info" for entry in recorded.jepsen)
    assert check(tmp_path, recorded.jepsen[:2]) == ["conforms", "conforms"]
    assert check(tmp_path, recorded.jepsen[:4]) == ["violates", "conforms"]
    assert check(tmp_path, recorded.jepsen) == ["violates", "conforms"]
    assert check(tmp_path, recorded.client_history, complete_history=True) == ["violates", "conforms"]


@pytest.mark.parametrize("value", [pytest.param(-1, id="invented"), pytest.param(0, id="back in time")])
def test_a_wrong_read_fails_both_models(recorded, tmp_path, value):
    entries, has_seen_write = [dict(entry) for entry in recorded.jepsen], set()
    for entry in entries:
        if (entry["type"], entry["f"]) == ("ok", "read") and entry["value"][1]:
            if (entry["process"], entry["value"][0]) in has_seen_write:
                last = entry
            has_seen_write.add((entry["process"], entry["value"][0]))
    last["value"] = [last["value"][0], value]
    assert check(tmp_path, entries) == ["violates", "violates"]
