"""The transaction log of a server: it is written, cut, and read again after a start (``FileTxnLog``).

The format is read by `zabcheck.formats.disk.transaction_log` and by ZooKeeper's own tools. A record is durable when
`TransactionLog.commit` has returned, and not before. A log file is never continued after a restart: what is appended
then goes to a file of its own, so a torn record stays the last of its file.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from zabcheck.formats.disk import transaction_log
from zabcheck.formats.streams.source import of_file
from zabcheck.formats.transactions import HEADER
from zabcheck.formats.zxids import files_in, number
from zabcheck.implementation.disk.directory import sync_directory
from zabcheck.implementation.disk.entries import decoded, encoded
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zabcheck.model.transaction import Txn

NEAR = 4096
"""A file grows when less than this is left in it (``FilePadding.calculateFileSizeWithPadding``)."""


class TransactionLog:
    """The files ``log.<zxid>`` of one folder.

    Not to be used from two threads at once. ``preallocation`` is the number of bytes by which a file grows in front of
    what is written. After an `OSError` nothing can be said of what is on the disk, and the server must end.
    """

    def __init__(self, folder: Path, preallocation: int = 0) -> None:
        self.folder = folder
        self.preallocation = preallocation
        self._waiting: list[tuple[int, bytes]] = []
        self._file: int | None = None
        self._at = 0
        self._size = 0

    def append(self, txn: Txn) -> None:
        """Add a transaction, in memory as yet."""
        self._waiting.append((number(txn.zxid), transaction_log.record(encoded(txn))))

    def commit(self) -> None:
        """Write what was appended, and return when it is on the disk."""
        waiting, self._waiting = self._waiting, []
        if not waiting:
            return
        try:
            if self._file is None:
                self._begin(waiting[0][0])
            self._write(b"".join(record for _, record in waiting))
            os.fdatasync(self._number())
        except OSError as error:
            raise OSError(error.errno, error.strerror, error.filename or str(self.folder)) from error

    def roll(self) -> None:
        """Let the next record begin a new file, as after a snapshot (``FileTxnLog.rollLog``)."""
        self.commit()
        self.close()

    def close(self) -> None:
        """Leave the file; what was appended and not committed is forgotten."""
        self._waiting = []
        if self._file is not None:
            os.close(self._file)
            self._file = None

    def files(self, after: int = -1) -> list[Path]:
        """The files in the order of their records, from the last on that begins at ``after`` or before."""
        files = files_in(self.folder, "log")
        begin = max((place for place, (first, _) in enumerate(files) if first <= after), default=0)
        return [path for _, path in files[begin:]]

    def read(self, after: int = -1) -> Iterator[Txn]:
        """The transactions behind a zxid; damage is an `UnreadableError` (``FileTxnLog.read``)."""
        return (decoded(payload) for zxid, payload in self.records(after) if zxid > after)

    def records(self, after: int = -1) -> Iterator[tuple[int, bytes]]:
        """Zxids and transactions as they are written, from the beginning of the file that has ``after`` in it."""
        for path in self.files(after):
            for _, payload in self._records(path):
                yield HEADER.unpack_from(payload)[2], payload

    def last_zxid(self) -> int:
        """The zxid of the last whole record, 0 if there is none (``FileTxnLog.getLastLoggedZxid``)."""
        for path in reversed(self.files()):
            last = 0
            for _, payload in self._records(path):
                last = HEADER.unpack_from(payload)[2]
            if last:
                return last
        return 0

    def truncate(self, zxid: int) -> None:
        """Cut all behind a transaction off the log; the file ends right there (``FileTxnLog.truncate``)."""
        self.close()
        kept = False
        for path in reversed(self.files()):
            end = transaction_log.FILE_HEADER.size
            for offset, payload in self._records(path):
                if HEADER.unpack_from(payload)[2] > zxid:
                    break
                kept = True
                end = offset + transaction_log.FRAME.size + len(payload) + 1
            if kept:
                with path.open("r+b") as file:
                    file.truncate(end)
                    os.fsync(file.fileno())
                break
            path.unlink()
        sync_directory(self.folder)

    def remove_empty(self) -> None:
        """Remove the last file if it was not given a whole header before a crash (ZOOKEEPER-2332)."""
        files = self.files()
        if files and files[-1].stat().st_size < transaction_log.FILE_HEADER.size:
            files[-1].unlink()
            sync_directory(self.folder)

    def _records(self, path: Path) -> Iterator[tuple[int, bytes]]:
        for offset, _, payload in transaction_log.Records(of_file(path)):
            if len(payload) < HEADER.size:
                raise ServerError(f"{path} at byte {offset}: a record of {len(payload)} bytes has no header")
            yield offset, payload

    def _number(self) -> int:
        if self._file is None:
            raise ServerError(f"the transaction log in {self.folder} is closed")
        return self._file

    def _begin(self, zxid: int) -> None:
        path = self.folder / f"log.{zxid:x}"
        self._file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o644)
        self._at = self._size = 0
        self._write(transaction_log.BEGINNING)
        os.fsync(self._file)
        sync_directory(self.folder)

    def _write(self, data: bytes) -> None:
        file = self._number()
        self._reserve(file, self._at + len(data))
        view = memoryview(data)
        while view:
            count = os.pwrite(file, view, self._at)
            self._at += count
            view = view[count:]

    def _reserve(self, file: int, end: int) -> None:
        """Let zeros follow what is written, so that a record does not also change the length of the file."""
        if not self.preallocation or end + NEAR < self._size:
            return
        self._size = (end + NEAR) // self.preallocation * self.preallocation + self.preallocation
        os.ftruncate(file, self._size)
