"""Concurrent pipelined clients on ensembles that mix reference servers and Apache ZooKeeper."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import pytest

from tests.implementation.pipelines import find_differences
from tests.real.jars import DEBIAN, list_tested_builds, require_build
from tests.real.mixed import OURS, run_mixed_ensemble
from tests.real.test_mixed import force_leader
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.servers


@pytest.mark.long_except("follows-3.9.6")
@pytest.mark.parametrize("build", list_tested_builds())
@pytest.mark.parametrize(("we_lead", "seeds"), [(True, (0, 1)), (False, (2, 3))], ids=["leads", "follows"])
def test_pipelined_responses_match_sequential_apache_responses(
    tmp_path: Path, build: str, seeds: tuple[int, ...], *, we_lead: bool
) -> None:
    """Servers 1 and 2 are followers and 4 and 5 observers, one of each implementation; server 3 leads."""
    jars = require_build(build)
    theirs = "installed" if build == DEBIAN else str(jars)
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
        for seed in seeds:
            assert asyncio.run(find_differences(ports[0], ports, seed)) == []
