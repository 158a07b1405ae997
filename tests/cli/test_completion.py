"""Shell completion. The bash script is invoked as bash invokes it on Tab."""

from __future__ import annotations

import subprocess
from typing import TYPE_CHECKING

import pytest

from zabcheck.cli.main import main

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.slow

COMPLETE = r"""
source "$1"; shift
[[ $(complete -p zabcheck) =~ -F\ ([^ ]+) ]]
COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
"${BASH_REMATCH[1]}" zabcheck "${@: -1}" "${@: -2:1}"
printf '%s\n' "${COMPREPLY[@]}"
"""


@pytest.fixture(scope="module")
def script(tmp_path_factory: pytest.TempPathFactory) -> Path:
    file = tmp_path_factory.mktemp("completion") / "zabcheck"
    with pytest.MonkeyPatch.context() as patch, file.open("w") as stream:
        patch.setattr("sys.stdout", stream)
        assert main(["completion", "bash"]) == 0
    return file


@pytest.mark.parametrize(
    ("typed", "offered"),
    [
        ("valid", {"validate"}),
        ("check zoo", {"zookeeper"}),
        ("check tests/model/two", {"tests/model/two_phase_commit.py"}),
        ("check zookeeper --release 3.7.", {"3.7.0", "3.7.1", "3.7.2"}),
        ("check zookeeper --bug ZOOKEEPER-464", {"ZOOKEEPER-4643", "ZOOKEEPER-4646"}),
        ("check zab --variant leader-k", {"leader-keeps-its-history"}),
        ("check zab --property P1", {"P1s"}),
        ("check zookeeper --grain ", {"coarse", "fine"}),
        ("releases 3.6.4", {"3.6.4"}),
        ("bugs ZOOKEEPER-464", {"ZOOKEEPER-4643", "ZOOKEEPER-4646"}),
        ("demo lost", {"lost-volume", "lost-write"}),
        ("gate --json zabcheck.", {"zabcheck.toml"}),
    ],
)
def test_bash_offers_matching_words(script: Path, typed: str, offered: set[str]) -> None:
    words = ["zabcheck", *typed.split(" ")]
    process = subprocess.run(
        ["bash", "-c", COMPLETE, "-", script, *words], capture_output=True, text=True, check=True
    )
    assert set(process.stdout.split()) == offered


@pytest.mark.parametrize("shell", ["zsh", "fish"])
def test_other_shells_get_the_names(shell: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["completion", shell]) == 0
    assert "ZOOKEEPER-4643" in capsys.readouterr().out
