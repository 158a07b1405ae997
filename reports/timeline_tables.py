"""The tables of the incident timeline in the HTML report."""

from typing import TYPE_CHECKING

from zabcheck.reports.diagram.page import ReportColumn, ReportTable
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.text.timeline import (
    describe_bursts,
    describe_leader_change,
    explain_symptom,
    format_interval_length,
    format_period,
    format_servers,
)
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.symptoms import SYMPTOMS

if TYPE_CHECKING:
    from zabcheck.traces.results.timeline import IncidentTimeline


def build_timeline_tables(timeline: IncidentTimeline | None) -> tuple[ReportTable, ...]:
    """Return the tables of the leaderless intervals and of the warnings. Either may have no rows."""
    if timeline is None:
        return ()
    intervals = ReportTable(
        "Intervals without a leader",
        ("start", "duration", "change", ReportColumn("warnings before and during", "prose")),
        tuple(
            (
                format_log_time(interval.start),
                format_interval_length(interval),
                describe_leader_change(interval),
                describe_bursts(interval.warnings),
            )
            for interval in timeline.intervals
        ),
    )
    unaligned = {clock.server for clock in timeline.clocks if clock.offset is None}
    symptoms = ReportTable(
        "Logged warnings",
        (
            "symptom",
            "server",
            ReportColumn("count", "number"),
            "longest",
            "time",
            ReportColumn("cause", "prose"),
        ),
        tuple(
            (
                SYMPTOMS[total.symptom].noun,
                format_servers([total.server]),
                format_count(total.count),
                format_duration(total.max_milliseconds / 1000) if total.max_milliseconds else "",
                format_period(total.first, total.last) + " (own clock)" * (total.server in unaligned),
                explain_symptom(total),
            )
            for total in timeline.symptoms
        ),
    )
    return intervals, symptoms
