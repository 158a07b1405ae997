"""The search of start orders against two oracles: the generator of an ensemble, and a search without ranges."""

from dataclasses import replace
from itertools import combinations
from random import Random

import pytest

from tests.traces.restart.ensembles import elect, generate, write_ensemble
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.restart.disks import WhatIf
from zabcheck.traces.restart.problem import StoppedEnsemble
from zabcheck.traces.restart.ranges import Ranges, Span
from zabcheck.traces.restart.search import search_problem

pytestmark = pytest.mark.slow


def search(folder, release="3.8.0"):
    ensemble = StoppedEnsemble(open_recording([str(folder)], release), WhatIf())
    return search_problem(ensemble.build_problem(ensemble.disks))


def list_dropped(order, known):
    return {zxid for zxid in known for each in order.dropped if each.first <= zxid <= each.last}


def check_against_generator(seed, folder):
    random = Random(seed)
    size = 5 if seed % 5 == 4 else 3
    servers, acknowledged, has_lost_disk = generate(random, size)
    known = {zxid for server in servers.values() for zxid in server.history}
    result = search(write_ensemble(folder, servers), random.choice(["3.4.14", "3.8.0", "3.9.4"]))
    # A server that joined an epoch without a transaction looks like one without its dataLogDir.
    unlogged = tuple(sid for sid, each in servers.items() if each.epoch and not each.history)
    assert [(each.kind, each.servers) for each in result.limitations] in ([], [("unseen commits", unlogged)])
    assert sorted(order.first for order in result.orders) == list(combinations(servers, size // 2 + 1))
    losses = {}
    for order in result.orders:
        leader = elect(servers, order.first)
        new_epoch = max(servers[sid].epoch for sid in order.first) + 1
        assert order.leaders == (leader,)
        assert list_dropped(order, known) >= known - set(servers[leader].history)
        assert sum(each.count for each in order.dropped) == len(known - set(servers[leader].history))
        assert order.stranded == tuple(sid for sid, each in servers.items() if each.epoch > new_epoch)
        losses[order.first] = acknowledged & known - set(servers[leader].history)
        assert order.is_harmful or not losses[order.first]
        assert has_lost_disk or not (order.diverged or order.stranded or losses[order.first])
    if result.limitations:
        assert result.recommended is None
    else:
        assert len(losses[result.recommended.first]) == min(map(len, losses.values()))


@pytest.mark.parametrize("seed", range(20))
def test_orders_agree_with_the_generator(seed, tmp_path):
    check_against_generator(seed, tmp_path)


@pytest.mark.parametrize("seed", range(100, 112))
def test_ranges_give_the_orders_of_single_transactions(seed, tmp_path, monkeypatch):
    random = Random(seed)
    servers = generate(random, 3)[0]
    for server in servers.values():  # as after SNAP
        if server.snapshot_zxid and random.random() < 0.5:
            start = random.choice(server.history)
            server.logged = [zxid for zxid in server.history if not start < zxid <= server.snapshot_zxid]
    known = sorted({zxid for server in servers.values() for zxid in server.history})
    merged = search(write_ensemble(tmp_path, servers))
    monkeypatch.setattr(Ranges, "_merge", lambda *_: (Span(zxid, zxid, 1) for zxid in known))
    assert replace(search(tmp_path), known_bugs=()) == replace(merged, known_bugs=())
    assert merged.orders
