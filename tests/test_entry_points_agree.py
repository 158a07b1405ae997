"""The same questions through every door: the Python API, the command line, the gate, and the fixtures of pytest."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

import zabcheck
from zabcheck.checker import check
from zabcheck.cli.main import main
from zabcheck.format_versions import RESULT
from zabcheck.model_loader import load_model
from zabcheck.reports.json import serialize_check_result
from zabcheck.testing.check_fixture import CheckFixture
from zabcheck.testing.recording_fixture import RecordingFixture

if TYPE_CHECKING:
    from zabcheck.checker import CheckResult

HERE = Path(__file__).parent
RECORDING = HERE / "data/recordings/zxid-rollover.tar.gz"
TOOK = {
    "seconds",
    "peak_memory_bytes",
    "bytes_per_state",
    "collision_bound",
    "evaluations",
    "coverage",
    "workers",
}
"""The keys of a result that say how the search went."""


@dataclass(frozen=True)
class Row:
    """A question, and what must be answered."""

    model: str
    verdict: str
    scope: dict[str, Any] = field(default_factory=dict)
    variant: tuple[str, ...] = ()
    properties: tuple[str, ...] = ()
    states: int | None = None

    @property
    def words(self) -> dict[str, Any]:
        """The question in the words of the command line."""
        options = {"variant": self.variant, "property": self.properties, "max-states": self.states}
        return self.scope | {name: value for name, value in options.items() if value}


ROWS = [
    Row("zab", "holds", {"servers": 2}),
    Row("zab", "holds", {"servers": 2}, properties=("P1s",)),
    Row(
        "zab",
        "violated",
        {"servers": 2, "epochs": 2},
        variant=("commitld-forgotten",),
        properties=("LeaderInBroadcast",),
    ),
    Row("zookeeper", "violated", {"servers": 2}, variant=("ZOOKEEPER-3769",), properties=("Join",)),
    Row("zookeeper", "violated", variant=("ZOOKEEPER-2307",), properties=("EpochFiles",)),
    Row("zookeeper", "holds", {"quorum": "zoo.cfg", "phases": "election", "release": "3.8.0"}),
    Row("zookeeper", "incomplete", {"servers": 2, "release": "3.8.0"}, states=10),
    Row("two_phase_commit.py", "violated", variant=("hasty",)),
]


OF_THE_FRONT_DOOR = ("counterexample", "subject", "chosen")
"""Parts of an answer that say more than the checker alone: the turning point, and what was typed."""


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    Path("zoo.cfg").write_text("".join(f"server.{n}=zk{n}:2888:3888\n" for n in (1, 2, 5)))
    Path("two_phase_commit.py").write_bytes((HERE / "model/two_phase_commit.py").read_bytes())
    return tmp_path


def said(result: CheckResult | dict[str, Any]) -> dict[str, Any]:
    """The answer, without how long it took; the file of a quorum by its name, which may have a folder."""
    found = result if isinstance(result, dict) else json.loads(json.dumps(serialize_check_result(result)))
    answer = {key: value for key, value in found.items() if key not in TOOK}
    without_folder: dict[str, Any] = json.loads(json.dumps(answer).replace(f"{Path.cwd()}/", ""))
    return without_folder


@pytest.mark.parametrize("row", ROWS, ids=lambda row: f"{row.model}-{'-'.join(row.variant) or row.verdict}")
def test_a_question(row: Row, here: Path, request: pytest.FixtureRequest) -> None:
    options = zabcheck.Options(row.properties, zabcheck.Limits(states=row.states), workers=2)
    expected = said(zabcheck.check(row.model, row.scope, options, variant=row.variant))
    assert expected["verdict"] == row.verdict

    words = [
        f"--{name}={each}"
        for name, value in row.words.items()
        for each in (value if isinstance(value, tuple) else [value])
    ]
    assert main(["check", row.model, *words, "--json", "result.json", "--quiet"]) in (0, 1, 3)
    assert said(json.loads(Path("result.json").read_bytes())) == expected | RESULT.fields

    claims = CheckFixture(here, request.node)(
        row.model, **{name.replace("-", "_"): v for name, v in row.words.items()}
    )
    assert said(claims._run_query()[1]) == expected  # noqa: SLF001 - a claim shows its result only when it is met

    if "quorum" not in row.scope:
        model = load_model(row.model)
        plain = said(check(model, model.scope(**row.scope), options, variant=row.variant))
        assert {**plain, **{name: expected[name] for name in OF_THE_FRONT_DOOR}} == expected
        assert (plain["counterexample"] or {}).get("steps") == (expected["counterexample"] or {}).get("steps")


@pytest.mark.slow
def test_the_gate() -> None:
    """Each cell has the same answer; a violation is named by a property that the API finds violated."""
    tables = []
    for row in ROWS:
        options = zabcheck.Options(row.properties, zabcheck.Limits(states=row.states))
        found = zabcheck.check(row.model, row.scope, options, variant=row.variant).properties
        violated = next((name for name, p in found.items() if p.verdict in ("violated", "unreached")), "")
        expect = "holds" if row.verdict != "violated" else f"violated by {violated}"
        values = row.words | {"model": row.model, "expect": expect}
        values.pop("property", None)
        tables.append("[[check]]\n" + "".join(f"{name} = {json.dumps(v)}\n" for name, v in values.items()))
    tables.append(f'[[validate]]\nrecordings = "{RECORDING}"\nexpect = "conforms"\n')
    Path("zabcheck.toml").write_text("".join(tables))
    status = main(["gate", "--json", "gate.json", "--quiet"])
    cells = json.loads(Path("gate.json").read_bytes())["cells"]
    assert [cell["status"] for cell in cells] == [
        *("undecided" if row.verdict == "incomplete" else "passed" for row in ROWS),
        "passed",
    ]
    assert status == 3


@pytest.mark.slow
def test_a_recording() -> None:
    outcome = zabcheck.validate(RECORDING)
    assert outcome.verdict == "conforms"
    assert main(["validate", str(RECORDING), "--json", "result.json", "--quiet"]) == 0
    written = json.loads(Path("result.json").read_bytes())
    again = RecordingFixture(RECORDING, {}).conforms()
    for one in (outcome, again):
        aliases = {name: alias.verdict for j in one.properties for name, alias in j.derive_aliases().items()}
        assert written["properties"] == {j.property.name: j.verdict for j in one.properties} | aliases
        assert (written["remarks"], written["notes"]) == (list(one.remarks), list(one.notes))
        assert (written["events"], written["reason"]) == (one.events, one.reason)
