"""Formats counts, server names and transactions for violation messages and step descriptions."""

from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING

from zabcheck.model.transaction import is_next_zxid

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn, Zxid


def join_with_and(items: Iterable[object]) -> str:
    """Join items as ``1, 2 and 3``; return an empty string if there are none."""
    *others, last = tuple(map(str, items)) or ("",)
    return f"{', '.join(others)} and {last}" if others else last


def format_count(number: float, noun: str = "") -> str:
    """Format a count with thousands separators and a pluralized noun: ``12,345 states``."""
    digits = f"{number:,.0f}"
    if not noun:
        return digits
    if digits == "1":
        return f"{digits} {noun}"
    if noun.endswith("y") and not noun.endswith(("ay", "ey", "oy", "uy")):
        return f"{digits} {noun[:-1]}ies"
    return f"{digits} {noun}{'es' if noun.endswith(('s', 'x', 'sh', 'tch', 'rch', 'nch')) else 's'}"


def format_server_name(server: object) -> str:
    """Format the server id ``3`` or ``s3`` as ``server 3``."""
    return f"server {str(server).removeprefix('s')}"


def format_zxids(txns: Iterable[Txn]) -> str:
    """Format the zxids of transactions as ``2.1 and 2.2``, or ``nothing`` if there are none."""
    return join_with_and(txn.zxid for txn in txns) or "nothing"


def format_zxid_list(zxids: Sequence[Zxid]) -> str:
    """Format zxids as ``2.1 and 2.2``, or a longer run of consecutive ones as ``1.1 to 1.123``."""
    is_run = len(zxids) > 3 and all(map(is_next_zxid, zxids, zxids[1:]))
    return f"{zxids[0]} to {zxids[-1]}" if is_run else join_with_and(zxids) or "nothing"


def format_log(txns: Iterable[Txn]) -> str:
    """Format a log or history as ``[1.1, 2.1]``, or ``[]`` if it is empty."""
    return f"[{', '.join(str(txn.zxid) for txn in txns)}]"


def format_txn_pair(one: Txn, other: Txn) -> tuple[str, str]:
    """Format two transactions as zxids, adding their values if the zxids are equal."""
    return (str(one), str(other)) if one.zxid == other.zxid else (str(one.zxid), str(other.zxid))


def format_transactions(txns: Collection[Txn]) -> str:
    """Format as ``transaction 2.1`` or ``transactions 2.1 and 2.2``."""
    return f"transaction{'s' if len(txns) > 1 else ''} {format_zxids(txns)}"


def format_disks(holders: Iterable[int]) -> str:
    """Format the holders of an under-replicated transaction as ``the disk of server 1 only`` or ``no disk``."""
    servers = join_with_and(map(format_server_name, sorted(holders)))
    return f"the disk of {servers} only" if servers else "no disk"
