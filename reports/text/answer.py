"""The diagnosis of a recording as labelled lines, for every report other than the terminal's summary.

The commands of a recovery plan stay apart from the sentences, so that each format can show them whole.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.text.incident import format_sentences
from zabcheck.reports.text.plan import list_plan_fields
from zabcheck.reports.text.plan_remedies import list_remedy_fields
from zabcheck.reports.text.status import format_status_headline, list_status_fields

if TYPE_CHECKING:
    from zabcheck.reports.text.plan_steps import AnswerLine
    from zabcheck.traces.results.outcome import Outcome


def list_answer_lines(outcome: Outcome, names: Sequence[str] = ()) -> list[AnswerLine]:
    """Return the lines on the causes and the action, any recovery plan, and the lines on the final state."""
    diagnosis, state = list_status_fields(outcome, names)
    advice = outcome.advice
    plan = list_plan_fields(advice.plan, list_remedy_fields(advice)) if advice and advice.plan else ()
    return [*diagnosis, *plan, *state]


def describe_outcome(outcome: Outcome) -> tuple[str, ...]:
    """Return the headline and the labelled lines as sentences, or nothing if there are no such lines."""
    lines = list_answer_lines(outcome)
    return format_sentences(format_status_headline(outcome), lines) if lines or outcome.problems else ()
