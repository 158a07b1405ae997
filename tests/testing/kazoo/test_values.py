"""Values that ZooKeeper chooses, such as the order of children and Stat fields, are modeled, explored or refused."""

from __future__ import annotations

import copy
import inspect
import json
import operator
import time
from itertools import combinations, permutations
from typing import Any

import pytest
from kazoo.exceptions import BadArgumentsError, NoAuthError
from kazoo.protocol import serialization as wire
from kazoo.security import CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, make_acl

import zabcheck
from zabcheck import ContractError
from zabcheck.testing import exclusive
from zabcheck.testing.kazoo.children import list_orders
from zabcheck.testing.kazoo.model import build_kazoo_model
from zabcheck.testing.kazoo.tracked_fields import find_tracked_fields


def create_children(client: Any) -> None:
    client.create("/p")
    for name in ("a1", "b1", "c2"):
        client.create(f"/p/{name}")


def check(work: Any, before: Any = None, after: Any = None, **scope: int) -> Any:
    model = build_kazoo_model(work, before, after)
    return zabcheck.check(model, {"clients": 1, "losses": 0, "expiries": 0} | scope)


def find_violation(work: Any, before: Any = None, after: Any = None, **scope: int) -> str | None:
    result = check(work, before, after, **scope)
    assert result.verdict in ("holds", "violated")
    return result.counterexample and result.counterexample.property


@pytest.mark.slow
@pytest.mark.parametrize(
    "first",
    [
        lambda names: names[0],
        lambda names: next(iter(names)),
        lambda names: names[:1].pop(),
        lambda names: ",".join(names)[:2],
        lambda names: operator.add([], names)[0],
        lambda names: (*names, "")[0],
        lambda names: json.dumps(names)[2:4],
        lambda names: str(names)[2:4],
        lambda names: copy.deepcopy(names)[0],
        lambda names: names == ["a1", "b1", "c2"] and "a1",
        lambda names: sorted(names, key=lambda name: name[-1]).pop(0),
        lambda names: names.sort(key=len) or names[0],
        lambda names: min(names, key=len),
    ],
)
def test_code_that_relies_on_sorted_children_fails(first: Any) -> None:
    def work(client: Any, me: str) -> None:
        assert first(client.get_children("/p")) == "a1"

    assert find_violation(work, create_children) == "NoFailure"


@pytest.mark.slow
def test_one_list_of_children_keeps_its_order() -> None:
    def work(client: Any, me: str) -> None:
        names = client.get_children("/p")
        first = names[0]
        client.exists("/p")
        assert next(iter(names)) == first
        assert min(names) == "a1"

    assert find_violation(work, create_children) is None


@pytest.mark.slow
def test_sorting_children_adds_no_states() -> None:
    def sort(client: Any, me: str) -> None:
        names = client.get_children("/p")
        assert len(names) == 3
        assert "b1" in names
        assert sorted(names) == sorted(names, key=lambda name: name.upper()) == ["a1", "b1", "c2"]
        client.exists("/p")
        names.sort()
        assert names[0] == "a1"

    def ignore(client: Any, me: str) -> None:
        client.get_children("/p")
        client.exists("/p")

    result = check(sort, create_children)
    assert (result.verdict, result.distinct_states) == (
        "holds",
        check(ignore, create_children).distinct_states,
    )


def test_a_long_list_puts_any_three_children_in_every_order() -> None:
    orders = list_orders(list("abcdefg"))
    for three in combinations("abcdefg", 3):
        assert {tuple(name for name in order if name in three) for order in orders} == set(
            permutations(three)
        )


def read_own_stat(client: Any, me: str) -> None:
    path, created = client.create(f"/{me}", b"abc", include_data=True)
    assert (created.dataLength, created.version, created.owner_session_id) == (3, 0, None)
    assert created.czxid == created.mzxid == created.pzxid > 0
    client.create(f"{path}/x", ephemeral=True)
    client.create(f"{path}/y")
    client.delete(f"{path}/y")
    names, parent = client.get_children(path, include_data=True)
    assert (names, parent.cversion, parent.numChildren, parent.mzxid) == (["x"], 3, 1, created.mzxid)
    child = client.set(f"{path}/x", None)
    assert created.czxid < child.czxid < parent.pzxid < child.mzxid
    assert child.ephemeralOwner == client.client_id[0]
    assert client.get(f"{path}/x")[0] is None


def share_zxid_in_transaction(client: Any, me: str) -> None:
    client.create("/a")
    transaction = client.transaction()
    transaction.set_data("/a", b"1")
    transaction.create("/b")
    stat, _ = transaction.commit()
    assert stat.mzxid == client.exists("/b").czxid


def compare_whole_stats(client: Any, me: str) -> None:
    client.create("/a")
    old = client.exists("/a")
    assert client.exists("/a") == old
    client.delete("/a")
    client.create("/a")
    assert client.exists("/a") != old
    assert len(json.loads(json.dumps(old))) == 11


def count_queue(client: Any, me: str) -> None:
    queue = client.LockingQueue("/q")
    queue.put(b"1")
    assert len(queue) == 1


def use_root(client: Any, me: str) -> None:
    assert client.get_children("/") == ["zookeeper"]
    assert client.create("/", sequence=True) == "/0000000000"
    assert client.exists("/").numChildren == 2
    with pytest.raises(BadArgumentsError):
        client.delete("/")


def authenticate(client: Any, me: str) -> None:
    client.add_auth("digest", "ann:secret")
    client.create("/a", acl=CREATOR_ALL_ACL)
    client.get("/a", watch=lambda _: 1 / 0)
    assert client.set_acls("/a", READ_ACL_UNSAFE).aversion == 1
    assert client.get_acls("/a")[0] == READ_ACL_UNSAFE
    with pytest.raises(NoAuthError):
        client.set("/a", b"")


@pytest.mark.slow
@pytest.mark.parametrize(
    "work",
    [read_own_stat, share_zxid_in_transaction, compare_whole_stats, count_queue, use_root, authenticate],
)
def test_correct_code_holds(work: Any) -> None:
    assert find_violation(work) is None


def assume_constant_cversion(client: Any, me: str) -> None:
    first = client.exists("/p").cversion
    client.delete("/p/a1")
    assert client.exists("/p").cversion == first


def assume_consecutive_zxids(client: Any, me: str) -> None:
    assert int(client.set("/p", b"").mzxid) + 1 == int(client.set("/p", b"").mzxid)


def assume_distinct_times(client: Any, me: str) -> None:
    assert client.exists("/p/a1").ctime < client.exists("/p/b1").ctime


def assume_equal_times(client: Any, me: str) -> None:
    assert client.exists("/p/a1").created == client.exists("/p/b1").created


def assume_recent_write(client: Any, me: str) -> None:
    assert client.set("/p", b"").last_modified > time.time() - 60


def write_read_only_node(client: Any, me: str) -> None:
    client.create("/a", acl=READ_ACL_UNSAFE)
    client.set("/a", b"")


def find_unreadable_node(client: Any, me: str) -> None:
    client.create("/a", acl=[make_acl("world", "anyone", write=True)])
    client.exists("/a")


def assume_watcher_order(client: Any, me: str) -> None:
    calls = []

    def on_second(_: Any) -> None:
        assert calls

    client.get("/p", watch=calls.append)
    client.get("/p", watch=on_second)
    client.set("/p", b"")
    client.exists("/p")


@pytest.mark.slow
@pytest.mark.parametrize(
    "work",
    [
        assume_constant_cversion,
        assume_consecutive_zxids,
        assume_distinct_times,
        assume_equal_times,
        assume_recent_write,
        write_read_only_node,
        find_unreadable_node,
        assume_watcher_order,
    ],
)
def test_a_wrong_assumption_fails(work: Any) -> None:
    assert find_violation(work, create_children) == "NoFailure"


@pytest.mark.slow
@pytest.mark.parametrize(("field", "violation"), [("czxid", None), ("ctime", "MutualExclusion")])
def test_only_zxids_order_the_nodes_of_two_clients(field: str, violation: str | None) -> None:
    def work(client: Any, me: str) -> None:
        mine = getattr(client.create(f"/{me}", include_data=True)[1], field)
        other = client.exists("/c1" if me == "c2" else "/c2")
        if other is None or mine <= (other.czxid if field == "czxid" else other.ctime):
            with exclusive("the printer"):
                pass

    assert find_violation(work, clients=2) == violation


@pytest.mark.slow
def test_clients_agree_on_timestamps() -> None:
    def work(client: Any, me: str) -> Any:
        paths = sorted(["/p/a1", "/p/b1"], reverse=me == "c2")
        return {path: client.exists(path).ctime for path in paths}

    def after(client: Any, results: Any) -> None:
        assert results["c1"] == results["c2"]
        assert results["c1"]["/p/a1"] <= results["c1"]["/p/b1"] == client.exists("/p/b1").mtime

    assert find_violation(work, create_children, after, clients=2) is None


@pytest.mark.slow
def test_a_zxid_keeps_its_order_in_data_and_results() -> None:
    def work(client: Any, me: str) -> Any:
        token = client.set("/p", me.encode()).mzxid
        client.create(f"/{me}", b"%d" % token)
        return token

    def after(client: Any, results: Any) -> None:
        last = client.get("/p")[0].decode()
        assert max(results, key=results.get) == last
        assert results[last] >= int(client.get("/c1")[0])

    assert find_violation(work, create_children, after, clients=2) is None


class Helper:
    @property
    def token(self) -> Any:
        return self.stat.creation_transaction_id


def test_only_the_fields_that_code_names_are_tracked() -> None:
    assert find_tracked_fields(lambda client, me: client.Lock("/lock").acquire()) == set()
    assert find_tracked_fields(lambda client, me: Helper()) == set()
    assert find_tracked_fields(lambda client, me: Helper().token) == {"czxid"}
    assert find_tracked_fields(lambda client, me: client.DataWatch("/a")) == {"mzxid"}


@pytest.mark.slow
def test_an_untracked_field_is_refused() -> None:
    def work(client: Any, me: str) -> None:
        client.create(f"/{me}")
        if other := client.exists("/c1" if me == "c2" else "/c2"):
            assert other[0] > 0

    with pytest.raises(ContractError, match=r"test_values\.py:\d+: the code uses stat\.czxid"):
        check(work, clients=2)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("use", "reason"),
    [
        (lambda client: client.exists("/p").mzxid + 1, "numeric value of a zxid"),
        (lambda client: client.exists("/p").mzxid > 1000, "numeric value of a zxid"),
        (lambda client: client.client_id[0] % 2, "numeric value of a session id"),
        (lambda client: client.last_zxid > 0, "last_zxid is not modeled"),
        (lambda client: client.add_auth("ip", "127.0.0.1"), "scheme 'ip'"),
        (lambda client: client.create("/a", acl=[make_acl("sasl", "ann", all=True)]), "scheme 'sasl'"),
        (lambda client: client.reconfig(None, "2", None), "request Reconfig is not modeled"),
        (lambda client: client._call(wire.Create("/a", b"", OPEN_ACL_UNSAFE, 4), None), "container and TTL"),  # noqa: SLF001
        (lambda client: client.server_version(), "four-letter commands"),
        (lambda client: client.get("/zookeeper/config"), "belongs to the server"),
        (lambda client: client.create("/a\n"), "character that ZooKeeper rejects"),
        (lambda client: client.create("/a", bytes(2**20)), "jute.maxbuffer"),
        (lambda client: client.set("/p", b"", version=2**40), "cannot serialize"),
    ],
)
def test_an_unmodeled_value_is_refused_at_its_line(use: Any, reason: str) -> None:
    def work(client: Any, me: str) -> None:
        use(client)

    with pytest.raises(ContractError, match=reason) as refusal:
        check(work, create_children)
    assert refusal.value.where == f"{inspect.getfile(use)}:{use.__code__.co_firstlineno}"
