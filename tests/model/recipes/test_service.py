"""The model of the service allows every behaviour that random histories of real servers show."""

from __future__ import annotations

import time
from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Any

import pytest
from kazoo.exceptions import EXCEPTIONS
from kazoo.protocol.serialization import Sync, Transaction

from tests.implementation.client_requests import SESSION, opening
from tests.implementation.client_requests import request as build_request
from tests.model.recipes.histories import (
    FOLDERS,
    READS,
    Client,
    HistoryChecker,
    choose_request,
    project_answer,
    read_transactions,
    translate_answer,
)
from tests.real.jars import is_installed
from tests.real.mixed import DEAD, MixedEnsemble
from tests.waiting import wait_until
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.model.recipes import replica
from zabcheck.model.recipes.replica import Replica, Server, _advance_to_read, _list_read_responses
from zabcheck.model.recipes.requests import Create, Delete, Event, Exists, GetChildren, Multi, Node, SetData
from zabcheck.model.recipes.tree import LAST, Tree, prepare_write
from zabcheck.testing.kazoo.connection import translate_request

if TYPE_CHECKING:
    from pathlib import Path

CLIENTS = 4
FAULTS = 4
SERVING_TIMEOUT = 60.0  # seconds

CREATE, DELETE, SET = Create("/a/x"), Delete("/a/x"), SetData("/a/x", "1")


def list_responses(server: Server, request: Any) -> list[tuple[Any, list[str]]]:
    """Return every possible response to a read, with the preceding events."""
    return [
        (answer.value, [str(event) for event in events])
        for answer, events in server.view(_list_read_responses, None, request)
    ]


@pytest.mark.parametrize(
    ("there", "parts", "events"),
    [
        ((), (CREATE, DELETE), ["/a/x: created", "/a: children"]),
        ((), (CREATE, SET), ["/a/x: created", "/a: children"]),
        ((Node("/a/x"),), (DELETE, CREATE), ["/a/x: deleted", "/a: children"]),
        ((Node("/a/x"),), (SET, DELETE), ["/a/x: changed", "/a: children"]),
    ],
)
def test_a_multi_triggers_watches_in_operation_order(
    there: tuple[Node, ...], parts: tuple[Any, ...], events: list[str]
) -> None:
    nodes = frozenset({Node("/a"), *there})
    change = replace(prepare_write(Tree(nodes), None, Multi(parts))[1], answer=None)
    server = Server(Replica(nodes, (change,), watches=frozenset({("data", "/a/x"), ("children", "/a")})))
    assert list_responses(server, GetChildren("/a"))[-1][1] == events


def test_reconnecting_keeps_the_last_response_but_not_the_last_event() -> None:
    change = replace(prepare_write(Tree(frozenset({Node("/a")})), None, Create("/a/x"))[1], answer=None)
    server = Server(Replica(frozenset({Node("/a")}), (change,), watches=frozenset({("data", "/a/x")})))
    assert server.take_events(None) == (Event("created", "/a/x"),)
    assert list_responses(server, Exists("/a/x")) == [(Node("/a/x"), [])]
    server.disconnect()
    assert list_responses(server, Exists("/a/x")) == [(None, []), (Node("/a/x"), [])]
    server.apply(_advance_to_read, None, Exists("/a/x"), 1)
    server.disconnect()
    assert list_responses(server, Exists("/a/x")) == [(Node("/a/x"), [])]


@pytest.mark.slow
@pytest.mark.parametrize("earlier", [0, LAST - 2])
def test_the_model_answers_writes_like_the_reference_server(earlier: int) -> None:
    for seed in range(5):
        random, ours, tree = Random(seed), Database(), Tree(frozenset())
        results: list[Any] = []
        ours.on_txn_applied = lambda _zxid, _entry, result, results=results: results.append(result)
        ours.start_leading()
        ours.apply(1, ours.prepare(opening()))
        for zxid in range(2, 300):
            request = choose_request(random)
            if isinstance(request, (*READS, Sync)):
                continue
            ours.apply(zxid, ours.prepare(build_request(request.type, bytes(request.serialize()))))
            wanted, reply = translate_request(request)
            tree, change = prepare_write(tree, SESSION, wanted)
            result = results[-1]
            code = 0 if isinstance(request, Transaction) else result.code  # its parts have their own
            expected = EXCEPTIONS[code] if code else True
            if not code and hasattr(request, "deserialize"):
                expected = project_answer(request.deserialize(result.encode_response(), 0))
            assert change.answer is not None
            assert translate_answer(request, change.answer, reply) == expected, (seed, zxid, request)
            if earlier and request.type == 1 and request.path in FOLDERS and not result.code:
                node = ours.tree.nodes[request.path]
                node.stat = node.stat._replace(cversion=earlier)
                tree = replace(tree, created=tree.created | {(request.path, earlier)})


@pytest.mark.servers
@pytest.mark.parametrize("software", ["ours", pytest.param("installed", marks=pytest.mark.long)])
def test_the_model_allows_the_histories_of_real_clients(
    tmp_path: Path, software: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if software == "installed" and not is_installed():
        pytest.skip("Apache ZooKeeper is not installed")
    random = Random(1)
    layout = EnsembleLayout(
        tmp_path, client_port=free_ports(3)[0], tick=200 if software == "ours" else 500, sync_limit=5
    )
    ensemble = MixedEnsemble(layout, dict.fromkeys(layout.sids, software))
    clients = [Client([layout.port(sid) for sid in layout.sids], Random(seed)) for seed in range(CLIENTS)]
    try:
        ensemble.start()
        ensemble.settle(SERVING_TIMEOUT)
        for client in clients:
            client.start()
        for _ in range(FAULTS):
            time.sleep(random.random())
            sid = random.choice(layout.sids)
            random.choice((ensemble.kill, ensemble.isolate))(sid)
            time.sleep(random.random())
            ensemble.heal()
            ensemble.start()
            ensemble.settle(SERVING_TIMEOUT)
        goals = [(client, count_answers(client) + 50) for client in clients]
        wait_until(
            lambda: all(count_answers(client) > goal for client, goal in goals),
            "all clients are served again",
        )
        for client in clients:
            client.end()
    finally:
        ensemble.stop()
    if any(DEAD in path.read_bytes() for path in tmp_path.glob("s*/zookeeper.log")):
        pytest.xfail("the installed ZooKeeper lost what it had not written (ZOOKEEPER-4409)")
    checker = HistoryChecker([client.history for client in clients], read_transactions(tmp_path))
    assert list(checker.contradictions()) == []
    assert all(count_answers(client) > 50 for client in clients)
    fired = replica.trigger_watches
    monkeypatch.setattr(
        replica, "trigger_watches", lambda change, watches: (fired(change, watches)[0], watches)
    )
    assert list(checker.contradictions()), "a model whose watches fire again and again is allowed too"


def count_answers(client):
    return sum(exchange.answer is not None for exchange in client.history)
