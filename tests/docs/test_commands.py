"""Every command in the README and the manual runs in an empty folder, and prints the output shown.

If a command writes no file and its output is not shown, CI stops its search at 1,000 states. `make test-all` completes
it.
"""

from __future__ import annotations

import fnmatch
import os
import re
import shlex
import subprocess
import sys
from itertools import starmap
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.checker.agreement import needs_core
from zabcheck.cli.main import main

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

ROOT = Path(__file__).parents[2]
PAGES = {
    str(path.relative_to(ROOT)): path.read_text(encoding="utf-8")
    for path in (ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md")))
}
NOT_RUN = {  # with the reason
    "zabcheck check": "tests/cli/checking/test_suite.py runs the standard suite once for all pages",
    "pip install *": "needs a package index",
    "sudo apt-get install *": "needs a package index",
    ".venv/bin/pip install *": "needs a package index",
    "make *": "installs packages; test_verify.py, .ci/run or the nightly workflow runs its commands",
    "CC=* make dist": "installs packages",
    "python3 -m venv *": "installs packages",
    "python docs/found/*": "needs real servers; see test_zookeeper_findings.py and tests/real",
    "python -c *KazooClient*": "needs the ensemble of `zabcheck run`; see tests/test_macos.py",
    "zabcheck validate ensemble": "needs the ensemble of `zabcheck run`; see tests/test_macos.py",
    "python lock_service.py *": "see test_validating_your_service.py",
    "zabcheck validate * --model lock_model.py *": "see test_validating_your_service.py",
    "mpirun *": "needs Open MPI; see tests/checker/native_engine/test_mpi.py",
    "zabcheck collect *": "needs an ensemble; see tests/real/test_collect.py",
    "zabcheck run *": "runs until interrupted; see tests/cli/ensemble/test_run.py",
    "zabcheck explore *": "runs until interrupted; see tests/cli/checking/test_explore.py",
    "zabcheck replay * --on apache": "needs Apache ZooKeeper; see tests/cli/checking/test_replay_apache.py",
    "zabcheck check * --json kept.json": "only Apache ZooKeeper replays it; see test_replay_apache.py",
    "zabcheck bugs --jars *": "needs Apache ZooKeeper; see tests/cli/checking/test_bugs.py",
    "zabcheck conform *": "needs Apache ZooKeeper; see tests/cli/checking/test_replay_apache.py",
    "zabcheck prove": "takes a minute; tests/cli/checking/test_prove.py proves subsets",
    "zabcheck prove --mutant *": "takes a minute; see tests/cli/checking/test_prove.py",
    "zabcheck validate /var/lib/zookeeper *": "needs a server's data directory",
}
FILES = {  # the input files that a page shows, identified by their first characters
    "docs/tutorial.md": {"zabcheck.toml": "# zabcheck.toml"},
    "docs/guides/model-checking.md": {"on_disk.py": "# on_disk.py"},
    "docs/guides/your-release.md": {"zoo.cfg": "dataDir=", "new.cfg": "server.2="},
    "docs/guides/ci.md": {"failing.toml": "# failing.toml"},
    "docs/guides/validating-your-service.md": {"history.edn": "; history.edn"},
    "docs/guides/kazoo.md": {
        "my_lock.py": "from zabcheck.testing import exclusive",
        "first.py": "from zabcheck.model.recipes.requests import",
    },
}


# Measurements, which vary between runs.
TIMES = re.compile(r"\b(\d+ min )?[0-9.]+( s| min| k states/s)\b|(?<=change, since )[-\d]+\s+[:\d]+")


def list_commands(text: str) -> Iterator[tuple[str, str]]:
    """Yield each command of a page, without its trailing comment, and the output shown below it."""
    for block in re.findall(r"```console\n(.*?)```", text, re.DOTALL):
        yield from re.findall(r"^\$ (.*?)(?:\s+#.*)?\n((?:(?!\$ ).*\n)*)", block, re.MULTILINE)


def walk_page(page: str) -> Iterator[tuple[str, str]]:
    """Yield the commands of a page as `list_commands` does, writing each input file when the page shows it."""
    files, written = FILES.get(page, {}), set()
    for block in re.finditer(r"```\w+\n(.*?)```", PAGES[page], re.DOTALL):
        for name, start in files.items():
            if block[1].startswith(start):
                Path(name).write_text(block[1], encoding="utf-8")
                written.add(name)
        yield from list_commands(block[0])
    assert written == set(files)


def find_skip_reason(command: str) -> str | None:
    return next((why for pattern, why in NOT_RUN.items() if fnmatch.fnmatchcase(command, pattern)), None)


def is_silent_search(command: str, shown: str) -> bool:
    """Return whether a command is a search that is run, but whose output is neither shown nor written to a file."""
    uses_files = re.search(r"--(json|html|export|write-test|checkpoint|resume) ", command)
    return command.startswith("zabcheck check ") and not (shown or uses_files or find_skip_reason(command))


def matches_output(shown: str, printed: str) -> bool:
    """Compare documented and actual output; a line ``…`` matches any lines."""
    lines = (
        "(?:.*\n)*" if line == "…\n" else re.escape(line)
        for line in TIMES.sub("?", shown).splitlines(keepends=True)
    )
    return re.fullmatch("".join(lines), TIMES.sub("?", printed)) is not None


def compare_output(page: str, command: str, shown: str, printed: str, *, rewrite: bool) -> None:
    """Assert that a page shows a command's output, or make it so. Elisions must be restored by hand."""
    printed = printed.strip("\n") + "\n"
    if not shown or matches_output(shown, printed):
        return
    assert rewrite, f"{command}\n{printed}`make rewrite` lets {page} show this"
    text = (ROOT / page).read_text(encoding="utf-8")
    place = re.compile(rf"(^\$ {re.escape(command)}(?:\s+#.*)?\n){re.escape(shown)}", re.MULTILINE)
    (ROOT / page).write_text(place.sub(lambda found: found[1] + printed, text, count=1), encoding="utf-8")


def list_pages(is_wanted: Callable[[str, str], bool]) -> list[str]:
    return [page for page, text in PAGES.items() if any(starmap(is_wanted, list_commands(text)))]


@pytest.fixture
def run(tmp_path, tmp_path_factory, monkeypatch, capsys) -> Callable[[str], str]:
    """Return a function that runs a command in an empty folder, requires no error, and returns its output."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.getbasetemp() / "tables"))
    monkeypatch.setenv("PYTHONHASHSEED", "0")  # as in a gate's processes, which then reuse the cached tables
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)

    def run_command(command: str) -> str:
        if command.startswith("cp "):
            subprocess.run(["sh", "-c", command], check=True)
            return ""
        program, *arguments = shlex.split(command)
        assert program == "zabcheck", command
        status = main([str(ROOT / word) if word.startswith("docs/") else word for word in arguments])
        captured = capsys.readouterr()
        assert status != 2, f"{command}\n{captured.err}"
        return captured.out

    return run_command


@pytest.mark.system
@needs_core
@pytest.mark.parametrize("page", list_pages(lambda command, _: find_skip_reason(command) is None))
def test_commands_print_the_documented_output(page: str, run: Callable[[str], str], rewrite) -> None:
    """The commands run in order, because one may read another's output. The next test completes silent searches."""
    for command, shown in walk_page(page):
        if find_skip_reason(command) is None:
            printed = run(f"{command} --max-states 1000" if is_silent_search(command, shown) else command)
            compare_output(page, command, shown, printed, rewrite=rewrite)


@pytest.mark.system
@pytest.mark.long_except(
    "docs/found/zookeeper-snapshot-during-shutdown.md",
    "docs/found/zookeeper-trunc-after-snap.md",
    "docs/guides/writing-a-model.md",
)
@needs_core
@pytest.mark.parametrize("page", list_pages(is_silent_search))
def test_silent_searches_end_without_an_error(page: str, run: Callable[[str], str]) -> None:
    for command, shown in walk_page(page):
        if command.startswith("cp "):
            run(command)
        elif is_silent_search(command, shown):
            assert run(command), command


@pytest.mark.system
def test_skipped_commands_use_existing_options(capsys: pytest.CaptureFixture[str]) -> None:
    """Also check that every skip pattern still matches a command."""
    skipped = [
        command for text in PAGES.values() for command, _ in list_commands(text) if find_skip_reason(command)
    ]
    for command in skipped:
        # The options of a user's model are not in the help; test_validating_your_service.py runs those commands.
        if command.startswith("zabcheck ") and "--model lock_model.py" not in command:
            assert main([*shlex.split(command)[1 : 3 if " check " in command else 2], "--help"]) == 0
            assert set(re.findall(r"--[a-z-]+", command)) <= set(
                re.findall(r"--[a-z-]+", capsys.readouterr().out)
            )
    assert [pattern for pattern in NOT_RUN if not fnmatch.filter(skipped, pattern)] == []


def test_output_comparison_detects_differences() -> None:
    printed = "violated: a\n  in 3.2 s\n\nnext: b\n"
    assert matches_output("violated: a\n…\nnext: b\n", printed)
    assert matches_output("violated: a\n  in 9 s\n…\n", printed)
    assert not matches_output("violated: a\n", printed)
    assert not matches_output("holds: a\n…\n", printed)
