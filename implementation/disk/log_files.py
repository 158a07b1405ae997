"""Appends to, reads and truncates a server's transaction log (``FileTxnLog``).

The files are compatible with ZooKeeper's; `zabcheck.formats.disk.transaction_log` defines the format. A record is
durable only once `TransactionLog.commit` returns. After a restart, appends go to a new file, so a torn record is
always the last one in its file.
"""

import os
from collections.abc import Iterator
from itertools import dropwhile
from typing import TYPE_CHECKING

from zabcheck.durable_sync import sync_durably
from zabcheck.formats.disk import transaction_log
from zabcheck.formats.streams.source import source_from_file
from zabcheck.formats.transactions import TXN_HEADER
from zabcheck.formats.zxids import MAX_EPOCH, list_files_by_zxid, pack_zxid
from zabcheck.implementation.disk.directory import fsync_directory
from zabcheck.implementation.disk.entries import decode_entry, encode_entry
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.model.transaction import Txn

# A file is extended when fewer bytes than this remain (FilePadding.calculateFileSizeWithPadding).
MIN_PADDING = 4096


class TransactionLog:
    """The ``log.<zxid>`` files in one directory. Not thread-safe.

    Files are extended in steps of ``prealloc_size`` bytes, unless that is 0. After an `OSError` the contents of the
    disk are unknown, and the server must stop.
    """

    def __init__(self, log_dir: Path, prealloc_size: int = 0) -> None:
        self.log_dir = log_dir
        self.prealloc_size = prealloc_size
        # (zxid, record) pairs appended since the last commit.
        self._buffered: list[tuple[int, bytes]] = []
        self._fd: int | None = None
        self._position = 0
        self._file_size = 0

    def append(self, txn: Txn) -> None:
        """Buffer a transaction in memory until the next `commit`."""
        self._buffered.append((pack_zxid(txn.zxid), transaction_log.encode_record(encode_entry(txn))))

    def commit(self) -> None:
        """Write the buffered transactions and sync the file, making them durable."""
        buffered, self._buffered = self._buffered, []
        if not buffered:
            return
        try:
            fd = self._create_file(buffered[0][0]) if self._fd is None else self._fd
            records = b"".join(record for _, record in buffered)
            self._preallocate(fd, self._position + len(records))
            self._write(fd, records)
            sync_durably(fd, data_only=True)
        except OSError as error:
            raise OSError(error.errno, error.strerror, error.filename or str(self.log_dir)) from error

    def roll(self) -> None:
        """Commit and close the current file, so that the next record starts a new one (``FileTxnLog.rollLog``)."""
        self.commit()
        self.close()

    def close(self) -> None:
        """Close the current file and discard uncommitted transactions."""
        self._buffered = []
        if self._fd is not None:
            os.close(self._fd)
            self._fd = None

    def list_files(self, after: int = -1) -> list[Path]:
        """Return the log files in zxid order, from the last one that starts at or before the zxid ``after``."""
        files = list_files_by_zxid(self.log_dir, "log")
        start = max((index for index, (first_zxid, _) in enumerate(files) if first_zxid <= after), default=0)
        return [path for _, path in files[start:]]

    def read(self, after: int = -1) -> Iterator[Txn]:
        """Yield the first transaction above ``after`` and all that follow it; raise `UnreadableError` on corruption."""
        records = dropwhile(lambda record: record[0] <= after, self.iter_records(after))
        return (decode_entry(payload) for _, payload in records)

    def iter_records(self, after: int = -1) -> Iterator[tuple[int, bytes]]:
        """Yield (zxid, payload) for every record, from the start of the file that contains the zxid ``after``."""
        for path in self.list_files(after):
            for _, payload in self._iter_file_records(path):
                yield TXN_HEADER.unpack_from(payload)[2], payload

    def read_last_zxid(self) -> int:
        """Return the zxid of the last complete record, or 0 if there is none (``FileTxnLog.getLastLoggedZxid``)."""
        for path in reversed(self.list_files()):
            last = 0
            for _, payload in self._iter_file_records(path):
                last = TXN_HEADER.unpack_from(payload)[2]
            if last:
                return last
        return 0

    def truncate(self, zxid: int) -> None:
        """Durably remove all records with a zxid above ``zxid``, and the padding (``FileTxnLog.truncate``)."""
        self.close()
        has_kept_record = False
        # Remove the newest files first, and each one durably, so that a power loss leaves a prefix of the log.
        for path in reversed(self.list_files()):
            end = transaction_log.FILE_HEADER.size
            for offset, payload in self._iter_file_records(path):
                if TXN_HEADER.unpack_from(payload)[2] > zxid:
                    break
                has_kept_record = True
                end = offset + transaction_log.RECORD_PREFIX.size + len(payload) + 1
            if has_kept_record:
                with path.open("r+b") as file:
                    file.truncate(end)
                    sync_durably(file.fileno())
                break
            path.unlink()
            fsync_directory(self.log_dir)

    def remove_headerless_file(self) -> None:
        """Delete the last file if a crash left it without a complete header (ZOOKEEPER-2332)."""
        files = self.list_files()
        if files and files[-1].stat().st_size < transaction_log.FILE_HEADER.size:
            files[-1].unlink()
            fsync_directory(self.log_dir)

    def _iter_file_records(self, path: Path) -> Iterator[tuple[int, bytes]]:
        """Yield (offset, payload) for each record in one file."""
        for offset, _, payload in transaction_log.TxnLogReader(source_from_file(path)):
            if len(payload) < TXN_HEADER.size:
                raise ServerError(
                    f"{path} at byte {offset}: a record of {len(payload)} bytes is shorter than its header"
                )
            if (zxid := TXN_HEADER.unpack_from(payload)[2]) >> 32 > MAX_EPOCH:
                raise ServerError(f"{path} at byte {offset}: the epoch of zxid {zxid:#x} exceeds {MAX_EPOCH}")
            yield offset, payload

    def _create_file(self, zxid: int) -> int:
        """Create and open ``log.<zxid>``, and make its header and directory entry durable."""
        path = self.log_dir / f"log.{zxid:x}"
        self._fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o644)
        self._position = self._file_size = 0
        # No padding yet: a server does not start on a file of zeros, which a kill at this point would leave.
        self._write(self._fd, transaction_log.HEADER_BYTES)
        sync_durably(self._fd)
        fsync_directory(self.log_dir)
        return self._fd

    def _write(self, fd: int, data: bytes) -> None:
        """Write all of ``data`` at the current position, without syncing."""
        view = memoryview(data)
        while view:
            count = os.pwrite(fd, view, self._position)
            self._position += count
            view = view[count:]

    def _preallocate(self, fd: int, end: int) -> None:
        """Pad the file with zeros beyond ``end``, so that most syncs need not update the file size."""
        if not self.prealloc_size or end + MIN_PADDING < self._file_size:
            return
        self._file_size = (end + MIN_PADDING) // self.prealloc_size * self.prealloc_size + self.prealloc_size
        os.ftruncate(fd, self._file_size)
