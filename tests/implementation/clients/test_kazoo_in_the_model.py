"""A `KazooClient` is answered by the model as it is by a server."""

from __future__ import annotations

import pickle
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import Id
from zabcheck.model.recipes.requests import Node
from zabcheck.model.recipes.tree import Tree
from zabcheck.testing.kazoo.model import run_in_isolation
from zabcheck.testing.kazoo.process import KazooProcess

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.implementation.servers import ServerProcess

pytestmark = pytest.mark.servers


def transaction(client: Any, *operations: tuple[Any, ...]) -> list[Any]:
    started = client.transaction()
    for name, *arguments in operations:
        getattr(started, name)(*arguments)
    return [type(one).__name__ if isinstance(one, Exception) else one for one in started.commit()]


CALLS: dict[str, Callable[[Any], Any]] = {
    "create": lambda client: client.create("/t"),
    "create again": lambda client: client.create("/t"),
    "create below nothing": lambda client: client.create("/t/a/b"),
    "create a path": lambda client: client.create("/t/a/b", b"x", makepath=True),
    "sequential": lambda client: client.create("/t/s-", b"1", sequence=True),
    "sequential and ephemeral": lambda client: client.create("/t/s-", sequence=True, ephemeral=True),
    "sequential without a name": lambda client: client.create("/t/", sequence=True),
    "children": lambda client: sorted(client.get_children("/t")),
    "children of nothing": lambda client: client.get_children("/none"),
    "data": lambda client: client.get("/t/a/b")[0],
    "data of nothing": lambda client: client.get("/none"),
    "version": lambda client: client.get("/t/a/b")[1].version,
    "set": lambda client: client.set("/t/a/b", b"yy").version,
    "set another version": lambda client: client.set("/t/a/b", b"yy", version=0),
    "length": lambda client: client.exists("/t/a/b").data_length,
    "nothing": lambda client: client.exists("/none"),
    "delete a folder": lambda client: client.delete("/t/a"),
    "delete another version": lambda client: client.delete("/t/a/b", version=7),
    "delete": lambda client: client.delete("/t/a/b"),
    "delete again": lambda client: client.delete("/t/a/b"),
    "ephemeral": lambda client: client.create("/t/e", ephemeral=True),
    "owner": lambda client: client.exists("/t/e").owner_session_id == client.client_id[0],
    "no owner": lambda client: client.exists("/t/a").owner_session_id,
    "below ephemeral": lambda client: client.create("/t/e/x"),
    "sync": lambda client: client.sync("/t"),
    "ensure": lambda client: client.ensure_path("/t/p/q"),
    "ensure again": lambda client: client.ensure_path("/t/p/q"),
    "transaction": lambda client: transaction(
        client, ("create", "/t/m"), ("check", "/t/m", 0), ("delete", "/t/m")
    ),
    "refused": lambda client: transaction(
        client, ("create", "/t/m"), ("delete", "/none"), ("create", "/t/n")
    ),
    "rolled back": lambda client: client.exists("/t/m"),
    "sequential after deletions": lambda client: client.create("/t/s-", sequence=True),
    "delete all": lambda client: client.delete("/t", recursive=True),
}


def work(client: Any, me: str) -> dict[str, Any]:
    """All calls, with what each has returned or raised."""
    found: dict[str, Any] = {}
    for name, call in CALLS.items():
        try:
            found[name] = call(client)
        except Exception as error:  # noqa: BLE001 - it is compared
            found[name] = type(error).__name__
    return found


def test_the_model_answers_as_a_server_does(shared_server: ServerProcess) -> None:
    _, task = run_in_isolation(KazooProcess(work), Id("c1"), Tree(frozenset({Node("")})))
    with shared_server.client() as client:
        assert pickle.loads(task.answers[0].value) == work(client, "c1")  # noqa: S301 - our own
