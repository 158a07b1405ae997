"""``zabcheck server``: startup, shutdown, configuration and one-line errors."""

from __future__ import annotations

import math
import re
import signal
import socket
from pathlib import Path

import pytest

from tests.errors import is_one_error
from tests.implementation.raw_client import RawClient
from tests.implementation.server_config import read_configuration
from tests.implementation.servers import ServerProcess, command
from zabcheck import implementation
from zabcheck.cli.main import main
from zabcheck.formats.config import settings, zoo_cfg
from zabcheck.implementation.unsupported_settings import SUPPORTED_KEYS


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_signal_stops_server(tmp_path: Path, number: signal.Signals, golden) -> None:
    server = ServerProcess(tmp_path).start()
    assert server.end(number) == 0
    golden("".join(server.lines).replace(str(server.port), "<port>"))


@pytest.mark.parametrize(
    "lines",
    [
        "clientPort=1",
        "dataDir=DATA",
        "dataDir=DATA\nclientPort=70000",
        "dataDir=DATA\nclientPort=x",
        "dataDir=DATA\nclientPort=1\ntickTime=0",
        "dataDir=DATA\nclientPort=1\ntickTime=-5",
        "dataDir=DATA\nclientPort=1\nminSessionTimeout=9000\nmaxSessionTimeout=10",
        "dataDir=DATA\nclientPort=1\nsnapCount=many",
        "dataDir=DATA\nclientPort=1\nsnapshotSizeFactor=half",
        "dataDir=DATA\nclientPort=1\nsnapshotSizeFactor=nan",
    ],
)
def test_invalid_configuration_fails_with_one_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], lines: str, golden
) -> None:
    golden(get_startup_error(tmp_path, capsys, lines))


@pytest.mark.parametrize(
    ("lines", "reason"),
    [
        ("dataDir=DATA\nclientPort=1\nclientPortAddress=203.0.113.77", "cannot listen"),
        ("dataDir=/proc/nowhere\nclientPort=1", "cannot use"),
    ],
)
def test_unusable_address_or_directory_fails_with_one_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], lines: str, reason: str
) -> None:
    """Not a golden file, because the errno depends on the system."""
    assert reason in get_startup_error(tmp_path, capsys, lines)


def test_server_255_is_rejected_with_extended_types(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    sid, setting = 255, "extendedTypesEnabled=true"
    (tmp_path / "data").mkdir()
    (tmp_path / "data" / "myid").write_text(str(sid))
    servers = f"server.1=127.0.0.1:2:3\nserver.{sid}=127.0.0.1:4:5"
    path = tmp_path / "zoo.cfg"
    path.write_text(f"dataDir={tmp_path}/data\nclientPort=1\ninitLimit=5\nsyncLimit=5\n{servers}\n{setting}")
    assert main(["server", str(path)]) == 2
    assert "allows at most 254" in capsys.readouterr().err


def test_epoch_file_beyond_java_int_is_rejected(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (files := tmp_path / "data" / "version-2").mkdir(parents=True)
    (files.parent / "myid").write_text("1")
    (files / "acceptedEpoch").write_text(str(2**31))
    (files / "currentEpoch").write_text("0")
    servers = "server.1=127.0.0.1:2:3\nserver.2=127.0.0.1:4:5"
    path = tmp_path / "zoo.cfg"
    path.write_text(f"dataDir={files.parent}\nclientPort=1\ninitLimit=5\nsyncLimit=5\n{servers}")
    assert main(["server", str(path)]) == 2
    assert f"the epoch {2**31} exceeds {2**31 - 1}" in capsys.readouterr().err


def get_startup_error(tmp_path: Path, capsys: pytest.CaptureFixture[str], lines: str) -> str:
    """Return the one-line error with which the server rejects a zoo.cfg that consists of ``lines``."""
    path = tmp_path / "zoo.cfg"
    path.write_text(lines.replace("DATA", str(tmp_path / "data")), encoding="utf-8")
    assert main(["server", str(path)]) == 2
    output = capsys.readouterr()
    assert output.out == ""
    assert is_one_error(output.err)
    return output.err


def test_warns_about_unsupported_settings(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "zoo.cfg"
    lines = ["sslQuorum=false", "localSessionsEnabled=true", "enforceQuota=true", "maxClientCnxns=0"]
    with socket.create_server(("127.0.0.1", 0)) as occupied:
        required = [f"dataDir={tmp_path}", f"clientPort={occupied.getsockname()[1]}"]
        path.write_text("\n".join([*required, *lines]), encoding="ascii")
        assert main(["server", str(path)]) == 2
    stderr_lines = capsys.readouterr().err.splitlines()
    assert (
        stderr_lines[0]
        == f"zabcheck: warning: {path}: ignoring unsupported settings: localSessionsEnabled, enforceQuota"
    )
    assert "cannot listen" in stderr_lines[1]


def test_supported_keys_match_keys_read_by_source() -> None:
    root = Path(implementation.__file__).parent
    sources = {
        path: path.read_text()
        for path in (*root.glob("*.py"), Path(settings.__file__), Path(zoo_cfg.__file__))
    }
    text = "".join(source for path, source in sources.items() if path.name != "unsupported_settings.py")
    assert [key for key in SUPPORTED_KEYS if f'"{key}"' not in text] == []
    # This setting is read to recognize TTL znodes. It keeps its warning, because they do not expire.
    assert set(re.findall(r'settings\.\w+\(\s*"([^"]+)"', text)) - SUPPORTED_KEYS == {"extendedTypesEnabled"}


def test_missing_configuration_file_fails(tmp_path: Path, capsys: pytest.CaptureFixture[str], golden) -> None:
    assert main(["server", str(tmp_path / "none")]) == 2
    golden(capsys.readouterr().err)


@pytest.mark.slow
def test_second_server_cannot_use_same_directory(server: ServerProcess, golden) -> None:
    second = command("server", str(server.folder / "zoo.cfg"))
    _, error = second.communicate(timeout=20)
    assert second.returncode == 2
    golden(error)


@pytest.mark.servers
@pytest.mark.parametrize("damage", ["lost", "damaged"])
def test_missing_or_corrupt_snapshot_prevents_startup(tmp_path: Path, damage: str) -> None:
    server = ServerProcess(tmp_path).start()
    with server.client() as client:
        client.create("/a")
    server.end()
    for path in server.data.glob("snapshot.*"):
        path.write_bytes(b"") if damage == "damaged" else path.unlink()
    process = command("server", str(tmp_path / "zoo.cfg"))
    _, error = process.communicate(timeout=20)
    assert process.returncode == 2
    assert "snapshot" in error
    assert is_one_error(error)


@pytest.mark.servers
def test_log_write_failure_stops_server_without_acknowledging(tmp_path: Path, golden) -> None:
    """A directory in place of the next log file makes the first write fail."""
    server = ServerProcess(tmp_path).start()
    (server.data / "log.1").mkdir()
    with RawClient(server.port) as client:
        assert not client.connect()
    assert server.wait() == 2
    golden(server.lines[-1])


def test_single_server_line_is_standalone_unless_disabled(tmp_path: Path) -> None:
    path = tmp_path / "zoo.cfg"
    base = f"dataDir={tmp_path}\nclientPort=2181\n"
    lines = "".join(f"server.{number}=127.0.0.1:{2888 + number}:{3888 + number}\n" for number in (1, 2, 3))
    for text, is_standalone in [
        (base, True),
        (base + lines, False),
        (base + lines.splitlines()[0], True),
        (base + lines.splitlines()[0] + "\nstandaloneEnabled=false", False),
    ]:
        path.write_text(text, encoding="utf-8")
        assert (read_configuration(path).ensemble is None) == is_standalone


def test_parses_defaults_and_explicit_settings(tmp_path: Path) -> None:
    path = tmp_path / "zoo.cfg"
    path.write_text(f"dataDir={tmp_path}\nclientPort=2181\n", encoding="utf-8")
    configuration = read_configuration(path)
    assert (configuration.tick_ms, configuration.snap_count, configuration.snap_retain_count) == (
        3000,
        100_000,
        None,
    )
    assert configuration.log_dir == configuration.snap_dir == tmp_path / "version-2"
    assert (configuration.clients.host, configuration.clients.min_session_timeout) == ("127.0.0.1", 6000)
    assert (configuration.clients.max_session_timeout, configuration.clients.max_client_connections) == (
        60_000,
        60,
    )
    path.write_text(
        f"dataDir={tmp_path}\ndataLogDir={tmp_path}/logs\nclientPort=2181\nclientPortAddress=0.0.0.0\n"
        "tickTime=10\nautopurge.purgeInterval=1\nautopurge.snapRetainCount=1\n4lw.commands.whitelist=ruok, stat\n",
        encoding="utf-8",
    )
    configuration = read_configuration(path)
    assert (configuration.log_dir, configuration.snap_retain_count) == (tmp_path / "logs" / "version-2", 3)
    assert configuration.clients.host == "0.0.0.0"  # noqa: S104
    assert configuration.clients.command_whitelist == frozenset({"ruok", "stat"})


@pytest.mark.parametrize(
    ("text", "factor"),
    [("0.5", 0.5), ("1", 1), ("0", 0), ("-1", -1), ("-inf", -math.inf), ("1.1", 0.33), ("3e2", 0.33)],
)
def test_parses_snapshot_size_factor(tmp_path: Path, text: str, factor: float) -> None:
    path = tmp_path / "zoo.cfg"
    path.write_text(f"dataDir={tmp_path}\nclientPort=2181\nsnapshotSizeFactor= {text} \n", encoding="utf-8")
    assert read_configuration(path).snapshot_size_factor == factor


@pytest.mark.slow
def test_command_outside_whitelist_is_refused(tmp_path: Path) -> None:
    server = ServerProcess(tmp_path, **{"4lw.commands.whitelist": "ruok"}).start()
    with server.client() as client:
        assert client.command(b"ruok") == "imok"
        assert "not in the whitelist" in client.command(b"mntr")
    server.end()
