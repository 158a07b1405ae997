"""Fixtures that run commands, write model files, and compare output with golden files."""

from __future__ import annotations

import os
import subprocess
import sys
import textwrap
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.masking import mask_measurements
from tests.errors import is_one_error
from tests.real.class_archive import create_archive
from zabcheck import __version__
from zabcheck.cli.main import main
from zabcheck.conformance.apache.cds_archive import get_archive_path
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

ROOT = Path(__file__).parents[2]
TWO_PHASE_COMMIT = str(ROOT / "tests/model/two_phase_commit.py")


@dataclass(frozen=True)
class Outcome:
    """The exit status, standard output and standard error of a command."""

    status: int
    out: str
    err: str


@pytest.fixture(autouse=True)
def isolated_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give each test an empty cache and 80 columns."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("COLUMNS", "80")


@pytest.fixture
def class_archive(isolated_cache: None) -> None:
    """Put the class archive of the distribution's ZooKeeper into the test's cache, so that servers start sooner."""
    source, target = create_archive(), get_archive_path(DEBIAN_JAR_DIR)
    if source != target and source.exists():
        target.parent.mkdir(parents=True)
        target.symlink_to(source)


@pytest.fixture
def in_tmp_path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Run in the temporary directory, so that line wrapping does not depend on the length of its path."""
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def golden_output(golden: Callable[[str], None]) -> Callable[[Outcome], None]:
    """Compare a command's standard output and standard error with the golden file, ignoring measurements."""

    def compare(outcome: Outcome) -> None:
        __tracebackhide__ = True
        errors = "".join(f"stderr: {line}\n" for line in outcome.err.splitlines())
        golden(mask_measurements(outcome.out) + errors)

    return compare


@pytest.fixture
def golden_error(golden: Callable[[str], None]) -> Callable[[Outcome], None]:
    """Assert exit status 2, no standard output, and one error message that equals the golden file."""

    def compare(outcome: Outcome) -> None:
        __tracebackhide__ = True
        assert (outcome.status, outcome.out) == (2, ""), outcome
        assert is_one_error(outcome.err), outcome
        golden(outcome.err.replace(f"installed: {__version__}", "installed: <version>"))

    return compare


@pytest.fixture
def zabcheck(capsys: pytest.CaptureFixture[str]) -> Callable[..., Outcome]:
    """Run a command in this process."""

    def run(*arguments: object) -> Outcome:
        status = main([str(argument) for argument in arguments])
        captured = capsys.readouterr()
        return Outcome(status, captured.out, captured.err)

    return run


@pytest.fixture
def start() -> Iterator[Callable[..., subprocess.Popen[str]]]:
    """Start a command in a subprocess, optionally with the file descriptor ``closed`` closed.

    A process that outlives its test is killed, because its open pipes would fail a later test.
    """
    started = []

    def run(*arguments: object, closed: int | None = None, **options: object) -> subprocess.Popen[str]:
        def prepare() -> None:
            if closed is not None:
                os.close(closed)

        pipes: dict[str, Any] = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **options}
        process = subprocess.Popen(
            [sys.executable, "-m", "zabcheck", *map(str, arguments)],
            env={**os.environ, "PYTHONPATH": str(ROOT / "src")},
            text=True,
            preexec_fn=prepare,  # noqa: PLW1509 - the tests have one thread
            **pipes,
        )
        started.append(process)
        return process

    yield run
    for process in started:
        with process:
            process.kill()


@pytest.fixture
def model_file(tmp_path: Path) -> Callable[..., Path]:
    """Write a model file that consists of `HEADER` and ``source``."""

    def write(source: str, name: str = "mine.py") -> Path:
        path = tmp_path / name
        path.write_text(HEADER + textwrap.dedent(source), encoding="utf-8")
        return path

    return write


HEADER = """\
from dataclasses import dataclass, field
from zabcheck.checker import Model, SetOf, because, choose, option, require

@dataclass(frozen=True)
class Scope:
    most: int = option(3, "how far to count", minimum=1)

@dataclass
class State:
    scope: Scope
    n: int = 0
    items: object = ()

model = Model("counter", "a counter", Scope)

"""


# A correct model whose ``most`` + 1 states form a chain.
COUNTER = """
@model.initial
def initial(scope):
    return State(scope)

@model.transition()
def count(s):
    \"\"\"One more.\"\"\"
    require(s.n < s.scope.most)
    s.n += 1
"""

# Makes a check of `COUNTER` pass.
PROPERTIES = """
@model.invariant()
def bounded(s):
    return s.n <= s.scope.most

@model.final
def done(s):
    return s.n == s.scope.most
"""


@pytest.fixture
def counter(model_file: Callable[..., Path]) -> Path:
    """A model file that contains `COUNTER`."""
    return model_file(COUNTER)
