"""On the same files, the reference server chooses between the on-disk log and SNAP as Apache's leader does."""

from __future__ import annotations

import re
import shutil
from contextlib import closing
from typing import TYPE_CHECKING

import pytest

from tests.implementation.group import ensemble as members
from tests.implementation.local.test_ensemble import Writer
from tests.real.ensemble import TIMEOUT
from tests.real.jars import is_installed
from tests.real.known_states import wait_until_idle
from tests.real.mixed import run_mixed_ensemble
from tests.real.test_mixed import force_leader
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.disk.storage import Storage
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.implementation.peer_configuration import PeerConfiguration

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]
SYNC_INPUTS = re.compile(
    r"Synchronizing with Learner sid: 1 .* minCommittedLog=0x(\w+) .* peerLastZxid=0x(\w+)"
)


def would_sync_from_log(files: Path, peer_zxid: int, min_committed: int) -> bool:
    """Return whether the reference server would sync ``peer_zxid`` from these log files, up to ``min_committed``."""
    storage = Storage(PeerConfiguration(3, files, files, members(3), {}), uses_epoch_marker=False)
    records = storage.read_sync_records(peer_zxid, min_committed)
    storage.close()
    return (
        bool(records)
        and pack_zxid(records[0].zxid) <= peer_zxid
        and pack_zxid(records[-1].zxid) == min_committed
    )


@pytest.mark.long_cases("near the size limit")
@pytest.mark.parametrize(
    ("large_znodes", "missed_writes"),
    [(3, (600, 600)), (0, (1500, 600, 2000, 1300, 800, 1000, 1000, 1300, 1300))],
    ids=["far from the size limit", "near the size limit"],
)
def test_sync_source_matches_apache_zookeeper(tmp_path: Path, large_znodes: int, missed_writes) -> None:
    """The leader takes a snapshot and rolls its log every few hundred writes.

    It syncs from logs of up to a third of the snapshot's size. Large znodes exceed that limit in the first round, and
    raise it for the later ones.
    """
    decisions: list[tuple[bool, bool]] = []
    layout = EnsembleLayout(
        tmp_path / "ensemble", client_port=free_ports(3)[0], direct=True, settings=("snapCount=400",)
    )
    with run_mixed_ensemble(layout, dict.fromkeys(layout.sids, "installed")) as ensemble:
        force_leader(ensemble, 3)
        with closing(Writer(f"127.0.0.1:{layout.port(3)}")) as writer:
            log = layout.home(3) / "zookeeper.log"
            for missed in missed_writes:
                ensemble.kill(1)
                writer.write_pipelined(missed)
                for number in range(0 if decisions else large_znodes):
                    writer.client.create(f"/large{number}", bytes(900_000))
                wait_until_idle(ensemble)
                files = shutil.copytree(layout.home(3) / "data" / "version-2", tmp_path / str(len(decisions)))
                log_offset = log.stat().st_size
                ensemble.start(1)
                ensemble.settle(TIMEOUT)
                log_text = log.read_bytes()[log_offset:].decode()
                min_committed, peer_zxid = (int(digits, 16) for digits in SYNC_INPUTS.findall(log_text)[0])
                decisions.append(
                    (
                        "Use txnlog and committedLog" in log_text,
                        would_sync_from_log(files, peer_zxid, min_committed),
                    )
                )
    assert all(theirs == ours for theirs, ours in decisions), decisions
    assert {theirs for theirs, _ in decisions} == {True, False}, decisions
