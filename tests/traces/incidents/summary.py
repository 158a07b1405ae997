"""The text of an incident, without the lines on problems, trees and the timeline."""

from zabcheck.reports.text.incident import (
    format_headline,
    format_sentences,
    list_diagnosis_fields,
    list_state_fields,
)


def describe_incident(outcome):
    """Return the headline and the labelled lines as sentences, or nothing if the recording has no server logs."""
    if outcome.incident is None:
        return ()
    fields = [*list_diagnosis_fields(outcome, (), (), None), *list_state_fields(outcome)]
    return format_sentences(format_headline(outcome), fields)
