"""Mutation testing of the validator: illegal mutants are rejected, and legal ones are not."""

from __future__ import annotations

import shutil
from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.traces.evidence_mutations import PATTERNS_BY_SOURCE, keep_sources
from tests.traces.mutations import MUTATIONS, Mutation, mutant, unpacked, validate
from zabcheck.traces.results.details.anomalies import CheckSkipped

if TYPE_CHECKING:
    from pathlib import Path

ILLEGAL = [m for m in MUTATIONS if not m.legal]

# Illegal mutations that are not always detected; ``benchmarks/recall.py`` measures how often.
MISSED = {
    "record-of-an-epoch-that-nobody-began",
    "snapshot-with-a-changed-node",
    "received-vote-with-another-zxid",
    "received-vote-for-another",
    "vote-that-was-never-sent",
}

# Illegal mutations that a log of a correct ensemble can also show, if it loses or reorders lines. They are violations
# in lossless events. In text logs, other lines imply the absent step of the first group.
IMPLIED_IN_TEXT = {
    "activation-removed",
    "commit-skipped",
    "decision-without-votes",
    "first-vote-for-another",
    "own-vote-gets-worse",
    "proposal-skipped",
    "supporter-never-came",
    "supporter-never-got-newleader",
}
UNCONFIRMED_IN_TEXT = {
    "acknowledgements-not-counted",
    "acknowledgements-of-strangers",
    "diff-ends-elsewhere",
    "epoch-set-back",
    "follower-leads",
    "own-votes-of-a-later-round",
    "snap-for-a-learner-in-step",
    "supporter-votes-with-the-epoch-before",
}
AMBIGUOUS_IN_TEXT = IMPLIED_IN_TEXT | UNCONFIRMED_IN_TEXT

# The mutations of recordings with several sources that need not be rejected. An event recording is a single file.
MAY_PASS = [m for m in MUTATIONS if m.kind != "event" and (m.legal or m.name in MISSED | AMBIGUOUS_IN_TEXT)]


@pytest.fixture(scope="module")
def recordings(tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    return unpacked(tmp_path_factory.mktemp("recordings"))


def get_allowed_verdicts(mutation: Mutation) -> set[str]:
    """Return the acceptable verdicts on a mutant."""
    if mutation.legal:
        return {"conforms", "inconclusive"} if mutation.loses else {"conforms"}
    return {"violates", "inconclusive", "conforms"} if mutation.missed else {"violates"}


def test_mutation_catalog_is_large_and_documented() -> None:
    assert len({m.name for m in MUTATIONS}) == len(MUTATIONS) >= 100
    assert len(ILLEGAL) >= 60
    assert all(m.why.endswith(".") for m in MUTATIONS)
    assert {m.name for m in MUTATIONS if m.missed} == MISSED


@pytest.mark.slow
def test_unmutated_recordings_conform(recordings: list[Path]) -> None:
    assert [validate(folder).verdict for folder in recordings] == ["conforms"] * len(recordings)


@pytest.mark.slow
@pytest.mark.long_cases(
    "record-changed",
    "proposals-turned",
    "commit-skipped",
    "proposal-skipped",
    "commit-of-what-was-not-proposed",
    "applied-in-another-order",
    "events-lost",
    "tracks-begin-later",
    "acknowledgement-of-the-next-instead",
)
@pytest.mark.parametrize("mutation", MUTATIONS, ids=lambda m: m.name)
def test_first_mutant_gets_allowed_verdict(
    mutation: Mutation, recordings: list[Path], tmp_path: Path
) -> None:
    """Each mutation tries the recordings in another order. ``benchmarks/recall.py`` mutates them all."""
    is_lossless = mutation.name in AMBIGUOUS_IN_TEXT
    shuffled = Random(mutation.name).sample(recordings, len(recordings))
    mutants = (mutant(recording, mutation, 1, tmp_path, is_lossless=is_lossless) for recording in shuffled)
    result = next(filter(None, mutants), None)
    assert result is not None, "the mutation applies to no recording"
    assert result.verdict in get_allowed_verdicts(mutation), (result.recording, result.outcome.findings)


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(AMBIGUOUS_IN_TEXT))
def test_ambiguous_mutant_of_text_logs_does_not_go_unnoticed(
    name: str, recordings: list[Path], tmp_path: Path
) -> None:
    mutation = next(mutation for mutation in ILLEGAL if mutation.name == name)
    result = next(filter(None, (mutant(recording, mutation, 0, tmp_path) for recording in recordings)))
    is_skipped = any(isinstance(anomaly.detail, CheckSkipped) for anomaly in result.outcome.anomalies)
    assert result.verdict != "conforms" or (name in IMPLIED_IN_TEXT and is_skipped)


@pytest.mark.slow
@pytest.mark.parametrize("mutation", MAY_PASS, ids=lambda m: m.name)
def test_removing_evidence_never_creates_a_violation(
    mutation: Mutation, recordings: list[Path], tmp_path: Path
) -> None:
    """A violation in one source must persist with all sources, and no part of a legal recording may violate."""
    for recording in recordings[:1]:
        copy = tmp_path / recording.name
        shutil.copytree(recording, copy)
        if not mutation.apply(copy, Random(f"{recording.name} {mutation.name} 0")):
            continue
        rejected = validate(copy).verdict == "violates"
        for kind in PATTERNS_BY_SOURCE:
            part = tmp_path / f"{recording.name}-{kind}"
            shutil.copytree(copy, part)
            keep_sources(part, kind)
            if any(part.glob(pattern) for pattern in PATTERNS_BY_SOURCE[kind]) and _has_source(part, kind):
                assert validate(part).verdict != "violates" or (rejected and not mutation.legal), kind


def _has_source(folder: Path, kind: str) -> bool:
    return any(True for pattern in PATTERNS_BY_SOURCE[kind] for _ in folder.glob(pattern))
