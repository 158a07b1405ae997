"""Reconfiguration of reference servers under load, with validation of their recordings."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.implementation.changing import ReconfigCampaign
from tests.real.ensemble import folders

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
