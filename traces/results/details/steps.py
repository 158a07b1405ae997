"""Details of findings in a recording of the model's own steps."""

from __future__ import annotations

from zabcheck.traces.results.details.kinds import FindingDetail, FindingKind


class StepRejected(FindingDetail, frozen=True):
    """A recorded step that no run of the model can take at that point."""

    kind = FindingKind.STEP_REJECTED
    track: str
    number: int
    step: str
    alternatives: tuple[str, ...]  # steps that the same server could take instead
    reasons: tuple[str, ...]  # the checker's explanations, such as a false guard
    location: str = ""  # the step's file and line, if it was read from a step log


class ModelPropertyViolated(FindingDetail, frozen=True):
    """A property of the model that is false in the run which matches the recorded steps."""

    kind = FindingKind.MODEL_PROPERTY_VIOLATED
    name: str
    description: str
    location: str
