"""Power losses for the ZooKeeper reproduction scripts, on file systems that they create on loop devices.

A power loss replaces a disk with a copy of its image taken without a sync, so the kernel decides what survives.
"""

from __future__ import annotations

import ctypes
import os
import shutil
import subprocess
import time
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

from zookeeper_setup import SetupError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zookeeper_servers import Ensemble

CLONE_NEWNS = 0x20000
IMAGE_SIZE = "320M"  # sparse; XFS needs 300 MB


class Disks:
    """The disks of servers 1 to 3. Each is the file ``disk.img`` in the server's home, mounted on its dataDir."""

    def __init__(self, ensemble: Ensemble, options: str) -> None:
        self._ensemble, self._options, self._written_back_at = ensemble, options, time.monotonic()

    def write_back(self) -> None:
        """Sync these file systems, as the kernel does by default within about 30 s of a write."""
        _run("sync", "--file-system", *(self._ensemble.get_home(sid) / "data" for sid in (1, 2, 3)))
        self._written_back_at = time.monotonic()

    def lose_power(self, *sids: int) -> None:
        """Kill running servers, and discard what the kernel has not yet written to their disks."""
        homes = [self._ensemble.get_home(sid) for sid in sids]
        self._ensemble.pause(*sids)  # a kill would close their files, which can start a write-back
        age = time.monotonic() - self._written_back_at
        for home in homes:
            _run("cp", "--sparse=always", home / "disk.img", home / "copy.img")
        self._ensemble.kill(*sids)
        for home in homes:
            _unmount(home)
            (home / "copy.img").replace(home / "disk.img")
            _mount(home, self._options)
        names = " and ".join(f"server {sid}" for sid in sids)
        print(f"{names} lost power, {age:.0f} s after the last write-back", flush=True)


@contextmanager
def mount_disks(ensemble: Ensemble, file_system: str, options: str) -> Iterator[Disks]:
    """Give each server a new file system with mount ``options``. On exit, close the ensemble and unmount them."""
    if not shutil.which(mkfs := f"mkfs.{file_system}"):
        raise SetupError(f"{mkfs} is not on PATH; install it, because this scenario runs on {file_system}")
    # Even after SIGKILL, the kernel frees the mounts and loop devices once the namespace has no process.
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS):
        reason = os.strerror(ctypes.get_errno())
        raise SetupError(f"cannot create a mount namespace ({reason}); run as root, with CAP_SYS_ADMIN")
    _run("mount", "--make-rprivate", "/")
    with ExitStack() as cleanup:
        for sid in (1, 2, 3):
            home = ensemble.get_home(sid)
            _run("truncate", "--size", IMAGE_SIZE, home / "disk.img")
            _run(mkfs, "-q", home / "disk.img")
            cleanup.callback(_unmount, home)
            _mount(home, options)
            (home / "data/myid").write_text(f"{sid}\n", encoding="ascii")
        cleanup.callback(ensemble.close)
        yield Disks(ensemble, options)


def _mount(home: Path, options: str) -> None:
    _run("mount", "-o", f"loop,{options}", home / "disk.img", home / "data")


def _unmount(home: Path) -> None:
    """Unmount a server's disk if it is mounted, which also frees its loop device."""
    if (home / "data").is_mount():
        _run("umount", home / "data")


def _run(*command: str | Path) -> None:
    # In its own session, a command is not interrupted by Ctrl-C, which the script handles at its next wait.
    result = subprocess.run(command, capture_output=True, text=True, check=False, start_new_session=True)
    if result.returncode:
        raise SetupError(
            f"{command[0]} failed ({' '.join(result.stderr.split())}); "
            "this script needs root, loop devices, and space in the temporary directory"
        )
