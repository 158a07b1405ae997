"""``zabcheck run --recipe`` with a kazoo function ``work(client, me)``."""

from __future__ import annotations

import pickle
import threading
from random import Random
from textwrap import dedent
from typing import TYPE_CHECKING

import pytest

from tests.implementation.servers import ServerProcess
from tests.real.differential.cases import PROGRAMS
from zabcheck.testing.live.client_process import ClientReport, Ending, Section
from zabcheck.testing.live.faults import FaultPlanner, Phase, Point
from zabcheck.testing.live.rounds import Round, RoundRunner

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

CORRECT = """
from kazoo.client import KazooClient
from zabcheck.testing import exclusive

calls = []

def before(client):
    client.create("/app/n", b"0", makepath=True)

def work(client, me):
    calls.append(me)
    own = KazooClient("127.0.0.1:1/app")
    own.start()
    with own.Lock("/lock"), exclusive("n"):
        own.set("/n", b"%d" % (int(own.get("/n")[0]) + 1))
    print("output of", me)
    return calls

def after(client, results):
    assert results == {"c1": ["c1"], "c2": ["c2"]}
    assert client.get("/app/n")[0] == b"2"
"""
VIOLATIONS = {
    "MutualExclusion": """
        from zabcheck.testing import exclusive
        def work(client, me):
            with exclusive("printer"):
                client.create("/" + me)
                while len(client.get_children("/")) < 2:
                    pass
        """,
    "NoFailure": """
        def work(client, me):
            client.handler.spawn(client.get, "/missing").join()
        """,
    "Deadlock": """
        def work(client, me):
            client.Lock("/lock").acquire()
        """,
    "AsExpected": """
        def work(client, me):
            client.create("/" + me, ephemeral=True)
        def after(client, results):
            return not client.get_children("/")
        """,
}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServerProcess]:
    process = ServerProcess(tmp_path_factory.mktemp("server")).start()
    yield process
    process.end()


def write_program(folder: Path, source: str) -> str:
    (folder / "program.py").write_text(dedent(source))
    return str(folder / "program.py")


@pytest.mark.servers
def test_correct_code_conforms_and_leaves_no_znodes(zabcheck, server: ServerProcess, tmp_path: Path) -> None:
    """Each client has its own module state, and its own KazooClient is redirected with its chroot."""
    options = ("--hosts", server.hosts, "--seconds", 0.1, "--data", tmp_path / "run")
    assert zabcheck("run", "--recipe", write_program(tmp_path, CORRECT), *options).status == 0
    assert "output of c2" in (tmp_path / "run" / "clients.log").read_text()
    with server.client() as client:
        assert client.get_children("/") == ["zookeeper"]


@pytest.mark.servers
@pytest.mark.parametrize("name", VIOLATIONS)
def test_reports_the_violated_property(zabcheck, server: ServerProcess, tmp_path: Path, name: str) -> None:
    program = write_program(tmp_path, VIOLATIONS[name])
    outcome = zabcheck("run", "--recipe", program, "--hosts", server.hosts, "--data", tmp_path / "run")
    assert (outcome.status, outcome.out.split()[:3]) == (1, ["violates:", "work:", f"{name}:"])


@pytest.mark.servers
def test_unreached_block_is_inconclusive(zabcheck, server: ServerProcess, tmp_path: Path) -> None:
    source = """
        from zabcheck.testing import exclusive
        def work(client, me):
            if client.exists("/enabled"):
                with exclusive("printer"):
                    pass
        """
    options = ("--hosts", server.hosts, "--seconds", 0.1, "--data", tmp_path / "run")
    assert zabcheck("run", "--recipe", write_program(tmp_path, source), *options).status == 3


@pytest.mark.servers
@pytest.mark.parametrize(("fault", "session_count"), [("losses", 1), ("expiries", 2)])
def test_only_an_expiry_replaces_the_session(
    server: ServerProcess, tmp_path: Path, fault: str, session_count: int
) -> None:
    source = """
        import time
        def work(client, me):
            time.sleep(0.01)
            client.retry(client.exists, "/")
        """
    program = write_program(tmp_path, source)
    with RoundRunner(program, server.hosts, tmp_path / "log", threading.Event(), clients=1) as runner:
        runner.run_round()
        report = runner.run_round(**{fault: 1}).clients["c1"]
    assert (len(report.faults), len(report.open_until)) == (1, session_count)


@pytest.mark.servers
def test_losses_drop_both_a_request_and_its_response(server: ServerProcess, tmp_path: Path) -> None:
    source = """
        from kazoo.exceptions import ConnectionLoss
        def work(client, me):
            try:
                client.create("/x")
            except ConnectionLoss:
                return bool(client.exists("/x"))
        """
    program = write_program(tmp_path, source)
    with RoundRunner(program, server.hosts, tmp_path / "log", threading.Event(), clients=1) as runner:
        runner.run_round()
        reports = [runner.run_round(losses=1).clients["c1"] for _ in range(4)]
    assert {report.faults[0].point: pickle.loads(report.result) for report in reports} == {  # noqa: S301 - our own
        "before Create /x": None,
        "that drops the request Create /x": False,
        "that drops the response to Create /x": True,
        "after Create /x": None,
    }


@pytest.mark.servers
def test_a_crash_kills_the_process_and_its_session_outlives_it(server: ServerProcess, tmp_path: Path) -> None:
    source = """
        import time
        def work(client, me):
            if me == "c2":
                return bool(client.exists("/member"))
            client.create("/member", ephemeral=True)
            try:
                time.sleep(0.01)
            finally:
                client.create("/cleaned")
        def after(client, results):
            assert client.get_children("/") == []
        """
    program = write_program(tmp_path, source)
    with RoundRunner(program, server.hosts, tmp_path / "log", threading.Event()) as runner:
        runner.run_round()
        observed = runner.run_round(crashes=1)
    assert (observed.clients["c1"].ending, observed.after.ending) == (Ending.CRASHED, Ending.RETURNED)
    assert observed.clients["c2"].result == pickle.dumps(True)


@pytest.mark.servers
def test_reports_the_crash_behind_a_violation(zabcheck, server: ServerProcess, tmp_path: Path) -> None:
    options = ("--hosts", server.hosts, "--crashes", 1, "--data", tmp_path / "run")
    outcome = zabcheck("run", "--recipe", PROGRAMS / "crash_keeps_lock.py", *options)
    assert (outcome.status, outcome.out.split()[:3]) == (1, ["violates:", "work:", "Deadlock:"])
    assert "crash of c1 inside exclusive('the printer')" in outcome.out


def test_planner_tries_sleeps_first_and_every_point_before_it_repeats_one() -> None:
    planner = FaultPlanner(["c1", "c2"], Random(0))
    points = [Point(phase, "", "program.py:1", 1) for phase in Phase]
    planner.record(planner.plan(0, 1), "c1", points)
    plans = [planner.plan(0, 1) for _ in points]
    targets = [plan.faults["c1"][0].point for plan in plans]
    assert set(targets) == set(points)
    assert {point.phase for point in targets[:2]} == {Phase.SLEEP, Phase.EXCLUSIVE}
    assert {plan.first for plan in plans} == {"c1"}


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        # (is shared, token, entered, left, end of the session)
        ((False, None, 1, 4, 9), (False, None, 2, 3, 9), [True]),
        ((False, None, 1, 2, 9), (False, None, 3, 4, 9), []),
        ((True, None, 1, 4, 9), (True, None, 2, 3, 9), []),
        ((False, None, 1, 5, 2), (False, None, 3, 4, 9), [False]),
        ((False, 7, 1, 5, 2), (False, 8, 3, 4, 9), []),
        ((False, 8, 1, 5, 2), (False, 7, 3, 4, 9), [False]),
    ],
)
def test_classifies_overlaps(first: tuple, second: tuple, expected: list[bool]) -> None:
    reports = {
        name: ClientReport(sections=[Section("r", shared, token, 0, 1, entered, left)], open_until={1: end})
        for name, (shared, token, entered, left, end) in (("c1", first), ("c2", second))
    }
    assert [overlap.has_open_sessions for overlap in Round(reports).list_overlaps()] == expected


@pytest.mark.parametrize(
    "options",
    [
        "--losses 0",
        "--recipe lock --expiries 1",
        "--crashes 0",
        "--recipe lock --crashes 1",
        "--recipe program.py --variant x",
        "--recipe program.py:other",
    ],
)
def test_rejects_bad_options(zabcheck, monkeypatch, tmp_path: Path, options: str) -> None:
    monkeypatch.chdir(tmp_path)
    write_program(tmp_path, CORRECT)
    assert zabcheck("run", *options.split()).status == 2
