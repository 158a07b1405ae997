"""The catalog explains each violation of a guarantee that a few faults cause in a release, and understates none."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check
from zabcheck.checker.counterexample.replay import build_violation_context
from zabcheck.model.properties import STATEMENT_BY_GUARANTEE
from zabcheck.model.zookeeper import Scope, bug_attribution, model
from zabcheck.model.zookeeper.catalog.bugs import BUGS, Harm, find_bug
from zabcheck.model.zookeeper.catalog.defects import CRASH
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES

pytestmark = pytest.mark.slow

SERVING = Scope(start="serving", storage="fine", discovery="coarse", crashes=0)
UNEQUAL = replace(SERVING, start="divergent", history=2, transactions=0)
SCOPES = {
    "serving-crash": replace(SERVING, crashes=1),
    "serving-failed-write": replace(SERVING, write_failures=1),
    "serving-two-timeouts": replace(SERVING, timeouts=2),
    "unequal-crash": replace(UNEQUAL, crashes=1),
    "unequal-timeout": replace(UNEQUAL, timeouts=1, grain="coarse"),
}
# The first release with each set of switches.
RELEASES = list({switches: name for name, switches in reversed(RELEASE_SWITCHES.items())}.values())
# After a violation within this many states, the search is repeated with its bugs fixed.
MAX_CHEAP_STATES = 30_000


def list_catalog_errors(scope, guarantee):
    """Search ``scope``, and return what the catalog gets wrong about its violations."""
    result = check(model, scope, Options((guarantee,), workers=1))
    named = [bug for bug in bug_attribution.BUGS if bug.name in {each.name for each in result.known_bugs}]
    if (trace := result.counterexample) is None:
        assert ignore_vacuity(result) == "holds"
        return []
    faults = sum(step.fault for step in trace.steps)
    if not named or len(named[0].faults) > faults:
        causes = bug_attribution.find_causes(scope, build_violation_context(model, trace, ()))
        story = "\n".join(step.story for step in trace.steps)
        if not named:
            names = " and ".join(bug.name for bug in causes)
            return [
                f"{guarantee}: {f'the harm of {names} is understated' if causes else 'unexplained'}\n{story}"
            ]
        if len(causes) == 1:
            return [f"{guarantee}: {named[0].name} needs only {faults} faults\n{story}"]
    if result.distinct_states > MAX_CHEAP_STATES:
        return []
    return list_catalog_errors(bug_attribution.fix_bugs(scope, named), guarantee)


@pytest.mark.long_except("fixed-serving-failed-write")
@pytest.mark.parametrize("budget", SCOPES)
@pytest.mark.parametrize("release", RELEASES)
def test_the_catalog_explains_each_violation(release, budget):
    scope = replace(SCOPES[budget], release=release)
    errors = [error for name in STATEMENT_BY_GUARANTEE for error in list_catalog_errors(scope, name)]
    assert not errors, "\n\n".join(errors)


@pytest.mark.long_except("harm")
@pytest.mark.parametrize(
    ("changes", "error"),
    [
        (None, "unexplained"),
        ({"harm": Harm.STALE_READ}, "the harm of unapplied-diff is understated"),
        ({"faults": (CRASH, CRASH)}, "unapplied-diff needs only 1 faults"),
    ],
    ids=["no row", "harm", "faults"],
)
def test_a_wrong_row_is_noticed(changes, error, monkeypatch):
    row = find_bug("unapplied-diff")
    rows = [bug for bug in BUGS if bug is not row] + ([replace(row, **changes)] if changes else [])
    monkeypatch.setattr(bug_attribution, "BUGS", rows)
    monkeypatch.setattr("zabcheck.model.zookeeper.catalog.releases.BUGS", rows)
    (found,) = list_catalog_errors(replace(SCOPES["unequal-timeout"], release="3.8.6"), "P1s")
    assert found.startswith(f"P1s: {error}\n")
