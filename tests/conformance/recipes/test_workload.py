"""Recipes on a real server: clients leave histories that conform, and mistakes of a recipe are told in one line."""

from __future__ import annotations

import re
import threading
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.api import validate
from zabcheck.checker.errors import UsageError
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


def play(
    server: ServerProcess, model: Any, folder: Path, seconds: float = 0.5, faults: int = 0
) -> WorkloadResult:
    """The outcome of a recipe that two clients, or as few as it takes, run for some time."""
    over = threading.Event()
    with RecipeWorkload(model, model.scope(), server.hosts, folder / "history.jsonl", over) as company:
        random = Random(0)
        for _ in range(faults):
            company.inject_client_fault(random)
            over.wait(seconds / faults)
        over.wait(seconds)
        return company.finish()


@pytest.mark.parametrize("name", RECIPES)
def test_recipes_conform_and_leave_nothing(
    shared_server: ServerProcess, client: KazooClient, tmp_path: Path, name: str
) -> None:
    played = play(shared_server, shipped(name), tmp_path)
    assert played.rounds
    assert played.claims
    assert played == WorkloadResult(played.rounds, played.claims)
    assert validate(tmp_path).verdict == "conforms"
    client.chroot = ""
    assert not [node for node in client.get_children("/") if node.startswith("zabcheck-")]


def ends_badly(_me: Any, _scope: Any) -> Generator[Any, Any, None]:
    yield Create("/a")
    raise ZeroDivisionError("nothing to divide")


def asks_for_nonsense(_me: Any, _scope: Any) -> Generator[Any, Any, None]:
    yield MySession()
    yield "coffee"


def ends_at_once(_me: Any, _scope: Any) -> Generator[Any, Any, None]:
    yield from ()


@pytest.mark.parametrize(
    ("recipe", "what"),
    [(ends_badly, "ZeroDivisionError: nothing"), (asks_for_nonsense, "coffee: this is no")],
)
def test_mistakes_have_a_place(shared_server: ServerProcess, tmp_path: Path, recipe: Any, what: str) -> None:
    model = coordination("mistaken", "a recipe with a mistake", recipe, lambda _scope: [])
    must_end(model)
    line = recipe.__code__.co_firstlineno + 2
    with pytest.raises(UsageError, match=rf"test_company\.py:{line}: {what}"):
        play(shared_server, model, tmp_path, 30)


def test_a_recipe_may_end_at_once(shared_server: ServerProcess, tmp_path: Path) -> None:
    model = coordination("nothing", "a recipe that asks for nothing", ends_at_once, lambda _scope: [])
    must_end(model)
    assert play(shared_server, model, tmp_path, 0.1).rounds


def late_use(_me: Any, _scope: Any) -> Generator[Any, Any, None]:
    """Two clients take turns in a wrong way: each believes that it is the newest."""
    yield Say(Belief("is here", "/x"), 1 if str(_me) == "c2" else 2)
    yield Create(f"/{_me}")
    yield Use()
    yield Delete(f"/{_me}")


def test_uses_that_come_too_late_are_counted(shared_server: ServerProcess, tmp_path: Path) -> None:
    model = coordination("late", "a recipe without fencing", late_use, lambda _scope: [])
    must_end(model)
    played = play(shared_server, model, tmp_path, 1)
    assert 0 < played.unfenced <= played.rounds


def test_clients_lose_connections_and_sessions(shared_server: ServerProcess, tmp_path: Path) -> None:
    played = play(shared_server, shipped("lock"), tmp_path, 1, faults=10)
    assert played.rounds
    assert not played.stuck
    outcome = validate(tmp_path)
    assert outcome.verdict == "conforms"
    states = re.findall('"state": "([A-Z]+)"', (tmp_path / "history.jsonl").read_text())
    assert set(states) == {"SUSPENDED", "CONNECTED", "LOST"}
