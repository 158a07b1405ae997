"""``reconfig`` through our own servers, and the verdict on what they record."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.implementation.changing import Changing
from tests.real.ensemble import folders

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.servers


@pytest.mark.parametrize("software", [["ours"], ["ours", "installed"]], ids=["alone", "mixed"])
def test_changes_under_load_lose_nothing(tmp_path: Path, software: list[str]) -> None:
    if "installed" in software and not folders():
        pytest.skip("no ZooKeeper is installed")
    report = Changing(tmp_path, 4, 1, software=software).run(rounds=4)
    assert report.is_good, report
    assert len({file.name for file in tmp_path.glob("s*/zoo.cfg.dynamic.*0*")}) > 1
