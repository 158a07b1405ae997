"""Every front end warns if a release passes, although it violates a guarantee in other bounds."""

import json
from pathlib import Path

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck.cli.main import main

pytestmark = [pytest.mark.slow, needs_core]
BOUNDS = {"release": "3.9.6", "servers": 2}
WARNING = "with other bounds, CommittedSurvives is violated by trunc-of-committed"
GENERAL_WARNING = "3.9.6 violates a guarantee in other checks"


@pytest.mark.parametrize(
    ("model", "options", "start"),
    [
        ("failover", {"compose": True, "properties": ("CommittedSurvives",)}, WARNING),
        ("failover", {"properties": ("CommittedSurvives",)}, WARNING),
        ("failover", {"properties": ("Integrity",)}, GENERAL_WARNING),
        ("fle", {"properties": ("ElectionTerminates",)}, GENERAL_WARNING),
        ("fle-voter", {"properties": ("VoteAllowed",)}, GENERAL_WARNING),
    ],
    ids=["composed", "guarantee", "other property", "election", "voter"],
)
def test_the_warning_is_also_listed_as_not_covered(model, options, start):
    result = zabcheck.check(model, BOUNDS, zabcheck.Options(**options))
    (warning,) = (text for text in result.warnings if text.startswith(start))
    assert result.verdict == "holds"
    assert warning in result.not_covered
    assert [caveat.label for caveat in result.caveats if caveat.text == warning] == ["Warning"]


def test_a_check_of_all_properties_warns():
    coarse = dict.fromkeys(("grain", "election", "discovery"), "coarse")
    result = zabcheck.check("failover", {"release": "3.9.6", **coarse})
    (warning,) = (text for text in result.warnings if "CommittedSurvives is violated by trunc-of" in text)
    assert (result.verdict, warning in result.not_covered) == ("holds", True)


@pytest.mark.long_cases("zookeeper")
@pytest.mark.parametrize("model", ["zookeeper", "failover"])
def test_a_gate_that_passes_random_walks_warns(model, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("zabcheck.toml").write_text(
        f'[[simulate]]\nmodel = "{model}"\nrelease = "3.9.6"\nservers = 2\nwalks = 100\n'
        'property = "CommittedSurvives"\n'
    )
    assert main(["gate", "--github", "--json", "result.json"]) == 0
    lines = "".join(capsys.readouterr()).splitlines()
    assert any(line.startswith("::warning") and WARNING in line for line in lines)
    (result,) = json.loads(Path("result.json").read_text())["cells"]
    assert result["not_covered"][0].startswith(WARNING)


def test_quiet_keeps_the_warning(capsys):
    command = "check failover --release 3.9.6 --servers 2 --property CommittedSurvives --quiet"
    assert main(command.split()) == 0
    assert WARNING in " ".join(capsys.readouterr().err.split())


def test_the_proposed_fixes_have_no_such_warning():
    result = zabcheck.check("fle", {"servers": 2})
    assert (result.subject, result.warnings) == ("ZooKeeper with the proposed fixes and --servers 2", ())


@pytest.mark.parametrize(
    "command", ["check failover --release 3.9.6 --servers 2 --property CommittedSurvives --quiet", "gate"]
)
def test_github_gets_an_annotation_also_from_the_cache(command, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("zabcheck.toml").write_text(
        '[[check]]\nmodel = "failover"\nrelease = "3.9.6"\nservers = 2\nexpect = "holds"\n'
        'property = "CommittedSurvives"\n'
    )
    for _ in ("searched", "cached"):
        assert main([*command.split(), "--github", "--json", "result.json"]) == 0
        lines = "".join(capsys.readouterr()).splitlines()
        assert any(line.startswith("::warning") and WARNING in line for line in lines)
        report = json.loads(Path("result.json").read_text())
        (result,) = report.get("cells", [report])
        assert result["not_covered"][0].startswith(WARNING)


def test_pytest_prints_the_warning(pytester):
    claim = f"zabcheck('failover', property='CommittedSurvives', **{BOUNDS}).holds()"
    pytester.makepyfile(f"def test_release(zabcheck): {claim}")
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=1)
    assert f"Warning: {WARNING}" in result.stdout.str()


def test_a_refinement_check_warns(capsys, tmp_path):
    path = tmp_path / "result.json"
    bounds = ["--release", "3.9.6", "--servers", "2", "--crashes", "0"]
    assert main(["refine", "failover", *bounds, f"--json={path}"]) == 0
    assert "3.9.6 violates a guarantee" in path.read_text()
    assert GENERAL_WARNING in capsys.readouterr().out


def test_a_full_screen_keeps_the_warning(capsys):
    assert (
        main(
            [
                "check",
                "zookeeper",
                "--grain",
                "coarse",
                "--discovery",
                "coarse",
                "--crashes",
                "0",
                "--timeouts",
                "1",
            ]
        )
        == 0
    )
    printed = " ".join(capsys.readouterr().out.split())
    assert (
        "Warning: with other bounds, known bugs violate both guarantees and can lose a committed" in printed
    )
