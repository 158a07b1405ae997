"""Reconfiguration of reference servers under load, with validation of their recordings."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from tests.implementation.changing import ReconfigCampaign
from tests.real.ensemble import folders
from tests.waiting import wait_until
from zabcheck.formats.config import dynamic_files
from zabcheck.formats.config.config_string import encode_configuration
from zabcheck.implementation.configuration import read_configuration
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.implementation.peer_configuration import build_peer_configuration
from zabcheck.model.quorums import Majority
from zabcheck.model.transaction import Zxid

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.servers


@pytest.mark.parametrize("software", [["ours"], ["ours", "installed"]], ids=["alone", "mixed"])
def test_reconfig_under_load_loses_nothing(tmp_path: Path, software: list[str]) -> None:
    if "installed" in software and not folders():
        pytest.skip("no ZooKeeper is installed")
    report = ReconfigCampaign(tmp_path, 4, 1, software=software).run(rounds=4)
    assert report.is_good, report
    assert len({file.name for file in tmp_path.glob("s*/zoo.cfg.dynamic.*0*")}) > 1


def test_removed_leader_restarts_and_tells_the_survivor_of_the_commit(tmp_path: Path) -> None:
    """The files are those of reconfig-leader-removed: only server 2 knows that its removal is committed."""
    settings = ("reconfigEnabled=true", "standaloneEnabled=false")
    layout = EnsembleLayout(tmp_path, servers=2, client_port=free_ports(2)[0], settings=settings)
    survivor, removed = (layout.home(sid) / "zoo.cfg" for sid in (1, 2))
    ensemble = LocalEnsemble(layout)
    try:
        ensemble.start()
        ensemble.settle(60)
        for sid in layout.sids:
            ensemble.kill(sid)
        old, _ = dynamic_files.read_configurations(removed)
        new = replace(
            old, quorums=Majority(frozenset({1})), version=Zxid(old.version.epoch, 1), lines=old.lines[:1]
        )
        dynamic_files.get_next_config_path(survivor).write_text(encode_configuration(new))
        for path, text in dynamic_files.render_committed_files(removed, new).items():
            path.write_text(text)
        with pytest.raises(ServerError, match=r"no server\.2 line"):
            build_peer_configuration(read_configuration(removed), "3.9.5")
        ensemble.start()
        wait_until(lambda: ensemble.state(1).role == "leader", "server 1 leads")
    finally:
        ensemble.stop()
    assert dynamic_files.read_configurations(survivor)[0].voters == {1}
