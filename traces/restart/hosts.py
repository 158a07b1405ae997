"""Finds the host of each server in the ``server.N`` lines, and whether those hosts are pods."""

import re
from collections.abc import Collection
from ipaddress import ip_address
from typing import TYPE_CHECKING

from zabcheck.traces.ingest.config_files import WILDCARD_HOSTS
from zabcheck.traces.restart.server_lists import list_loaded_configs

if TYPE_CHECKING:
    from zabcheck.traces.ingest.recording import OpenRecording

# SET-ORDINAL.SERVICE[.NAMESPACE[.svc...]]. Without "svc", only a service that is named after its set shows a pod.
POD_PATTERN = re.compile(
    r"(?P<set>[^.]+)-\d+\.(?:[^.]+\.[^.]+\.svc(?:\..*)?|(?P=set)(?:-[^.]+)?(?:\.[^.]+)?)"
)


def find_hosts(recording: OpenRecording) -> dict[int, str]:
    """Return the hosts that tell an operator where a server is. There are none if all servers share one."""
    if (ensemble := recording.ensemble) is None:
        return {}
    hosts = {sid: address.host for sid, address in sorted(ensemble.endpoints.items())}
    # A server's own line may have a wildcard, where the lists of the other servers have its name.
    for config in () if WILDCARD_HOSTS.isdisjoint(hosts.values()) else list_loaded_configs(recording):
        hosts |= {
            sid: address.host
            for sid, address in config.endpoints.items()
            if sid in hosts and hosts[sid] in WILDCARD_HOSTS
        }
    if len({*hosts.values()}) == 1:
        return {}
    return {sid: host for sid, host in hosts.items() if not _is_local(host)}


def are_pods(hosts: Collection[str]) -> bool:
    """Return whether all hosts have the DNS names that Kubernetes gives to the pods of a StatefulSet."""
    return bool(hosts) and all(map(POD_PATTERN.fullmatch, hosts))


def _is_local(host: str) -> bool:
    try:
        address = ip_address(host)
    except ValueError:
        return host.lower().partition(".")[0] in ("", "localhost")
    return address.is_loopback or address.is_unspecified
