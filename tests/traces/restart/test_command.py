"""``zabcheck check restart``: its screen, its JSON, and the commands that open its trace."""

import gzip
import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.traces.restart.ensembles import Server, write_ensemble, zxids
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.cli.main import main

EXAMPLE = ("check", "restart", "--from", "lost-volume", "--repair", "3")


@pytest.fixture(autouse=True)
def terminal(monkeypatch, tmp_path):
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.chdir(tmp_path)


def run(capsys, folder, *options):
    status = main(["check", "restart", "--from", str(folder), "--release", "3.8.0", *options])
    return status, capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "options", "status"),
    [
        ("lagging", (), 0),
        ("restored", (), 1),
        ("five-one-wiped", (), 1),
        ("gap-restored", (), 1),
        ("full-disk-two-wiped", ("--repair", "3"), 1),
        ("outage-full-disk", (), 1),
        ("five", ("--down", "4,5", "--wipe", "3"), 1),
        ("reused-epoch-purged", (), 3),
    ],
)
def test_the_report_fits_a_terminal(name, options, status, ensembles, capsys):
    actual, text = run(capsys, ensembles / name, *options)
    assert actual == status
    assert len(re.sub(r"sh -ec '[^']*'", "SCRIPT", text).splitlines()) <= 24  # a script counts as one line
    # This command has no line break, so that it can be pasted.
    assert max(len(row) for row in text.splitlines() if not row.lstrip().startswith("(cd ")) <= 80


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize(("servers", "orders"), [(5, 10), (7, 35)], ids=["small", "large"])
def test_different_disks_fit_a_terminal_and_verbose_lists_every_order(tmp_path, capsys, servers, orders):
    folder = write_ensemble(
        tmp_path, [Server(), *(Server(zxids(1, count), 1) for count in range(1, servers))]
    )
    status, text = run(capsys, folder, "--transactions", "0")
    assert (status, len(text.splitlines()) <= 24) == (1, True)
    assert "Plan:" in text
    assert "Assumes:" in text
    rows = run(capsys, folder, "--transactions", "0", "--verbose")[1].partition("Assumes:")[0].splitlines()
    assert sum(row.startswith(("  ✓", "  !", "  ✗")) for row in rows) == orders


@pytest.mark.slow
def test_json_has_the_orders_and_the_action_of_the_text(capsys):
    assert main([*EXAMPLE, "--json", "r.json"]) == 1
    report, text = json.loads(Path("r.json").read_text()), " ".join(capsys.readouterr().out.split())
    restart = report["restart"]
    assert restart["recommended"] == [1, 3]
    assert restart["action"] == "; ".join(step["text"] for step in report["plan"]["steps"])
    assert report["plan"]["steps"][1]["operations"][0]["command"] in text
    assert [(order["first"], order["leaders"], order["is_harmful"]) for order in restart["orders"]] == [
        ([1, 3], [3], False),
        ([2, 3], [3], False),
        ([1, 2], [1], True),
    ]
    assert restart["orders"][2]["dropped"] == [
        {
            "first": "0x200000014",
            "last": "0x200000029",
            "count": 22,
            "holders": [3],
            "may_be_committed": True,
            "is_count_exact": True,
        }
    ]
    assert [disk["kind"] for disk in restart["disks"]] == ["intact", "empty", "repaired"]


@pytest.mark.slow
def test_the_trace_opens_with_real_zxids(capsys):
    assert main([*EXAMPLE, "--json", "r.json", "--html", "r.html", "--write-test", "test_r.py"]) == 1
    assert "0x200000029 ✓" in Path("r.html").read_text()
    endpoints, _ = load_endpoints(["r.json"])
    steps = json.loads(Path("r.json").read_text())["counterexample"]["steps"]
    start = endpoints.dispatch("about", {})["start"]
    assert len(start["path"]) == len(steps)
    place = endpoints.dispatch("place", {"root": start["root"], "path": start["path"]})
    assert len(place["taken"]) == len(steps)
    assert "0x200000029 ✓" in json.dumps(place, ensure_ascii=False)
    capsys.readouterr()
    assert main(["replay", "r.json"]) == 1
    assert "0x200000029" in capsys.readouterr().out


@pytest.mark.slow
def test_a_generated_test_replays_the_trace(ensembles, capsys):
    assert run(capsys, ensembles / "lagging", "--wipe", "2", "--write-test", "test_r.py")[0] == 1
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "test_r.py"], capture_output=True, text=True, check=False
    )
    assert "KeepsCommits" in Path("test_r.py").read_text()
    assert done.returncode == 1, done.stdout
    assert "0x200000029" in done.stdout


@pytest.mark.slow
def test_the_gate_calls_the_option_recording(ensembles, capsys):
    table = f'[[check]]\nmodel = "restart"\nrecording = "{ensembles}/lagging"\nrelease = "3.8.0"\n'
    Path("zabcheck.toml").write_text(
        f'{table}down = [1, 2, 3]\nexpect = "holds"\n{table}wipe = 2\nexpect = "violated by KeepsCommits"\n'
    )
    assert main(["gate"]) == 0
    Path("zabcheck.toml").write_text(f'{table}wipe = [[1, 2]]\nexpect = "holds"\n')
    assert main(["gate"]) == 1
    assert "KeepsCommits" in capsys.readouterr().out


def test_no_report_is_written_over_the_recording(ensembles, capsys):
    folder = ensembles / "lagging"
    assert run(capsys, folder, "--json", str(folder / "s1/version-2/log.100000001"))[0] == 2


@pytest.mark.slow
def test_a_tail_that_some_orders_drop_has_steps_but_no_pass(tmp_path, capsys):
    """If server 2 was restored from a backup, it may have acknowledged the tail that some orders drop."""
    servers = [Server(zxids(1, 4), 1), Server(zxids(1, 4), 1), Server(zxids(1, 5), 1)]
    status, text = run(capsys, write_ensemble(tmp_path / "r", servers))
    assert status == 3
    assert "keeps every transaction in the supplied files" in (text := " ".join(text.split()))
    assert "! 1 and 2 2 drops 0x100000005" in text


@pytest.mark.slow
def test_a_gzipped_transaction_log_is_a_stated_premise(tmp_path, capsys):
    log = write_ensemble(tmp_path / "r", [Server(zxids(1, 4), 1)] * 3) / "s2/version-2/log.100000001"
    log.with_name(f"{log.name}.gz").write_bytes(gzip.compress(log.read_bytes()))
    log.unlink()
    status, text = run(capsys, tmp_path / "r")
    assert status == 0
    assert "log.*.gz of server 2 are compressed only in the recording" in " ".join(text.split())
