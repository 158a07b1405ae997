"""The Python API, the command line, the gate, the pytest fixtures and the explorer agree on the same input."""

from __future__ import annotations

import json
import shutil
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

import zabcheck
from zabcheck.checker import UsageError, check
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.cli.main import main
from zabcheck.format_versions import RESULT
from zabcheck.model_loader import load_model
from zabcheck.reports.commands.validate import build_validation_document
from zabcheck.reports.json import serialize_check_result
from zabcheck.testing.check_fixture import CheckFixture
from zabcheck.testing.recording_fixture import RecordingFixture
from zabcheck.traces.event import Recording

if TYPE_CHECKING:
    from zabcheck.checker import CheckResult

HERE = Path(__file__).parent
# Keys of a result that depend on how the search ran.
VOLATILE_KEYS = {
    "seconds",
    "peak_memory_bytes",
    "bytes_per_state",
    "collision_bound",
    "evaluations",
    "coverage",
    "workers",
}


@dataclass(frozen=True)
class Query:
    """A query with its expected verdict."""

    model: str
    verdict: str
    scope: dict[str, Any] = field(default_factory=dict)
    variant: tuple[str, ...] = ()
    properties: tuple[str, ...] = ()
    states: int | None = None

    @property
    def options(self) -> dict[str, Any]:
        """The query as command-line options, by name."""
        options = {"variant": self.variant, "property": self.properties, "max-states": self.states}
        return self.scope | {name: value for name, value in options.items() if value}


QUERIES = [
    Query("two-phase-commit", "holds"),
    Query("zab", "holds", {"servers": 2}, properties=("P1s",)),
    Query("zab", "incomplete", {"servers": 2}),
    Query(
        "zab",
        "violated",
        {"servers": 2, "epochs": 2},
        variant=("commitld-forgotten",),
        properties=("LeaderInBroadcast",),
    ),
    Query("zookeeper", "violated", {"servers": 2}, variant=("ZOOKEEPER-3769",), properties=("Join",)),
    Query("zookeeper", "violated", variant=("ZOOKEEPER-2307",), properties=("EpochFiles",)),
    Query("zookeeper", "incomplete", {"quorum": "zoo.cfg", "phases": "election", "release": "3.8.0"}),
    Query("zookeeper", "incomplete", {"servers": 2, "release": "3.8.0"}, states=10),
    Query("two_phase_commit.py", "violated", variant=("hasty",)),
]


# Keys in which `zabcheck.check` adds to `zabcheck.checker.check`: the root cause, and the bounds that the caller set.
API_ONLY_KEYS = ("counterexample", "subject", "chosen")


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    Path("zoo.cfg").write_text("".join(f"server.{n}=zk{n}:2888:3888\n" for n in (1, 2, 5)))
    Path("two_phase_commit.py").write_bytes((HERE / "model/two_phase_commit.py").read_bytes())
    return tmp_path


def normalize(result: CheckResult | dict[str, Any]) -> dict[str, Any]:
    """Return a result as JSON, without the volatile keys and with paths relative to the working directory."""
    document = result if isinstance(result, dict) else json.loads(json.dumps(serialize_check_result(result)))
    stable = {key: value for key, value in document.items() if key not in VOLATILE_KEYS}
    without_folder: dict[str, Any] = json.loads(json.dumps(stable).replace(f"{Path.cwd()}/", ""))
    return without_folder


@pytest.mark.slow
@pytest.mark.long_except(
    "two-phase-commit-holds",
    "zab-holds",
    "zab-incomplete",
    "zab-commitld-forgotten",
    "two_phase_commit.py-hasty",
)
@pytest.mark.parametrize(
    "query", QUERIES, ids=lambda query: f"{query.model}-{'-'.join(query.variant) or query.verdict}"
)
def test_api_cli_and_fixture_agree_on_check(
    query: Query, project: Path, request: pytest.FixtureRequest
) -> None:
    options = zabcheck.Options(query.properties, zabcheck.Limits(states=query.states), workers=2)
    expected = normalize(zabcheck.check(query.model, query.scope, options, variant=query.variant))
    assert expected["verdict"] == query.verdict

    arguments = [
        f"--{name}={item}"
        for name, value in query.options.items()
        for item in (value if isinstance(value, tuple) else [value])
    ]
    assert main(["check", query.model, *arguments, "--json", "result.json", "--quiet"]) in (0, 1, 3)
    origin = {"builtin": False} if query.model.endswith(".py") else {}  # the file's model has a built-in name
    assert normalize(json.loads(Path("result.json").read_bytes())) == expected | RESULT.fields | origin

    claims = CheckFixture(project, request.node)(
        query.model, **{name.replace("-", "_"): v for name, v in query.options.items()}
    )
    assert normalize(claims._run_query()[1]) == expected  # noqa: SLF001 - the public methods would raise on a mismatch

    if "quorum" not in query.scope:
        model = load_model(query.model)
        from_checker = normalize(check(model, model.scope(**query.scope), options, variant=query.variant))
        assert {**from_checker, **{name: expected[name] for name in API_ONLY_KEYS}} == expected
        assert (from_checker["counterexample"] or {}).get("steps") == (expected["counterexample"] or {}).get(
            "steps"
        )


@pytest.mark.slow
@pytest.mark.long_cases("all")
@pytest.mark.parametrize("queries", [[*QUERIES[1:3], *QUERIES[-2:]], QUERIES], ids=["one per verdict", "all"])
def test_gate_agrees_with_api(queries: list[Query]) -> None:
    """The gate agrees with the API on every verdict, and on the violated property."""
    tables = []
    for query in queries:
        options = zabcheck.Options(query.properties, zabcheck.Limits(states=query.states))
        properties = zabcheck.check(query.model, query.scope, options, variant=query.variant).properties
        violated = next(
            (name for name, p in properties.items() if p.verdict in ("violated", "unreached")), ""
        )
        expect = "holds" if query.verdict != "violated" else f"violated by {violated}"
        values = query.options | {"model": query.model, "expect": expect}
        if query.verdict == "violated":
            values.pop("property", None)
        tables.append("[[check]]\n" + "".join(f"{name} = {json.dumps(v)}\n" for name, v in values.items()))
    Path("zabcheck.toml").write_text("".join(tables))
    status = main(["gate", "--json", "gate.json", "--quiet"])
    cells = json.loads(Path("gate.json").read_bytes())["cells"]
    assert [cell["status"] for cell in cells] == [
        "undecided" if query.verdict == "incomplete" else "passed" for query in queries
    ]
    assert status == 3


# (source, options, status). A source without a directory is exported from a counterexample.
RECORDINGS = {
    "healthy": ("data/recordings/zxid-rollover.tar.gz", {}, "healthy"),
    "data loss": ("../src/zabcheck/recordings/lost-write.zip", {}, "data loss"),
    "outage": ("../src/zabcheck/recordings/no-quorum.zip", {"release": "3.8.0"}, "outage"),
    "events": ("compatibility/inputs/two-leaders.jsonl", {}, "violation"),
    "export": ("run.jsonl", {}, "violation"),
    "export with a model": ("run.jsonl", {"model": "two-phase-commit"}, "violation"),
    "ITF": ("run.itf.json", {}, "violation"),
    "ITF with a release": ("run.itf.json", {"release": "3.8.0"}, "violation"),
}


def write_recording(source: str) -> str:
    """Put a recording into the working directory, and return its name."""
    if "/" in source:
        return Path(shutil.copy(HERE / source, ".")).name
    assert main(["check", "two-phase-commit", "--variant", "hasty", "--export", source, "--quiet"]) == 1
    return source


def serialize_outcome(outcome, name: str) -> dict[str, Any]:
    """Return the JSON report of an outcome, without the keys that describe the ensemble."""
    document = build_validation_document(outcome, Recording(track="recording", seq=0), (name,))
    del document["release"], document["servers"]
    return normalize(json.loads(json.dumps(document)))


@pytest.mark.slow
@pytest.mark.parametrize("case", RECORDINGS)
def test_api_cli_fixture_and_explorer_agree_on_validation(case: str) -> None:
    source, options, status = RECORDINGS[case]
    name = write_recording(source)
    expected = serialize_outcome(zabcheck.validate(name, **options), name)
    assert expected["status"] == status

    arguments = [name, *(f"--{option}={value}" for option, value in options.items())]
    main(["validate", *arguments, "--json", "result.json", "--quiet"])
    from_cli = json.loads(Path("result.json").read_bytes())
    assert normalize({key: from_cli[key] for key in expected}) == expected
    assert serialize_outcome(RecordingFixture(Path(name), options).outcome, name) == expected
    if "model" not in options and not name.endswith(".json"):  # the explorer opens only recordings
        assert serialize_outcome(load_endpoints(arguments)[0]._outcome, name) == expected  # noqa: SLF001


@pytest.mark.slow
@pytest.mark.long_except("export with a model")
@pytest.mark.parametrize("case", RECORDINGS)
def test_gate_agrees_with_api_on_validation(case: str) -> None:
    source, options, _ = RECORDINGS[case]
    name = write_recording(source)
    expected = serialize_outcome(zabcheck.validate(name, **options), name)
    table = options | {"recordings": name, "expect": "conforms"}
    Path("zabcheck.toml").write_text("[[validate]]\n" + "".join(f'{k} = "{v}"\n' for k, v in table.items()))
    main(["gate", "--json", "gate.json", "--quiet"])
    (cell,) = json.loads(Path("gate.json").read_bytes())["cells"]
    assert cell["reason"] == f"{expected['status']}: {expected['headline']}"


def test_entry_points_agree_that_a_step_log_needs_a_model(capsys: pytest.CaptureFixture[str]) -> None:
    Path("steps.jsonl").write_text('{"action": "elect", "node": 1}\n')
    message = "'steps.jsonl' is a trace of a model, but no model was given"
    with pytest.raises(UsageError, match=message):
        zabcheck.validate("steps.jsonl")
    with pytest.raises(UsageError, match=message):
        load_endpoints(["steps.jsonl"])
    with pytest.raises(pytest.fail.Exception, match=message):
        RecordingFixture(Path("steps.jsonl"), {}).healthy()
    assert main(["validate", "steps.jsonl"]) == 2
    assert message in capsys.readouterr().err


@pytest.mark.slow
def test_api_and_cli_agree_that_an_itf_trace_cannot_be_redacted(capsys: pytest.CaptureFixture[str]) -> None:
    name, message = write_recording("run.itf.json"), "--redact does not support the ITF trace of a model"
    with pytest.raises(UsageError, match=message):
        zabcheck.validate(name, redact=True)
    assert main(["validate", name, "--redact"]) == 2
    assert message in capsys.readouterr().err
