"""A killed gate leaves no partial report and no child process, and does not affect the next run's result."""

from __future__ import annotations

import fcntl
import json
import signal
import time
from typing import TYPE_CHECKING

import pytest

from tests.cli.conftest import COUNTER, PROPERTIES
from tests.reports.consumers import without_times
from zabcheck.checker.native_engine.persistence.cache import GATE_RESULTS

if TYPE_CHECKING:
    import subprocess
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from tests.cli.conftest import Outcome

pytestmark = pytest.mark.slow

# If the file ``hold`` exists, this model blocks on import and holds a file lock until its process exits.
BLOCKING_MODEL = f"""
import fcntl
import time
from pathlib import Path

here = Path(__file__).parent
if (here / "hold").exists():
    lock = (here / "lock").open("w")
    fcntl.flock(lock, fcntl.LOCK_EX)
    (here / "begun").touch()
    time.sleep(600)
{COUNTER}
{PROPERTIES}
"""

GATE = """
[[check]]
model = "two-phase-commit"
rms = 2
expect = "holds"

[[check]]
model = "mine.py"
expect = "holds"
"""
REPORTS = ("json", "junit", "sarif", "markdown")
TIMEOUT = 60


def attempts() -> Iterator[None]:
    """Yield repeatedly, and fail the test after `TIMEOUT` seconds."""
    deadline = time.monotonic() + TIMEOUT
    while time.monotonic() < deadline:
        yield
        time.sleep(0.02)
    pytest.fail("timed out")


def report_options(folder: Path, name: str) -> list[object]:
    return [word for kind in REPORTS for word in (f"--{kind}", folder / f"{name}.{kind}")]


@pytest.fixture
def folder(tmp_path: Path, model_file: Callable[..., Path]) -> Path:
    model_file(BLOCKING_MODEL)
    (tmp_path / "zabcheck.toml").write_text(GATE, encoding="utf-8")
    (tmp_path / "hold").touch()
    return tmp_path


@pytest.mark.parametrize(
    "signum",
    [
        pytest.param(signal.SIGINT, marks=pytest.mark.long),
        signal.SIGTERM,
        pytest.param(signal.SIGKILL, marks=pytest.mark.long),
    ],
)
def test_signal_during_a_check_leaves_consistent_state(
    folder: Path,
    start: Callable[..., subprocess.Popen[str]],
    zabcheck: Callable[..., Outcome],
    monkeypatch: pytest.MonkeyPatch,
    signum: signal.Signals,
) -> None:
    process = start("gate", folder / "zabcheck.toml", "--jobs", "1", *report_options(folder, "killed"))
    assert process.stderr is not None
    assert process.stderr.readline().startswith("zabcheck: starting 1 of 2: check two-phase-commit")
    next(None for _ in attempts() if (folder / "begun").exists())
    process.send_signal(signum)
    out, err = process.communicate(timeout=TIMEOUT)
    assert "Traceback" not in out + err

    with (folder / "lock").open("w") as lock:
        for _ in attempts():
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            except BlockingIOError:
                continue

    written = {path.name for path in folder.iterdir() if path.is_file()}
    inputs = {"mine.py", "zabcheck.toml", "hold", "lock", "begun"}
    if signum == signal.SIGKILL:
        assert process.returncode == -signum
        assert written == inputs
    else:
        assert process.returncode == 3
        assert written == inputs | {f"killed.{kind}" for kind in REPORTS}
        checks = json.loads((folder / "killed.json").read_bytes())["cells"]
        assert [check["status"] for check in checks] == ["passed", "undecided"]
        assert out.splitlines()[0] == "gate undecided: 1 inconclusive, 1 passed"
    (cache_entry,) = (path for path in (folder / "cache/zabcheck/gate").iterdir())
    assert json.loads(GATE_RESULTS.load(cache_entry.name))["result"]["verdict"] == "holds"

    (folder / "hold").unlink()
    assert zabcheck("gate", folder / "zabcheck.toml", *report_options(folder, "next")).status == 0
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder / "another cache"))
    assert zabcheck("gate", folder / "zabcheck.toml", *report_options(folder, "fresh")).status == 0
    for kind in REPORTS:
        reports = [without_times((folder / f"{name}.{kind}").read_bytes()) for name in ("next", "fresh")]
        assert reports[0] == reports[1]


def test_a_second_signal_does_not_wait(folder: Path, start: Callable[..., subprocess.Popen[str]]) -> None:
    process = start("gate", folder / "zabcheck.toml", "--quiet")
    next(None for _ in attempts() if (folder / "begun").exists())
    for _ in range(3):
        process.send_signal(signal.SIGTERM)
    out, err = process.communicate(timeout=TIMEOUT)
    assert process.returncode in (3, -signal.SIGTERM)  # the latter if a signal arrived during shutdown
    assert "Traceback" not in out + err
