"""The choice between the log on disk and a snapshot: what Apache's leader decides, ours decides on the same files."""

from __future__ import annotations

import random
import re
import shutil
from contextlib import closing
from typing import TYPE_CHECKING

import pytest

from tests.implementation.group import ensemble as members
from tests.implementation.local.test_ensemble import Writer
from tests.real.ensemble import PATIENCE, is_installed
from tests.real.mixed import running
from tests.real.test_mixed import let_lead
from tests.waiting import wait_until
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.disk.storage import Storage
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.implementation.peer_configuration import PeerConfiguration

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [
    pytest.mark.servers,
    pytest.mark.slow,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]
INPUTS = re.compile(r"Synchronizing with Learner sid: 1 .* minCommittedLog=0x(\w+) .* peerLastZxid=0x(\w+)")


def is_sent(files: Path, peer: int, least: int) -> bool:
    """True if a leader of ours with these files sends the log, up to the proposals that it keeps."""
    storage = Storage(PeerConfiguration(3, files, files, members(3), {}), uses_epoch_marker=False)
    records = storage.read_sync_records(peer, least)
    storage.close()
    return bool(records) and pack_zxid(records[0].zxid) <= peer and pack_zxid(records[-1].zxid) == least


def are_snapshots_complete(home):
    """ZooKeeper ends a snapshot with the string "/"."""
    return all(path.read_bytes().endswith(b"\0\0\0\1/") for path in home.glob("data/version-2/snapshot.*"))


def test_the_same_learners_are_sent_the_log(tmp_path: Path) -> None:
    """With a snapshot, and a file of the log, for a few hundred writes each."""
    chance = random.Random(1)
    decided: list[tuple[bool, bool]] = []
    layout = EnsembleLayout(
        tmp_path / "ensemble", client_port=free_ports(3)[0], direct=True, settings=("snapCount=400",)
    )
    with running(layout, dict.fromkeys(layout.sids, "installed")) as ensemble:
        let_lead(ensemble, 3)
        with closing(Writer(f"127.0.0.1:{layout.port(3)}")) as writer:
            log = layout.home(3) / "zookeeper.log"
            for missed in (1500, *chance.choices((600, 800, 1000, 1300, 2000), k=8)):
                ensemble.kill(1)
                writer.write_quickly(missed)
                wait_until(lambda: are_snapshots_complete(layout.home(3)), "the last snapshot is written")
                files = shutil.copytree(layout.home(3) / "data" / "version-2", tmp_path / str(len(decided)))
                known = log.stat().st_size
                ensemble.start(1)
                ensemble.settle(PATIENCE)
                told = log.read_bytes()[known:].decode()
                least, peer = (int(found, 16) for found in INPUTS.findall(told)[0])
                decided.append(("Use txnlog and committedLog" in told, is_sent(files, peer, least)))
    assert all(theirs == ours for theirs, ours in decided), decided
    assert {theirs for theirs, _ in decided} == {True, False}, decided
