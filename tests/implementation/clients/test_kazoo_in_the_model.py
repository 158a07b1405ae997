"""A `KazooClient` gets the same results from the recipe model as from a real server."""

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


def commit_multi(client: Any, *operations: tuple[Any, ...]) -> list[Any]:
    multi = client.transaction()
    for name, *arguments in operations:
        getattr(multi, name)(*arguments)
    return [type(result).__name__ if isinstance(result, Exception) else result for result in multi.commit()]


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
    "transaction": lambda client: commit_multi(
        client, ("create", "/t/m"), ("check", "/t/m", 0), ("delete", "/t/m")
    ),
    "refused": lambda client: commit_multi(
        client, ("create", "/t/m"), ("delete", "/none"), ("create", "/t/n")
    ),
    "rolled back": lambda client: client.exists("/t/m"),
    "sequential after deletions": lambda client: client.create("/t/s-", sequence=True),
    "delete all": lambda client: client.delete("/t", recursive=True),
}


def work(client: Any, me: str) -> dict[str, Any]:
    """Run all `CALLS`, and return each one's result or exception name."""
    results: dict[str, Any] = {}
    for name, call in CALLS.items():
        try:
            results[name] = call(client)
        except Exception as error:  # noqa: BLE001 - the exception is the result
            results[name] = type(error).__name__
    return results


def test_model_returns_same_results_as_server(shared_server: ServerProcess) -> None:
    _, task = run_in_isolation(KazooProcess(work), Id("c1"), Tree(frozenset({Node("")})))
    with shared_server.client() as client:
        assert pickle.loads(task.answers[0].value) == work(client, "c1")  # noqa: S301 - pickled by this test
