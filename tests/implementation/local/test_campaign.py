"""A short campaign loses no data without bugs, and detects the loss in a release with known bugs."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.implementation.campaign import Campaign

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.servers


def test_a_short_campaign_loses_nothing(tmp_path: Path) -> None:
    report = Campaign(tmp_path, servers=3, seed=7).run(rounds=3)
    assert report.is_good, report
    assert report.acknowledged > 20, report


def test_campaign_detects_data_loss_in_old_release(tmp_path: Path) -> None:
    """3.5.3 votes with its applied zxid but keeps transactions that are only logged (ZOOKEEPER-2845)."""
    report = Campaign(tmp_path, servers=3, seed=1, release="3.5.3").run(rounds=3)
    assert report.errors or report.verdict == "violates", report
