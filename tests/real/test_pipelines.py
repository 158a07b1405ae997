"""Concurrent pipelined clients on ensembles that mix reference servers and Apache ZooKeeper."""

from __future__ import annotations

import asyncio
import os
from typing import TYPE_CHECKING

import pytest

from tests.implementation.pipelines import find_differences
from tests.real.ensemble import is_installed
from tests.real.mixed import OURS, run_mixed_ensemble
from tests.real.test_mixed import force_leader
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]
SEEDS = range(5)
JARS = os.environ.get("ZOOKEEPER_JARS")


@pytest.mark.parametrize(
    "theirs",
    [
        "installed",
        pytest.param(JARS, marks=pytest.mark.skipif(not JARS, reason="ZOOKEEPER_JARS names no folder")),
    ],
)
@pytest.mark.parametrize("we_lead", [True, False])
def test_pipelined_responses_match_sequential_apache_responses(
    tmp_path: Path, theirs: str, *, we_lead: bool
) -> None:
    """Servers 1 and 2 are followers and 4 and 5 observers, one of each implementation; server 3 leads."""
    layout = EnsembleLayout(
        tmp_path,
        observers=2,
        client_port=free_ports(5)[0],
        tick=1000,
        settings=("maxClientCnxns=0",),
        direct=True,
    )
    software = {1: theirs, 2: OURS, 3: OURS if we_lead else theirs, 4: theirs, 5: OURS}
    with run_mixed_ensemble(layout, software) as ensemble:
        force_leader(ensemble, 3)
        ports = [layout.port(sid) for sid in layout.sids]
        for seed in SEEDS:
            assert asyncio.run(find_differences(ports[0], ports, seed)) == []
