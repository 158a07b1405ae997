"""Every command that accepts ``--json FILE`` writes it, in every mode."""

import json
from pathlib import Path

import pytest

from tests.cli.conftest import TWO_PHASE_COMMIT
from tests.traces import outages
from zabcheck.cli.commands import COMMANDS
from zabcheck.reports.file_kind import FileKind, classify_file

pytestmark = pytest.mark.usefixtures("in_tmp_path", "follow_clock")

MODEL = (TWO_PHASE_COMMIT, "--rms", "1")
MODES = [
    ("check", *MODEL),
    ("check", TWO_PHASE_COMMIT, "--rms", "1..2"),
    ("simulate", *MODEL, "--walks", "1"),
    ("replay", "run.json", "--model", TWO_PHASE_COMMIT),
    ("validate", "logs"),
    ("validate", "logs", "--each"),
    ("validate", "logs", "--follow", "--max-seconds", "0.1"),
    ("quorum", "logs/zoo.cfg"),
    ("quorum", "logs/zoo.cfg", "logs/zoo.cfg"),
    ("releases",),
    ("releases", "3.9.4"),
    ("bugs",),
    ("bugs", "4643"),
    ("gate",),
    ("gate", "--list"),
    ("gate", "--schema"),
    ("gate", "new.toml", "--init"),
    ("prove", "--obligation", "initial-state/left-accepted"),
    ("prove", "--mutants"),
    ("prove", "--obligation", "initial-state/left-accepted", "--smtlib", "scripts"),
    ("refine", "zab", "--servers", "2", "--max-steps", "5"),
    ("refine", "zab", "--servers", "2", "--epochs", "1", "--transactions", "0", "--counterexample"),
    ("demo",),
    ("demo", "healthy"),
    ("demo", "startup-election"),
    ("models",),
    ("models", TWO_PHASE_COMMIT),
    ("properties", TWO_PHASE_COMMIT),
    ("variants", TWO_PHASE_COMMIT),
]
# These commands need servers; tests/conformance and tests/cli/ensemble read their reports.
TESTED_WITH_SERVERS = {"conform", "run"}


@pytest.mark.slow
def test_modes_cover_every_command_with_the_option(zabcheck):
    with_option = {command for command in COMMANDS if "  --json FILE" in zabcheck(command, "--help").out}
    assert with_option == {mode[0] for mode in MODES} | TESTED_WITH_SERVERS


@pytest.mark.slow
@pytest.mark.parametrize(
    "mode",
    MODES,
    ids=lambda mode: " ".join(Path(word).name for word in mode),
)
def test_writes_the_file(zabcheck, mode):
    outages.write("healthy", Path()).rename("logs")
    Path("zabcheck.toml").write_text(
        '[[validate]]\nexpect = "conforms"\nrecordings = "logs"\n', encoding="utf-8"
    )
    if mode[0] == "replay":
        zabcheck("check", TWO_PHASE_COMMIT, "--variant", "hasty", "--json", "run.json")
    outcome = zabcheck(*mode, "--json", "result.json")
    assert outcome.status != 2, outcome.err
    assert json.loads(Path("result.json").read_bytes())
    assert classify_file(Path("result.json")) is FileKind.REPORT, "the next run could not replace the file"


def test_report_does_not_replace_the_new_gate_file(zabcheck):
    assert zabcheck("gate", "--init", "--json", "zabcheck.toml").status == 2
    assert not Path("zabcheck.toml").exists()


@pytest.mark.slow
@pytest.mark.parametrize("mode", [("prove", "--mutants"), ("gate", "--schema"), ("gate", "--list")])
def test_json_replaces_the_text_on_standard_output(zabcheck, mode):
    Path("zabcheck.toml").write_text('[[check]]\nexpect = "holds"\nmodel = "zab"\n', encoding="utf-8")
    assert json.loads(zabcheck(*mode, "--json", "-").out)
