"""Each kind of problem has an effect, and the effect agrees with what the manual promises for `safety`."""

from dataclasses import replace
from pathlib import Path

import pytest

from zabcheck.traces.results import status
from zabcheck.traces.results.status import Problem, ProblemKind
from zabcheck.traces.rule_engine import build_unfinished_outcome

# A new kind is safe only if it is added here, because it can mean nothing worse than an outage.
AVAILABILITY_KINDS = {
    ProblemKind.NOT_SERVING,
    ProblemKind.WRITES_STALLED,
    ProblemKind.FATAL_EXIT,
    ProblemKind.CANNOT_START,
    ProblemKind.MAY_NOT_RESTART,
    ProblemKind.UNANSWERED_PROBES,
    ProblemKind.UNACCOUNTED_SERVER,
    ProblemKind.LEADER_UNKNOWN,
}


def test_only_problems_of_availability_are_safe():
    sound = replace(build_unfinished_outcome(""), verdict="conforms", inconclusive_reason=None)
    assert (sound.status, sound.safety) == ("healthy", "safe")
    safe = {kind for kind in ProblemKind if sound.add_problems(Problem(kind)).safety == "safe"}
    assert safe == AVAILABILITY_KINDS


def test_an_outage_does_not_hide_a_suspected_loss():
    sound = replace(build_unfinished_outcome(""), verdict="conforms", inconclusive_reason=None)
    outcome = sound.add_problems(Problem(ProblemKind.NOT_SERVING, (1,)), Problem(ProblemKind.HISTORY_GAP))
    assert (outcome.status, outcome.safety) == ("outage", "undecided")


def test_a_kind_without_an_effect_fails_at_import():
    source = Path(status.__file__).read_text(encoding="utf-8")
    source = source.replace("    ONLY_COPY = auto()", "    NEW_KIND = auto()\n    ONLY_COPY = auto()")
    with pytest.raises(TypeError, match="add NEW_KIND to"):
        exec(source, {"__name__": status.__name__})  # noqa: S102 - our own module
