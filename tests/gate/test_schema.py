"""The gate file's JSON Schema is valid, matches the published copy, and agrees with the gate's own validation."""

from __future__ import annotations

import json
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft7Validator

from zabcheck.checker.errors import UsageError
from zabcheck.cli.main import main
from zabcheck.gate.config import read_gate_file
from zabcheck.gate.example import EXAMPLE
from zabcheck.gate.matrix import expand_tables
from zabcheck.gate.options import collect_options
from zabcheck.gate.schema import build_gate_schema
from zabcheck.model import models

ROOT = Path(__file__).parents[2]
PUBLISHED_SCHEMA = ROOT / "docs" / "gate.schema.json"
VALIDATOR = Draft7Validator(build_gate_schema())
MODEL = str(ROOT / "tests/model/two_phase_commit.py")
RECORDING = str(ROOT / "tests/data/recordings/zxid-rollover.tar.gz")


def is_valid(text: str) -> bool:
    return bool(VALIDATOR.is_valid(tomllib.loads(text)))


def get_gate_error(tmp_path: Path, text: str) -> str:
    """Return the gate's error message for a file, or an empty string if the gate accepts it."""
    file = tmp_path / "zabcheck.toml"
    file.write_text(text, encoding="utf-8")
    try:
        expand_tables(read_gate_file(file).tables, 1 << 40)
    except UsageError as usage_error:
        return str(usage_error)
    return ""


@pytest.mark.slow
def test_published_schema_is_up_to_date(capsys: pytest.CaptureFixture[str], generated) -> None:
    assert main(["gate", "--schema"]) == 0
    printed = capsys.readouterr().out
    assert json.loads(printed) == build_gate_schema()
    generated(PUBLISHED_SCHEMA, printed)


@pytest.mark.slow
def test_schema_is_valid_draft_7() -> None:
    Draft7Validator.check_schema(build_gate_schema())


@pytest.mark.parametrize("text", [EXAMPLE, (ROOT / "zabcheck.toml").read_text(encoding="utf-8")])
def test_example_and_project_gate_files_are_valid(text: str) -> None:
    assert is_valid(text)


@pytest.mark.slow
def test_check_jsonschema_accepts_schema(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "check_jsonschema", "--schemafile", str(PUBLISHED_SCHEMA)]
    assert subprocess.run([*command, str(ROOT / "zabcheck.toml")], check=False).returncode == 0
    invalid = tmp_path / "zabcheck.toml"
    invalid.write_text('[[check]]\nmodel = "zab"\nservers = "many"\nexpect = "holds"\n', encoding="utf-8")
    process = subprocess.run([*command, str(invalid)], check=False, capture_output=True, text=True)
    assert process.returncode == 1
    assert "$.check[0].servers" in process.stdout


VALUES: list[Any] = [True, 3, 0.5, "x", "1G", [], [True], [3, 0.5], [["x", "y"]], [[3]], [["x", 3]]]
SUBJECTS = [
    *(("check", f'model = "{name}"\nexpect = "holds"', model) for name, model in models().items()),
    ("check", 'expect = "holds"', None),
    ("check", f'model = "{MODEL}"\nexpect = "holds"', None),
    ("validate", f'recordings = "{RECORDING}"\nexpect = "conforms"', None),
    ("validate", f'recordings = "{RECORDING}"\nexpect = "holds"', None),
]

# Phrases of the errors that the schema must catch too, each with a line that causes the error.
SCHEMA_LEVEL_ERRORS = {
    "(or a list of these)": 'servers = "3"',
    "unknown option": "unknown = 3",
    "an empty list": "servers = []",
    "not allowed in a gate file": 'json = "x"',
}


@pytest.mark.parametrize(("phrase", "line"), SCHEMA_LEVEL_ERRORS.items())
def test_listed_error_phrases_are_current(tmp_path: Path, phrase: str, line: str) -> None:
    """A reworded message would make the negative assertion of the next test vacuous."""
    assert phrase in get_gate_error(tmp_path, f'[[check]]\nmodel = "zab"\nexpect = "holds"\n{line}\n')


@pytest.mark.slow
@pytest.mark.parametrize(("command", "subject", "model"), SUBJECTS)
def test_schema_and_gate_agree_on_keys_and_types(
    tmp_path: Path, command: str, subject: str, model: Any
) -> None:
    refused = 0
    for key in [*collect_options(command, model), "unknown", "json", "each", "help"]:
        for value in VALUES:
            text = f"[[{command}]]\n{subject}\n{key} = {json.dumps(value)}\n"
            error = get_gate_error(tmp_path, text)
            if not is_valid(text):
                assert error, text
                refused += 1
            elif error:  # the command's parser may reject a value for reasons that the schema cannot express
                assert not any(kind in error for kind in SCHEMA_LEVEL_ERRORS)
    assert refused > len(VALUES) * 4


@pytest.mark.parametrize(
    "text",
    [
        "",
        "check = []\n",
        'evidence = ""\n[[check]]\nmodel = "zab"\nexpect = "holds"\n',
        'evidence = 3\n[[check]]\nmodel = "zab"\nexpect = "holds"\n',
        "[[chek]]\n",
        '[check]\nmodel = "zab"\nexpect = "holds"\n',
        '[[check]]\nmodel = "zab"\n',
        '[[check]]\nservers = 3\nexpect = "holds"\n',
        '[[check]]\nmodel = "zabb"\nexpect = "holds"\n',
        '[[check]]\nmodel = []\nexpect = "holds"\n',
        '[[check]]\nmodel = 3\nexpect = "holds"\n',
        '[[check]]\nmodel = "zab"\nexpect = "conforms"\n',
        '[[check]]\nmodel = "zab"\nexpect = ["holds"]\n',
        '[[check]]\nmodel = ["zab", "zookeeper"]\ncrashes = 1\nexpect = "holds"\n',
        '[[check]]\nmodel = "zab"\nvariant = "none"\nexpect = "holds"\n',
        '[[check]]\nmodel = "zookeeper"\nproperty = "P9"\nexpect = "holds"\n',
        f'[[validate]]\nrecordings = "{RECORDING}"\nexpect = "reproduced"\n',
    ],
)
def test_schema_and_gate_both_reject_invalid_file(tmp_path: Path, text: str) -> None:
    assert get_gate_error(tmp_path, text)
    assert not is_valid(text)
