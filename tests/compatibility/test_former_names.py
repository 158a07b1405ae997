"""Former names are translated where a stored file is read, and refused everywhere else."""

import json
import re
import shutil
from pathlib import Path

import pytest

import zabcheck
from tests.compatibility.command_surface import VIOLATION, run, run_json
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.cli.main import main

DATA = Path(__file__).parent / "data"
SOURCE = Path(zabcheck.__file__).parent
SMALL_ZAB = "zab --servers 2 --timeouts 1 --restarts 1 --variant restart-loses-accepted-epoch"
SIGNATURE = '"""Written by zabcheck check --write-test.\nzabcheck 0.7.0, format version 2.\n"""\n'
DERIVED_MODEL = """
from zabcheck.model import zab
model = zab.model.make_preset("derived", "Zab under another name.", zab.Scope)
"""
OWN_REVISION = """
from dataclasses import dataclass
from zabcheck.checker import Model, option

@dataclass(frozen=True)
class Scope:
    revision: int = option(1, "the first value")
    release: str = option("fixed", "a choice", choices=("fixed", "mended"))

@dataclass
class State:
    value: int

model = Model("own", "Has its own use for the former names.", Scope)
model.initial(lambda scope: State(scope.revision + (scope.release == "mended")))
model.invariant(name="EpochOrder")(lambda state: state.value != 3)
model.invariant(name="EpochFiles")(lambda state: state.value > 0)

@model.transition()
def stay(state):
    state.value += 0
"""


def edit_result(path, edit):
    result = json.loads(Path(path).read_bytes())
    edit(result)
    Path(path).write_text(json.dumps(result), encoding="utf-8")


def test_only_the_readers_of_stored_files_know_former_names():
    importers = {
        path.relative_to(SOURCE).as_posix()
        for folder in (SOURCE, *(link for link in SOURCE.iterdir() if link.is_symlink()))
        for path in folder.rglob("*.py")
        if "zabcheck.former_names" in path.read_text(encoding="utf-8")
    }
    assert importers == {
        "checker/exploration/stored_query.py",
        "checker/native_engine/persistence/resume.py",
        "cli/checking/stored_result.py",
        "gate/command.py",
        "gate/former_arguments.py",
        "testing/generated_tests.py",
        "traces/jsonl.py",
        "traces/step_matching/model_version.py",
    }


def test_no_model_mentions_a_revision():
    sources = list((SOURCE / "model").rglob("*.py"))
    assert len(sources) > 100
    assert [path.name for path in sources if re.search(b"revision", path.read_bytes(), re.IGNORECASE)] == []


@pytest.mark.parametrize(
    "arguments",
    [
        "check zab --revision 3",
        "check zookeeper --revision 6",
        "check zookeeper --release mended",
        "check zookeeper --variant log-writes-fail=yes",
        "check zab --property EpochOrder",
        "check zookeeper --witness LaterEpochEstablished",
    ],
)
def test_a_flag_refuses_a_former_name(arguments, capsys):
    assert main(arguments.split()) == 2
    assert arguments.split()[-1 - ("--revision" in arguments)] in capsys.readouterr().err


@pytest.mark.slow
def test_a_validation_does_not_deny_the_violation_of_a_former_name():
    outcome = zabcheck.validate(DATA / "74528c5/ensemble")
    assert (outcome.violates("CommittedSurvives"), outcome.violates("SameZxid")) == (True, False)
    with pytest.raises(zabcheck.UsageError, match="RecordAgreement"):
        outcome.violates("RecordAgreement")


def test_a_gate_file_lists_its_checks_with_todays_names(capsys):
    Path("gate.toml").write_text(
        '[[check]]\nmodel = "zab"\nrevision = 2\nexpect = "violated by EpochOrder"\n'
        '[[check]]\nmodel = "zookeeper"\nvariant = ["log-writes-fail=yes", "silence"]\nexpect = "holds"\n'
        '[[check]]\nrelease = "mended"\nexpect = "holds"\n'
        '[[simulate]]\nwalks = 1\nrevision = 4\nproperty = "VoteOrder"\n'
        '[[check]]\nmodel = "zookeeper"\nrelease = "3.9.6"\nproperty = "CommittedLogDurability"\nexpect = "holds"\n'
    )
    assert main(["gate", "gate.toml", "--list"]) == 0
    output = capsys.readouterr()
    assert [line.partition("  #")[0] for line in output.out.splitlines()] == [
        "zabcheck check zab --property EpochFiles",
        "zabcheck check zookeeper --variant stops-when-log-fails=no --write-failures 1",
        "zabcheck check zookeeper --variant silence",
        "zabcheck check --release fixed",
        "zabcheck simulate --walks 1 --property NoVoteCircle",
        "zabcheck check zookeeper --release 3.9.6 --property CommittedLogDurability",
    ]
    assert re.findall(r"gate.toml:(\d+): revision", output.err) == ["3", "14"]


@pytest.mark.slow
def test_a_gate_file_with_former_names_passes():
    Path("derived.py").write_text(DERIVED_MODEL)
    Path("own.py").write_text(OWN_REVISION)
    shutil.copytree(DATA / "74528c5/ensemble", "ensemble")
    Path("gate.toml").write_text(
        '[[check]]\nmodel = ["zab", "derived.py"]\nrevision = 1\nservers = 2\nrestarts = 1\n'
        'variant = "restart-loses-accepted-epoch"\nexpect = "violated by EpochOrder"\n'
        '[[check]]\nmodel = "own.py"\nrevision = 2\nrelease = "mended"\nexpect = "violated by EpochOrder"\n'
        '[[validate]]\nrecordings = "ensemble"\nrelease = "mended"\nexpect = "violates P1s"\n'
        '[[validate]]\nrecordings = "ensemble"\nexpect = "violates InitialHistoryIntegrity"\n'
    )
    _, output = run("gate gate.toml --no-cache --json -")
    assert [cell["status"] for cell in json.loads(output)["cells"]] == ["passed"] * 4 + ["failed"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("docstring", "outcome"), [(SIGNATURE, "passed"), ("", "failed")], ids=["generated", "own"]
)
def test_only_a_generated_test_may_have_former_names(pytester, docstring, outcome):
    pytester.makepyfile(
        docstring
        + """
SMALL = dict(servers=2, restarts=1, variant="restart-loses-accepted-epoch")

def test_revision(zabcheck):
    zabcheck("zab", servers=2, revision=1, property="P1s").holds()

def test_property(zabcheck):
    zabcheck("zab", **SMALL).violated_by("EpochOrder")

def test_schedule(zabcheck):
    zabcheck("zab", **SMALL).along(search=True).violates("EpochOrder")

def test_goal(zabcheck):
    zabcheck("zookeeper", servers=2, release="mended").reaches("LaterEpochEstablished")

def test_variant(zabcheck):
    check = zabcheck("zookeeper", servers=2, crashes=0, write_failures=0, variant="log-writes-fail=yes")
    assert check.reaches("LeaderElected").scope["write_failures"] == 1
"""
    )
    pytester.runpytest_inprocess("-p", "no:cacheprovider").assert_outcomes(**{outcome: 5})


@pytest.mark.slow
def test_a_result_with_a_former_property_replays():
    run(f"check {SMALL_ZAB} --property EpochFiles --json old.json")
    text = Path("old.json").read_text(encoding="utf-8").replace("EpochFiles", "EpochOrder")
    Path("old.json").write_text(text, encoding="utf-8")
    status, result = run_json("replay old.json")
    assert (status, result["property"], result["search"]) == (1, "EpochFiles", None)


@pytest.mark.slow
def test_a_result_with_the_former_variant_replays():
    run("check zookeeper --bug ZOOKEEPER-4882 --json old.json")

    def edit(result):
        result["variants"] = ["log-writes-fail=yes"]
        result["original_scope"]["write_failures"] = 0

    edit_result("old.json", edit)
    status, result = run_json("replay old.json")
    assert (status, result["taken"], result["search"]) == (1, result["steps"], None)


@pytest.mark.slow
@pytest.mark.parametrize("release", sorted(path.parent.name for path in DATA.glob("*/result.json")))
def test_the_explorer_opens_a_stored_result(release):
    shutil.copy(DATA / release / "result.json", ".")
    endpoints, _ = load_endpoints(["result.json"])
    assert len(endpoints.dispatch("about", {})["start"]["path"]) == 26


@pytest.mark.slow
@pytest.mark.parametrize("release", ["53db6445", "05ed105f", "82507799"])
def test_a_stored_step_that_is_now_disabled_is_inconclusive(release):
    shutil.copy(DATA / release / "result.json", ".")
    edit_result("result.json", lambda result: result["counterexample"]["steps"].pop(14))  # the crash
    status, result = run_json("replay result.json")
    assert (status, result["search"], result["servers"], len(result["recorded"]["steps"])) == (
        3,
        None,
        None,
        25,
    )
    assert result["reason"] == "step 15, learner_notice_end(1, 2), is not enabled"


@pytest.mark.slow
def test_a_step_that_the_model_does_not_define_is_inconclusive():
    run(f"check {VIOLATION} --json run.json")
    edit_result("run.json", lambda result: result["counterexample"]["steps"][2].update(transition="gone"))
    status, result = run_json("replay run.json")
    assert (status, result["search"], result["recorded"]["steps"][2]["transition"]) == (3, None, "gone")
    assert result["reason"].startswith("step 3: ")


@pytest.mark.slow
def test_an_exported_counterexample_that_todays_model_accepts_is_no_pass():
    lines = (DATA / "05ed105f/exported.jsonl").read_bytes().splitlines(keepends=True)
    Path("prefix.jsonl").write_bytes(b"".join(lines[:5]))
    status, result = run_json("validate prefix.jsonl")
    assert (status, result["verdict"]) == (3, "inconclusive")
    assert "no longer violate CommittedSurvives" in result["reason"]
