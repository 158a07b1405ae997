"""``zabcheck run --recipe``: on a local ensemble with faults, on external servers, and with bad options."""

from __future__ import annotations

import json
import re
import signal
import time
from typing import TYPE_CHECKING, Any

import pytest

from tests.implementation.servers import ServerProcess
from tests.traces.rules.test_mixed_ensembles import read_events, unpack
from zabcheck.cli.ensemble import run, workload
from zabcheck.cli.exit_status import STATUS_BY_VERDICT
from zabcheck.implementation.local.layout import free_ports
from zabcheck.reports.file_kind import FileKind, classify_file

if TYPE_CHECKING:
    import subprocess
    from collections.abc import Callable, Iterator
    from pathlib import Path


@pytest.fixture
def server(tmp_path: Path) -> Iterator[ServerProcess]:
    """A server that the command under test does not control."""
    process = ServerProcess(tmp_path).start()
    yield process
    process.end()


@pytest.mark.parametrize(
    "options",
    [
        "--recipe zab",
        "--recipe lokc",
        "--recipe lock --variant as-taugt",
        "--recipe collectors --clients 1",
        "--recipe naming --variant counter-at-limit",
        "--clients 4",
        "--hosts a:2181",
        "--json -",
        "--recipe lock --hosts a:1 --servers 5",
        "--recipe lock --data x --tell status",
        "--recipe lock --hosts a:b",
    ],
)
def test_rejects_bad_options_without_creating_files(
    zabcheck, monkeypatch, tmp_path: Path, golden_error, options: str
) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    golden_error(zabcheck("run", *options.split()))
    assert not list(tmp_path.iterdir())


@pytest.mark.servers
def test_leaves_no_znodes_on_external_servers(
    start: Callable[..., subprocess.Popen[str]], server: ServerProcess, tmp_path: Path
) -> None:
    """Ctrl-C ends the workload early, and its history is still validated."""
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
    assert "\n  Protocol:  conforms (" in out
    assert out.endswith(f"\n  Details:   zabcheck validate {folder}\n")


@pytest.mark.long_cases("violates")
@pytest.mark.servers
@pytest.mark.parametrize(
    ("options", "status", "verdict"),
    [
        (("--seconds", "3"), 0, "conforms: lock: 4 clients, "),
        (("--seconds", "10", "--variant", "orders-by-name"), 1, "violates: lock with orders-by-name: "),
    ],
    ids=["conforms", "violates"],
)
def test_injects_faults_and_reports_the_verdict(
    zabcheck: Callable[..., Any], tmp_path: Path, options: tuple[str, ...], status: int, verdict: str
) -> None:
    layout = ("--data", tmp_path / "e", "--client-port", free_ports(3)[0], "--tick", 200)
    outcome = zabcheck("run", "--recipe", "lock", "--clients", 4, *layout, *options)
    assert (outcome.status, outcome.out.startswith(verdict)) == (status, True)
    assert "\n  Faults: " in outcome.out


def test_each_verdict_has_its_exit_code_in_the_help() -> None:
    for status, verdict in workload.VERDICTS.items():
        assert STATUS_BY_VERDICT[verdict] == status
        assert f"{status:d} {verdict}" in run.EPILOG


@pytest.mark.slow
def test_counts_the_failovers_since_the_start_of_the_run(tmp_path: Path) -> None:
    """The leader of the recording was isolated, killed, and disconnected from both followers."""
    folder = unpack("reference", tmp_path)
    assert workload.count_failovers(folder, 0) == 3
    assert workload.count_failovers(folder, read_events(folder, 1)[-1]["wall"]) == 0


@pytest.mark.servers
def test_default_faults_replace_the_leader(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    folder, report = tmp_path / "e", tmp_path / "run.json"
    options = ("--data", folder, "--client-port", free_ports(3)[0], "--json", report)
    outcome = zabcheck("run", "--recipe", "lock", "--seconds", 10, *options)
    result = json.loads(report.read_text())
    last_epoch = max(int(path.read_text()) for path in folder.glob("s*/data/version-2/currentEpoch"))
    assert (outcome.status, result["verdict"]) == (0, "conforms"), outcome.out
    assert classify_file(report) is FileKind.REPORT, "the next run could not replace the file"
    assert 1 <= result["failovers"] < last_epoch
    assert "P1s" in result["checked_guarantees"]
    assert re.search(rf"\n  Failovers: +{result['failovers']}\n", outcome.out)
    assert "Not checked:" not in outcome.out

    outcome = zabcheck("run", "--recipe", "lock", "--seconds", 0.01, *options)
    result = json.loads(report.read_text())
    assert (result["failovers"], result["checked_guarantees"]) == (0, []), "only the earlier run checked them"
    assert "Not checked:" in outcome.out


@pytest.mark.servers
def test_says_that_a_run_without_a_failover_checked_no_guarantee(
    zabcheck: Callable[..., Any], tmp_path: Path
) -> None:
    """The first fault of this seed is a pause, and the workload ends long before the timeout."""
    options = ("--data", tmp_path / "e", "--client-port", free_ports(3)[0], "--set", "syncLimit=200")
    outcome = zabcheck("run", "--recipe", "lock", "--seconds", 1, *options)
    assert outcome.status == 0
    assert re.search(r"pause leader \(1\).*\n  Failovers: +0\n  Not checked: +neither ", outcome.out)
