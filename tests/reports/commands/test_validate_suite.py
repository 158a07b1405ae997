"""The CI suite for a rejected recording has one failure per cause."""

from __future__ import annotations

from pathlib import Path

import pytest

from zabcheck import validate
from zabcheck.reports.commands.validate_suite import build_validation_suite

RECORDINGS = Path(__file__).parents[3] / "src/zabcheck/recordings"
LOST = Path("lost-write.zip")


@pytest.mark.slow
def test_findings_with_one_cause_fail_one_case(monkeypatch, golden) -> None:
    monkeypatch.chdir(RECORDINGS)  # locations repeat the given path and are never wrapped
    outcome = validate(LOST)
    violated = {result.property.name for result in outcome.properties if result.verdict == "violated"}
    assert len(violated) > 1
    suite = build_validation_suite(outcome, (str(LOST),), "zabcheck validate lost-write.zip")
    (failed,) = (case for case in suite.cases if case.status == "failed")
    for name in sorted(violated - {failed.name}):
        assert f"\n{outcome.labels[name]}: " in failed.details
        (other,) = (case for case in suite.cases if case.name == name)
        assert other.status == "skipped"
        golden(other.message)
    golden(failed.details)
    assert [(at.file, at.line) for at in failed.locations[:1]] == [(str(LOST), 1)]
    assert all(len(line) <= 100 for line in failed.details.splitlines() if " " in line.strip())
