"""With the proposed fixes, every property holds during membership changes, even in the bounds that expose each bug."""

from __future__ import annotations

from typing import Any

import pytest

from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check
from zabcheck.cli.main import main
from zabcheck.model.configuration import CHANGE_KINDS
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.catalog.bugs import BUGS, MUTANTS, Defect

pytestmark = pytest.mark.slow

SMALL = {"release": "fixed", "reconfigurations": 1, "transactions": 0, "crashes": 0}
SMALL |= {"grain": "coarse", "discovery": "coarse"}


@pytest.mark.parametrize(
    "bounds",
    [*({"change": kind} for kind in CHANGE_KINDS), {"change": "remove", "change_by": "restart"}],
    ids=str,
)
def test_each_kind_of_change_is_safe_and_reachable(bounds: dict[str, Any]) -> None:
    result = check(model, SMALL | bounds, Options(workers=2))
    assert ignore_vacuity(result) == "holds"
    assert result.properties["Reconfigured"].verdict == "reached"


def test_a_rolling_restart_that_replaces_a_server_can_leave_two_leaders() -> None:
    result = check(model, SMALL | {"change": "replace", "change_by": "restart"}, Options(("Leadership1",)))
    assert result.verdict == "violated"


def test_both_engines_agree() -> None:
    scope = SMALL | {"change": "role", "servers": 2, "crashes": 1}
    native, interpreted = (check(model, scope, engine=engine) for engine in ("native", "interpreted"))
    assert (native.verdict, native.states_by_depth) == (interpreted.verdict, interpreted.states_by_depth)


@pytest.mark.long_cases(
    "reconfig-not-activated",
    "reconfig-strands-server",
    "reconfig-stalls-promotion",
    "reconfig-promotes-unlogged",
    "reconfig-joiner-ahead",
    "changes-overlap",
)
@pytest.mark.parametrize(
    "row",
    [row for row in BUGS + MUTANTS if row.needs.get("change", "replace") != "replace"],
    ids=lambda row: row.name,
)
def test_bounds_of_a_defect_pass_without_the_defect(row: Defect) -> None:
    result = check(model, {"release": "fixed", **row.needs}, Options(row.caught_by, workers=2))
    assert result.verdict == "holds"


def test_a_search_over_all_changes_suggests_one_search_per_kind(capsys: pytest.CaptureFixture[str]) -> None:
    large = ["check", "zookeeper", "--release", "fixed", "--reconfigurations", "1", "--max-depth", "1"]
    assert main(large) == 3
    (command,) = (line.split() for line in capsys.readouterr().err.splitlines() if line.endswith("KIND"))
    assert main([*command[1:-1], "remove", "--servers", "2", "--property", "CommittedSurvives"]) == 0
    assert "KIND" not in capsys.readouterr().err
    assert main([*large, "--quiet"]) == 3
    assert capsys.readouterr().err == ""
