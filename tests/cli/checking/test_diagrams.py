"""The options that write HTML reports, diagrams, charts and state graphs."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from zabcheck.cli.main import main

MODEL = str(Path(__file__).parents[2] / "model/two_phase_commit.py")
HASTY = ["check", MODEL, "--variant", "hasty", "--no-cache", "--quiet"]


pytestmark = pytest.mark.usefixtures("in_tmp_path")


@pytest.mark.slow
def test_exports_counterexample_in_every_format(capsys: pytest.CaptureFixture[str]) -> None:
    names = ["x.svg", "x.mmd", "x.shiviz", "x.itf.json"]
    exports = [word for name in names for word in ("--export", name)]
    assert main([*HASTY, "--html", "x.html", *exports, "--diagram"]) == 1
    assert "Diagram  ● step" in capsys.readouterr().out
    assert all(Path(name).stat().st_size > 200 for name in [*names, "x.html"])
    assert json.loads(Path("x.itf.json").read_text(encoding="utf-8"))["states"]


@pytest.mark.slow
def test_exports_do_not_depend_on_worker_count(capsys: pytest.CaptureFixture[str]) -> None:
    for number, workers in enumerate("12"):
        main([*HASTY, "--html", f"{number}.html", "--export", f"{number}.svg", "--workers", workers])
    for suffix in ("html", "svg"):
        assert Path(f"0.{suffix}").read_bytes() == Path(f"1.{suffix}").read_bytes()


@pytest.mark.parametrize(
    "options",
    [
        "--export x.png",
        "--html -",
        "--html x.svg --export x.svg",
        "--html no/where.html",
        "--charts no/where.svg",
        "--charts x.html",
        "--charts x.svg --export x.svg",
        "--junit x.svg --sarif x.svg",
        "--junit - --json /dev/stdout",
    ],
)
def test_rejects_bad_outputs_before_the_search(options: str, zabcheck, golden_error) -> None:
    golden_error(zabcheck(*HASTY, *options.split()))


@pytest.mark.slow
def test_charts_do_not_depend_on_worker_count(capsys: pytest.CaptureFixture[str]) -> None:
    for number, workers in enumerate("12"):
        assert main([*HASTY, "--charts", f"{number}.svg", "--workers", workers]) == 1
    assert Path("0.svg").read_bytes() == Path("1.svg").read_bytes()
    assert "decide_commit" in Path("0.svg").read_text(encoding="utf-8")


@pytest.mark.slow
def test_exported_witness_validates_unless_altered(zabcheck, golden_output) -> None:
    zab = ["check", "zab", "--servers", "2", "--transactions", "1", "--epochs", "1", "--quiet"]
    goal = ["--property", "CommittedEverywhere", "--witness", "CommittedEverywhere"]
    assert zabcheck(*zab, *goal, "--json", "w.json", "--export", "w.jsonl").status == 0
    lines = Path("w.jsonl").read_text(encoding="utf-8").splitlines()
    steps = json.loads(Path("w.json").read_bytes())["witness"]["steps"]
    assert [json.loads(line).get("transition") for line in lines] == [None, *(s["transition"] for s in steps)]
    outcome = zabcheck("validate", "w.jsonl")
    assert outcome.status == 0
    golden_output(outcome)
    last = json.loads(lines[-1])
    last["seen"] = dict.fromkeys(last["seen"], "another")
    Path("x.jsonl").write_text("\n".join([*lines[:-1], json.dumps(last)]) + "\n", encoding="utf-8")
    assert main(["validate", "x.jsonl"]) == 1


@pytest.mark.slow
def test_exported_run_of_a_mutant_violates_its_property(zabcheck, golden_output) -> None:
    mutant = ["check", "zab", "--variant", "leader-keeps-its-history", "--property", "P1s", "--quiet"]
    assert zabcheck(*mutant, "--export", "x.jsonl").status == 1
    outcome = zabcheck("validate", "x.jsonl")
    assert outcome.status == 1
    golden_output(outcome)


def test_scenario_cannot_be_exported_as_events(zabcheck, golden_error) -> None:
    golden_error(zabcheck("demo", "orphan-discarded", "--export", "x.jsonl"))


@pytest.mark.slow
def test_export_without_a_trace_writes_nothing(zabcheck, golden_output) -> None:
    command = ("check", MODEL, "--no-cache", "--quiet", "--export", "x.svg")
    outcome = zabcheck(*command)
    assert (outcome.status, Path("x.svg").exists()) == (0, False)
    golden_output(outcome)
    Path("x.svg").write_text("earlier", encoding="utf-8")
    outcome = zabcheck(*command)
    assert (outcome.status, Path("x.svg").read_text(encoding="utf-8")) == (0, "earlier")
    golden_output(outcome)


@pytest.mark.slow
def test_diagram_of_a_recording_marks_the_violation(zabcheck, golden_output, golden) -> None:
    Path("bad.jsonl").write_text(
        '{"kind":"recording","track":"recording","seq":0,"voters":[1,2,3],"release":"3.8.0"}\n'
        '{"kind":"epoch_set","track":"s1/log","seq":0,"server":1,"epoch":"0x3"}\n'
        '{"kind":"epoch_set","track":"s1/log","seq":1,"server":1,"epoch":"0x2"}\n',
        encoding="utf-8",
    )
    outcome = zabcheck("validate", "bad.jsonl", "--html", "x.html", "--diagram")
    assert outcome.status == 1
    golden_output(outcome)
    golden("\n".join(re.findall(r'<p class="legend">(.*)</p>', Path("x.html").read_text(encoding="utf-8"))))
    assert main(["validate", "bad.jsonl", "--each", "--html", "x.html"]) == 2


@pytest.mark.slow
def test_graph_format_follows_the_suffix(zabcheck, golden_error) -> None:
    assert zabcheck("graph", MODEL, "--output", "g.json").status == 0
    assert json.loads(Path("g.json").read_text(encoding="utf-8"))["nodes"]
    golden_error(zabcheck("graph", MODEL, "--output", "g.txt"))
