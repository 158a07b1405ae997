"""Finds the servers that would start with another server list than the search assumes.

The user's zoo.cfg says which list is right, but changes no server: each still loads its own.

A server that stays down, or that has been removed, may keep its own list.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import combinations
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.formats.config.config_string import to_model_configuration
from zabcheck.formats.config.dynamic_files import NEXT_SUFFIX
from zabcheck.formats.zxids import pack_zxid
from zabcheck.model.formatting import join_with_and
from zabcheck.model.quorums import Majority
from zabcheck.traces.ingest.config_files import is_same_address, read_config_files
from zabcheck.traces.ingest.discovery import SAMPLE_CONFIG
from zabcheck.traces.membership.config_events import decode_configuration
from zabcheck.traces.results.restart import Doubt, DoubtKind

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.ingest.settings import Settings


def check_list_in_force(recording: OpenRecording, starting: Sequence[Disk]) -> Iterator[Doubt]:
    """Yield a doubt if the members are unknown, which prevents a search."""
    if version := _find_pending_version(recording, starting):
        yield Doubt(DoubtKind.PENDING_RECONFIG, detail=f"{version:#x}")
    elif conflict := recording.membership_conflict or next(_list_conflicts(recording, starting), None):
        yield Doubt(DoubtKind.SERVER_LISTS, detail=conflict)


def check_loaded_lists(recording: OpenRecording, starting: Collection[int]) -> Iterator[Doubt]:
    """Yield a doubt if a server would not start with the given list, or if two lists give it different addresses.

    The search can still show what a start with the right lists would lose.
    """
    if recording.is_config_given and (sids := list_with_other_config(recording, starting)):
        yield Doubt(DoubtKind.OTHER_SERVER_LIST, sids)
        return
    configs = list_loaded_configs(recording)
    if recording.is_config_given:
        readers = _find_readers(recording, starting)
        configs = [each for each in configs if readers[each.files[-1]]]
    for one, other in combinations(configs, 2):
        if (sid := _find_other_address(one, other)) is not None:
            detail = f"{one.files[-1]} and {other.files[-1]} give server {sid} different addresses"
            yield Doubt(DoubtKind.SERVER_LISTS, detail=detail)
            return


def list_with_other_config(recording: OpenRecording, starting: Collection[int]) -> tuple[int, ...]:
    """Return the servers that would start alone, or with other members or addresses than the user's zoo.cfg has.

    Without that file, return those with other members than the ensemble, if they can elect a leader of their own.
    """
    if (ensemble := recording.ensemble) is None:
        return ()
    readers = _find_readers(recording, starting)
    configs = [each for each in list_loaded_configs(recording) if readers[each.files[-1]]]
    others = [*_select_other_members(recording, configs, ensemble)]
    sids = frozenset(sid for each in others for sid in readers[each.files[-1]])
    if not recording.is_config_given:
        return tuple(sorted(sids)) if any(each.quorums.contains_quorum(sids) for each in others) else ()
    moved = (each.files[-1] for each in configs if _find_other_address(each, ensemble) is not None)
    return tuple(sorted(sids.union(*(readers[name] for name in (*moved, *_list_standalone(recording))))))


def list_without_config(recording: OpenRecording, sids: Collection[int]) -> tuple[int, ...]:
    """Return those of the servers whose folders have no readable server list or standalone configuration."""
    # A pending list is loaded only in addition to another.
    lists = (each.files[-1] for each in list_loaded_configs(recording))
    names = (name for name in (*lists, *_list_standalone(recording)) if not name.endswith(NEXT_SUFFIX))
    owners = set(map(recording.files.settings.owners.get, names))
    return tuple(sid for sid in sids if sid not in owners)


def list_loaded_configs(recording: OpenRecording) -> list[EnsembleConfig]:
    """Return the server lists in the recording, except for those that a newer one has replaced."""
    configs = {
        PurePosixPath(each.files[-1]): each for each in read_config_files(recording.files.configurations, [])
    }
    return [
        config for path, config in configs.items() if _may_be_loaded(path, configs, recording.files.settings)
    ]


def _list_standalone(recording: OpenRecording) -> list[str]:
    return [name for name in recording.files.standalone_configs if not name.endswith(SAMPLE_CONFIG)]


def _find_readers(recording: OpenRecording, sids: Collection[int]) -> dict[str, Collection[int]]:
    """Return, by configuration file, which of the servers may load it: its owner, or else those without their own."""
    files, without_config = recording.files, list_without_config(recording, sids)
    names = (*(source.name for source in files.configurations), *files.standalone_configs)
    owners = files.settings.owners
    return {name: {owners[name]}.intersection(sids) if name in owners else without_config for name in names}


def _find_pending_version(recording: OpenRecording, starting: Sequence[Disk]) -> int | None:
    """Return the version of other members that were proposed after the dynamic configuration, in the last epoch."""
    ensemble, history = recording.ensemble, recording.members.config_history
    if ensemble is None or not ensemble.version:
        return None
    logged = (decode_configuration(event) for disk in starting for event in disk.reconfigurations)
    active = to_model_configuration(ensemble)
    last = max((active, *(history.configurations if history else ()), *logged), key=lambda each: each.version)
    epoch = max((disk.current_epoch for disk in starting), default=0)
    is_changed = _differs(last, ensemble)
    is_committed = history is not None and last.version in history.committed_versions
    return (
        pack_zxid(last.version) if is_changed and not is_committed and last.version.epoch >= epoch else None
    )


def _list_conflicts(recording: OpenRecording, starting: Sequence[Disk]) -> Iterator[str]:
    """Describe the files and the logged reconfigurations that leave open which servers are members."""
    if (ensemble := recording.ensemble) is None:
        return
    if not recording.is_config_given:
        yield from (f"{name} configures a standalone server" for name in _list_standalone(recording))
        for config in _select_other_members(recording, list_loaded_configs(recording), ensemble):
            yield f"{config.files[-1]} and {ensemble.files[-1]} list different servers"
    for disk in starting:
        last = max(disk.reconfigurations, key=lambda event: event.version, default=None)
        if last and last.version > ensemble.version and _differs(decode_configuration(last), ensemble):
            yield f"the log of server {disk.server} has a later reconfiguration, {last.version:#x}"
    strangers = sorted(recording.files.disks.keys() - {*recording.members.sids, *recording.removed_servers})
    if strangers and not recording.is_config_given:
        yield f"{ensemble.files[-1]} does not list server {join_with_and(strangers)}"


def _select_other_members(
    recording: OpenRecording, configs: Sequence[EnsembleConfig], ensemble: EnsembleConfig
) -> Iterator[EnsembleConfig]:
    """Yield the lists whose members differ from the ensemble's, unless no leader can be elected with them."""
    others = [each for each in configs if _differs(to_model_configuration(each), ensemble)]
    right = (each for each in configs if each not in others and not each.files[-1].endswith(NEXT_SUFFIX))
    version = max((each.version for each in right), default=0)
    owners = [recording.files.settings.owners.get(config.files[-1]) for config in others]
    stale = frozenset(sid for sid in owners if sid is not None)
    for config, owner in zip(others, owners, strict=True):
        # A server adopts the newer dynamic configuration from the first vote that carries it.
        is_older = 0 < config.version < version and owner is not None
        if not (is_older or owner in recording.removed_servers) or config.quorums.contains_quorum(stale):
            yield config


def _differs(other: Configuration, ensemble: EnsembleConfig) -> bool:
    assumed = to_model_configuration(ensemble)
    return (other.quorums, other.observers) != (assumed.quorums, assumed.observers)


def _find_other_address(one: EnsembleConfig, other: EnsembleConfig) -> int | None:
    """Return a server to which the lists give different addresses. The search assumes that all can connect."""
    shared = sorted(one.endpoints.keys() & other.endpoints.keys())
    return next(
        (sid for sid in shared if not is_same_address(one.endpoints[sid], other.endpoints[sid])), None
    )


def _may_be_loaded(
    path: PurePosixPath, configs: Mapping[PurePosixPath, EnsembleConfig], settings: Settings
) -> bool:
    """Return whether a list is a zoo.cfg, pending, named by a zoo.cfg beside it, or the newest in its folder."""
    named = {
        PurePosixPath(each.get("dynamicConfigFile", "")).name
        for other, each in settings.by_path.items()
        if PurePosixPath(other).parent == path.parent
    }
    newest = max(config.version for other, config in configs.items() if other.parent == path.parent)
    return (
        str(path) in settings.by_path
        or path.name in named
        or path.name.endswith(NEXT_SUFFIX)
        or configs[path].version == newest
    )


def list_former_quorums(
    recording: OpenRecording, histories: Mapping[int, ServerHistory]
) -> list[QuorumVerifier]:
    """Return the quorums that may have committed a transaction, which need not be those of the next start."""
    quorums = recording.members.quorums
    recorded = list_loaded_configs(recording) if recording.is_config_given else ()
    former = [quorums, *(config.quorums for config in recorded)]
    voters = quorums.voters.difference(_list_last_observers(histories))
    if voters and voters != quorums.voters:
        former.append(Majority(voters))
    return [*dict.fromkeys(former)]


def _list_last_observers(histories: Mapping[int, ServerHistory]) -> Iterator[int]:
    """Yield the servers whose logs end with an observer's role, whatever their zoo.cfg says now."""
    for sid, history in histories.items():
        roles = [each.role for each in history.periods if each.role not in (None, "looking")]
        if roles[-1:] == ["observing"]:
            yield sid
