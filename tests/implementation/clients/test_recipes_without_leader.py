"""kazoo's recipes on three servers, with the leader killed in the middle of each.

One client is connected to the leader and the others to the followers; all sessions survive the failover. After a
connection loss a client does not know the outcome of its request, which weakens some guarantees. The affected tests
say how.
"""

from __future__ import annotations

import threading
from contextlib import ExitStack
from datetime import timedelta
from itertools import count
from typing import TYPE_CHECKING, Any

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, NodeExistsError, RolledBackError

from tests.implementation.clients.test_recipes import run_concurrently

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.implementation.local.ensemble import LocalEnsemble

pytestmark = pytest.mark.servers
TIMEOUT = 60
RETRY_FOREVER = {"max_tries": -1, "delay": 0.02, "backoff": 1}


class Failover:
    """Three clients, one per server and the first at the leader. Call `kill` once to kill the leader."""

    def __init__(self, ensemble: LocalEnsemble, stack: ExitStack) -> None:
        self.ensemble = ensemble
        ensemble.start()
        self.leader = ensemble.settle(TIMEOUT)
        sids = sorted(ensemble.layout.sids, key=lambda sid: sid != self.leader)
        self.clients = [self._client(sids[n:] + sids[:n], stack) for n in range(len(sids))]

    def _client(self, sids: list[int], stack: ExitStack) -> Any:
        hosts = ",".join(f"127.0.0.1:{self.ensemble.layout.port(sid)}" for sid in sids)
        client = KazooClient(
            hosts=hosts,
            timeout=4.0,
            randomize_hosts=False,
            connection_retry=RETRY_FOREVER,
            command_retry=RETRY_FOREVER,
        )
        stack.callback(client.close)
        client.start(TIMEOUT)
        stack.callback(client.stop)
        return client

    def kill(self) -> None:
        sessions = [client.client_id for client in self.clients]
        self.ensemble.kill(self.leader)
        self.ensemble.settle(TIMEOUT)
        for client in self.clients:
            client.retry(client.exists, "/")
        assert sessions == [client.client_id for client in self.clients]

    def catch_up(self) -> None:
        """Sync each client, so that it sees all writes so far."""
        for client in self.clients:
            client.retry(client.sync, "/")


@pytest.fixture
def failover(shared_ensemble: LocalEnsemble) -> Iterator[Failover]:
    with ExitStack() as stack:
        yield Failover(shared_ensemble, stack)


def kill_leader_during(
    failover: Failover, work: Callable[[Any, Callable[[], None]], None], rounds: int
) -> None:
    """Run ``work`` for all clients, and kill the leader once they have reported ``rounds`` rounds in total."""
    done = count(1)
    enough_rounds = threading.Event()

    def on_round() -> None:
        if next(done) == rounds:
            enough_rounds.set()

    def kill() -> None:
        assert enough_rounds.wait(TIMEOUT)
        failover.kill()

    run_concurrently(failover.clients, lambda client: work(client, on_round), kill)


def test_lock_is_mutually_exclusive(failover: Failover) -> None:
    holders, max_holders = [0], [0]

    def work(client: Any, on_round: Callable[[], None]) -> None:
        for _ in range(6):
            with client.Lock("/lock"):
                holders[0] += 1
                max_holders[0] = max(max_holders[0], holders[0])
                on_round()
                client.retry(client.get_children, "/lock")
                holders[0] -= 1

    kill_leader_during(failover, work, 6)
    assert max_holders == [1]


def test_a_read_lock_is_shared_and_a_write_lock_is_not(failover: Failover) -> None:
    first, second, third = failover.clients
    with first.ReadLock("/rw"), second.ReadLock("/rw"):
        failover.kill()
        assert not third.WriteLock("/rw").acquire(blocking=False)
        with third.ReadLock("/rw"):
            pass
    with third.WriteLock("/rw"):
        assert not first.ReadLock("/rw").acquire(blocking=False)


def test_election_elects_each_client_once(failover: Failover) -> None:
    elected: list[int] = []

    def work(client: Any, on_round: Callable[[], None]) -> None:
        def on_elected() -> None:
            elected.append(failover.clients.index(client))
            on_round()
            client.retry(client.get_children, "/election")

        client.Election("/election").run(on_elected)

    kill_leader_during(failover, work, 1)
    assert sorted(elected) == [0, 1, 2]


def test_a_queue_gives_no_item_twice(failover: Failover) -> None:
    """A client that misses the response to its delete takes the next item, so each client may lose one."""
    items = [b"%d" % number for number in range(30)]
    for item in items:
        failover.clients[0].Queue("/queue").put(item)
    failover.catch_up()
    taken: list[bytes] = []

    def work(client: Any, on_round: Callable[[], None]) -> None:
        queue = client.Queue("/queue")
        # The kill can interrupt the first call's ensure_path, which kazoo does not retry.
        while (item := client.retry(queue.get)) is not None:
            taken.append(item)
            on_round()

    kill_leader_during(failover, work, 8)
    assert len(set(taken)) == len(taken)
    assert len(set(items) - set(taken)) <= len(failover.clients)


def test_locking_queue_keeps_item_locked(failover: Failover) -> None:
    first, second, third = (client.LockingQueue("/locking") for client in failover.clients)
    first.put_all([b"1", b"2"])
    assert first.get(TIMEOUT) == b"1"
    failover.kill()
    assert second.get(TIMEOUT) == b"2"
    assert third.get(0.1) is None
    assert first.consume()
    assert second.consume()
    failover.catch_up()
    assert len(third) == 0


def test_a_barrier_holds_until_it_is_removed(failover: Failover) -> None:
    """Waiting clients must poll, because kazoo drops its watches when a connection breaks."""
    first, *others = (client.Barrier("/barrier") for client in failover.clients)
    first.create()
    failover.catch_up()
    passed: list[bool] = []

    def wait(barrier: Any) -> None:
        while not barrier.client.retry(barrier.wait, 0.2):  # the kill can interrupt a poll
            pass
        passed.append(True)

    waiting = [threading.Thread(target=wait, args=(barrier,)) for barrier in others]
    for one in waiting:
        one.start()
    failover.kill()
    assert not passed
    first.remove()
    for one in waiting:
        one.join(TIMEOUT)
    assert passed == [True, True]


def test_a_double_barrier_is_entered_and_left_by_all(failover: Failover) -> None:
    """The leader is killed while no client waits: kazoo drops its watches, so a waiter would block forever."""
    barriers = {client: client.DoubleBarrier("/double", 3) for client in failover.clients}
    run_concurrently(failover.clients, lambda client: barriers[client].enter())
    assert all(barrier.participating for barrier in barriers.values())
    failover.kill()
    run_concurrently(failover.clients, lambda client: barriers[client].leave())
    assert not any(barrier.participating for barrier in barriers.values())


def test_counter_loses_no_increment(failover: Failover) -> None:
    """A client that misses the response retries, so each client may increment once too often."""

    def work(client: Any, on_round: Callable[[], None]) -> None:
        counter = client.Counter("/counter")
        for _ in range(10):
            counter += 1
            on_round()

    kill_leader_during(failover, work, 10)
    first = failover.clients[0]
    failover.catch_up()
    assert 30 <= first.Counter("/counter").value <= 30 + len(failover.clients)


def test_partitioner_assigns_each_partition_once(failover: Failover) -> None:
    shares: dict[int, list[str]] = {}

    def work(client: Any, on_round: Callable[[], None]) -> None:
        number = failover.clients.index(client)
        partitioner = client.SetPartitioner(
            "/partition", tuple("abcdef"), identifier=str(number), time_boundary=0.5
        )
        on_round()
        while sum(map(len, shares.values())) < 6:
            if partitioner.release:
                shares.pop(number, None)
                partitioner.release_set()
            elif partitioner.acquired:
                shares[number] = list(partitioner)
                threading.Event().wait(0.05)
            else:
                partitioner.wait_for_acquire(1)

    kill_leader_during(failover, work, 3)
    assert sorted(part for share in shares.values() for part in share) == list("abcdef")


def test_watchers_follow_data_and_children(failover: Failover) -> None:
    first, second, _ = failover.clients
    first.create("/watched", b"0")
    data: list[int] = []
    children: list[list[str]] = []
    done = threading.Event()

    def check_done() -> None:
        if data[-1:] == [20] and children[-1:] and len(children[-1]) == 2:
            done.set()

    def on_data(value: bytes | None, *_: object) -> None:
        data.append(int(value or b"-1"))
        check_done()

    def on_children(names: list[str]) -> None:
        children.append(names)
        check_done()

    first.DataWatch("/watched", on_data)
    first.ChildrenWatch("/watched", on_children)
    for number in range(1, 11):
        second.set("/watched", b"%d" % number)
    second.create("/watched/x")
    failover.kill()
    for number in range(11, 21):
        second.set("/watched", b"%d" % number)
    second.create("/watched/y")
    assert done.wait(TIMEOUT)
    assert data == sorted(data), "a client never sees an older state"


def test_party_lists_its_members(failover: Failover) -> None:
    parties = [client.Party("/party", str(number)) for number, client in enumerate(failover.clients)]
    for party in parties:
        party.join()
    failover.kill()
    failover.catch_up()
    assert set(parties[0]) == {"0", "1", "2"}
    parties[2].leave()
    failover.catch_up()
    assert set(parties[1]) == {"0", "1"}


@pytest.mark.filterwarnings("ignore:datetime.datetime.utcnow:DeprecationWarning:kazoo")
def test_a_lease_is_kept(failover: Failover) -> None:
    first, second, third = failover.clients
    hour = timedelta(hours=1)
    assert first.NonBlockingLease("/lease", hour, identifier="first")
    assert first.MultiNonBlockingLease(2, "/leases", hour, identifier="first")
    failover.kill()
    assert not second.NonBlockingLease("/lease", hour, identifier="second")
    assert first.NonBlockingLease("/lease", hour, identifier="first")
    assert second.MultiNonBlockingLease(2, "/leases", hour, identifier="second")
    assert not third.MultiNonBlockingLease(2, "/leases", hour, identifier="third")


def test_semaphore_limits_leases(failover: Failover) -> None:
    one, two, three = (client.Semaphore("/semaphore", max_leases=2) for client in failover.clients)
    assert one.acquire()
    assert two.acquire()
    failover.kill()
    assert not three.acquire(blocking=False)
    one.release()
    assert three.acquire(timeout=TIMEOUT)


def test_multi_is_atomic(failover: Failover) -> None:
    first = failover.clients[0]
    first.create("/whole")
    failover.catch_up()
    numbers = count()

    def work(client: Any, on_round: Callable[[], None]) -> None:
        for _ in range(10):
            name = f"/whole/{next(numbers):03}"
            while True:
                transaction = client.transaction()
                transaction.create(f"{name}-1")
                transaction.create(f"{name}-2")
                try:
                    results = transaction.commit()
                except ConnectionLoss:
                    continue
                assert results == [f"{name}-1", f"{name}-2"] or isinstance(
                    results[0], NodeExistsError | RolledBackError
                )
                break
            on_round()

    kill_leader_during(failover, work, 10)
    failover.catch_up()
    children = sorted(first.get_children("/whole"))
    assert len(children) == 60
    assert [name[:-2] for name in children[::2]] == [name[:-2] for name in children[1::2]]
