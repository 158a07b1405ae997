"""The configuration of a quorum peer: server id, membership and tick limits (``QuorumPeerConfig``)."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.formats.config.config_string import format_ensemble
from zabcheck.formats.data_tree import MAX_EXTENDED_SERVER_ID
from zabcheck.formats.disk import epoch_files
from zabcheck.implementation.configuration import SNAPSHOT_SIZE_FACTOR
from zabcheck.implementation.errors import ServerError
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.traces.membership.members import UNBOUNDED, build_recorded_ensemble

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.formats.config.ensemble import PeerAddress
    from zabcheck.implementation.configuration import ServerConfiguration
    from zabcheck.traces.membership.members import RecordedEnsemble


@dataclass(frozen=True)
class PeerConfiguration:
    """The settings of one member of an ensemble."""

    sid: int
    # Holds the snapshots and the epoch files.
    snap_dir: Path
    log_dir: Path
    members: RecordedEnsemble
    endpoints: dict[int, PeerAddress]
    # The configuration string sent in votes and NEWLEADER.
    config_text: str = ""
    tick_seconds: float = 2.0
    # Both limits are in ticks.
    init_limit: int = 10
    sync_limit: int = 5
    # See ServerConfiguration for these four.
    snap_count: int = 100_000
    prealloc_size: int = 0
    snap_retain_count: int | None = None
    snapshot_size_factor: float = SNAPSHOT_SIZE_FACTOR
    # The zoo.cfg that the server rewrites on reconfiguration; None unless reconfigEnabled is set.
    static_config_path: Path | None = None

    @property
    def trace_dir(self) -> Path:
        """The directory to which the server writes its event trace."""
        return self.snap_dir.parent / "recording"


def build_peer_configuration(
    configuration: ServerConfiguration, release: str = FIXED, bugs: Sequence[str] = ()
) -> PeerConfiguration:
    """Build the peer configuration of a replicated server, reading its id from ``myid``.

    ``bugs`` names model variants to apply in addition to the bugs of ``release``. The server's trace declares only
    the release, so validation reports the additional bugs as violations.
    """
    ensemble = configuration.ensemble
    assert ensemble is not None  # noqa: S101 - checked by the caller
    settings, hint = configuration.settings, "set initLimit and syncLimit in ticks, such as 10 and 5"
    myid_path = configuration.snap_dir.parent / epoch_files.MYID
    if (sid := epoch_files.read_long_if_exists(myid_path)) is None:
        raise ServerError(
            f"{myid_path} does not exist", hint="create the file with this server's id as its content"
        )
    if configuration.extended_types_enabled and sid > MAX_EXTENDED_SERVER_ID:
        raise ServerError(
            f"{myid_path}: the server id is {sid}, but extendedTypesEnabled allows at most {MAX_EXTENDED_SERVER_ID}",
            hint=f"use a lower id, or remove the setting from {settings.path}",
        )
    scope = build_recorded_ensemble(
        frozenset(s.sid for s in ensemble.voters),
        frozenset({sid, *ensemble.endpoints}) - ensemble.quorums.voters,
        ensemble.quorums,
        release,
    )
    for bug in bugs:
        scope = model.variants[bug].apply(scope)
    reconfig_enabled = settings.get_string("reconfigEnabled").lower() == "true"
    may_be_removed = reconfig_enabled and scope.switches.restarts_when_removed
    if configuration.own_server is None or not (sid in ensemble.endpoints or may_be_removed):
        raise ServerError(
            f"{settings.path}: myid is {sid}, but there is no server.{sid} line",
            hint=f"add that line, or correct {myid_path}",
        )
    return PeerConfiguration(
        sid=sid,
        snap_dir=configuration.snap_dir,
        log_dir=configuration.log_dir,
        members=replace(scope, reconfigurations=UNBOUNDED) if reconfig_enabled else scope,
        static_config_path=settings.path if reconfig_enabled else None,
        endpoints={sid: configuration.own_server.addresses[0]} | ensemble.endpoints,
        config_text=format_ensemble(ensemble),
        tick_seconds=configuration.tick_ms / 1000,
        init_limit=settings.get_required_int("initLimit", hint),
        sync_limit=settings.get_required_int("syncLimit", hint),
        snap_count=configuration.snap_count,
        prealloc_size=configuration.prealloc_size,
        snap_retain_count=configuration.snap_retain_count,
        snapshot_size_factor=configuration.snapshot_size_factor,
    )
