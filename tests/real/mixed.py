"""An ensemble in which each server runs either the reference server or any Apache ZooKeeper release."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.implementation.quorum.test_peers import assert_conforms, validated
from tests.real.class_archive import list_java_options
from tests.real.jars import JARS
from zabcheck.implementation.local.apache import EXTRA_SETTINGS, prepare_server_command
from zabcheck.implementation.local.ensemble import LocalEnsemble

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from zabcheck.implementation.local.layout import EnsembleLayout

OURS = "ours"
# Logged by Apache ZooKeeper up to 3.9.2 when the log thread dies on losing the leader (ZOOKEEPER-4409).
# Transactions that were applied but not yet logged are then missing from the log and, after a restart, from the
# tree.
DEAD = b"Severe unrecoverable error, from thread : SyncThread"
# The bug to which the validator attributes such a gap in a log.
LOG_GAP_BUG = "ZOOKEEPER-4541"


def find_jars(software: str) -> Sequence[Path]:
    """Return the distribution's jars for ``installed``, else the jars in the directory ``software``."""
    if not (jars := JARS if software == "installed" else sorted(Path(software).resolve().glob("*.jar"))):
        raise FileNotFoundError(f"no jars in {software}")
    return jars


class MixedEnsemble(LocalEnsemble):
    """An ensemble whose servers can restart with different software on the same data directory."""

    def __init__(self, layout: EnsembleLayout, software: Mapping[int, str]) -> None:
        super().__init__(replace(layout, settings=(*layout.settings, *EXTRA_SETTINGS)))
        # The software for each server's next start: OURS (the default), "installed", or a jar directory.
        self.software = dict(software)
        self._java_options = (
            {"installed": list_java_options(JARS)} if "installed" in software.values() else {}
        )

    def command(self, sid: int) -> list[str]:
        if (software := self.software.get(sid, OURS)) == OURS:
            return super().command(sid)
        java, *arguments = prepare_server_command(self.layout.home(sid), find_jars(software))
        return [java, *self._java_options.get(software, ()), *arguments]


def is_zookeeper_4409_loss(folder: Path, findings: Collection[tuple[int | None, str | None]]) -> bool:
    """Return whether there are findings, as (server id, known bug) pairs, and ZOOKEEPER-4409 explains them all."""
    logs = {sid: folder / f"s{sid}" / "zookeeper.log" for sid, _ in findings}
    return bool(logs) and all(
        bug == LOG_GAP_BUG and logs[sid].exists() and DEAD in logs[sid].read_bytes() for sid, bug in findings
    )


@contextmanager
def run_mixed_ensemble(layout: EnsembleLayout, software: Mapping[int, str]) -> Iterator[MixedEnsemble]:
    """Start an ensemble and yield it; afterwards stop it and assert that its recording conforms."""
    ensemble = MixedEnsemble(layout, software)
    try:
        try:
            ensemble.start()
            yield ensemble
        finally:
            ensemble.stop()
        assert_conforms(layout.folder)
    except AssertionError:
        findings = [(finding.server, finding.known_bug) for finding in validated(layout.folder).findings]
        if is_zookeeper_4409_loss(layout.folder, findings):
            pytest.xfail("the installed ZooKeeper lost what it had not written (ZOOKEEPER-4409)")
        raise
