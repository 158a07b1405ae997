"""Checking a release finds and names its own bugs, and none that it has fixed."""

from __future__ import annotations

from pathlib import Path
from textwrap import wrap
from typing import Any

import pytest

from tests.verdicts import ignore_vacuity
from zabcheck.checker import Limits, Options, check
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES, describe_releases

# The six bugs of the Remix paper: the property that catches each, and the non-default bounds that it needs.
REMIX = {
    "ZOOKEEPER-3023": ("StateConsistent", {}),
    "ZOOKEEPER-4394": ("CommitConsistent", {}),
    "ZOOKEEPER-4643": ("LeaderLogCompleteness", {"crashes": 2}),
    "ZOOKEEPER-4646": ("AckDurability", {}),
    "ZOOKEEPER-4685": ("AckConsistent", {}),
    "ZOOKEEPER-4712": ("ProcessConsistency", {}),
}

SAFETY = tuple(
    p.name
    for p in model.properties.values()
    if p.kind in (PropertyKind.INVARIANT, PropertyKind.STEP, PropertyKind.ASSERTION)
    and "reconfigurations" not in p.needs
)


TABLE = Path(__file__).with_name("releases.txt")


def check_release(release: str, properties: tuple[str, ...], **bounds: Any) -> Any:
    options = Options(properties=properties, workers=2, limits=Limits(seconds=300))
    return check(model, Scope(release=release, **bounds), options)


@pytest.mark.slow
@pytest.mark.long_cases("ZOOKEEPER-4643")
@pytest.mark.parametrize("name", REMIX)
def test_3_8_0_has_each_remix_bug(name: str) -> None:
    prop, bounds = REMIX[name]
    result = check_release("3.8.0", (prop,), **bounds)
    assert result.properties[prop].verdict == "violated"
    assert result.counterexample.property == prop
    # Both bugs lose a committed transaction, and unapplied-diff has the shorter counterexample.
    shortest = "unapplied-diff" if name == "ZOOKEEPER-4643" else name
    (known_bug,) = result.known_bugs
    assert known_bug.name == shortest
    assert known_bug.url == ("" if shortest != name else f"https://issues.apache.org/jira/browse/{name}")
    assert result.remarks[0] == f"known bug {shortest}: {known_bug.history}"


@pytest.mark.slow
def test_injected_bug_is_named_whichever_property_fails(golden) -> None:
    result = check(model, {}, Options(workers=2), variant="ZOOKEEPER-4646")
    assert result.counterexample
    assert result.counterexample.property == "AckConsistent"
    assert [bug.name for bug in result.known_bugs] == ["ZOOKEEPER-4646"]
    golden(result.known_bugs[0].history)


@pytest.mark.slow
@pytest.mark.parametrize("bug", ["ZOOKEEPER-3023", "ZOOKEEPER-4394"])
def test_requested_bug_is_named_when_two_share_a_switch(bug: str) -> None:
    result = check(model, {}, Options(model.variants[bug].caught_by[:1], workers=2), variant=bug)
    assert [known_bug.name for known_bug in result.known_bugs] == [bug]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "bug"),
    [("3.4.9", "ZOOKEEPER-2355"), pytest.param("3.8.6", "ZOOKEEPER-4712", marks=pytest.mark.long)],
)
def test_bug_is_named_when_another_property_fails_first(release: str, bug: str) -> None:
    result = check_release(release, ("ProposalConsistent",))
    assert "ProposalConsistent" not in model.variants[bug].caught_by
    assert [known_bug.name for known_bug in result.known_bugs] == [bug]


# Fixes trunc-of-committed and ZOOKEEPER-2354, the two open bugs that show in the default bounds.
FIX_DEFAULT_BOUNDS_BUGS = (("spares_committed", True), ("epoch_marker", True))


@pytest.mark.slow
@pytest.mark.parametrize(
    "release",
    [pytest.param("3.9.4", marks=pytest.mark.long), pytest.param("master", marks=pytest.mark.long), "fixed"],
)
def test_later_releases_have_two_bugs_left_in_the_default_bounds(release: str) -> None:
    assert ignore_vacuity(check_release(release, SAFETY, changed=FIX_DEFAULT_BOUNDS_BUGS)) == "holds"
    result = check_release(release, SAFETY)
    assert ignore_vacuity(result) == ("holds" if release == "fixed" else "violated")
    assert release == "fixed" or result.counterexample.property == "CommittedLogDurability"
    known_bugs = check_release(release, ("EpochFiles",)).known_bugs
    assert [bug.name for bug in known_bugs] == ([] if release == "fixed" else ["ZOOKEEPER-2354"])


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize("grain", ["coarse", "fine"], ids=["small", "large"])
def test_two_crashes_expose_only_open_bugs_in_3_9_4(grain) -> None:
    open_bug = model.variants["ZOOKEEPER-5094"].caught_by
    others = tuple(name for name in SAFETY if name not in open_bug)
    result = check_release("3.9.4", others, crashes=2, grain=grain, changed=FIX_DEFAULT_BOUNDS_BUGS)
    assert ignore_vacuity(result) == "holds"
    assert (
        check_release("3.9.4", open_bug, crashes=2, grain=grain, changed=FIX_DEFAULT_BOUNDS_BUGS).verdict
        == "violated"
    )
    assert ignore_vacuity(check_release("fixed", SAFETY, crashes=2, grain=grain)) == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "prop"),
    [
        ("3.4.10", "LeaderLogCompleteness"),  # 2845
        ("3.5.3", "LeaderLogCompleteness"),
        ("3.4.12", "AckDurability"),  # 3911
        ("3.6.0", "AckDurability"),
        ("3.8.5", "CommitConsistent"),  # 4394
        ("3.9.2", "CommitConsistent"),
        ("3.4.0", "NoVoteCircle"),  # 1419
    ],
)
def test_old_release_violates_the_property_of_its_bug(release: str, prop: str) -> None:
    assert check_release(release, (prop,)).properties[prop].verdict == "violated"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("prop", "bounds", "affected", "fixed"),
    [
        (
            "EpochFiles",
            # ZOOKEEPER-2354 and failed-write-reuses-epoch would violate the same property.
            {
                "write_failures": 1,
                "grain": "coarse",
                "changed": (("epoch_marker", True), ("resigns_without_epoch", True)),
            },
            ("3.4.14", "3.5.5", "3.6.0"),
            ("3.5.8", "3.6.3", "3.7.0"),
        ),  # 2307
        pytest.param(
            "EpochFiles",
            {"window": 1},
            ("3.4.4", "3.5.10", "3.7.1", "3.9.5"),
            ("3.4.6", "fixed"),
            marks=pytest.mark.long,
        ),  # 1653, 2354
    ],
)
def test_bug_disappears_in_the_releases_that_fix_it(
    prop: str, bounds: dict[str, Any], affected: tuple[str, ...], fixed: tuple[str, ...]
) -> None:
    verdicts = {
        release: check_release(release, (prop,), **bounds).properties[prop].verdict
        for release in (*affected, *fixed)
    }
    assert verdicts == dict.fromkeys(affected, "violated") | dict.fromkeys(fixed, "holds")


@pytest.mark.slow
@pytest.mark.parametrize(
    "bounds",
    [
        pytest.param({"write_failures": 1}, marks=pytest.mark.long),
        {"write_failures": 1, "grain": "coarse"},
        pytest.param({"observers": 1, "grain": "coarse"}, marks=pytest.mark.long),
        pytest.param(
            {"election": "fine", "phases": "election", "rounds": 2, "resets": 1, "crashes": 0},
            marks=pytest.mark.long,
        ),
        pytest.param({"storage": "fine"}, marks=pytest.mark.long),
        pytest.param(
            {"storage": "fine", "window": 1, "transactions": 2, "grain": "coarse"}, marks=pytest.mark.long
        ),
        pytest.param({"storage": "fine", "crashes": 2, "grain": "coarse"}, marks=pytest.mark.long),
    ],
)
def test_fixed_release_is_safe_under_other_faults(bounds: dict[str, Any]) -> None:
    assert ignore_vacuity(check_release("fixed", SAFETY, **bounds)) == "holds"


def test_release_switches_match_the_recorded_table(generated) -> None:
    """``releases.txt`` follows the tags of ZooKeeper's repository, and omits a release that equals an earlier one."""
    distinct = [release for release in describe_releases() if release["same_as"] is None]
    rows = ([release["name"], *(f"{k}={v}" for k, v in release["differs"].items())] for release in distinct)
    generated(TABLE, "".join(" ".join(row) + "\n" for row in rows))


@pytest.mark.slow
def test_remark_names_the_known_bugs_outside_the_bounds(golden) -> None:
    def remarks(**bounds: Any) -> str:
        return "; ".join(map(str, model.remarks_on(Scope(**bounds))))

    assert remarks(release="fixed") == ""
    assert (
        remarks(
            crashes=2,
            storage="fine",
            transactions=2,
            window=1,
            write_failures=1,
            reconfigurations=1,
            epochs=5,
            observers=1,
            election="fine",
            start="divergent",
            history=2,
            partitions=1,
            snapshots=1,
            timeouts=1,
            late_acks=1,
        )
        == ""
    )
    golden(remarks())
    hidden = {"reconfigurations": 1, "start": "serving"}
    assert "reconfig-joiner-ahead (--start cold)" in str(model.remark_on_pass(Scope(**hidden), ("Recovery",)))
    assert "ZOOKEEPER-5094" not in remarks(crashes=2)
    assert "trunc-of-committed (--crashes 1)" in remarks(crashes=0)
    assert "ZOOKEEPER-5094" not in remarks(changed=(("clears_partial_trunc", True),))
    for release in RELEASE_SWITCHES:
        assert all(
            len(wrap(str(remark), 76)) <= 2 for remark in model.remarks_on(Scope(release=release, crashes=0))
        )
