"""The configuration of a server as one of an ensemble: number, other servers, limits (``QuorumPeerConfig``)."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.formats.config.config_string import text_of
from zabcheck.formats.disk import epoch_files
from zabcheck.implementation.configuration import SNAPSHOT_SIZE_FACTOR
from zabcheck.implementation.errors import ServerError
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.traces.membership.members import LARGE, members

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from zabcheck.formats.config.ensemble import Address
    from zabcheck.implementation.configuration import Configuration
    from zabcheck.traces.membership.members import Members


@dataclass(frozen=True)
class PeerConfiguration:
    """The settings of one server of an ensemble."""

    sid: int
    snapshots: Path
    """the folder of snapshots and epochs"""
    logs: Path
    """the folder of transaction logs"""
    members: Members
    endpoints: dict[int, Address]
    text: str = ""
    """the ensemble, as servers tell it each other"""
    tick: float = 2.0
    """in seconds"""
    init_limit: int = 10
    sync_limit: int = 5
    """in ticks, as the other"""
    snapshot_after: int = 100_000
    preallocation: int = 0
    retained: int | None = None
    snapshot_size_factor: float = SNAPSHOT_SIZE_FACTOR
    static: Path | None = None
    """its zoo.cfg, which it rewrites, if the ensemble can change (``reconfigEnabled``)"""

    @property
    def recording(self) -> Path:
        """The folder of the server's own recording."""
        return self.snapshots.parent / "recording"


def peer_configuration(
    configuration: Configuration, release: str = FIXED, bugs: Sequence[str] = ()
) -> PeerConfiguration:
    """The settings of a server as one of an ensemble, from its whole configuration.

    ``bugs`` are variants of the model that it has besides those of its release. Its recording names the release
    alone, so that the bugs show as violations.
    """
    ensemble = configuration.ensemble
    assert ensemble is not None  # noqa: S101 - the caller has looked
    settings, remedy = configuration.settings, "say how many ticks it is"
    identity = configuration.snapshots.parent / epoch_files.IDENTITY
    if (sid := epoch_files.read_at(identity)) is None:
        raise ServerError(f"there is no file {identity}; write the number of this server into it")
    if sid not in ensemble.endpoints:
        raise ServerError(f"{settings.path}: there is no line server.{sid}, the number that is in myid")
    scope = members(
        frozenset(s.sid for s in ensemble.voters),
        frozenset(s.sid for s in ensemble.observers),
        ensemble.quorums,
        release,
    )
    for bug in bugs:
        scope = model.variants[bug].apply(scope)
    changes = settings.text("reconfigEnabled").lower() == "true"
    return PeerConfiguration(
        sid=sid,
        snapshots=configuration.snapshots,
        logs=configuration.logs,
        members=replace(scope, reconfigurations=LARGE) if changes else scope,
        static=settings.path if changes else None,
        endpoints=ensemble.endpoints,
        text=text_of(ensemble),
        tick=configuration.tick / 1000,
        init_limit=settings.required("initLimit", remedy),
        sync_limit=settings.required("syncLimit", remedy),
        snapshot_after=configuration.snapshot_after,
        preallocation=configuration.preallocation,
        retained=configuration.retained,
        snapshot_size_factor=configuration.snapshot_size_factor,
    )
