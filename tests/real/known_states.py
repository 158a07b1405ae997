"""Brings running servers into a known state, so that a fault has the same effect on every run.

A reply to a client shows only that a quorum has logged the write. Any one server may not have logged or applied it
yet, or may be writing a snapshot.
"""

from __future__ import annotations

import os
import re
import signal
from typing import TYPE_CHECKING

from tests.real.diagnosis.disk import END_MARK, get_zxid, read_content, read_log
from tests.waiting import wait_until
from zabcheck.implementation.local.ensemble import ask

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from zabcheck.implementation.local.ensemble import LocalEnsemble


def find_newest(home: Path, kind: str) -> Path | None:
    """Return a server's newest ``log`` or ``snapshot``."""
    files = (path for path in home.glob(f"*/version-2/{kind}.*") if path.suffix != ".tmp")
    return max(files, key=get_zxid, default=None)


def has_complete_files(home: Path) -> bool:
    """Return whether a server's newest log has its header, and its newest snapshot its end."""
    log, snapshot = find_newest(home, "log"), find_newest(home, "snapshot")
    if log and not log.stat().st_size:
        return False
    return snapshot is None or read_content(snapshot).endswith(END_MARK)


def read_logged_zxid(home: Path) -> int | None:
    log = find_newest(home, "log")
    return max((record.zxid for record in read_log(log.read_bytes())), default=None) if log else None


def ask_applied_zxid(port: int) -> int | None:
    match = re.search(r"Zxid: (\w+)", ask(port, "srvr"))
    return int(match[1], 16) if match else None


def wait_until_servers_idle(homes_by_port: Mapping[int, Path]) -> None:
    """Wait until the servers have logged and applied the same last transaction, and have complete files.

    A client must have written since the last server joined, because a synchronization need not add to the log.
    """

    def is_idle() -> bool:
        homes = homes_by_port.values()
        zxids = {*map(ask_applied_zxid, homes_by_port), *map(read_logged_zxid, homes)}
        return len(zxids) == 1 and None not in zxids and all(map(has_complete_files, homes))

    wait_until(is_idle, "all servers have logged and applied the last write")


def wait_until_idle(ensemble: LocalEnsemble) -> None:
    """Apply `wait_until_servers_idle` to the running servers."""
    wait_until_servers_idle({ensemble.layout.port(sid): ensemble.layout.home(sid) for sid in ensemble.pids})


def wait_until_suspended(pid: int) -> None:
    """Wait until SIGSTOP has reached every thread of a child process. Until then, a server can still write."""
    _, status = os.waitpid(pid, os.WUNTRACED)
    assert os.WIFSTOPPED(status), f"process {pid} has exited"


def suspend_with_complete_files(pid: int, home: Path) -> None:
    """Suspend a server at a moment when `has_complete_files` holds."""

    def try_suspending() -> bool:
        # The check comes second, because a running server could begin a snapshot just after it.
        os.kill(pid, signal.SIGSTOP)
        wait_until_suspended(pid)
        if has_complete_files(home):
            return True
        os.kill(pid, signal.SIGCONT)
        return False

    wait_until(try_suspending, f"the files of {home.name} are complete")
