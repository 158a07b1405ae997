"""Entry point of the package: the rendering functions, with every renderer registered."""

# Importing a module registers its renderers.
from zabcheck.reports.text.findings import anomalies, clients, disks, doubts, packets, steps  # noqa: F401
from zabcheck.reports.text.findings.base import describe_anomaly, describe_doubt, describe_finding
from zabcheck.reports.text.findings.inconclusive import describe_inconclusive
from zabcheck.reports.text.findings.logs import describe_under_replication

__all__ = [
    "describe_anomaly",
    "describe_doubt",
    "describe_finding",
    "describe_inconclusive",
    "describe_under_replication",
]
