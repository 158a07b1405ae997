"""Sentences for the observations that decide whether a ZooKeeper build has a bug."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from zabcheck.conformance.builds.result import EvidenceKind
from zabcheck.reports.text.servers import name_servers

if TYPE_CHECKING:
    from zabcheck.conformance.builds.result import Evidence

# Format strings over the fields of `Evidence`. `{s}`, `{has}` and `{is}` agree with the number of servers.
TEMPLATES = {
    EvidenceKind.WRITE_ACKNOWLEDGED: "the create of {path} was acknowledged",
    EvidenceKind.WRITE_NOT_ACKNOWLEDGED: "the create of {path} was not acknowledged",
    EvidenceKind.READ_FOUND: "a read on {servers} found {path}",
    EvidenceKind.READ_MISSED: "a read on {servers} did not find {path}",
    EvidenceKind.READ_UNANSWERED: "{servers} did not answer a read",
    EvidenceKind.ZNODE_PRESENT: "{servers} {has} {path} after recovery",
    EvidenceKind.ZNODE_MISSING: "{servers} lack{s} {path} after recovery",
    EvidenceKind.ON_DISK: "{servers} {has} {path} on disk",
    EvidenceKind.NOT_ON_DISK: "{servers} lack{s} {path} on disk",
    EvidenceKind.ERROR_LOGGED: '{servers} logged "{text}"',
    EvidenceKind.ERROR_NOT_LOGGED: '{servers} did not log "{text}"',
    EvidenceKind.SERVING: "{servers} {is} serving",
    EvidenceKind.CANNOT_START: '{servers} cannot start: "{text}"',
    EvidenceKind.NOT_SERVING: "{servers} {is} not serving",
    EvidenceKind.CONFIGURATION: "{servers} use{s} configuration {text}",
    EvidenceKind.RECONFIG_PENDING: "{servers} lead{s} and {has} not committed the reconfig",
    EvidenceKind.LEADER_ACKNOWLEDGED: "{servers} lead{s} and acknowledged the create of {path}",
    EvidenceKind.LEADER_STALLED: "{servers} lead{s} but never answered the create of {path}",
    EvidenceKind.NO_MINORITY_LEADER: "{servers} elected no leader during the partition",
    EvidenceKind.STRANDED: "{servers} rejoined only after a restart without zoo.cfg.dynamic.next",
    EvidenceKind.ZNODE_UNLISTED: "{servers} omit{s} {path} from the children of its parent",
    EvidenceKind.ZNODE_UNREADABLE: 'a read of {path} fails with MarshallingError, and {servers} logged "{text}"',
    EvidenceKind.TREE_COMPLETE: "{servers} serve{s} every znode with the right children, data and ACL",
}


def describe_evidence(evidence: Iterable[Evidence]) -> str:
    """Describe the observations in order, separated by semicolons."""
    return "; ".join(map(_describe_observation, evidence))


def _describe_observation(observation: Evidence) -> str:
    is_plural = len(observation.servers) > 1
    verbs = {"s": "", "has": "have", "is": "are"} if is_plural else {"s": "s", "has": "has", "is": "is"}
    return TEMPLATES[observation.kind].format(
        servers=name_servers(observation.servers, None), path=observation.path, text=observation.text, **verbs
    )
