"""``check restart --jars``, and the account of disks against real builds."""

import gzip
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

import zabcheck
from tests.real.jars import DEBIAN, require_build
from tests.real.loader.disks import compare_disk
from tests.traces.disks.conftest import recorded  # noqa: F401 - a fixture
from tests.traces.replica_files import Leader
from zabcheck.checker import UsageError
from zabcheck.cli.main import main
from zabcheck.conformance.builds import disk_loader

pytestmark = pytest.mark.servers

BUGS = Path(__file__).parents[1] / "data/bugs"
FAST = "-XX:TieredStopAtLevel=1"


def check(folder, build="3.9.6", flags="", **scope):
    return zabcheck.check(
        "restart",
        {"recording": folder, "jars": require_build(build), "jvm_flags": f"{FAST} {flags}", **scope},
    )


def write_server(folder, size=1, settings=""):
    leader = Leader()
    zxids = [leader.commit(leader.create(path, bytes(size))) for path in ("/a", "/b")]
    leader.write_snapshot(folder, zxids[0])
    leader.write_log(folder, zxids)
    (folder / "zoo.cfg").write_text(f"dataDir=.\n{settings}")
    return folder


def read_files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.fixture
def scratch(tmp_path, monkeypatch):
    """The folder for temporary files, which must be empty afterwards."""
    (folder := tmp_path / "scratch").mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    monkeypatch.setenv("TMPDIR", str(folder))
    yield folder
    assert not [*folder.iterdir()]


@pytest.fixture
def multis(recorded, tmp_path):  # noqa: F811
    """A standalone server whose log has create2 in multis."""
    shutil.copytree(min((recorded / "before-rollback").rglob("version-2")), tmp_path / "r/version-2")
    (tmp_path / "r/zoo.cfg").write_text("dataDir=.\n")
    return tmp_path / "r"


@pytest.mark.long_except("before-rollback-1-Debian-faulty, as predicted")
@pytest.mark.parametrize(
    ("name", "sid", "build", "outcome"),
    [
        ("background-snapshot", 3, "3.8.6", "equal"),
        ("before-rollback", 1, DEBIAN, "faulty, as predicted"),
        ("unlinked-child.tar.gz", 2, "3.9.6", "faulty, as predicted"),
        ("unloadable-acl.tar.gz", 1, "3.9.6", "exits, as predicted"),
    ],
)
def test_the_account_has_the_tree_that_the_build_loads(name, sid, build, outcome, recorded):  # noqa: F811
    assert compare_disk((BUGS if "." in name else recorded) / name, sid, require_build(build))[0] == outcome


@pytest.mark.usefixtures("scratch")
def test_the_build_outranks_the_prediction_and_changes_no_file(multis):
    before = read_files(multis)
    harmful, harmless = check(multis, DEBIAN, release="3.9.5"), check(multis, release="3.8.0")
    assert (harmful.verdict, harmful.plan.procedure, harmless.verdict) == ("incomplete", None, "holds")
    assert harmful.restart.disks[0].faults.unexplained == ("/jobs", *(f"/jobs/b{n}" for n in range(10)))
    assert "3.9.6" in harmless.restart.build
    assert read_files(multis) == before


def test_the_build_finds_the_repair_for_a_failure_that_was_not_predicted(tmp_path):
    (write_server(tmp_path) / "version-2/log.100000003").touch()
    result = check(tmp_path, "3.8.6", release="3.9.5")
    assert (result.verdict, result.restart.disks[0].kind) == ("incomplete", "damaged")
    assert result.plan.procedure.steps[1].operations[0].files == ("log.100000003",)


@pytest.mark.parametrize(
    ("settings", "verdict"), [("", "incomplete"), ("snapshot.trust.empty=true", "holds")]
)
def test_the_build_gets_the_settings_that_affect_loading(settings, verdict, tmp_path):
    next(write_server(tmp_path, settings=settings).rglob("snapshot.*")).unlink()
    assert check(tmp_path).verdict == verdict


def test_the_build_loads_compressed_files(tmp_path):
    for path, content in read_files(write_server(tmp_path) / "version-2").items():
        path.rename(f"{path}.gz").write_bytes(gzip.compress(content))
    assert check(tmp_path).verdict == "holds"


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize(
    ("flags", "message"),
    [
        pytest.param("", "above jute.maxbuffer", marks=pytest.mark.long),
        pytest.param("-Xmx12m -Djute.maxbuffer=20000000", "out of memory", marks=pytest.mark.long),
        ("-Xwrong", "-Xwrong"),
    ],
)
def test_a_wrong_jvm_flag_is_an_error(flags, message, tmp_path):
    with pytest.raises(UsageError, match=message):
        check(write_server(tmp_path / "r", 9_000_000), flags=flags)


@pytest.mark.usefixtures("scratch")
@pytest.mark.parametrize(
    ("owner", "name", "value", "message"),
    [
        (shutil, "which", lambda _: None, "requires java"),
        (shutil, "disk_usage", lambda _: SimpleNamespace(free=9), "which has 9"),
        (disk_loader, "MIN_TIMEOUT_SECONDS", 0, "did not load"),
    ],
    ids=["java", "space", "time"],
)
def test_a_lack_on_this_machine_is_an_error(owner, name, value, message, tmp_path, monkeypatch):
    scope = {"recording": write_server(tmp_path / "r"), "jars": require_build()}
    monkeypatch.setattr(owner, name, value)
    with pytest.raises(UsageError, match=message):
        zabcheck.check("restart", scope)


@pytest.mark.parametrize("signum", [signal.SIGINT, signal.SIGTERM], ids=["SIGINT", "SIGTERM"])
@pytest.mark.usefixtures("scratch")
def test_an_interrupt_leaves_no_process_and_no_file(signum, tmp_path, monkeypatch):
    pid = tmp_path / "pid"
    (java := tmp_path / "java").write_text(
        f"#!/bin/sh\necho $$ >'{pid}.new'; mv '{pid}.new' '{pid}'; exec sleep 60\n"
    )
    java.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    command = ["check", "restart", "--from", write_server(tmp_path / "r"), "--jars", require_build()]
    with subprocess.Popen(
        [sys.executable, "-m", "zabcheck", *command],
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509 - a background job ignores it
    ) as process:
        while not pid.exists():
            assert process.poll() is None
            time.sleep(0.05)
        process.send_signal(signum)
    assert process.returncode == 3
    with pytest.raises(ProcessLookupError):
        os.kill(int(pid.read_text()), 0)


def test_a_gate_asks_the_present_build_each_time(multis, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("gate.toml").write_text(
        f'[[check]]\nmodel = "restart"\nexpect = "holds"\nrecording = "{multis}"\njars = "lib"\njvm-flags = "{FAST}"\n'
    )
    for build, status in (("3.9.6", 0), (DEBIAN, 3)):
        Path("lib").unlink(missing_ok=True)
        Path("lib").symlink_to(require_build(build))
        assert main(["gate", "gate.toml"]) == status


def test_a_separate_jvm_flag_gets_a_hint(capsys):
    assert main(["check", "restart", "--from", "lost-volume", "--jvm-flags", "-Xmx1g"]) == 2
    assert "--jvm-flags=-Xmx8g" in capsys.readouterr().err
