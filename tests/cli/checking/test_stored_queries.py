"""Results, exports and generated tests restore the query that wrote them."""

import json
import re
from pathlib import Path
from types import ModuleType, SimpleNamespace

import pytest

from tests.checker.agreement import needs_core
from tests.compatibility.command_surface import run, run_json
from tests.model import votes
from zabcheck import __version__
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.testing.check_fixture import CheckFixture

pytestmark = pytest.mark.slow

FAILED = pytest.fail.Exception
VOTES = Path(votes.__file__).read_text(encoding="utf-8")
OUTPUTS = "--json r.json --export r.jsonl --export r.itf.json --write-test test_r.py"
CHECK = "check votes.py --variant off-by-one"


@pytest.fixture(autouse=True)
def model_source(in_tmp_path):
    Path("votes.py").write_text(VOTES, encoding="utf-8")


def edit(path, old, new):
    text, count = re.subn(old, new, Path(path).read_text(encoding="utf-8"))
    assert count
    Path(path).write_text(text, encoding="utf-8")


def remove_keys(*keys):
    result = json.loads(Path("r.json").read_bytes())
    Path("r.json").write_text(json.dumps({key: result[key] for key in result.keys() - keys}))


def run_generated_test():
    """Run the last test in the file."""
    module = ModuleType("test_r")
    exec(Path("test_r.py").read_text(encoding="utf-8"), vars(module))  # noqa: S102
    name = [name for name in vars(module) if name.startswith("test_")][-1]
    item = SimpleNamespace(module=module, name=name, user_properties=[], add_report_section=lambda *_: None)
    getattr(module, name)(CheckFixture(Path.cwd(), item))


def list_violated_in_explorer(*arguments):
    """Return the properties that the explorer marks at the end of the stored trace."""
    endpoints, _ = load_endpoints(["r.json", *arguments])
    start = endpoints._describe_model({})["start"]  # noqa: SLF001
    place = endpoints._describe_state(start)  # noqa: SLF001
    assert not place["stopped"]
    return [each["name"] for each in place["properties"] if each["violated"]]


SMALL_BUG = "--variant acknowledged-before-logged --property P1s --servers 2"
# The command, the reader's own options, and the violated property.
WRITERS = {
    "variant": (CHECK, "--model votes.py", "margin"),
    "walks": ("simulate votes.py --variant off-by-one", "--model votes.py", "margin"),
    "opt-in": ("check votes.py --property unanimous", "--model votes.py", "unanimous"),
    "needs": ("check votes.py --property audited", "--model votes.py", "audited"),
    "built-in": ("check two-phase-commit --variant hasty", "", None),
    "default walks": (f"simulate {SMALL_BUG} --workers 1 --reconfigurations 0 --late-acks 0", "", "P1s"),
    "composition": (f"check failover --compose {SMALL_BUG} --rounds 1", "", "P1s"),
    "election part": (
        "check failover --compose --variant vote-by-sid --property P2 --rounds 1 --servers 2",
        "",
        None,
    ),
}


@pytest.mark.long_cases("default walks", "composition", "election part")
@needs_core
@pytest.mark.parametrize(("command", "model", "name"), WRITERS.values(), ids=WRITERS)
def test_every_file_for_another_command_opens_there(command, model, name):
    is_simulation = command.startswith("simulate")
    further = "--record walk.jsonl" if is_simulation else ""
    assert run(f"{command} {OUTPUTS} {further}")[0] == 1
    violated = json.loads(Path("r.json").read_bytes())["counterexample"]["property"]
    assert name in (None, violated)

    status, replayed = run_json(f"replay r.json {model}")
    assert (status, replayed["property"], replayed["parted"], replayed["search"]) == (1, violated, "", None)
    assert violated in list_violated_in_explorer(*model.split())
    for export in ("r.jsonl", "r.itf.json"):
        status, outcome = run_json(f"validate {export} {model}")
        assert (status, outcome["properties"][violated]) == (1, "violated")
    if is_simulation:
        status, outcome = run_json(f"validate walk.jsonl {model}")
        assert status in (0, 1)
        assert outcome["match"]["matched_steps"] == outcome["match"]["total_steps"] > 0
    if "--variant" in command:
        run_generated_test()
        edit("test_r.py", r'\.violates\("', '.keeps("')
    with pytest.raises(FAILED, match=r"actual: after step \d+"):
        run_generated_test()

    if not is_simulation:
        assert run(f"{command} --max-depth 2 --checkpoint saved")[0] == 3
        assert run(f"{command} --resume saved")[0] == 1
    if not model:
        assert run("trace r.jsonl -o copy.jsonl")[0] == 0
        assert run("validate copy.jsonl")[0] == 1
    if is_simulation and not model:
        assert run("replay r.json --data servers")[0] == 1
        assert run("validate servers --evidence evidence")[0] == run("validate evidence/events.jsonl")[0] == 1
        assert run("gate --init")[0] == run("gate --list")[0] == 0


def test_the_files_of_a_bundled_restart_open():
    Path("folder").mkdir()
    assert run("check restart --from lost-volume --json r.json --write-test folder/test_r.py")[0] == 1
    assert run("replay r.json")[0] == 1
    Path("folder/test_r.py").rename("test_r.py")
    with pytest.raises(FAILED, match=r"actual: after step \d+"):
        run_generated_test()


def test_a_result_has_the_options_before_and_after_its_variants():
    edit("votes.py", r"model.initial\(State\)", '\\g<0>\nmodel.varies(lambda random: {"needed": 4})')
    edit("votes.py", r"option\(4,", "option(2,")
    for command in (f"{CHECK} --needed 4", "simulate votes.py --variant off-by-one"):
        status, result = run_json(command)
        assert (status, result["original_scope"]["needed"], result["scope"]["needed"]) == (1, 4, 3)


def test_a_fix_is_recognized():
    run(f"{CHECK} {OUTPUTS}")
    edit("votes.py", r"scope.needed - 1", "scope.needed")
    assert run("replay r.json --model votes.py")[0] == 0
    with pytest.raises(FAILED, match="expected margin to be violated"):
        run_generated_test()


@pytest.mark.parametrize(
    ("default", "bounds", "missing"),
    [
        (4, "", ["original_scope"]),
        (2, "--needed 4", ["original_scope"]),
        (4, "", ["original_scope", "chosen"]),
    ],
)
def test_an_earlier_result_gets_its_original_options(default, bounds, missing):
    edit("votes.py", r"option\(4,", f"option({default},")
    run(f"{CHECK} {bounds} --json r.json")
    remove_keys(*missing)
    assert run("replay r.json --model votes.py")[0] == 1
    assert list_violated_in_explorer("--model", "votes.py") == ["margin"]
    edit("votes.py", r"s.yes != 3", "s.yes == 3")
    assert run("replay r.json --model votes.py")[0] == 0


def test_an_earlier_result_without_its_original_options_never_holds():
    run(f"{CHECK} --json r.json")
    remove_keys("original_scope")
    edit("votes.py", r"option\(4,", "option(2,")
    assert run("replay r.json --model votes.py")[0] == 1
    assert list_violated_in_explorer("--model", "votes.py") == ["margin"]
    edit("votes.py", r"s.yes != 3", "True")
    status, result = run_json("replay r.json --model votes.py")
    assert status == 3
    assert "the original options cannot be recovered" in result["search"]["reason"]


@pytest.fixture(params=["zabcheck 0.5.0, format version 2.\n", ""])
def earlier_test(request):
    run(f"{CHECK} --write-test test_r.py")
    edit("test_r.py", f"zabcheck {__version__}.*\n", request.param)
    edit("test_r.py", "needed=4", "needed=3")


def test_an_earlier_generated_test_applies_its_variant_once(earlier_test):
    run_generated_test()
    edit("test_r.py", r'\.violates\("', '.keeps("')
    with pytest.raises(FAILED, match="after step 4, margin is false"):
        run_generated_test()


def test_an_earlier_generated_test_without_its_original_options_never_holds(earlier_test):
    edit("votes.py", r"option\(4,", "option(2,")
    edit("test_r.py", r', search=True\)\.violates\("', ').keeps("')
    with pytest.raises(FAILED, match="the original options cannot be recovered"):
        run_generated_test()


def test_an_earlier_generated_test_may_have_been_corrected(earlier_test):
    edit("test_r.py", "needed=3", "needed=4")
    run_generated_test()


def test_a_test_that_was_added_to_an_earlier_generated_one_keeps_its_options(earlier_test):
    added = 'assert zabcheck("votes.py", needed=3, variant="off-by-one").holds().scope["needed"] == 2'
    edit("test_r.py", r"\Z", f"def test_added(zabcheck):\n    {added}\n")
    run_generated_test()


PRESET = """
from zabcheck.model import shipped

model = (lambda base: base.make_preset(base.name, base.sentence, base.scope))(shipped("two-phase-commit"))
"""


def test_a_preset_with_a_built_in_name_is_not_built_in(zabcheck):
    Path("mine.py").write_text(PRESET, encoding="utf-8")
    assert run(f"check mine.py --variant hasty {OUTPUTS}")[0] == 1
    for command in ("replay r.json", "explore r.json", "validate r.jsonl", "validate r.itf.json"):
        outcome = zabcheck(*command.split())
        assert (outcome.status, "the model's Python file" in outcome.err) == (2, True)
    assert run("replay r.json --model mine.py")[0] == run("validate r.jsonl --model mine.py")[0] == 1


def test_the_hint_for_a_walk_of_release_0_5_0_names_the_built_in_model(zabcheck):
    run("simulate --walks 1 --workers 1 --length 5 --record walk.jsonl")
    assert run("validate walk.jsonl")[0] == 0
    edit("walk.jsonl", '"builtin":true', '"builtin":false')
    assert "`--model zookeeper`" in " ".join(zabcheck("validate", "walk.jsonl").err.split())
    assert run("validate walk.jsonl --model zookeeper")[0] == 0


@pytest.mark.parametrize(("option", "is_marked"), [("", False), ("--property unanimous", True)])
def test_a_graph_marks_the_selected_property(option, is_marked):
    assert run(f"graph votes.py {option} -o graph.json")[0] == 0
    assert ("unanimous" in Path("graph.json").read_text(encoding="utf-8")) == is_marked


def test_walks_warn_of_an_option_without_an_effect():
    assert "--engine has no effect" in run("simulate votes.py --walks 1 --engine native")[1]
    run("simulate votes.py --variant off-by-one --json r.json")
    edit("votes.py", r"s.yes != 3", "True")
    assert "--max-depth has no effect" in run("replay r.json --model votes.py --max-depth 2")[1]
