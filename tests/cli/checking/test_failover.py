"""The presets `failover` and `fle`, and vacuous checks, as the command line reports them."""

import json
import re
import shlex
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from tests.checker.agreement import needs_core
from zabcheck.checks.search import prepare_query
from zabcheck.model import PRESETS, shipped

pytestmark = needs_core

# Reaches both coverage goals in a fraction of the default scope's states.
SMALL = ("failover", "--election", "coarse", "--discovery", "coarse")


@pytest.fixture(autouse=True)
def shared_tables(isolated_cache, tmp_path_factory, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.getbasetemp() / "failover-cache"))
    monkeypatch.setenv("COLUMNS", "400")
    monkeypatch.chdir(tmp_path)


def read_json(name):
    return json.loads(Path(name).read_bytes())


def find_command(output, subject):
    """Return the arguments of the suggested command that has the argument ``subject``, a goal."""
    suggestions = re.findall(r"^  [^:\n]+: +zabcheck (.*)$", output, re.MULTILINE)
    (command,) = (command for command in suggestions if subject in command.split())
    return shlex.split(command)


@pytest.mark.slow
def test_a_pass_leads_with_both_guarantees_and_their_evidence(zabcheck, golden_output):
    outcome = zabcheck(
        "check", *SMALL, "--json", "result.json", "--markdown", "result.md", "--html", "result.html"
    )
    assert outcome.status == 0
    golden_output(outcome)
    assert "`zabcheck check failover --release 3.10.0 " in zabcheck("check", *SMALL, "--verbose").out
    result = read_json("result.json")
    assert result["vacuous"] == []
    assert [result["property_details"][name]["coverage_goal"]["reached"] for name in ("P1s", "P2")] == [
        True,
        True,
    ]
    assert "Bounds: --servers 3" in Path("result.md").read_text(encoding="utf-8")
    assert "<b>Bounds:</b> --servers 3" in Path("result.html").read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("guarantee", [pytest.param("P1s", marks=pytest.mark.long), "P2"])
def test_the_printed_witness_replays_and_its_recording_conforms(zabcheck, guarantee):
    goal = {"P1s": "UnannouncedCommitSurvives", "P2": "LeaderOnlyProposalTruncated"}[guarantee]
    command = find_command(zabcheck("check", *SMALL, "--verbose").out, goal)
    assert zabcheck(*command, "--json", "run.json").status == 0
    steps = [step["transition"] for step in read_json("run.json")["witness"]["steps"]]
    before_crash = set(steps[: steps.index("crash")])
    if guarantee == "P1s":
        assert "leader_process_ack" in before_crash
        assert "learner_process_commit" not in before_crash
    else:
        assert "learner_process_proposal" not in before_crash
        assert "learner_process_trunc" in steps
    assert zabcheck("replay", "run.json", "--data", "servers", "--json", "replay.json").status == 0
    replay = read_json("replay.json")
    assert (replay["verdict"], replay["servers"]["agree"], replay["servers"]["taken"]) == (
        "reached",
        True,
        len(steps),
    )
    validated = zabcheck("validate", "servers").out
    assert validated.startswith("conforms")
    # The stray file is a control: it fails the test if the note on ignored files is reworded.
    Path("servers/stray.bin").write_bytes(b"\0")
    with_stray_file = zabcheck("validate", "servers").out
    assert ["unrecognized" in output for output in (validated, with_stray_file)] == [False, True]


@pytest.mark.slow
def test_a_witness_that_no_longer_applies_is_searched_again(zabcheck):
    zabcheck("check", *SMALL, "--witness", "LeaderOnlyProposalTruncated", "--json", "run.json")
    stored = read_json("run.json")
    del stored["witness"]["steps"][0]
    for transactions, status in ((1, 0), (0, 1)):
        stored["scope"]["transactions"] = transactions
        Path("edited.json").write_text(json.dumps(stored), encoding="utf-8")
        assert zabcheck("replay", "edited.json", "--json", "replay.json").status == status
        replay = read_json("replay.json")
        assert (replay["search"] is not None, replay["witness"] is not None) == (True, status == 0)


MUTANTS = [
    ("vote-by-sid", "CommittedSurvives", "P1s"),
    ("acknowledged-before-logged", "CommittedSurvives", "P1s"),
    ("no-trunc", "UncommittedDiscarded", "P2"),
]
FAULTY_STEPS = {
    "vote-by-sid": {"leader_process_ackepoch"},
    "acknowledged-before-logged": {"leader_process_request"},
    "no-trunc": {"learner_process_newleader"},
}


@pytest.mark.slow
@pytest.mark.long_except("no-trunc, coarse election")
@pytest.mark.parametrize(
    ("query", "variant", "alias", "name"),
    [
        *(pytest.param(("failover",), *mutant, id="-".join(mutant)) for mutant in MUTANTS),
        pytest.param(SMALL, *MUTANTS[2], id="no-trunc, coarse election"),
    ],
)
def test_a_counterexample_replays_and_its_recording_is_rejected(zabcheck, query, variant, alias, name):
    options = ("--variant", variant, "--property", alias, "--json", "run.json")
    assert zabcheck("check", *query, *options).status == 1
    trace = read_json("run.json")["counterexample"]
    assert trace["property"] == name
    assert trace["steps"][trace["followed"]["turning_point"] - 1]["transition"] in FAULTY_STEPS[variant]
    assert zabcheck("replay", "run.json", "--data", "servers", "--json", "replay.json").status == 1
    assert read_json("replay.json")["servers"]["agree"]
    validated = zabcheck("validate", "servers")
    assert (validated.status, validated.out.split(":")[0]) == (1, "violates")


@pytest.mark.slow
def test_the_printed_command_shows_the_newest_cataloged_release_losing_a_write(zabcheck, golden):
    command = shlex.split(
        re.search(r"`zabcheck (check .*3.10.0.*)`", zabcheck("check", *SMALL, "--verbose").out)[1]
    )
    outcome = zabcheck(*command, "--json", "run.json")
    result = read_json("run.json")
    assert (outcome.status, result["counterexample"]["property"]) == (1, "P1s")
    golden("\n".join(remark for remark in result["remarks"] if "trunc-of-committed" in remark))
    assert zabcheck("replay", "run.json", "--data", "servers").status == 1
    assert zabcheck("validate", "servers").out.startswith("violates")


@pytest.mark.slow
@pytest.mark.parametrize("goal", ["Snap", "Diff"])
def test_each_kind_of_synchronization_occurs_and_replays(zabcheck, goal):
    assert zabcheck("check", *SMALL, "--witness", goal, "--json", "run.json").status == 0
    assert zabcheck("replay", "run.json").out.startswith("reached")


@pytest.mark.slow
def test_a_generated_test_replays_from_the_same_initial_leader(zabcheck):
    zabcheck("check", *SMALL, "--variant", "no-trunc", "--property", "P2", "--write-test", "test_it.py")
    source = Path("test_it.py").read_text(encoding="utf-8")
    Path("test_it.py").write_text(source.replace(", search=True).violates", ").keeps"), encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "test_it.py"]
    output = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    assert "1 failed" in output
    assert "P2" in output


@pytest.mark.slow
def test_the_serving_start_refines_the_proved_protocol(zabcheck):
    assert (
        zabcheck(
            "refine", *SMALL, "--transactions", 0, "--crashes", 0, "--timeouts", 1, "--epochs", 2, "--quiet"
        ).status
        == 0
    )
    refused = zabcheck("refine", "fle")
    assert (refused.status, "--start cold" in refused.err) == (2, True)


@pytest.mark.slow
def test_limiting_bounds_make_every_report_say_vacuous(zabcheck, golden_output):
    reports = ("--json", "r.json", "--junit", "r.xml", "--sarif", "r.sarif", "--markdown", "r.md", "--github")
    outcome = zabcheck("check", *SMALL, "--crashes", 0, "--liveness", "off", *reports)
    assert outcome.status == 3
    golden_output(replace(outcome, err=""))  # the annotations contain source line numbers
    assert read_json("r.json")["vacuous"] == ["P1s", "P2"]
    skipped = ET.parse("r.xml").find(".//testcase[@name='P2']/skipped")  # noqa: S314 - our own file
    assert skipped.get("message").startswith("vacuous")
    assert [(result["ruleId"], result["level"]) for result in read_json("r.sarif")["runs"][0]["results"]] == [
        ("search", "warning"),
        ("warning", "warning"),  # no release has the fixes
    ]
    assert "CommittedSurvives is vacuous" in read_json("r.sarif")["runs"][0]["results"][0]["message"]["text"]
    assert outcome.err.count("::warning ") == 2


@pytest.mark.slow
def test_only_a_write_exercises_committed_eventually(zabcheck):
    for writes, status, vacuous in ((0, 3, ["CommittedEventually"]), (1, 0, [])):
        selection = ("--servers", 2, "--property", "CommittedEventually", "--transactions", writes)
        assert zabcheck("check", *SMALL, *selection, "--json", "r.json").status == status
        assert read_json("r.json")["vacuous"] == vacuous


VACUOUS_MODEL = """\
from dataclasses import dataclass
from zabcheck.checker import Model, require

@dataclass(frozen=True)
class Scope:
    pass

@dataclass
class State:
    count: int = 0

model = Model("counter", "a counter", Scope)
model.initial(lambda scope: State())

@model.transition()
def increment(s):
    require(s.count < 2)
    s.count += 1

model.final(lambda s: s.count == 2)
model.goal(name="large")(lambda s: s.count == 5)
model.invariant(name="bounded", exercised_by="large")(lambda s: s.count < 7)
"""


@pytest.mark.slow
def test_a_check_without_guarantees_is_incomplete_if_any_property_is_vacuous(zabcheck):
    exercised = 'model.invariant(name="natural")(lambda s: s.count >= 0)\n'
    for name, more in (("alone.py", ""), ("beside.py", exercised)):
        Path(name).write_text(VACUOUS_MODEL + more, encoding="utf-8")
        assert zabcheck("check", name, "--json", "r.json").status == 3
        assert read_json("r.json")["vacuous"] == ["bounded"]


@pytest.mark.slow
def test_the_gate_leaves_a_vacuous_check_undecided(zabcheck, tmp_path, golden):
    table = (
        '[[check]]\nmodel = "zab"\nservers = 2\nepochs = 1\ntimeouts = 0\nproperty = "UncommittedDiscarded"\n'
    )
    (tmp_path / "zabcheck.toml").write_text(f'{table}expect = "holds"\n', encoding="utf-8")
    for _ in ("computed", "cached"):
        outcome = zabcheck("gate", "--json", "gate.json", "--junit", "gate.xml", "--github")
        assert outcome.status == 3
        golden(outcome.out.splitlines()[0])
        (cell,) = read_json("gate.json")["cells"]
        assert (cell["status"], cell["vacuous"], cell["bounds"]["epochs"]) == ("undecided", ["P2"], 1)
        assert "::warning " in outcome.err
        assert "UncommittedDiscarded is vacuous" in ET.parse("gate.xml").find(".//error").get("message")  # noqa: S314


@pytest.mark.slow
def test_selecting_p2_widens_the_bounds_of_zab_until_it_is_exercised(zabcheck):
    assert zabcheck("check", "zab", "--property", "P2", "--json", "r.json").status == 0
    result = read_json("r.json")
    assert (result["scope"]["timeouts"], result["scope"]["epochs"], result["vacuous"]) == (2, 3, [])


@pytest.mark.slow
@pytest.mark.parametrize("release", ["3.9.4", "fixed"])
def test_a_pass_names_the_bugs_that_violate_the_property_in_wider_bounds(zabcheck, golden_output, release):
    outcome = zabcheck("check", "zookeeper", "--release", release, "--property", "P1s", "--servers", 2)
    assert outcome.status == 0
    assert ("trunc-of-committed" in outcome.out) == (release != "fixed")
    golden_output(outcome)


@pytest.mark.slow
def test_a_wider_bound_is_suggested_with_the_coarse_election(zabcheck):
    options = ("--release", "3.9.4", "--property", "P1s", "--servers", 2)
    expected = "trunc-of-committed (--servers 3 --crashes 2 --grain fine --election coarse)"
    assert expected in zabcheck("check", "failover", *options).out


def test_a_mistyped_alias_is_corrected(zabcheck, golden_error):
    golden_error(zabcheck("check", "failover", "--property", "committedsurvives"))


def test_the_full_name_of_the_election_leads_to_its_preset(zabcheck, golden_error):
    golden_error(zabcheck("check", "FastLeaderElection"))


@pytest.mark.slow
def test_the_election_catches_a_vote_order_that_ignores_epochs(zabcheck):
    assert zabcheck("check", "fle", "--variant", "vote-order=zxid-sid", "--json", "run.json").status == 1
    assert read_json("run.json")["counterexample"]["property"] == "LeaderUpToDate"
    assert zabcheck("replay", "run.json", "--json", "replay.json").status == 1
    assert read_json("replay.json")["servers"]["agree"]


@pytest.mark.slow
@pytest.mark.long_cases("default")
@pytest.mark.parametrize(
    ("options", "names"),
    [
        ("", ("ElectionTerminates", "LeaderUpToDate")),
        # With two servers no election fails, so a bound can decide the property.
        ("--servers 2 --property ElectionEndsEventually", ("ElectionEndsEventually",)),
    ],
    ids=["default", "two servers"],
)
def test_termination_of_the_election_is_exercised(zabcheck, options, names):
    assert zabcheck("check", "fle", *options.split(), "--json", "r.json").status == 0
    details = read_json("r.json")["property_details"]
    for name in names:
        assert (details[name]["verdict"], details[name]["vacuous"]) == ("holds", False)


def list_own_variants():
    """List the variants that a preset claims to catch from its own start; the others are checks of `zookeeper`."""
    return [
        (name, variant.name)
        for name in reversed(PRESETS)
        for variant in shipped(name).variants.values()
        if variant.caught_by and "start" not in variant.needs
    ]


@pytest.mark.slow
@pytest.mark.long_except(
    "fle-ZOOKEEPER-1419",
    "fle-ZOOKEEPER-975",
    "fle-ZOOKEEPER-3769",
    "fle-vote-by-sid",
    "failover-zxid-without-epoch",
    "failover-acknowledged-before-logged",
    "failover-value-mangled",
    "failover-ZOOKEEPER-335",
)
@pytest.mark.parametrize(
    ("preset", "variant"), [*list_own_variants(), ("failover", "ZOOKEEPER-335"), ("fle", "no-trunc")]
)
def test_a_preset_catches_a_variant_without_further_options(zabcheck, preset, variant):
    assert zabcheck("check", preset, "--variant", variant, "--quiet").status == 1


@pytest.mark.slow
@pytest.mark.parametrize("preset", PRESETS)
def test_other_variants_take_the_bounds_of_the_base_model(preset):
    for name, variant in shipped(preset).variants.items():
        if "start" in variant.needs:
            own, base = (
                vars(prepare_query(shipped(model), variant=name).scope) for model in (preset, "zookeeper")
            )
            assert own.items() >= base.items()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "is_ticked"),
    [
        ("failover --election coarse --discovery coarse --grain coarse", True),
        ("fle --servers 2 --property ElectionTerminates", False),
    ],
)
def test_pass_of_a_release_names_its_bugs_in_the_ticked_guarantees(zabcheck, options, is_ticked):
    query = *options.split(), "--release", "3.9.5"
    assert zabcheck("check", *query, "--json", "result.json").status == 0
    gaps = " ".join(read_json("result.json")["not_covered"])
    for text in (
        "CommittedSurvives is violated by trunc-of",
        "UncommittedDiscarded is violated by ZOOKEEPER-1549",
    ):
        assert (text in gaps) == is_ticked
