"""The transaction log of a server: it is written, cut, and read again after a start (``FileTxnLog``).

The format is read by `zabcheck.formats.disk.transaction_log` and by ZooKeeper's own tools. A record is durable when
`TransactionLog.commit` has returned, and not before. A log file is never continued after a restart: what is appended
then goes to a file of its own, so a torn record stays the last of its file.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from zabcheck.formats.disk import transaction_log
from zabcheck.formats.streams.source import source_from_file
from zabcheck.formats.transactions import TXN_HEADER
from zabcheck.formats.zxids import list_files_by_zxid, pack_zxid
from zabcheck.implementation.disk.directory import fsync_directory
from zabcheck.implementation.disk.entries import decode_entry, encode_entry
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zabcheck.model.transaction import Txn

MIN_PADDING = 4096
"""A file grows when less than this is left in it (``FilePadding.calculateFileSizeWithPadding``)."""


class TransactionLog:
    """The files ``log.<zxid>`` of one folder.

    Not to be used from two threads at once. ``preallocation`` is the number of bytes by which a file grows in front of
    what is written. After an `OSError` nothing can be said of what is on the disk, and the server must end.
    """

    def __init__(self, folder: Path, preallocation: int = 0) -> None:
        self.log_dir = folder
        self.prealloc_size = preallocation
        self._buffered: list[tuple[int, bytes]] = []
        self._fd: int | None = None
        self._position = 0
        self._file_size = 0

    def append(self, txn: Txn) -> None:
        """Add a transaction, in memory as yet."""
        self._buffered.append((pack_zxid(txn.zxid), transaction_log.encode_record(encode_entry(txn))))

    def commit(self) -> None:
        """Write what was appended, and return when it is on the disk."""
        waiting, self._buffered = self._buffered, []
        if not waiting:
            return
        try:
            if self._fd is None:
                self._create_file(waiting[0][0])
            self._write(b"".join(record for _, record in waiting))
            os.fdatasync(self._require_fd())
        except OSError as error:
            raise OSError(error.errno, error.strerror, error.filename or str(self.log_dir)) from error

    def roll(self) -> None:
        """Let the next record begin a new file, as after a snapshot (``FileTxnLog.rollLog``)."""
        self.commit()
        self.close()

    def close(self) -> None:
        """Leave the file; what was appended and not committed is forgotten."""
        self._buffered = []
        if self._fd is not None:
            os.close(self._fd)
            self._fd = None

    def list_files(self, after: int = -1) -> list[Path]:
        """The files in the order of their records, from the last on that begins at ``after`` or before."""
        files = list_files_by_zxid(self.log_dir, "log")
        begin = max((place for place, (first, _) in enumerate(files) if first <= after), default=0)
        return [path for _, path in files[begin:]]

    def read(self, after: int = -1) -> Iterator[Txn]:
        """The transactions behind a zxid; damage is an `UnreadableError` (``FileTxnLog.read``)."""
        return (decode_entry(payload) for zxid, payload in self.iter_records(after) if zxid > after)

    def iter_records(self, after: int = -1) -> Iterator[tuple[int, bytes]]:
        """Zxids and transactions as they are written, from the beginning of the file that has ``after`` in it."""
        for path in self.list_files(after):
            for _, payload in self._iter_file_records(path):
                yield TXN_HEADER.unpack_from(payload)[2], payload

    def read_last_zxid(self) -> int:
        """The zxid of the last whole record, 0 if there is none (``FileTxnLog.getLastLoggedZxid``)."""
        for path in reversed(self.list_files()):
            last = 0
            for _, payload in self._iter_file_records(path):
                last = TXN_HEADER.unpack_from(payload)[2]
            if last:
                return last
        return 0

    def truncate(self, zxid: int) -> None:
        """Cut all behind a transaction off the log; the file ends right there (``FileTxnLog.truncate``)."""
        self.close()
        kept = False
        for path in reversed(self.list_files()):
            end = transaction_log.FILE_HEADER.size
            for offset, payload in self._iter_file_records(path):
                if TXN_HEADER.unpack_from(payload)[2] > zxid:
                    break
                kept = True
                end = offset + transaction_log.RECORD_PREFIX.size + len(payload) + 1
            if kept:
                with path.open("r+b") as file:
                    file.truncate(end)
                    os.fsync(file.fileno())
                break
            path.unlink()
        fsync_directory(self.log_dir)

    def remove_headerless_file(self) -> None:
        """Remove the last file if it was not given a whole header before a crash (ZOOKEEPER-2332)."""
        files = self.list_files()
        if files and files[-1].stat().st_size < transaction_log.FILE_HEADER.size:
            files[-1].unlink()
            fsync_directory(self.log_dir)

    def _iter_file_records(self, path: Path) -> Iterator[tuple[int, bytes]]:
        for offset, _, payload in transaction_log.TxnLogReader(source_from_file(path)):
            if len(payload) < TXN_HEADER.size:
                raise ServerError(f"{path} at byte {offset}: a record of {len(payload)} bytes has no header")
            yield offset, payload

    def _require_fd(self) -> int:
        if self._fd is None:
            raise ServerError(f"the transaction log in {self.log_dir} is closed")
        return self._fd

    def _create_file(self, zxid: int) -> None:
        path = self.log_dir / f"log.{zxid:x}"
        self._fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o644)
        self._position = self._file_size = 0
        self._write(transaction_log.HEADER_BYTES)
        os.fsync(self._fd)
        fsync_directory(self.log_dir)

    def _write(self, data: bytes) -> None:
        file = self._require_fd()
        self._preallocate(file, self._position + len(data))
        view = memoryview(data)
        while view:
            count = os.pwrite(file, view, self._position)
            self._position += count
            view = view[count:]

    def _preallocate(self, file: int, end: int) -> None:
        """Let zeros follow what is written, so that a record does not also change the length of the file."""
        if not self.prealloc_size or end + MIN_PADDING < self._file_size:
            return
        self._file_size = (end + MIN_PADDING) // self.prealloc_size * self.prealloc_size + self.prealloc_size
        os.ftruncate(file, self._file_size)
