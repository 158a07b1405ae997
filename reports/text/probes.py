"""The labelled lines on probes that got no mode."""

from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.reports.text.servers import name_servers
from zabcheck.traces.results.server_reports import ProbeError, ServerMode

if TYPE_CHECKING:
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.server_reports import ServerReport, ServerReports


def list_probe_fields(reports: ServerReports | None, incident: Incident) -> Iterator[tuple[str, str]]:
    """Yield a line for each way in which probes failed, with the servers concerned."""
    sids_by_result = defaultdict(list)
    for report in reports.reports if reports else ():
        if report.error:
            sids_by_result[_describe_failure(report)].append(report.server)
    for result, sids in sids_by_result.items():
        yield "Probe", f"{name_servers(sids, incident)}: {result}"


def _describe_failure(report: ServerReport) -> str:
    if report.mode is ServerMode.UNKNOWN:
        return f"{report.error}, which proves nothing"
    if report.is_superseded:
        return f"{report.error}, but serving in later logs"
    return (
        "stopped, unresponsive or without a leader"
        if report.error is ProbeError.NOT_RUNNING
        else str(report.error)
    )
