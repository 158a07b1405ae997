"""Each case of the choice between DIFF, TRUNC and SNAP (``LearnerHandler.syncFollower``)."""

from __future__ import annotations

from dataclasses import replace

import pytest

from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES
from zabcheck.model.zookeeper.catalog.switches import Switches
from zabcheck.model.zookeeper.protocol.synchronization import Plan, plan_from_memory, plan_from_txn_log
from zabcheck.model.zookeeper.state.log import History, Stored, make_log
from zabcheck.model.zookeeper.state.messages import Commit, Diff, Packet, Proposal, Snap, Trunc
from zabcheck.model.zookeeper.state.storage import Files

SWITCHES = Switches()


def txns(*zxids: str) -> tuple[Txn, ...]:
    return tuple(Txn(zxid(text), 0) for text in zxids)


def zxid(text: str) -> Zxid:
    epoch, counter = map(int, text.split("."))
    return Zxid(epoch, counter)


def format_plan(plan: Plan) -> str:
    """Format a plan as ``TRUNC 1.1, P 2.1, C 2.1 | 2.1``: its packets, then the learner's last zxid."""

    def format_packet(packet: Packet) -> str:
        match packet:
            case Proposal(txn):
                return f"P {txn.zxid}"
            case Commit(zxid):
                return f"C {zxid}"
            case Snap(tree):
                return f"SNAP {tree.zxid}"
            case Diff(zxid) | Trunc(zxid):
                return f"{type(packet).__name__.upper()} {zxid}"
        raise AssertionError(packet)

    return f"{', '.join(map(format_packet, plan.packets))} | {plan.last_seen}"


@pytest.mark.parametrize(
    ("window", "last", "peer", "expected"),
    [
        # the learner is up to date
        ("1.1 1.2", "1.2", "1.2", "DIFF 1.2 | 1.2"),
        ("", "2.0", "2.0", "DIFF 2.0 | 2.0"),
        # the learner is ahead of the committedLog
        ("1.1 1.2", "1.2", "1.3", "TRUNC 1.2 | 1.2"),
        ("1.1", "2.0", "1.2", "TRUNC 1.1 | 1.1"),
        # a learner at the start of an epoch cannot be truncated
        ("1.1", "1.1", "2.0", "SNAP 1.1 | 1.1"),
        # the learner is behind, within the committedLog
        ("1.1 1.2 1.3", "1.3", "1.1", "DIFF 1.3, P 1.2, C 1.2, P 1.3, C 1.3 | 1.3"),
        ("1.1 2.1", "2.1", "1.1", "DIFF 2.1, P 2.1, C 2.1 | 2.1"),
        ("1.1 2.1", "2.1", "2.0", "DIFF 2.1, P 2.1, C 2.1 | 2.1"),
        # the learner is behind and also has an orphan proposal
        ("1.1 1.3", "1.3", "1.2", "TRUNC 1.1, P 1.3, C 1.3 | 1.3"),
        ("1.1 2.1", "2.1", "1.2", "SNAP 2.1 | 2.1"),
        # duplicate records (ZOOKEEPER-4712) are sent once
        ("1.1 2.1 2.2 2.1 2.2", "2.2", "1.1", "DIFF 2.2, P 2.1, C 2.1, P 2.2, C 2.2 | 2.2"),
        ("1.1 2.1 2.2 2.1", "2.2", "1.1", "DIFF 2.1, P 2.1, C 2.1, P 2.2, C 2.2 | 2.2"),
        # the learner is behind the committedLog
        ("1.2 1.3", "1.3", "1.1", "SNAP 1.3 | 1.3"),
        ("1.1", "1.1", "0.0", "SNAP 1.1 | 1.1"),
        ("", "2.0", "0.0", "SNAP 2.0 | 2.0"),
    ],
)
def test_sync_mode_depends_on_the_learners_last_zxid(
    window: str, last: str, peer: str, expected: str
) -> None:
    proposals = txns(*window.split())
    tree = Stored(make_log(*proposals), zxid(last))
    assert format_plan(plan_from_memory(SWITCHES, tree, proposals, zxid(peer))) == expected


@pytest.mark.parametrize(
    ("release", "window", "last", "peer", "expected"),
    [
        ("3.4.14", "1.1 2.1", "2.1", "1.2", "TRUNC 1.1, P 2.1, C 2.1 | 2.1"),  # truncates across epochs
        ("3.4.14", "1.1", "1.1", "2.0", "TRUNC 1.1 | 1.1"),  # even from the start of an epoch
        ("3.4.0", "", "2.0", "2.0", "SNAP 2.0 | 2.0"),  # ZOOKEEPER-1465
        ("3.4.4", "", "2.0", "2.0", "DIFF 2.0 | 2.0"),
    ],
)
def test_3_4_releases_choose_their_own_sync_mode(
    release: str, window: str, last: str, peer: str, expected: str
) -> None:
    proposals = txns(*window.split())
    tree = Stored(make_log(*proposals), zxid(last))
    assert format_plan(plan_from_memory(RELEASE_SWITCHES[release], tree, proposals, zxid(peer))) == expected


@pytest.mark.parametrize(
    ("switches", "expected"),
    [
        (
            replace(SWITCHES, truncs_inside_window=False, respects_epochs=False),
            "DIFF 2.1, P 2.1, C 2.1 | 2.1",
        ),  # 1154
        (
            replace(SWITCHES, truncs_exactly=False, respects_epochs=False),
            "TRUNC 0.0, P 2.1, C 2.1 | 2.1",
        ),  # 1156
    ],
)
def test_truncation_bugs_change_the_plan(switches: Switches, expected: str) -> None:
    proposals = txns("1.1", "2.1")
    assert (
        format_plan(
            plan_from_memory(switches, Stored(make_log(*proposals), zxid("2.1")), proposals, zxid("1.2"))
        )
        == expected
    )


def format_txn_log_plan(
    switches: Switches, all_txns: str, records: str, window: str, peer: str
) -> str | None:
    """Format the plan that a leader makes from its txn log. With an empty ``window``, its last zxid is 3.0."""
    log = make_log(*txns(*all_txns.split()))
    tree = Stored(log, log.zxid if window else zxid("3.0"))
    disk = History(Files(make_log(*txns(*records.split()))).restore())
    plan = plan_from_txn_log(switches, disk, tree, txns(*window.split()), zxid(peer))
    return format_plan(plan) if plan else None


@pytest.mark.parametrize(
    ("records", "window", "peer", "expected"),
    [
        ("1.1 1.2 1.3", "1.3", "1.1", "DIFF 1.3, P 1.2, C 1.2, P 1.3, C 1.3 | 1.3"),
        ("1.1 1.2", "1.2 1.3", "1.1", "DIFF 1.3, P 1.2, C 1.2, P 1.3, C 1.3 | 1.3"),
        # the log does not go back far enough, or ends too early
        ("1.2 1.3", "1.3", "1.1", None),
        ("", "1.3", "1.1", None),
        ("1.1", "1.3", "1.1", None),
        ("1.1 1.2 1.3", "", "1.1", None),
        # the learner's last zxid is unknown to the leader
        ("1.1 1.2 1.3", "1.3", "0.9", None),
    ],
)
def test_txn_log_is_sent_only_if_it_covers_the_gap(
    records: str, window: str, peer: str, expected: str | None
) -> None:
    assert format_txn_log_plan(SWITCHES, "1.1 1.2 1.3", records, window, peer) == expected


@pytest.mark.parametrize(
    ("release", "records", "peer", "expected"),
    [
        ("3.4.14", "1.1 1.2 1.3", "1.1", None),  # never syncs from the txn log
        ("3.5.10", "1.1", "1.1", "DIFF 1.3, P 1.3, C 1.3 | 1.3"),  # ZOOKEEPER-2418
        ("3.5.10", "1.1", "1.2", "TRUNC 0.0, P 1.3, C 1.3 | 1.3"),
        ("3.6.0", "1.1", "1.1", None),
        ("master", "1.1 1.3", "1.1", "DIFF 1.3, P 1.3, C 1.3 | 1.3"),  # ZOOKEEPER-2846
        ("master", "1.1 1.3", "1.2", "TRUNC 1.1, P 1.3, C 1.3 | 1.3"),
        ("fixed", "1.1 1.3", "1.1", None),
    ],
)
def test_releases_send_an_incomplete_txn_log(
    release: str, records: str, peer: str, expected: str | None
) -> None:
    assert format_txn_log_plan(RELEASE_SWITCHES[release], "1.1 1.2 1.3", records, "1.3", peer) == expected


def test_duplicate_records_of_the_txn_log_are_sent_once() -> None:
    plan = format_txn_log_plan(RELEASE_SWITCHES["3.8.0"], "1.1 1.2 1.3", "1.1 1.2 1.3 1.2", "1.3", "1.1")
    assert plan == "DIFF 1.3, P 1.2, C 1.2, P 1.3, C 1.3 | 1.3"
