"""A rejected recording in CI: one finding for one cause, with its story."""

from __future__ import annotations

from pathlib import Path

from zabcheck import validate
from zabcheck.reports.commands.validate_suite import build_validation_suite

RECORDINGS = Path(__file__).parents[3] / "src/zabcheck/recordings"
LOST = Path("lost-write.zip")


def test_one_cause_is_one_finding(monkeypatch) -> None:
    monkeypatch.chdir(RECORDINGS)  # locations repeat the given path and are never wrapped
    outcome = validate(LOST)
    violated = {judged.property.name for judged in outcome.properties if judged.verdict == "violated"}
    assert len(violated) > 1
    suite = build_validation_suite(outcome, (str(LOST),), "zabcheck validate lost-write.zip")
    (failed,) = (case for case in suite.cases if case.status == "failed")
    for name in violated - {failed.name}:
        assert f"\n{name}: " in failed.details
        (other,) = (case for case in suite.cases if case.name == name)
        assert (other.status, other.message) == ("skipped", f"violated for the same reason as {failed.name}")
    assert "here it goes wrong" in failed.details
    assert "trunc-of-committed" in failed.details
    assert failed.details.endswith("to see it again: zabcheck validate lost-write.zip")
    assert [(at.file, at.line) for at in failed.locations[:1]] == [(str(LOST), 1)]
    assert all(len(line) <= 100 for line in failed.details.splitlines() if " " in line.strip())
