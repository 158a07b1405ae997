"""Client crashes in checks of kazoo code."""

from __future__ import annotations

import json
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from kazoo.exceptions import KazooException, NodeExistsError

import zabcheck
from tests.real.differential.cases import CASES, PROGRAMS
from zabcheck import Options
from zabcheck.cli.main import main
from zabcheck.testing import exclusive
from zabcheck.testing.kazoo.model import build_kazoo_model

pytestmark = pytest.mark.slow

RECIPES = Path(__file__).parents[2] / "recipes" / "kazoo"
NOT_EXPLORED = "crashes were not explored; `--crashes 1`"
ONE_CRASH = {"losses": 0, "expiries": 0, "request_timeouts": 0, "crashes": 1}


def check(work: Any, *properties: str, after: Any = None, **scope: int) -> str:
    """Return the violated property, or else the verdict."""
    model = work if isinstance(work, Path) else build_kazoo_model(work, after=after)
    result = zabcheck.check(model, ONE_CRASH | scope, Options(properties=properties))
    return result.counterexample.property if result.counterexample else result.verdict


@pytest.mark.parametrize("name", [name for name, case in CASES.items() if case.crashes])
def test_only_a_crash_violates_the_property(name: str) -> None:
    file, case = PROGRAMS / f"{name}.py", CASES[name]
    assert check(file, clients=case.clients) == (case.violated or "holds")
    assert check(file, clients=case.clients, crashes=0) == "holds"


@pytest.mark.parametrize(
    ("name", "scope"),
    [
        ("lock", {"crashes": 2}),
        pytest.param("lock_with_sync", {"losses": 1}, marks=pytest.mark.long),
        ("election", {}),
        ("read_write_lock", {}),
    ],
    ids=str,
)
def test_kazoo_recipe_survives_crashes(name: str, scope: dict[str, int]) -> None:
    assert check(RECIPES / f"{name}.py", **scope) == "holds"


def test_a_crashed_holder_has_left_its_block() -> None:
    assert check(PROGRAMS / "crash_releases_lock.py", "ExclusionAcrossExpiry") == "holds"


@pytest.mark.parametrize(("ephemeral", "expected"), [(False, "EverybodyDone"), (True, "holds")])
def test_a_polling_client_continues_once_the_session_has_expired(*, ephemeral: bool, expected: str) -> None:
    def work(client: Any, me: str) -> None:
        while True:
            try:
                client.create("/lock", ephemeral=ephemeral)
                break
            except NodeExistsError:
                time.sleep(1)
        with exclusive("the printer"):
            pass
        client.delete("/lock")

    assert check(work) == expected


@pytest.mark.parametrize(
    ("children", "expected"),
    [("", "AsExpected"), ("a", "AsExpected"), ("ab", "AsExpected"), ("b", "holds")],
)
def test_any_prefix_of_the_writes_in_flight_is_applied(children: str, expected: str) -> None:
    def work(client: Any, me: str) -> bool:
        client.create_async("/a")
        return bool(client.create("/b"))

    def after(client: Any, results: Any) -> bool:
        return results["c1"] or "".join(name for name in "ab" if client.exists(f"/{name}")) != children

    assert check(work, after=after, clients=1) == expected


def test_a_crash_stops_every_thread() -> None:
    def work(client: Any, me: str) -> None:
        cleaner = threading.Thread(target=lambda: (created.wait(), client.delete("/a")))
        created = threading.Event()
        cleaner.start()
        client.create("/a")
        created.set()

    def after(client: Any, _results: Any) -> bool:
        return not client.exists("/a")

    assert [check(work, after=after, clients=1, crashes=n) for n in (0, 1)] == ["holds", "AsExpected"]


def test_the_bound_counts_crashes_and_not_their_expiries() -> None:
    def work(client: Any, me: str) -> str:
        return client.create(f"/{me}", ephemeral=True)

    def after(client: Any, results: Any) -> bool:
        assert all(bool(client.exists(f"/{name}")) == bool(path) for name, path in results.items())
        return any(results.values())

    assert [check(work, after=after, crashes=n) for n in (1, 2)] == ["holds", "AsExpected"]


def test_after_waits_for_an_abandoned_session_too() -> None:
    def work(client: Any, me: str) -> bool:
        with suppress(KazooException):
            client.create("/n", ephemeral=True)
        time.sleep(1)
        return True

    def after(client: Any, results: Any) -> bool:
        return results["c1"] or not client.exists("/n")

    assert check(work, after=after, clients=1, resets=1) == "holds"


def test_a_possible_crash_does_not_hide_a_deadlock() -> None:
    def work(client: Any, me: str) -> None:
        if me == "c1":
            client.Lock("/lock").acquire()
            threading.Event().wait()
        client.exists("/lock")

    assert check(work, "Deadlock") == "Deadlock"


@pytest.mark.parametrize("crashes", [0, 1])
def test_a_pass_says_whether_crashes_were_explored(crashes: int, tmp_path: Path, capsys) -> None:
    command = f"check {PROGRAMS}/crash_in_transaction.py --clients 1 --losses 0 --expiries 0"
    assert main([*command.split(), f"--crashes={crashes}", "--json", str(tmp_path / "result.json")]) == 0
    omissions = json.loads((tmp_path / "result.json").read_bytes())["not_covered"]
    for output in (capsys.readouterr().out, " ".join(omissions)):
        assert (NOT_EXPLORED in output) == (not crashes)


def test_a_gate_says_that_crashes_were_not_explored(tmp_path: Path, capsys) -> None:
    gate, report = tmp_path / "zabcheck.toml", tmp_path / "gate.json"
    gate.write_text(
        f'[[check]]\nmodel = "{PROGRAMS}/crash_in_transaction.py"\nclients = 1\nexpect = "holds"\n'
    )
    assert main(["gate", str(gate), "--json", str(report)]) == 0
    assert NOT_EXPLORED in capsys.readouterr().out
    assert NOT_EXPLORED in json.loads(report.read_bytes())["cells"][0]["not_covered"][0]


def test_a_counterexample_names_the_crash_and_replays(tmp_path: Path, capsys) -> None:
    file, result = str(PROGRAMS / "crash_between_writes.py"), str(tmp_path / "result.json")
    assert main(["check", file, "--clients=1", "--crashes=1", "--json", result]) == 1
    capsys.readouterr()
    assert main(["replay", result, "--model", file]) == 1
    output = " ".join(capsys.readouterr().out.split())
    assert (
        "2 c1 crashes with no response to its request to set /from to 0 (crash_between_writes.py:10) 3"
        in output
    )
    assert "3 the leader expires the session of the crashed client c1" in output
