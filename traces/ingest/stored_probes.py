"""Converts probes to and from the form in which the header of an event file stores them."""

from collections.abc import Iterable
from dataclasses import asdict

from msgspec import structs

from zabcheck.traces.event import Probe
from zabcheck.traces.results.server_reports import ProbeError, ServerMode, ServerReport


def encode_probe(report: ServerReport, at: str = "") -> Probe:
    fields = asdict(report)
    del fields["is_superseded"]  # which follows from the logs
    return Probe(**fields, at=at)


def decode_probes(probes: Iterable[Probe]) -> list[tuple[str, ServerReport]]:
    """Return each probe's report, with the name of the file that it came from."""
    decoded = []
    for probe in probes:
        fields = structs.asdict(probe)
        fields |= {"mode": ServerMode(probe.mode), "error": probe.error and ProbeError(probe.error)}
        decoded.append((fields.pop("at"), ServerReport(**fields)))
    return decoded
