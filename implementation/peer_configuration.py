"""The configuration of a server as one of an ensemble: number, other servers, limits (``QuorumPeerConfig``)."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.formats.config.config_string import format_ensemble
from zabcheck.formats.disk import epoch_files
from zabcheck.implementation.configuration import SNAPSHOT_SIZE_FACTOR
from zabcheck.implementation.errors import ServerError
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.traces.membership.members import UNBOUNDED, build_recorded_ensemble

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from zabcheck.formats.config.ensemble import PeerAddress
    from zabcheck.implementation.configuration import ServerConfiguration
    from zabcheck.traces.membership.members import RecordedEnsemble


@dataclass(frozen=True)
class PeerConfiguration:
    """The settings of one server of an ensemble."""

    sid: int
    snap_dir: Path
    """the folder of snapshots and epochs"""
    log_dir: Path
    """the folder of transaction logs"""
    members: RecordedEnsemble
    endpoints: dict[int, PeerAddress]
    config_text: str = ""
    """the ensemble, as servers tell it each other"""
    tick_seconds: float = 2.0
    """in seconds"""
    init_limit: int = 10
    sync_limit: int = 5
    """in ticks, as the other"""
    snap_count: int = 100_000
    prealloc_size: int = 0
    snap_retain_count: int | None = None
    snapshot_size_factor: float = SNAPSHOT_SIZE_FACTOR
    static_config_path: Path | None = None
    """its zoo.cfg, which it rewrites, if the ensemble can change (``reconfigEnabled``)"""

    @property
    def trace_dir(self) -> Path:
        """The folder of the server's own recording."""
        return self.snap_dir.parent / "recording"


def build_peer_configuration(
    configuration: ServerConfiguration, release: str = FIXED, bugs: Sequence[str] = ()
) -> PeerConfiguration:
    """The settings of a server as one of an ensemble, from its whole configuration.

    ``bugs`` are variants of the model that it has besides those of its release. Its recording names the release
    alone, so that the bugs show as violations.
    """
    ensemble = configuration.ensemble
    assert ensemble is not None  # noqa: S101 - the caller has looked
    settings, remedy = configuration.settings, "say how many ticks it is"
    identity = configuration.snap_dir.parent / epoch_files.MYID
    if (sid := epoch_files.read_long_if_exists(identity)) is None:
        raise ServerError(f"there is no file {identity}; write the number of this server into it")
    if sid not in ensemble.endpoints:
        raise ServerError(f"{settings.path}: there is no line server.{sid}, the number that is in myid")
    scope = build_recorded_ensemble(
        frozenset(s.sid for s in ensemble.voters),
        frozenset(s.sid for s in ensemble.observers),
        ensemble.quorums,
        release,
    )
    for bug in bugs:
        scope = model.variants[bug].apply(scope)
    changes = settings.get_string("reconfigEnabled").lower() == "true"
    return PeerConfiguration(
        sid=sid,
        snap_dir=configuration.snap_dir,
        log_dir=configuration.log_dir,
        members=replace(scope, reconfigurations=UNBOUNDED) if changes else scope,
        static_config_path=settings.path if changes else None,
        endpoints=ensemble.endpoints,
        config_text=format_ensemble(ensemble),
        tick_seconds=configuration.tick_ms / 1000,
        init_limit=settings.get_required_int("initLimit", remedy),
        sync_limit=settings.get_required_int("syncLimit", remedy),
        snap_count=configuration.snap_count,
        prealloc_size=configuration.prealloc_size,
        snap_retain_count=configuration.snap_retain_count,
        snapshot_size_factor=configuration.snapshot_size_factor,
    )
