"""The configurations in a server's record with what is behind them: files beside zoo.cfg, and addresses."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.config import dynamic_files
from zabcheck.formats.config.config_string import encoded, ensemble_of
from zabcheck.implementation.disk.directory import replace_file
from zabcheck.model.zookeeper.state.server import Membership

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.formats.config.ensemble import Address, Ensemble


class StoredMembership:
    """The `Membership` of the server ``sid`` whose zoo.cfg is ``static``; it keeps ``endpoints`` up to date."""

    def __init__(self, static: Path, sid: int, endpoints: dict[int, Address]) -> None:
        self._static, self._sid, self._endpoints = static, sid, endpoints
        self._committed, self._seen = dynamic_files.read(static)
        self.record = Membership(self._committed, self._seen)
        self._learn_addresses()

    def settle(self) -> Ensemble | None:
        """Write what has changed in the record; returns the committed ensemble if that is a new one."""
        committed, seen = self.record.committed, self.record.last_seen
        is_new = committed is not self._committed
        if not is_new and seen is self._seen:
            return None
        self._committed, self._seen = committed, seen
        ensemble, following = self._learn_addresses(), dynamic_files.next_file(self._static)
        if is_new:
            has_client = any(s.sid == self._sid and s.client for s in (*ensemble.voters, *ensemble.observers))
            for path, text in dynamic_files.committing(
                self._static, committed, ("clientPort",) * has_client
            ).items():
                replace_file(path, text.encode("latin-1", "backslashreplace"))
        if seen.version > committed.version:
            replace_file(following, encoded(seen).encode("latin-1", "backslashreplace"))
        else:
            following.unlink(missing_ok=True)
        return ensemble if is_new else None

    def _learn_addresses(self) -> Ensemble:
        """Note where the servers of both configurations are; the committed one, which is returned, counts more."""
        ensemble = ensemble_of(encoded(self._committed))
        self._endpoints |= ensemble_of(encoded(self._seen)).endpoints | ensemble.endpoints
        return ensemble
