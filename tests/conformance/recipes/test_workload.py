"""Recipe workloads on a real server: histories conform, and bugs in a recipe are reported with their location."""

from __future__ import annotations

import re
import threading
from random import Random
from typing import TYPE_CHECKING, Any
from unittest import mock

import pytest
from kazoo.protocol.connection import _CONNECTION_DROP
from kazoo.protocol.serialization import Exists

from zabcheck.api import validate
from zabcheck.checker.errors import UsageError
from zabcheck.conformance.recipes.driver import create_client, stop_client
from zabcheck.conformance.recipes.workload import RecipeWorkload, WorkloadResult
from zabcheck.model import RECIPES, shipped
from zabcheck.model.recipes.requests import Belief, Create, Delete, MySession, Say, Use
from zabcheck.model.recipes.service import coordination, must_end

if TYPE_CHECKING:
    from collections.abc import Generator
    from pathlib import Path

    from kazoo.client import KazooClient

    from tests.implementation.servers import ServerProcess

pytestmark = pytest.mark.servers


def run_workload(
    server: ServerProcess, model: Any, folder: Path, seconds: float = 0.5, faults: int = 0
) -> WorkloadResult:
    """Run a recipe in its default scope for ``seconds``, with ``faults`` client faults, and return the result."""
    stopping = threading.Event()
    with RecipeWorkload(model, model.scope(), server.hosts, folder / "history.jsonl", stopping) as workload:
        random = Random(0)
        for _ in range(faults):
            workload.inject_client_fault(random)
            stopping.wait(seconds / faults)
        stopping.wait(seconds)
        return workload.finish()


@pytest.mark.long_cases("lock")
@pytest.mark.parametrize("name", RECIPES)
def test_recipes_conform_and_leave_nothing(
    shared_server: ServerProcess, client: KazooClient, tmp_path: Path, name: str
) -> None:
    result = run_workload(shared_server, shipped(name), tmp_path)
    assert result.rounds
    assert result.claims
    assert result == WorkloadResult(result.rounds, result.claims)
    assert validate(tmp_path).verdict == "conforms"
    client.chroot = ""
    assert not [node for node in client.get_children("/") if node.startswith("zabcheck-")]


def test_xids_continue_after_a_reconnection(shared_server: ServerProcess) -> None:
    """Apache ZooKeeper can answer a request with the commit of an earlier write that has the same xid."""
    client = create_client(shared_server.hosts)
    client.start()
    try:
        connection = client._connection  # noqa: SLF001
        with mock.patch.object(connection, "_submit", wraps=connection._submit) as submit:  # noqa: SLF001
            client.exists("/")
            client._call(_CONNECTION_DROP, None)  # noqa: SLF001
            client.retry(client.exists, "/")
    finally:
        stop_client(client)
    assert [call.args[2] for call in submit.call_args_list if isinstance(call.args[0], Exists)] == [1, 2]


def raises_error(_me: Any, _scope: Any) -> Generator[Any, Any]:
    yield Create("/a")
    raise ZeroDivisionError("nothing to divide")


def yields_invalid_request(_me: Any, _scope: Any) -> Generator[Any, Any]:
    yield MySession()
    yield "coffee"


def returns_immediately(_me: Any, _scope: Any) -> Generator[Any, Any]:
    yield from ()


@pytest.mark.parametrize("recipe", [raises_error, yields_invalid_request])
def test_recipe_error_names_file_and_line(
    shared_server: ServerProcess, tmp_path: Path, recipe: Any, golden
) -> None:
    model = coordination("mistaken", "a recipe with a mistake", recipe, lambda _scope: [])
    must_end(model)
    line = recipe.__code__.co_firstlineno + 2
    with pytest.raises(UsageError, match=rf"test_workload\.py:{line}: ") as raised:
        run_workload(shared_server, model, tmp_path, 30)
    golden(str(raised.value).partition(f":{line}: ")[2])


def test_a_recipe_may_end_at_once(shared_server: ServerProcess, tmp_path: Path) -> None:
    model = coordination("nothing", "a recipe that asks for nothing", returns_immediately, lambda _scope: [])
    must_end(model)
    assert run_workload(shared_server, model, tmp_path, 0.1).rounds


def uses_without_fencing(_me: Any, _scope: Any) -> Generator[Any, Any]:
    """Claim the resource and use it without a fencing token. Client c2 has the older token."""
    yield Say(Belief("is here", "/x"), 1 if str(_me) == "c2" else 2)
    yield Create(f"/{_me}")
    yield Use()
    yield Delete(f"/{_me}")


def test_counts_unfenced_uses(shared_server: ServerProcess, tmp_path: Path) -> None:
    model = coordination("late", "a recipe without fencing", uses_without_fencing, lambda _scope: [])
    must_end(model)
    result = run_workload(shared_server, model, tmp_path, 1)
    assert 0 < result.unfenced <= result.rounds


def test_lock_conforms_under_client_faults(shared_server: ServerProcess, tmp_path: Path) -> None:
    result = run_workload(shared_server, shipped("lock"), tmp_path, 1, faults=10)
    assert result.rounds
    assert not result.stuck
    outcome = validate(tmp_path)
    assert outcome.verdict == "conforms"
    states = re.findall('"state": "([A-Z]+)"', (tmp_path / "history.jsonl").read_text())
    assert set(states) == {"SUSPENDED", "CONNECTED", "LOST"}
