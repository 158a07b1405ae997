"""Port allocation for local ensembles."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import pytest

from tests.environment import partition_ports
from zabcheck.checker import UsageError
from zabcheck.formats.config import zoo_cfg
from zabcheck.implementation.local.layout import PORTS_VARIABLE, EnsembleLayout, free_ports

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.slow
def test_no_port_is_assigned_twice(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    first = free_ports(60)[0]
    monkeypatch.setenv(
        PORTS_VARIABLE, f"{first}-{first + 59}"
    )  # three blocks of 20; the client ports are in the second
    for attempt in range(20):
        layout = EnsembleLayout(tmp_path / str(attempt), 5, client_port=first + 22)
        layout.write()
        assigned = [layout.port(sid) for sid in layout.sids]
        for sid in layout.sids:
            own = zoo_cfg.read_ensemble(layout.home(sid) / "zoo.cfg").endpoints[sid]
            assigned += [own.quorum_port, own.election_port]
        assigned += [
            port for route in layout.routes() for port in (route.proxy.quorum_port, route.proxy.election_port)
        ]
        assert len(set(assigned)) == len(assigned) == 5 * 5


def test_ports_stay_within_the_configured_range(monkeypatch: pytest.MonkeyPatch, golden) -> None:
    ports = free_ports(5)
    monkeypatch.setenv(PORTS_VARIABLE, f"{ports[0]}-{ports[-1]}")
    assert free_ports(5) == ports
    assert free_ports(3) == ports[:3]
    with pytest.raises(UsageError) as raised:
        free_ports(3, besides=ports[:1])
    golden(re.sub(r"\d{4,}", "<port>", str(raised.value)))


@pytest.mark.parametrize("text", ["12000", "a-b", "0-10", "13000-12000", "65000-65536"])
def test_invalid_port_range_is_refused(text: str, monkeypatch: pytest.MonkeyPatch, golden) -> None:
    monkeypatch.setenv(PORTS_VARIABLE, text)
    with pytest.raises(UsageError) as raised:
        free_ports(1)
    golden(raised.value)


def test_test_workers_get_disjoint_port_ranges() -> None:
    assert [partition_ports(index, 3) for index in range(3)] == ["12000-18665", "18666-25331", "25332-31997"]
