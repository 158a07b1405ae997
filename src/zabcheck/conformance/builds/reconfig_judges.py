"""Judges for the reconfiguration bugs.

Healing a partition or restarting a server cures several of these bugs, so each judge controls its own recovery.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import TYPE_CHECKING

from zabcheck.conformance.builds.ensemble import LONG_WAIT
from zabcheck.conformance.builds.inspection import BARRIER
from zabcheck.conformance.builds.result import Evidence, EvidenceKind, Judgement, Outcome
from zabcheck.formats.config import dynamic_files
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.conformance.builds.inspection import Inspection
    from zabcheck.model.configuration import Configuration

NOT_A_MEMBER = re.compile(r"My id \d+ not in the peer list")


def judge_two_leaders(inspection: Inspection) -> Judgement:
    """Reproduced if the leaders on both sides of a partition acknowledge the creation of the same znode."""
    inspection.release()
    if _wait_until(inspection, lambda: len(_list_leaders(inspection)) > 1):
        leaders = _list_leaders(inspection)
        for sid in leaders:
            inspection.clients.create(sid, BARRIER)
        acknowledged = Evidence(EvidenceKind.LEADER_ACKNOWLEDGED, leaders, BARRIER)
        configurations = _read_configurations(inspection, leaders)
        return Judgement(Outcome.REPRODUCED, (acknowledged, *_describe_configurations(configurations)))
    waiting = tuple(sorted(inspection.ensemble.servers.keys() - inspection.get_roles().keys()))
    if len(waiting) < 2:
        raise ServerError("the partition did not leave two servers that look for a leader")
    members = tuple(sorted(_require_changed(inspection, _get_leader(inspection)).sids))
    inspection.ensemble.heal_all()
    _require_serving(inspection, members)
    evidence = (Evidence(EvidenceKind.NO_MINORITY_LEADER, waiting), Evidence(EvidenceKind.SERVING, members))
    return Judgement(Outcome.NOT_REPRODUCED, evidence)


def judge_removed_leader(inspection: Inspection) -> Judgement:
    """Reproduced if the removed leader refuses to start, and the remaining server cannot serve without it."""
    removed = _get_crashed(inspection)
    (survivor,) = inspection.ensemble.servers
    inspection.release()
    has_started = inspection.restart(removed)
    # On a fixed build, the removed server may lead for a moment, to commit the change.
    if _wait_until(inspection, lambda: survivor in _list_leaders(inspection)):
        return Judgement(Outcome.NOT_REPRODUCED, (_write_barrier(inspection, survivor),))
    error = NOT_A_MEMBER.search(inspection.read_log(removed))
    if has_started or not error or survivor not in inspection.ensemble.servers:
        raise ServerError(
            f"server {survivor} does not lead, but not because server {removed} refuses to start"
        )
    refusal = Evidence(EvidenceKind.CANNOT_START, (removed,), text=error[0])
    return Judgement(Outcome.REPRODUCED, (refusal, Evidence(EvidenceKind.NOT_SERVING, (survivor,))))


def judge_early_activation(inspection: Inspection) -> Judgement:
    """Reproduced if a follower's zoo.cfg names a configuration that its leader has not committed.

    The disks are read before the servers are released, while all log threads are suspended.
    """
    leader = _get_leader(inspection)
    committed, proposed = dynamic_files.read_configurations(_get_config_path(inspection, leader))
    if proposed.version <= committed.version:
        raise ServerError(f"leader {leader} has no pending reconfig")
    configurations = _read_configurations(inspection, inspection.sids)
    evidence = (Evidence(EvidenceKind.RECONFIG_PENDING, (leader,)), *_describe_configurations(configurations))
    if any(configuration.version > committed.version for configuration in configurations.values()):
        return Judgement(Outcome.REPRODUCED, evidence)
    # Only a follower that serves has finished its synchronization.
    inspection.require_all_serving()
    return Judgement(Outcome.NOT_REPRODUCED, (*evidence, Evidence(EvidenceKind.SERVING, inspection.sids)))


def judge_stale_configuration(inspection: Inspection) -> Judgement:
    """Reproduced if a server has applied a write that follows the reconfig, and still has the old configuration."""
    inspection.recover()
    inspection.require_all_serving()
    if any(BARRIER not in inspection.list_znodes(sid) for sid in inspection.sids):
        raise ServerError("a server lacks the write that follows the reconfig")
    configurations = _read_configurations(inspection, inspection.sids)
    current = _require_changed(inspection, _get_leader(inspection))
    is_stale = any(configuration.version < current.version for configuration in configurations.values())
    evidence = (Evidence(EvidenceKind.SERVING, inspection.sids), *_describe_configurations(configurations))
    return Judgement(Outcome.REPRODUCED if is_stale else Outcome.NOT_REPRODUCED, evidence)


def judge_stalled_writes(inspection: Inspection) -> Judgement:
    """Reproduced if a leader that is a quorum by itself does not answer the write that follows the reconfig."""
    leader, clients = _get_leader(inspection), inspection.clients
    current = _require_changed(inspection, leader)
    if not current.quorums.contains_quorum({leader}) or not clients.written:
        raise ServerError(f"leader {leader} is not the only voter, or has no write to commit")
    epoch = _read_epoch(inspection, leader)
    inspection.release()
    # A fix may commit the write, or end the epoch.
    if _wait_until(inspection, lambda: clients.acknowledged or _read_epoch(inspection, leader) != epoch):
        _require_serving(inspection, (leader,))
        return Judgement(Outcome.NOT_REPRODUCED, (_write_barrier(inspection, leader),))
    unanswered = Evidence(EvidenceKind.LEADER_STALLED, (_get_leader(inspection),), clients.written[-1])
    return Judgement(Outcome.REPRODUCED, (*_describe_configurations({leader: current}), unanswered))


def judge_stranded_server(inspection: Inspection) -> Judgement:
    """Reproduced if the former leader cannot join a working ensemble, but can once its pending change is deleted."""
    stranded = _get_crashed(inspection)
    inspection.release()
    if not inspection.settle():
        raise ServerError("the running servers did not settle after the schedule")
    written = _write_barrier(inspection, _get_leader(inspection))
    if not inspection.restart(stranded):
        raise ServerError(f"server {stranded} did not restart")
    if _wait_until(inspection, lambda: stranded in inspection.get_roles()):
        inspection.require_all_serving()
        return Judgement(Outcome.NOT_REPRODUCED, (written, Evidence(EvidenceKind.SERVING, inspection.sids)))
    # The control experiment: a server that is merely slow or unreachable would not join now either.
    inspection.ensemble.kill(stranded)
    dynamic_files.get_next_config_path(_get_config_path(inspection, stranded)).unlink(missing_ok=True)
    inspection.restart(stranded)
    _require_serving(inspection, inspection.sids)
    return Judgement(Outcome.REPRODUCED, (written, Evidence(EvidenceKind.STRANDED, (stranded,))))


def _wait_until(inspection: Inspection, condition: Callable[[], object]) -> bool:
    has_happened = inspection.ensemble.clock.wait_until(condition, LONG_WAIT)
    inspection.ensemble.remove_exited_servers()
    return has_happened


def _get_crashed(inspection: Inspection) -> int:
    """Return the one server that the schedule crashed."""
    stopped = [sid for sid in inspection.sids if sid not in inspection.ensemble.servers]
    if len(stopped) != 1:
        raise ServerError("a server exited during the schedule")
    return stopped[0]


def _list_leaders(inspection: Inspection) -> tuple[int, ...]:
    return tuple(sid for sid, role in inspection.get_roles().items() if role == "leader")


def _get_leader(inspection: Inspection) -> int:
    leaders = _list_leaders(inspection)
    if len(leaders) != 1:
        raise ServerError(f"expected one leader, but found {len(leaders)}")
    return leaders[0]


def _require_serving(inspection: Inspection, sids: Collection[int]) -> None:
    if not _wait_until(inspection, lambda: inspection.get_roles().keys() >= set(sids)):
        raise ServerError("a server is not serving after recovery")


def _require_changed(inspection: Inspection, leader: int) -> Configuration:
    """Return the leader's configuration, which must have other voters than the initial one."""
    configuration = _read_configuration(inspection, leader)
    if configuration.voters == frozenset(inspection.ensemble.scope.voters):
        raise ServerError(f"leader {leader} did not commit the reconfig")
    return configuration


def _write_barrier(inspection: Inspection, leader: int) -> Evidence:
    inspection.clients.create(leader, BARRIER)
    return Evidence(EvidenceKind.LEADER_ACKNOWLEDGED, (leader,), BARRIER)


def _read_epoch(inspection: Inspection, sid: int) -> int | None:
    return inspection.ensemble.processes.state(sid).epoch


def _get_config_path(inspection: Inspection, sid: int) -> Path:
    return inspection.ensemble.aliased_layout.home(sid) / "zoo.cfg"


def _read_configuration(inspection: Inspection, sid: int) -> Configuration:
    """Return the configuration that a server's zoo.cfg names as active."""
    return dynamic_files.read_configurations(_get_config_path(inspection, sid))[0]


def _read_configurations(inspection: Inspection, sids: Collection[int]) -> dict[int, Configuration]:
    return {sid: _read_configuration(inspection, sid) for sid in sids}


def _describe_configurations(configurations: Mapping[int, Configuration]) -> Iterator[Evidence]:
    """Yield the servers that use each version, oldest first. Versions are hexadecimal, as in file names."""
    for version in sorted({configuration.version for configuration in configurations.values()}):
        sids = tuple(sid for sid, configuration in configurations.items() if configuration.version == version)
        yield Evidence(EvidenceKind.CONFIGURATION, sids, text=f"{pack_zxid(version):x}")


# By the value of `Schedule.judge`.
RECONFIG_JUDGES: dict[str, Callable[[Inspection], Judgement]] = {
    "two-leaders": judge_two_leaders,
    "removed-leader": judge_removed_leader,
    "early-activation": judge_early_activation,
    "stale-configuration": judge_stale_configuration,
    "stalled-writes": judge_stalled_writes,
    "stranded-server": judge_stranded_server,
}
