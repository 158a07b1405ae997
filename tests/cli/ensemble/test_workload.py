"""``zabcheck run --recipe``: on our ensemble with faults, on others without, and what makes no sense."""

from __future__ import annotations

import signal
import subprocess
import sys
import time
from typing import TYPE_CHECKING, Any

import pytest

from tests.implementation.servers import ServerProcess
from zabcheck.implementation.local.layout import free_ports

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path


@pytest.fixture
def server(tmp_path: Path) -> Iterator[ServerProcess]:
    """A server that somebody else runs."""
    made = ServerProcess(tmp_path).start()
    yield made
    made.end()


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        (["--recipe", "zab"], "--recipe: zab is no recipe; recipes are lock, "),
        (["--recipe", "lokc"], "unknown model lokc, did you mean lock?"),
        (["--recipe", "lock", "--variant", "as-taugt"], "has no variant as-taugt, did you mean as-taught?"),
        (["--recipe", "collectors", "--clients", "1"], "clients must be a whole number, at least 2"),
        (["--recipe", "naming", "--variant", "counter-at-limit"], "have had 21474836"),
        (["--clients", "4"], "--clients needs a recipe: --recipe NAME, such as lock"),
        (["--hosts", "a:2181"], "--hosts needs a recipe"),
        (["--recipe", "lock", "--hosts", "a:1", "--servers", "5"], "--servers is about servers that are"),
        (["--recipe", "lock", "--data", "x", "--tell", "status"], "--tell gives an order to an ensemble"),
        (["--recipe", "lock", "--hosts", "a:b"], "expected servers such as a:2181,b:2181, not a:b"),
    ],
)
def test_options_that_make_no_sense(
    zabcheck: Callable[..., Any],
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    options: list[str],
    complaint: str,
) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    outcome = zabcheck("run", *options)
    assert (outcome.status, outcome.out, outcome.err.count("\n")) == (2, "", 1)
    assert complaint in outcome.err
    assert not list(tmp_path.iterdir())


def test_kazoo_is_missing() -> None:
    code = "import sys; sys.modules['kazoo'] = None; from zabcheck.cli.main import main; main(sys.argv[1:])"
    said = subprocess.run(
        [sys.executable, "-c", code, "run", "--recipe", "lock"], capture_output=True, text=True, check=True
    )
    assert said.stderr == "zabcheck: --recipe needs kazoo: pip install kazoo greenlet\n"


@pytest.mark.servers
def test_other_servers_are_left_as_they_were(
    start: Callable[..., subprocess.Popen[str]], server: ServerProcess, tmp_path: Path
) -> None:
    """Ctrl-C ends it early, and what was noted is judged."""
    folder = tmp_path / "noted"
    running = start("run", "--recipe", "lock", "--hosts", server.hosts, "--data", folder)
    with server.client() as client:
        while len(client.get_children("/")) == 1:
            time.sleep(0.05)
        while not (folder / "history.jsonl").stat().st_size:
            time.sleep(0.05)
        running.send_signal(signal.SIGINT)
        out, err = running.communicate(timeout=60)
        assert client.get_children("/") == ["zookeeper"]
    assert (running.returncode, err.count("\n")) == (3, 1)
    assert out.startswith("inconclusive: lock: 2 clients, ")
    assert "\n  all that was noted conforms: " in out
    assert out.endswith(f"\n  what the servers did:  zabcheck validate {folder}\n")


@pytest.mark.slow
@pytest.mark.servers
@pytest.mark.parametrize(
    ("options", "status", "verdict"),
    [
        ((), 0, "conforms: lock: 4 clients, "),
        (("--variant", "orders-by-name"), 1, "violates: lock with orders-by-name: "),
    ],
)
def test_servers_are_killed_meanwhile(
    zabcheck: Callable[..., Any], tmp_path: Path, options: tuple[str, ...], status: int, verdict: str
) -> None:
    where = ("--data", tmp_path / "e", "--client-port", free_ports(3)[0], "--tick", 200)
    outcome = zabcheck("run", "--recipe", "lock", "--clients", 4, "--seconds", 10, *where, *options)
    assert (outcome.status, outcome.out.startswith(verdict)) == (status, True)
    assert "\n  meanwhile: " in outcome.out
