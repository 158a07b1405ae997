"""The configurations in a server's record with what is behind them: files beside zoo.cfg, and addresses."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.config import dynamic_files
from zabcheck.formats.config.config_string import encode_configuration, parse_config_string
from zabcheck.implementation.disk.directory import replace_file
from zabcheck.model.zookeeper.state.server import Membership

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.formats.config.ensemble import EnsembleConfig, PeerAddress


class PersistentMembership:
    """The `Membership` of the server ``sid`` whose zoo.cfg is ``static``; it keeps ``endpoints`` up to date."""

    def __init__(self, static: Path, sid: int, endpoints: dict[int, PeerAddress]) -> None:
        self._static_path, self._sid, self._endpoints = static, sid, endpoints
        self._committed, self._last_seen = dynamic_files.read_configurations(static)
        self.state = Membership(self._committed, self._last_seen)
        self._update_endpoints()

    def persist(self) -> EnsembleConfig | None:
        """Write what has changed in the record; returns the committed ensemble if that is a new one."""
        committed, seen = self.state.committed, self.state.last_seen
        is_new = committed is not self._committed
        if not is_new and seen is self._last_seen:
            return None
        self._committed, self._last_seen = committed, seen
        ensemble, following = self._update_endpoints(), dynamic_files.get_next_config_path(self._static_path)
        if is_new:
            has_client = any(s.sid == self._sid and s.client for s in (*ensemble.voters, *ensemble.observers))
            for path, text in dynamic_files.render_committed_files(
                self._static_path, committed, ("clientPort",) * has_client
            ).items():
                replace_file(path, text.encode("latin-1", "backslashreplace"))
        if seen.version > committed.version:
            replace_file(following, encode_configuration(seen).encode("latin-1", "backslashreplace"))
        else:
            following.unlink(missing_ok=True)
        return ensemble if is_new else None

    def _update_endpoints(self) -> EnsembleConfig:
        """Note where the servers of both configurations are; the committed one, which is returned, counts more."""
        ensemble = parse_config_string(encode_configuration(self._committed))
        self._endpoints |= (
            parse_config_string(encode_configuration(self._last_seen)).endpoints | ensemble.endpoints
        )
        return ensemble
