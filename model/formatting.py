"""Servers and transactions as sentences name them."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from zabcheck.model.transaction import Txn


def join_with_and(items: Iterable[object]) -> str:
    """``1, 2 and 3``; empty if there are none."""
    *others, last = tuple(map(str, items)) or ("",)
    return f"{', '.join(others)} and {last}" if others else last


def format_server_name(server: object) -> str:
    """``server 3`` for what a model calls 3 or s3."""
    return f"server {str(server).removeprefix('s')}"


def format_zxids(txns: Iterable[Txn]) -> str:
    """``2.1 and 2.2``: transactions without their values; ``nothing`` if there are none."""
    return join_with_and(txn.zxid for txn in txns) or "nothing"


def format_txn_pair(one: Txn, other: Txn) -> tuple[str, str]:
    """Two transactions by their zxids, and with their values only if the zxids are equal."""
    return (str(one), str(other)) if one.zxid == other.zxid else (str(one.zxid), str(other.zxid))


def format_transactions(txns: Collection[Txn], were: str = "") -> str:
    """``transaction 2.1``, or ``transactions 2.1 and 2.2, which were committed``."""
    several = len(txns) > 1
    that = f", which {'were' if several else 'was'} {were}" if were else ""
    return f"transaction{'s' if several else ''} {format_zxids(txns)}{that}"


def format_disks(holders: Iterable[int]) -> str:
    """The disks that have a transaction, where they are too few."""
    servers = join_with_and(map(format_server_name, sorted(holders)))
    return f"the disk of {servers} only" if servers else "no disk"
