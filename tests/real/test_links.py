"""Link faults also apply to Apache ZooKeeper servers in a mixed ensemble."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

import pytest

from tests.implementation.local.test_links import list_leaders
from tests.real.ensemble import TIMEOUT
from tests.real.jars import is_installed
from tests.real.mixed import run_mixed_ensemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]


@pytest.mark.parametrize("real", [{3}, pytest.param({1, 2}, marks=pytest.mark.long)], ids=str)
def test_isolated_leader_is_replaced_and_rejoins(tmp_path: Path, real: set[int]) -> None:
    layout = EnsembleLayout(tmp_path, client_port=free_ports(3)[0], sync_limit=6)
    with run_mixed_ensemble(layout, dict.fromkeys(real, "installed")) as ensemble:
        old = ensemble.settle(TIMEOUT)
        ensemble.isolate(old)
        deadline = time.monotonic() + TIMEOUT
        while (leading := list_leaders(ensemble)) == [] or old in leading:
            assert time.monotonic() < deadline
            time.sleep(0.1)
        ensemble.heal()
        assert ensemble.settle(TIMEOUT) != old
