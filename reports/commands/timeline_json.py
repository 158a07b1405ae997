"""The incident timeline and the disruptions in the JSON report."""

from typing import TYPE_CHECKING, Any

from zabcheck.reports.commands.plan import serialize_plan
from zabcheck.reports.json_keys import REPORTED_ERROR, JsonKey, serialize
from zabcheck.reports.text.advice import describe_condition, describe_premise, format_advice
from zabcheck.reports.text.causes import describe_cause
from zabcheck.reports.text.plan import describe_plan, list_plan_assumptions
from zabcheck.reports.text.plan_remedies import list_remedy_fields
from zabcheck.reports.text.recovery import describe_restart_harm

if TYPE_CHECKING:
    from zabcheck.traces.results.advice import Advice
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.timeline import IncidentTimeline

BURST_KEYS = ("server", "symptom", "start", "end", "count", "max_milliseconds", "at")
SYMPTOM_KEYS = (
    "server",
    "symptom",
    "count",
    "first",
    "last",
    "max_milliseconds",
    "largest_burst",
    "text",
    "at",
)
INTERVAL_KEYS = (
    *("start", "end", "seconds", "precision", "is_startup", "is_ongoing"),
    *("old_leader", "new_leader", "epoch", "at"),
)
DISRUPTION_KEYS = (
    "scope",
    "servers",
    "start",
    "end",
    "is_ongoing",
    "is_startup",
    JsonKey("errors", REPORTED_ERROR),
)
CAUSE_KEYS = (
    "kind",
    "servers",
    JsonKey("errors", REPORTED_ERROR),
    JsonKey("hearing", ("server", "hears", "misses")),
)
ACTION_KEYS = ("changes_server", "server", "peers", "addresses", "ports", "files", "start_order")


def build_diagnosis_document(outcome: Outcome) -> dict[str, Any]:
    """Build the top-level keys for the next step, the disruptions, and the errors outside them."""
    incident = outcome.incident
    return {
        "action": outcome.advice and _build_action_document(outcome.advice),
        "plan": serialize_plan(outcome.plan),
        "is_plan_deferred": outcome.is_plan_deferred,
        "restart_warning": outcome.restart and describe_restart_harm(outcome.restart),
        "disruptions": [
            serialize(disruption, DISRUPTION_KEYS)
            | {
                "causes": [
                    serialize(cause, CAUSE_KEYS)
                    | {"text": describe_cause(cause, incident, is_past=not disruption.is_ongoing)}
                    for cause in disruption.causes
                ],
                "action": _build_action_document(disruption.advice),
            }
            for disruption in outcome.disruptions
            if incident
        ],
        "other_errors": [
            serialize(error, REPORTED_ERROR) for error in (incident.other_errors if incident else ())
        ],
    }


def _build_action_document(advice: Advice) -> dict[str, Any]:
    text, premise = format_advice(advice), describe_premise(advice)
    if plan := advice.plan:
        text = describe_plan(plan, list_remedy_fields(advice))
        premise = "; ".join(list_plan_assumptions(plan)) or None
    return {
        "kind": advice.kind.name.lower(),
        "text": text,
        "requires": describe_condition(advice),
        "assumes": premise,
    } | serialize(advice, ACTION_KEYS)


def build_timeline_document(timeline: IncidentTimeline | None) -> dict[str, Any] | None:
    """Build the JSON object of the timeline. Times are seconds since 1970, as in the ``wall`` field of an event."""
    if timeline is None:
        return None
    return {
        "reference": timeline.reference,
        "clocks": [serialize(clock, ("server", "offset")) for clock in timeline.clocks],
        "intervals": [
            serialize(interval, INTERVAL_KEYS)
            | {
                "seconds": round(interval.seconds, 3),
                "warnings": [serialize(burst, BURST_KEYS) for burst in interval.warnings],
            }
            for interval in timeline.intervals
        ],
        "symptoms": [serialize(total, SYMPTOM_KEYS) for total in timeline.symptoms],
        "is_truncated": timeline.is_truncated,
    }
