"""The caveats of a validation, which every front end shows."""

from typing import TYPE_CHECKING

from zabcheck.checker.dsl.report_data import CAVEAT_LABELS, Caveat
from zabcheck.reports.text.guarantees import describe_unchecked
from zabcheck.reports.text.status import list_status_fields
from zabcheck.traces.results.trace_match import ModelTraceOutcome

if TYPE_CHECKING:
    from zabcheck.traces.results.outcome import Outcome


def list_warning_texts(outcome: Outcome) -> tuple[str, ...]:
    """Return the warnings, except one that the reason for the verdict already states."""
    is_reason = isinstance(outcome, ModelTraceOutcome) and outcome.is_undecided_by_copying
    return outcome.warnings if is_reason else (*outcome.assumptions, *outcome.warnings)


def list_caveats(outcome: Outcome) -> tuple[Caveat, ...]:
    """Return the lines of the report that qualify its status, and the guarantees that lack evidence."""
    diagnosis, state = list_status_fields(outcome)
    fields = (
        *(("Warning", text) for text in list_warning_texts(outcome)),
        *diagnosis,
        *state,
        *(("Not covered", text) for text in outcome.not_covered),
        *(
            ("Not checked", f"{outcome.labels[each.property.name]} ({describe_unchecked(outcome, each)})")
            for each in outcome.open_guarantees
        ),
    )
    return tuple(dict.fromkeys(Caveat(*field) for field in fields if field[0] in CAVEAT_LABELS.values()))
