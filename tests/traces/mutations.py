"""Applies mutations to the test recordings and validates the results.

Each mutation is classified as legal or illegal by an argument from the protocol, never by the validator's verdict.
"""

from __future__ import annotations

import shutil
import tarfile
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

from msgspec import structs

from tests.traces import (
    client_mutations,
    disk_mutations,
    event_mutations,
    evidence_mutations,
    harmless_log_mutations,
    log_mutations,
    wire_mutations,
)
from tests.traces.mutation import MUTATIONS, Mutation
from zabcheck.traces.decide.recording import merge_outcomes
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.rule_engine import Validator

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.traces.results.outcome import Outcome, Verdict

RECORDINGS = Path(__file__).parents[1] / "data" / "recordings"
# Importing these modules fills `MUTATIONS`.
MODULES = (
    log_mutations,
    harmless_log_mutations,
    disk_mutations,
    client_mutations,
    wire_mutations,
    event_mutations,
    evidence_mutations,
)


@dataclass(frozen=True)
class Mutant:
    """A mutated recording and its validation result."""

    recording: str
    mutation: Mutation
    seed: int
    verdict: Verdict
    outcome: Outcome


def unpacked(folder: Path) -> list[Path]:
    """Extract the test recordings into ``folder`` and return their paths, smallest first."""
    for packed in sorted(RECORDINGS.glob("*.tar.gz"), key=lambda p: p.stat().st_size):
        with tarfile.open(packed) as archive:
            archive.extractall(folder)
    names = [p.name.removesuffix(".tar.gz") for p in RECORDINGS.glob("*.tar.gz")]
    size = {name: (RECORDINGS / f"{name}.tar.gz").stat().st_size for name in names}
    return [folder / name for name in sorted(names, key=lambda name: size[name])]


def validate(folder: Path, *, is_lossless: bool = False) -> Outcome:
    """Validate every view of a recording and merge the outcomes, without shrinking the findings.

    With ``is_lossless``, the events have no locations, so that the logs count as recorded events, which lose nothing.
    """
    recording = open_recording([str(folder)])
    outcomes = []
    for view in range(recording.view_count):
        validator = Validator(recording.members)
        events = recording.read_events(view)
        validator.feed((structs.replace(event, at="") for event in events) if is_lossless else events)
        outcomes.append(validator.build_outcome())
    return merge_outcomes(outcomes)


def mutant(
    recording: Path, mutation: Mutation, seed: int, scratch: Path, *, is_lossless: bool = False
) -> Mutant | None:
    """Mutate a copy of a recording in ``scratch`` and validate it. Return ``None`` if the mutation does not apply."""
    copy = scratch / recording.name
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(recording, copy)
    if not mutation.apply(copy, Random(f"{recording.name} {mutation.name} {seed}")):
        return None
    outcome = validate(copy, is_lossless=is_lossless)
    return Mutant(recording.name, mutation, seed, outcome.verdict, outcome)


def mutants(
    recordings: Iterable[Path], mutations: Iterable[Mutation], seeds: int, scratch: Path
) -> Iterable[Mutant]:
    """Yield a mutant for each applicable combination of recording, mutation and seed."""
    for recording in recordings:
        for mutation in mutations:
            for seed in range(seeds):
                result = mutant(recording, mutation, seed, scratch)
                if result is not None:
                    yield result


__all__ = ["MUTATIONS", "Mutant", "Mutation", "mutant", "mutants", "unpacked", "validate"]
