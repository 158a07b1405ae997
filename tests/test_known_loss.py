"""A search of a release that can lose a write passes only in bounds that the user chose."""

import json
import shlex
from dataclasses import dataclass
from pathlib import Path

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck import checker
from zabcheck.checks.search import prepare_query
from zabcheck.checks.suite import list_arguments, prepare_suite
from zabcheck.cli.checking import simulate
from zabcheck.cli.checking.check import _prepare_search
from zabcheck.cli.main import main
from zabcheck.model import shipped
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES
from zabcheck.model.zookeeper.catalog.versions import FIXED, NEWEST_RELEASE

# These leave the grain, which the loss needs, unset.
SMALL = {"release": NEWEST_RELEASE, "election": "coarse", "discovery": "coarse"}
FLAGS = [f"--{name}={value}" for name, value in SMALL.items()]
REMARK = "using --grain fine to look for trunc-of-committed, a known loss of this release"
RELEASES = [name for name in RELEASE_SWITCHES if name != FIXED]


def prepare(model, scope, variant=(), **options):
    return prepare_query(shipped(model), scope, zabcheck.Options(**options), variant, is_search=True)


def group_releases(model):
    """Return one release for each search that the releases lead to."""
    scopes = {name: prepare(model, {"release": name}).scope for name in RELEASES}
    searches = {(scope.switches, repr(scope).replace(repr(name), "")): name for name, scope in scopes.items()}
    return [pytest.param(model, name, marks=pytest.mark.long) for name in searches.values()]


@needs_core
@pytest.mark.parametrize(
    ("model", "release"),
    [
        pytest.param("zookeeper", NEWEST_RELEASE, marks=pytest.mark.slow, id="newest"),
        *group_releases("zookeeper"),
        *group_releases("failover"),
    ],
)
def test_no_release_passes_in_the_default_bounds(model, release):
    assert zabcheck.check(model, {"release": release}, zabcheck.Options(workers=1)).verdict == "violated"


@pytest.mark.parametrize(
    ("model", "scope", "selection"),
    [
        ("failover", {}, {}),
        ("failover", {"release": FIXED}, {}),
        ("failover", SMALL | {"grain": "coarse"}, {}),
        ("failover", SMALL | {"phases": "election"}, {}),
        ("failover", SMALL, {"variant": "checks-recency=no"}),
        ("failover", SMALL, {"properties": ("CommittedSurvives",)}),
        ("failover", SMALL, {"witness": "UnannouncedCommitSurvives"}),
        ("fle", {"release": NEWEST_RELEASE}, {}),
    ],
    ids=str,
)
def test_other_searches_keep_their_bounds(model, scope, selection):
    assert prepare(model, scope, **selection).scope == shipped(model).scope(**scope)


def test_a_composition_takes_the_bounds():
    assert prepare("failover", {"release": NEWEST_RELEASE}, compose=True).scope.grain == "fine"


def test_walks_keep_their_bounds():
    assert simulate.parse_query(["failover", *FLAGS])[1].scope.grain == "coarse"


@pytest.mark.slow
def test_the_commands_of_the_suite_repeat_its_searches():
    for query in prepare_suite({"release": NEWEST_RELEASE}, zabcheck.Options(), ()):
        arguments = shlex.split(" ".join(list_arguments(query)))
        assert _prepare_search(arguments)[1].scope.grain == query.scope.grain


@pytest.mark.slow
@needs_core
class TestFrontEnds:
    @pytest.mark.parametrize("check", [zabcheck.check, checker.check], ids=["zabcheck", "checker"])
    def test_python(self, check):
        result = check(shipped("failover"), SMALL)
        assert (result.verdict, REMARK in result.remarks) == ("violated", True)
        assert [bug.name for bug in result.known_bugs] == ["trunc-of-committed"]

    def test_command_and_replay(self, tmp_path):
        path = tmp_path / "result.json"
        assert main(["check", "failover", *FLAGS, f"--json={path}"]) == 1
        assert REMARK in json.loads(path.read_text())["remarks"]
        assert main(["replay", str(path)]) == 1

    def test_sweep(self):
        assert main(["check", "failover", *FLAGS, "--epochs=3,4"]) == 1

    def test_gate(self, tmp_path, monkeypatch):
        monkeypatch.chdir(tmp_path)
        table = "".join(f'{name} = "{value}"\n' for name, value in SMALL.items())
        Path("zabcheck.toml").write_text(f'[[check]]\nmodel = "failover"\nexpect = "holds"\n{table}')
        assert main(["gate"]) == 1

    def test_pytest(self, pytester):
        pytester.makepyfile(
            f"""
            def test_search(zabcheck):
                zabcheck("failover", **{SMALL}).holds()

            def test_schedule(zabcheck):
                assert zabcheck("failover", **{SMALL})._build_query().scope.grain == "coarse"
                zabcheck("failover", grain="coarse", **{SMALL}).holds()
            """
        )
        result = pytester.runpytest_subprocess()
        result.assert_outcomes(passed=1, failed=1)
        assert "CommittedLogDurability" in result.stdout.str()


def test_a_preset_whose_default_is_a_release_looks_for_its_loss():
    failover = shipped("failover")

    @dataclass(frozen=True)
    class Production(failover.scope):
        release: str = checker.override_default(failover.scope, "release", NEWEST_RELEASE)

    preset = failover.make_preset("production", "our release", Production)
    assert prepare_query(preset, {}, zabcheck.Options(), (), is_search=True).scope.grain == "fine"
