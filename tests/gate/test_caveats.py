"""The command line, Python, the gate with its reports, and pytest show the same caveats."""

import json
import re
import shutil
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

import zabcheck
from tests.traces.restart.ensembles import Server, write_ensemble
from tests.traces.restart.test_search import ALL, SOME
from zabcheck.checker import Options, UsageError, state_machine
from zabcheck.cli.main import main
from zabcheck.model_loader import load_model
from zabcheck.testing.recording_fixture import RecordingFixture

pytestmark = pytest.mark.slow

DUEL = """\
from dataclasses import dataclass
from zabcheck.checker import Model, require_bound

@dataclass(frozen=True)
class Scope: ...

@dataclass
class State:
    ballot: int = 0

model = Model("duel", "A livelock with growing ballots", Scope)
model.initial(lambda scope: State())

@model.transition()
def preempt(s):
    require_bound(s.ballot < 9)
    s.ballot += 1

model.eventually(name="decides")(lambda s: s.ballot < 0)
model.goal(name="decision")(lambda s: s.ballot < 0)
model.invariant(name="positive")(lambda s: s.ballot >= 0)
model.invariant(name="agreement", exercised_by="decision")(lambda s: s.ballot >= 0)
"""
WALKS = '[[simulate]]\nmodel = "duel.py"\nwalks = 5\nproperty = [{}]\n'


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    Path("duel.py").write_text(DUEL)
    shutil.copy(Path(__file__).parents[1] / "model/votes.py", ".")


def flatten(text):
    return " ".join(text.replace("\\", "").split())


def run_gate(text, capsys, counted=()):
    """Return the exit code and the cells, after checking that every report has each caveat.

    Only ``--verbose`` has those with a label in ``counted``.
    """
    Path("zabcheck.toml").write_text(text)
    capsys.readouterr()
    status = main(
        ["gate", "--json", "g.json", "--junit", "g.xml", "--markdown", "g.md", "--sarif", "g.sarif"]
    )
    cells = json.loads(Path("g.json").read_bytes())["cells"]
    caveats = [caveat.partition(": ") for cell in cells for caveat in cell["caveats"]]
    junit = ET.parse("g.xml").findtext("testsuite/system-out") or ""  # noqa: S314 - written just now
    for report in (capsys.readouterr().out, junit, Path("g.md").read_text(), Path("g.sarif").read_text()):
        for label, _, caveat in caveats:
            assert (flatten(caveat) in flatten(report)) == (label not in counted)
        assert bool(re.search(r"needs? other options", report)) == bool(counted)
    if counted:
        main(["gate", "--verbose"])
        verbose = flatten(capsys.readouterr().out)
        assert all(flatten(caveat) in verbose for _, _, caveat in caveats)
    return status, cells


def list_sarif_warnings():
    results = json.loads(Path("g.sarif").read_bytes())["runs"][0]["results"]
    return [(each["ruleId"], each["message"]["text"]) for each in results if each["level"] == "warning"]


def test_walks_with_an_undecided_or_vacuous_property_do_not_pass(capsys):
    selections = '"positive"', '"decides"', '["positive", "decision"]', '"agreement"'
    tables = WALKS.format(", ".join(selections))
    status, cells = run_gate(tables, capsys)
    assert status == 3
    assert [(cell["status"], cell["undecided"], cell["vacuous"]) for cell in cells] == [
        ("passed", [], []),
        ("undecided", ["decides"], []),
        ("undecided", ["decision"], []),
        ("undecided", [], ["agreement"]),
    ]


def test_a_pass_names_an_unchecked_property(capsys, zabcheck, request):
    status, (cell,) = run_gate('[[check]]\nmodel = "votes.py"\nexpect = "holds"\n', capsys, ["Not checked"])
    assert (status, cell["caveats"]) == (0, ["Not checked: audited (needs --audit 1)"])
    assert "1 property needs other options (audited)" in Path("g.md").read_text()
    result = zabcheck(Path("votes.py").resolve()).holds()
    assert (result.not_covered, result.properties["audited"].status) == (
        ("audited (needs --audit 1)",),
        "unchecked",
    )
    assert ("caveat", cell["caveats"][0]) in request.node.user_properties
    assert main(["check", "votes.py"]) == 0
    assert "audited" in capsys.readouterr().out


def test_the_warning_that_no_release_has_the_fixes_is_kept_and_cached(capsys):
    table = '[[check]]\nmodel = "failover"\nelection = "coarse"\nexpect = "holds"\n'
    expected = list(map(str, zabcheck.check("failover", {"election": "coarse"}).caveats))
    for _ in range(2):
        status, (cell,) = run_gate(table, capsys, ["Vacuous", "Not checked"])
        assert (status, cell["caveats"]) == (0, expected)
        ((rule, message),) = list_sarif_warnings()
        assert (rule, "no release has all these fixes" in message) == ("warning", True)


def test_the_example_passes_without_a_contradiction_and_a_shared_warning_appears_once(capsys):
    Path("empty").mkdir()
    assert main(["gate", "--init", "empty/zabcheck.toml"]) == 0
    with Path("empty/zabcheck.toml").open("a") as file:
        file.write(
            '[[check]]\nmodel = "failover"\nelection = "coarse"\ndiscovery = "coarse"\nexpect = "holds"\n'
        )
    capsys.readouterr()
    assert main(["gate", "empty/zabcheck.toml", "--github", "--markdown", "g.md"]) == 0
    screen, annotations = capsys.readouterr()
    for report in (screen, annotations, Path("g.md").read_text()):
        assert flatten(report).count("no release has all these fixes") == 1
        assert not re.search(r"Vacuous|Not checked", report)
    assert screen.count("holds (with a warning) [1]") == 2
    assert "Warning: [1] no release" in screen


def test_a_harmful_start_is_not_healthy_and_every_report_has_its_warning(capsys, request):
    folder = write_ensemble(Path("risky"), [Server(SOME, 1), Server(ALL, 1), Server(ALL, 1)])
    shutil.rmtree(folder / "s2/version-2")
    (folder / "s2/version-2").mkdir()
    recording = RecordingFixture(folder, {"release": "3.9.5"}, item=request.node)
    with pytest.raises(pytest.fail.Exception, match="inconclusive: a start without the plan can do harm"):
        recording.healthy()
    outcome = recording.outcome
    (warning,) = (each.text for each in outcome.caveats if "would lose" in each.text)
    assert ("caveat", f"Warning: {warning}") in request.node.user_properties
    assert ("restart_risk", warning) in request.node.user_properties
    assert main(["validate", "risky", "--release", "3.9.5", "--json", "v.json"]) == 3
    assert warning in flatten(capsys.readouterr().out)
    caveats = json.loads(Path("v.json").read_bytes())["caveats"]
    assert caveats == list(map(str, outcome.caveats))
    for _ in range(2):
        table = '[[validate]]\nrecordings = "risky"\nrelease = "3.9.5"\nexpect = "healthy"\n'
        status, (cell,) = run_gate(table, capsys)
        assert (status, cell["caveats"], cell["restart_risks"]) == (3, caveats, [warning])
        assert any(rule == "next start" and warning in message for rule, message in list_sarif_warnings())


# P holds only in the bounds that reach its coverage goal, and the variant removes what Q needs.
WIDENED = """\
from dataclasses import dataclass, replace
from zabcheck.checker import Model, option, require

@dataclass(frozen=True)
class Scope:
    nodes: int = option(2, "nodes")
    ghosts: int = option(1, "history variables")

@dataclass
class State:
    scope: Scope
    votes: int = 0

model = Model("widened", "Three votes decide", Scope)
model.initial(State)

@model.transition()
def vote(s):
    require(s.votes < s.scope.nodes)
    s.votes += 1

model.goal(name="full", reached_with={"nodes": 3})(lambda s: s.votes == 3)
model.goal(name="begun")(lambda s: s.votes == 1)
model.eventually(name="P", exercised_by="full")(lambda s: s.votes == 3)
model.invariant(name="Q", needs={"ghosts": 1})(lambda s: s.votes < 9)
model.variant("lean", "no history variables")(lambda scope: replace(scope, ghosts=0))
"""


def test_selecting_a_property_does_not_move_a_schedule_or_a_walk_to_other_bounds(zabcheck, capsys):
    Path("widened.py").write_text(WIDENED)
    with pytest.raises(pytest.fail.Exception, match="violates P"):
        zabcheck(Path("widened.py").resolve()).along("vote()").keeps("P")
    assert main(["simulate", "widened.py"]) == 1
    search = capsys.readouterr().out.split("Search:")[1].splitlines()[0]
    assert main(search.split()[1:]) == 1


def test_a_selected_property_that_is_not_checked_does_not_pass(capsys):
    Path("widened.py").write_text(WIDENED)
    table = '[[check]]\nmodel = "widened.py"\nvariant = "lean"\nnodes = 3\nexpect = "holds"\n'
    text = f'{table}property = [["P", "Q"]]\n{table}no-liveness = true\n'
    assert [(cell["status"], cell["undecided"]) for cell in run_gate(text, capsys)[1]] == [
        ("undecided", ["Q"]),
        ("undecided", []),
    ]
    model = load_model("widened.py")
    with pytest.raises(UsageError, match="cannot check Q, because it needs --ghosts 1"):
        state_machine(model, properties=["Q"], variant="lean")
    with pytest.raises(UsageError, match="checks no property"):
        state_machine(model, variant="lean")


@pytest.mark.parametrize(
    ("selection", "change"),
    [
        (["--property", "Q", "--property", "begun"], ("s.votes < s.scope.nodes", "s.votes < 0")),
        (
            ["--nodes", "3"],
            ("s.votes < 2)", "s.votes < 9)\nmodel.invariant(name='new')(lambda s: s.votes < 3)"),
        ),
    ],
    ids=["a selected goal", "a new property"],
)
def test_replay_repeats_the_selection_of_the_stored_command(selection, change):
    Path("before.py").write_text(before := WIDENED.replace("s.votes < 9", "s.votes < 2"))
    Path("after.py").write_text(before.replace(*change))
    assert main(["check", "before.py", *selection, "--json", "r.json"]) == 1
    assert main(["check", "after.py", *selection]) == main(["replay", "r.json", "--model", "after.py"]) == 1


def test_a_sweep_shows_the_caveats_of_its_passes(capsys):
    assert main(["check", "votes.py", "--needed", "4,5"]) == 0
    assert "Not checked: audited (needs --audit 1)" in capsys.readouterr().out


def test_the_doubts_of_a_restart_and_the_vacuous_properties_of_a_composition_are_caveats():
    restart = zabcheck.check("restart", {"recording": "lost-volume"})
    assert "Undecided: server 3 cannot start" in str(restart.caveats[0])
    composed = zabcheck.check("failover", {"servers": 2}, Options(compose=True))
    vacuous = [name for name, outcome in composed.properties.items() if outcome.vacuous]
    named = " ".join(text for label, text in composed.caveats if label == "Vacuous")
    assert "OwnRound" in vacuous
    assert [name for name in vacuous if composed.labels[name] not in named] == []


def test_walks_in_which_no_client_takes_the_lock_do_not_pass(capsys):
    Path("client.py").write_text(
        "from zabcheck.testing import exclusive\n"
        "def work(client, me):\n"
        "    if client.exists('/job'):\n"
        "        with exclusive('the printer'):\n"
        "            pass\n"
    )
    text = '[[simulate]]\nmodel = "client.py"\nwalks = 5\n'
    status, (cell,) = run_gate(text, capsys)
    assert (status, "MutualExclusion" in cell["vacuous"]) == (3, True)
