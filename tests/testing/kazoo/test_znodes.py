"""The model answers random requests like a real server, in every Stat field and with ACLs."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING, Any

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ZookeeperError
from kazoo.protocol import serialization as wire
from kazoo.protocol.states import ZnodeStat
from kazoo.security import (
    ACL,
    CREATOR_ALL_ACL,
    OPEN_ACL_UNSAFE,
    READ_ACL_UNSAFE,
    Id,
    make_digest_acl,
    make_digest_acl_credential,
)

from tests.real.jars import is_installed
from tests.real.mixed import MixedEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.model.recipes.replica import answer_read
from zabcheck.model.recipes.requests import READS
from zabcheck.model.recipes.tree import changed, prepare_write
from zabcheck.model.recipes.znodes import OPTIONAL_FIELDS, build_empty_tree
from zabcheck.testing.kazoo.scheduler import Scheduler, use_scheduler
from zabcheck.testing.kazoo.translation import KAZOO_ERRORS, Caller, translate_request

if TYPE_CHECKING:
    from pathlib import Path

USERS = ("ann", "bob", None)
ACLS = (
    *[OPEN_ACL_UNSAFE] * 8,
    CREATOR_ALL_ACL,
    READ_ACL_UNSAFE + CREATOR_ALL_ACL + READ_ACL_UNSAFE,
    [make_digest_acl("ann", "secret", all=True), make_digest_acl("bob", "secret", read=True, create=True)],
    [make_digest_acl("bob", "secret", admin=True), make_digest_acl("ann", "secret", write=True, delete=True)],
    [ACL(31, Id("world", "somebody"))],
    [ACL(31, Id("digest", "no hash"))],
    [],
)


def choose_write(random: Random, root: str) -> Any:
    path = root + random.choice(("", "/a", "/a", "/b", "/a/x"))
    data, version = random.choice((None, b"", b"\xff1")), random.choice((-1, -1, 0, 1))
    flags = random.choice((0, 0, 1, 2, 3)) * (path != root)
    return random.choice(
        (
            wire.Create(path, data, random.choice(ACLS), flags),
            wire.Create(path, data, random.choice(ACLS), 0),
            wire.SetData(path, data, version),
            wire.Delete(path, version),
        )
    )


def choose_request(random: Random, root: str) -> Any:
    write = choose_write(random, root)
    path = write.path
    reads = [kind(path, None) for kind in (wire.Exists, wire.GetData, wire.GetChildren, wire.GetChildren2)]
    others = (
        wire.Create2(path, b"2", random.choice(ACLS), 0),
        wire.GetACL(path),
        wire.SetACL(path, random.choice(ACLS), random.choice((-1, 0))),
        wire.Transaction([write, wire.CheckVersion(path, -1), choose_write(random, root)]),
    )
    return random.choice((*[write] * 5, *reads, *others))


def normalize(value: Any, zxids: list[int]) -> Any:
    """Drop the times in a result, and move its zxids to ``zxids``."""
    if isinstance(value, ZnodeStat):
        zxids += [int(value.czxid), int(value.mzxid), int(value.pzxid)]
        return value._replace(czxid=0, mzxid=0, pzxid=0, ctime=0, mtime=0)
    if isinstance(value, list) and all(isinstance(name, str) for name in value):
        return sorted(value)
    if isinstance(value, (tuple, list)):
        return [normalize(part, zxids) for part in value]
    return type(value) if isinstance(value, Exception) else value


def list_ranks(numbers: list[int]) -> list[int]:
    ranks = {number: rank for rank, number in enumerate(sorted(set(numbers)))}
    return [ranks[number] for number in numbers]


def ask_server(client: KazooClient, request: Any) -> Any:
    client._call(request, result := client.handler.async_result())  # noqa: SLF001 - kazoo has no public way to send a request
    try:
        return result.get(timeout=30)
    except ZookeeperError as error:
        return error


def compare_requests(clients: dict[str | None, KazooClient], seed: int) -> set[Any]:
    """Send the same requests to the server and to the model, and return the errors that occurred."""
    random, tree, errors = Random(seed), build_empty_tree(OPTIONAL_FIELDS), set()
    replica = tree.nodes
    real_zxids: list[int] = []
    model_zxids: list[int] = []
    for _ in range(60):
        user = random.choice(USERS)
        client, request = clients[user], choose_request(random, f"/{seed}")
        identities = frozenset({("digest", make_digest_acl_credential(user, "secret"))} if user else ())
        if random.random() < 0.03:
            request = wire.CloseInstance
        ours, convert = translate_request(request, Caller(client.client_id[0], identities))
        if isinstance(ours, READS):
            answer = answer_read(replica, ours)
        else:
            tree, change = prepare_write(tree, user or "anonymous", ours)
            replica, answer = changed(replica, change), change.answer
        if isinstance(request, wire.Close):
            client.restart()
            continue
        is_error = answer.error and not isinstance(request, wire.Transaction)
        result = KAZOO_ERRORS[answer.error]() if is_error else convert(answer)
        real = ask_server(client, request)
        if isinstance(request, wire.Exists) and isinstance(real, KAZOO_ERRORS["NoAuth"]):
            assert not answer.value.permits(1, identities)  # recent releases; the checker explores both
            continue
        assert normalize(result, model_zxids) == normalize(real, real_zxids), (seed, request)
        errors.add(answer.error)
    assert list_ranks(model_zxids) == list_ranks(real_zxids), seed
    return errors


@pytest.mark.servers
@pytest.mark.skipif(not is_installed(), reason="Apache ZooKeeper is not installed")
def test_the_model_answers_like_apache_zookeeper(tmp_path: Path) -> None:
    layout = EnsembleLayout(tmp_path, servers=1, client_port=free_ports(1)[0])
    ensemble = MixedEnsemble(layout, {1: "installed"})
    clients = {
        user: KazooClient(f"127.0.0.1:{layout.port(1)}", auth_data=user and [("digest", f"{user}:secret")])
        for user in USERS
    }
    try:
        ensemble.start()
        for client in clients.values():
            client.start(timeout=60)
        with use_scheduler(Scheduler(0)):
            errors = set().union(*(compare_requests(clients, seed) for seed in range(15)))
    finally:
        for client in clients.values():
            client.stop()
            client.close()
        ensemble.stop()
    assert errors == {"", *KAZOO_ERRORS} - {"BadArguments"}
