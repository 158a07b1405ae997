"""An ensemble on loopback in which each server is ours or Apache ZooKeeper's, of any release, and may change."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.implementation.quorum.test_peers import conforms, validated
from tests.real.ensemble import JARS
from zabcheck.implementation.local.apache import EXTRA_SETTINGS, prepare_server_command
from zabcheck.implementation.local.ensemble import LocalEnsemble

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from zabcheck.implementation.local.layout import EnsembleLayout

OURS = "ours"
DEAD = b"Severe unrecoverable error, from thread : SyncThread"
"""A line of Apache ZooKeeper's up to 3.9.2: the thread that writes the log died with the leader (ZOOKEEPER-4409).

What the server had applied and not written is then missing in its log, and after a restart in its tree.
"""
HOLE = "ZOOKEEPER-4541"
"""The bug that the validator names for a log with such a hole."""


def jars_of(software: str) -> Sequence[Path]:
    """The jars that a server runs from: the packaged ones for ``installed``, else those in a folder."""
    if not (jars := JARS if software == "installed" else sorted(Path(software).resolve().glob("*.jar"))):
        raise FileNotFoundError(f"no jars in {software}")
    return jars


class MixedEnsemble(LocalEnsemble):
    """Servers that keep their folder whatever software they are started with."""

    def __init__(self, layout: EnsembleLayout, software: Mapping[int, str]) -> None:
        super().__init__(replace(layout, settings=(*layout.settings, *EXTRA_SETTINGS)))
        self.software = dict(software)
        """by server, the software of its next start: `OURS`, or as `jars_of` takes it; ours where none is named"""

    def command(self, sid: int) -> list[str]:
        """The command that runs a server."""
        if (software := self.software.get(sid, OURS)) == OURS:
            return super().command(sid)
        return prepare_server_command(self.layout.home(sid), jars_of(software))


def is_their_loss(folder: Path, findings: Collection[tuple[int | None, str | None]]) -> bool:
    """True if there are findings, each a server and a known bug, and ZOOKEEPER-4409 is the reason for all."""
    logs = {sid: folder / f"s{sid}" / "zookeeper.log" for sid, _ in findings}
    return bool(logs) and all(
        bug == HOLE and logs[sid].exists() and DEAD in logs[sid].read_bytes() for sid, bug in findings
    )


@contextmanager
def running(layout: EnsembleLayout, software: Mapping[int, str]) -> Iterator[MixedEnsemble]:
    """An ensemble that is started, and whose servers must leave behind what conforms."""
    ensemble = MixedEnsemble(layout, software)
    try:
        try:
            ensemble.start()
            yield ensemble
        finally:
            ensemble.stop()
        conforms(layout.folder)
    except AssertionError:
        found = [(finding.server, finding.known_bug) for finding in validated(layout.folder).findings]
        if is_their_loss(layout.folder, found):
            pytest.xfail("the installed ZooKeeper lost what it had not written (ZOOKEEPER-4409)")
        raise
