"""Every command of the README and the docs runs as it is written, in an empty folder, and prints what they show."""

from __future__ import annotations

import fnmatch
import re
import shlex
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from zabcheck.checker import native_available
from zabcheck.cli.main import main

if TYPE_CHECKING:
    from collections.abc import Iterator

ROOT = Path(__file__).parents[2]
PAGES = {
    str(path.relative_to(ROOT)): path.read_text(encoding="utf-8")
    for path in (ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md")))
    if path.name != "operators.md"  # test_operators.py has the logs that it speaks of
}
NOT_RUN = {
    "pip install *": "there may be no network",
    "sudo apt-get install *": "as above",
    ".venv-dev/bin/pip install *": "as above",
    "make *": "it installs; .ci/run does it",
    "CC=* make dist": "as above",
    "python3 -m venv *": "as above",
    "python docs/found/*": "real servers, stopped at the worst moment; tests/real does the like",
    ".venv-dev/bin/python -m tests.implementation.campaign *": "a campaign; tests/implementation has a short one",
    ".venv-dev/bin/python -m tests.implementation.changing *": "as above",
    "mpirun *": "Open MPI; tests/checker/native_engine/test_mpi.py has it",
    "zabcheck check zab * --max-memory 20G*": "billions of states",
    "zabcheck check zab * --epochs 4 * --max-memory 18G --no-cache": "as above",
    "zabcheck check zookeeper * --election fine * --max-memory 19000M --no-cache": "as above",
    "zabcheck run *": "it runs until somebody ends it; tests/cli/ensemble/test_run.py does",
    "zabcheck explore *": "as above; tests/cli/checking/test_explore.py does",
    "zabcheck completion *": "it writes into the home folder; tests/cli/test_completion.py has the shells",
    "zabcheck replay * --on apache": "servers of Apache ZooKeeper; tests/cli/checking/test_replay_apache.py has them",
    "zabcheck conform *": "as above",
    "python docs/site/servers.py *": "it writes into the docs what a campaign found",
    "zabcheck prove": "a minute; tests/cli/checking/test_prove.py asks for parts of it",
    "zabcheck prove --mutant *": "as above",
    "zabcheck refine zab": "a minute; tests/cli/checking/test_refine.py has smaller bounds",
    "zabcheck validate /var/lib/zookeeper *": "the data of a server that is not here",
}
"""Commands that no test of this file runs, each with the reason."""
FILES = {
    "docs/writing-a-model.md": {"two_phase_commit.py": '"""Two-phase commit'},
    "docs/recipes.md": {"my_lock.py": "from zabcheck.testing import exclusive"},
    "docs/reconfiguration.md": {"old.cfg": "server.1=", "new.cfg": "server.2="},
    "docs/command-line.md": {"zoo.cfg": "server.1="},
}
"""Files that a page shows and its commands read, each with the beginning of its text."""


TIMES = re.compile(r"\b[0-9.]+( s| min| k states/s)\b")
"""The measurements in a command's output, which are others each time."""


def commands(text: str) -> Iterator[tuple[str, str]]:
    """Every command of a page, without the comment behind it, and what is shown below it."""
    for block in re.findall(r"```console\n(.*?)```", text, re.DOTALL):
        yield from re.findall(r"^\$ (.*?)(?:\s+#.*)?\n((?:(?!\$ ).*\n)*)", block, re.MULTILINE)


def reason(command: str) -> str | None:
    """The reason why a command is not run here, if there is one."""
    return next((why for pattern, why in NOT_RUN.items() if fnmatch.fnmatchcase(command, pattern)), None)


def is_shown(shown: str, printed: str) -> bool:
    """True if this was printed, where a line ``…`` stands for any lines."""
    lines = (
        "(?:.*\n)*" if line == "…\n" else re.escape(line)
        for line in TIMES.sub("?", shown).splitlines(keepends=True)
    )
    return re.fullmatch("".join(lines), TIMES.sub("?", printed)) is not None


def rewrite(page: str, command: str, shown: str, printed: str) -> None:
    """Let a page show all that was printed; what was left out before has to be left out again by hand."""
    text = (ROOT / page).read_text(encoding="utf-8")
    place = re.compile(rf"(^\$ {re.escape(command)}.*\n){re.escape(shown)}", re.MULTILINE)
    (ROOT / page).write_text(place.sub(lambda found: found[1] + printed, text, count=1), encoding="utf-8")


@pytest.mark.slow  # CI takes the README, which is the first
@pytest.mark.skipif(not native_available(), reason="takes long without the core")
@pytest.mark.parametrize(
    "page",
    [page for page, text in PAGES.items() if any(reason(command) is None for command, _ in commands(text))],
)
def test_the_commands_run(
    page: str,
    tmp_path: Path,
    tmp_path_factory: pytest.TempPathFactory,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    pytestconfig: pytest.Config,
) -> None:
    """One after the other, since one may read what another has written."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.getbasetemp() / "learned"))
    for name, start in FILES.get(page, {}).items():
        (text,) = re.findall(rf"```\w+\n({re.escape(start)}.*?)```", PAGES[page], re.DOTALL)
        Path(name).write_text(text, encoding="utf-8")
    for command, shown in commands(PAGES[page]):
        if reason(command) is None:
            program, *arguments = shlex.split(command)
            assert program == "zabcheck", command
            status = main(arguments)
            said = capsys.readouterr()
            printed = said.out.strip("\n") + "\n"
            assert status != 2, f"{command}\n{said.err}"
            if shown and not is_shown(shown, printed):
                assert pytestconfig.getoption("rewrite"), (
                    f"{command}\n{printed}--rewrite lets {page} show this"
                )
                rewrite(page, command, shown, printed)


def test_the_others_are_understood(capsys: pytest.CaptureFixture[str]) -> None:
    """Each is a command with options that exist, and each reason is still needed."""
    left = [command for text in PAGES.values() for command, _ in commands(text) if reason(command)]
    for command in left:
        if command.startswith("zabcheck "):
            assert main([*shlex.split(command)[1 : 3 if " check " in command else 2], "--help"]) == 0
            assert set(re.findall(r"--[a-z-]+", command)) <= set(
                re.findall(r"--[a-z-]+", capsys.readouterr().out)
            )
    assert [pattern for pattern in NOT_RUN if not fnmatch.filter(left, pattern)] == []


def test_what_is_shown_can_be_wrong() -> None:
    printed = "violated: a\n  in 3.2 s\n\nnext: b\n"
    assert is_shown("violated: a\n…\nnext: b\n", printed)
    assert is_shown("violated: a\n  in 9 s\n…\n", printed)
    assert not is_shown("violated: a\n", printed)
    assert not is_shown("holds: a\n…\n", printed)
