"""The lines above a plan's steps on the causes that those steps do not remove, such as full disks."""

from collections import defaultdict
from collections.abc import Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import format_advice, format_servers
from zabcheck.traces.results.advice import AdviceKind

if TYPE_CHECKING:
    from zabcheck.traces.results.advice import Advice

# The remedies without their usual restart, because only the plan may start a server.
PREPARATIONS = {
    AdviceKind.FREE_DISK_SPACE: "free disk space on {server}; do not delete snapshots or transaction logs by hand",
    AdviceKind.ADD_MEMORY: "give {server} more memory, such as a larger heap (-Xmx)",
    AdviceKind.FIX_NAME_RESOLUTION: "make sure that {server} can resolve {host}",
    AdviceKind.ADD_TO_PEER_LIST: "set the myid of {server} to the N of that host's server.N line",
    AdviceKind.FIX_CONFIGURATION: (
        "correct what the error names in the zoo.cfg, the dynamicConfigFile or the myid of {server}"
    ),
    AdviceKind.RAISE_INIT_LIMIT: (
        "raise initLimit on all servers, so that {server} has time to receive and write the snapshot"
    ),
    AdviceKind.RAISE_MAX_BUFFER: "raise -Djute.maxbuffer to one value above {length} on every server",
    AdviceKind.FIX_TRUST_STORE: (
        "give {server} a trust store with the servers' certificates or their CA, and set "
        "ssl.quorum.trustStore.location and its password"
    ),
    AdviceKind.FIX_JAAS_FILE: (
        "set -Djava.security.auth.login.config of {server} to a readable, well-formed JAAS file that has the "
        "sections which the other servers use"
    ),
    AdviceKind.FIX_DATA_DIRECTORY_SETTINGS: (
        "in the zoo.cfg of {server}, set dataDir to the directory with the snapshots and dataLogDir to the one "
        "with the transaction logs; do not move any file"
    ),
}
# These only explain the outage, so a start need not wait for them.
EXPLANATIONS = (
    AdviceKind.COLLECT_EVIDENCE,
    AdviceKind.FIND_STOP_REASON,
    AdviceKind.READ_PEER_LOGS,
    AdviceKind.READ_LEADER_LOG,
    AdviceKind.CHECK_PAUSES,
    AdviceKind.CHECK_QUORUM,
)


def list_remedy_fields(advice: Advice) -> list[tuple[str, str]]:
    """Return a line for each remedy beside the plan of an action, with all the servers that need it."""
    groups: dict[str, list[Advice]] = defaultdict(list)
    for each in filter(None, (advice.remedy, *advice.further_remedies)):
        groups[format_advice(each, template=PREPARATIONS.get(each.kind, ""), subject="it")].append(each)
    has_steps = bool(advice.plan and advice.plan.procedures)
    return [_describe_group(group, has_steps=has_steps) for group in groups.values()]


def _describe_group(remedies: Sequence[Advice], *, has_steps: bool) -> tuple[str, str]:
    remedy, sids = remedies[0], sorted({each.server for each in remedies if each.server is not None})
    subject = f"each of {format_servers(sids)}" if sids[1:] else ""
    text = format_advice(remedy, template=PREPARATIONS.get(remedy.kind, ""), subject=subject)
    if remedy.kind in EXPLANATIONS:
        return "Also", text
    if remedy.changes_server and remedy.kind not in PREPARATIONS:
        return "Also", f"only where the plan starts the servers, {text}"
    # A server that its supervisor keeps restarting would come up, out of order, as soon as its fault is gone.
    condition = "with all servers stopped, " if remedy.changes_server else ""
    return (
        ("First", f"{condition}{text}")
        if has_steps
        else ("Also", f"{condition or 'before any start, '}{text}")
    )
