"""Servers that emulate a release with bugs trace a failed model assertion and continue, as that release does."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import pytest

from tests.implementation.group import PeerGroup, ensemble
from zabcheck.cli.main import main
from zabcheck.model.zookeeper import model

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.traces.membership.members import RecordedEnsemble

pytestmark = pytest.mark.servers


async def rejoin(folder: Path, scope: RecordedEnsemble) -> None:
    """Let a follower rejoin after missing writes, and wait until all servers have converged."""
    group = PeerGroup(folder, scope)
    group.start()
    leader = await group.wait_for_leader()
    group.write(leader, 5)
    await group.wait_until_replicated(5)
    absent = next(sid for sid in group.tasks if sid != leader)
    await group.stop(absent)
    group.write(leader, 5)
    await group.wait_until(lambda: len(group.machine(leader).nodes) == 10)
    group.start(absent)
    await group.wait_for_leader()
    group.write(absent, 5)
    await group.wait_until_replicated(15)
    await group.stop()


def count_ack_durability_alarms(folder: Path) -> int:
    return sum(
        path.read_text().count('"what":"failed check","text":"AckDurability"')
        for path in folder.glob("s*/recording/events-*.jsonl")
    )


@pytest.mark.parametrize("release", ["3.4.10", "3.6.1", "3.8.0"])
def test_buggy_release_acknowledges_early_and_continues(tmp_path: Path, release: str) -> None:
    asyncio.run(rejoin(tmp_path, ensemble(3, release=release)))
    assert count_ack_durability_alarms(tmp_path)


def test_single_bug_variant_acknowledges_early_and_continues(tmp_path: Path) -> None:
    asyncio.run(rejoin(tmp_path, model.variants["ZOOKEEPER-4646"].apply(ensemble(3))))
    assert count_ack_durability_alarms(tmp_path)


def test_no_assertion_fails_without_bugs(tmp_path: Path) -> None:
    asyncio.run(rejoin(tmp_path, ensemble(3)))
    assert not count_ack_durability_alarms(tmp_path)


@pytest.mark.parametrize("command", [["run", "--data", "nowhere"], ["server", "ZOO_CFG"]])
def test_unknown_bug_is_rejected(
    tmp_path: Path, command: list[str], capsys: pytest.CaptureFixture[str], golden
) -> None:
    path = tmp_path / "zoo.cfg"
    servers = "".join(f"server.{sid}=127.0.0.1:{sid}:9{sid}\n" for sid in (1, 2, 3))
    path.write_text(f"dataDir={tmp_path}\nclientPort=1\ninitLimit=5\nsyncLimit=5\n{servers}")
    words = [str(path) if word == "ZOO_CFG" else word for word in command]
    assert main([*words, "--bug", "ZOOKEEPER-4647"]) == 2
    golden(capsys.readouterr().err)
