"""A check gets no plain tick if a property is vacuous."""

import json
from pathlib import Path

import pytest

from tests.checker.drawn.gate import run_checks_in_process
from tests.testing.test_not_covered import FINAL, INVARIANT, STEPS
from zabcheck.cli.main import main

MISSPELLED = 'model.leads_to(lambda s: s.n == "one", lambda s: s.n == 9, name="answered")\n'


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)


def run_gate(text, file="zabcheck.toml"):
    Path(file).write_text(text)
    main(["gate", file, "--json", "gate.json", "--jobs", "1"])
    return json.loads(Path("gate.json").read_bytes())["cells"]


@pytest.mark.slow
@pytest.mark.parametrize("table", ['[[check]]\nexpect = "holds"', "[[simulate]]\nwalks = 3"])
@pytest.mark.parametrize(
    ("properties", "status", "vacuous"),
    [
        (INVARIANT, "passed", []),
        (INVARIANT + MISSPELLED, "undecided", ["answered"]),
        (INVARIANT + MISSPELLED + "model.guarantees = {'small': 'n is small'}", "passed", []),
        ("", "undecided", []),
    ],
    ids=["exercised", "no guarantees", "other guarantees", "no property"],
)
def test_which_properties_count_as_important(table, properties, status, vacuous):
    Path("cache.py").write_text(STEPS + (properties and FINAL + properties))
    with run_checks_in_process():
        (cell,) = run_gate(f'{table}\nmodel = "cache.py"\n')
    assert (cell["status"], cell["vacuous"]) == (status, vacuous)
