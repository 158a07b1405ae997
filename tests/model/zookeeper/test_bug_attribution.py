"""A counterexample is attributed to the bug that it shows, and not to the others that have the same switch."""

from __future__ import annotations

from dataclasses import replace

import pytest

from zabcheck.checker import Options, check
from zabcheck.model.zookeeper import Scope, bug_attribution, model
from zabcheck.model.zookeeper.bug_attribution import HARM_BY_PROPERTY, UNEXPLAINED, claims_harm
from zabcheck.model.zookeeper.bug_signatures import BUGS_WITH_SIGNATURE
from zabcheck.model.zookeeper.catalog.bugs import BUGS, find_bug

LAGGING = {"start": "divergent", "history": 2, "transactions": 0, "storage": "fine", "discovery": "coarse"}
TIMEOUT = LAGGING | {"crashes": 0, "timeouts": 1, "grain": "coarse"}
FAILED_WRITE = {"start": "serving", "discovery": "coarse", "crashes": 0, "write_failures": 1}


def search(name, variant=(), **bounds):
    result = check(model, Scope(**bounds), Options((name,), workers=1), variant=variant)
    assert result.verdict == "violated"
    return result


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "bounds", "name", "bug"),
    [
        *(
            pytest.param(release, TIMEOUT, "P1s", "unapplied-diff", marks=pytest.mark.long)
            for release in ("3.8.4", "3.8.6", "3.8.7", "3.9.2")
        ),
        pytest.param("3.8.4", LAGGING, "P1s", "ZOOKEEPER-4643", marks=pytest.mark.long),
        pytest.param(
            "3.8.4", LAGGING | {"storage": "coarse"}, "P2", "ZOOKEEPER-4646", marks=pytest.mark.long
        ),
        pytest.param("3.6.2", TIMEOUT, "P1s", "ZOOKEEPER-4643", marks=pytest.mark.long),
        pytest.param("3.6.2", {}, "P2", "log-after-fast-forward", marks=pytest.mark.long),
        ("3.8.4", FAILED_WRITE, "P2", "ZOOKEEPER-4712"),
        pytest.param(
            "3.9.5",
            FAILED_WRITE | {"transactions": 2},
            "LogContiguity",
            "ZOOKEEPER-4882",
            marks=pytest.mark.long,
        ),
    ],
)
def test_only_the_bug_that_the_trace_shows_is_named(release, bounds, name, bug):
    result = search(name, release=release, **bounds)
    assert [each.name for each in result.known_bugs] == [bug]
    assert UNEXPLAINED not in result.remarks


@pytest.mark.slow
def test_a_lost_write_is_not_blamed_on_a_lesser_bug(monkeypatch):
    rows = [bug for bug in BUGS if bug.name != "unapplied-diff"]
    monkeypatch.setattr(bug_attribution, "BUGS", rows)
    result = search("P1s", release="3.8.6", **TIMEOUT)
    assert result.known_bugs == ()
    assert UNEXPLAINED in result.remarks


@pytest.mark.slow
def test_a_changed_switch_needs_no_cataloged_bug():
    result = search("P1s", ("newleader=zookeeper-4785",), release="fixed", **TIMEOUT)
    assert [bug.name for bug in result.known_bugs] == ["unapplied-diff"]
    result = search("Leadership1", ("half-is-a-quorum=yes",), release="3.9.5", servers=2, transactions=0)
    assert result.known_bugs == ()
    assert UNEXPLAINED not in result.remarks


def test_each_row_claims_the_harm_of_the_properties_that_catch_it():
    assert [(bug.name, name) for bug in BUGS for name in bug.caught_by if not claims_harm(bug, name)] == []


def test_a_row_claims_no_harm_worse_than_its_own():
    stale_read = find_bug("ZOOKEEPER-3023")
    assert not any(claims_harm(stale_read, name) for name in HARM_BY_PROPERTY)
    assert claims_harm(stale_read, "StateConsistent")
    assert all(
        claims_harm(replace(stale_read, harm=HARM_BY_PROPERTY["P1s"]), name) for name in HARM_BY_PROPERTY
    )


def test_each_signature_belongs_to_a_row():
    assert {bug.name for bug in BUGS} >= BUGS_WITH_SIGNATURE
