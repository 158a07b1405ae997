"""Persists a server's committed and last seen configurations in the dynamic configuration files."""

from typing import TYPE_CHECKING

from zabcheck.formats.config import dynamic_files
from zabcheck.formats.config.config_string import encode_configuration, parse_config_string
from zabcheck.implementation.disk.directory import replace_file
from zabcheck.model.zookeeper.state.server import Membership

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.formats.config.ensemble import EnsembleConfig, PeerAddress


class PersistentMembership:
    """The model's `Membership` for server ``sid``, backed by the files next to its ``zoo.cfg``.

    The shared ``endpoints`` dict is updated in place with the addresses from both configurations.
    """

    def __init__(self, static_path: Path, sid: int, endpoints: dict[int, PeerAddress]) -> None:
        # _committed and _last_seen are the configurations on disk; the handlers update `state`.
        self._static_path, self._sid, self._endpoints = static_path, sid, endpoints
        self._committed, self._last_seen = dynamic_files.read_configurations(static_path)
        self.state = Membership(self._committed, self._last_seen)
        self._update_endpoints()

    def persist(self) -> EnsembleConfig | None:
        """Durably write the configurations that have changed; return the committed ensemble if it is new."""
        committed, last_seen = self.state.committed, self.state.last_seen
        committed_changed = committed is not self._committed
        if not committed_changed and last_seen is self._last_seen:
            return None
        self._committed, self._last_seen = committed, last_seen
        ensemble, next_path = self._update_endpoints(), dynamic_files.get_next_config_path(self._static_path)
        if committed_changed:
            has_client = any(s.sid == self._sid and s.client for s in (*ensemble.voters, *ensemble.observers))
            for path, text in dynamic_files.render_committed_files(
                self._static_path, committed, ("clientPort",) * has_client
            ).items():
                replace_file(path, text.encode("latin-1", "backslashreplace"))
        if last_seen.version > committed.version:
            replace_file(next_path, encode_configuration(last_seen).encode("latin-1", "backslashreplace"))
        else:
            next_path.unlink(missing_ok=True)
        return ensemble if committed_changed else None

    def _update_endpoints(self) -> EnsembleConfig:
        """Add the addresses of both configurations, preferring committed ones; return the committed ensemble."""
        ensemble = parse_config_string(encode_configuration(self._committed))
        self._endpoints |= (
            parse_config_string(encode_configuration(self._last_seen)).endpoints | ensemble.endpoints
        )
        return ensemble
