"""Replaces the clocks, threads and file system calls of the standard library, for the rest of the process's life.

Outside a simulated process, the file system calls are unchanged. Inside one, each call first gives the machine the
chance to fail, and then tells its `Disk` what has changed.
"""

import builtins
import errno
import fcntl
import io
import os
import random
import time
from itertools import count
from pathlib import Path

from greenlet import getcurrent

from tests.simulation.disk import Directory, File
from tests.simulation.network import make_error
from tests.simulation.scheduler import ThreadPool, get_process
from zabcheck.implementation.clients.connection import ClientConnection
from zabcheck.implementation.disk import disk_thread
from zabcheck.implementation.quorum.persistent_state import PersistentServer
from zabcheck.implementation.wire.quorum_connection import QuorumConnection

CALL_SECONDS = 2e-5
"""The mean duration of a call that changes only the page cache. Other threads run meanwhile."""


def install(scheduler):
    time.time = scheduler.read_wall_clock
    time.monotonic = lambda: get_process().read_monotonic_clock()
    time.time_ns = lambda: int(time.time() * 1e9)
    time.monotonic_ns = lambda: int(time.monotonic() * 1e9)
    PersistentServer.__init__.__defaults__ = (*PersistentServer.__init__.__defaults__[:-1], time.time)
    random.seed(scheduler.random.random())
    disk_thread.ThreadPoolExecutor = ThreadPool
    # The server iterates over sets of connections, whose order would depend on their addresses in memory.
    serials = count()
    for kind in (ClientConnection, QuorumConnection):
        kind.__hash__ = lambda self: vars(self).setdefault("_serial", next(serials))
    # Without these, every sync is a call of os.fsync.
    vars(os).pop("fdatasync", None)
    vars(fcntl).pop("F_FULLFSYNC", None)
    for module, name, function in REPLACEMENTS:
        setattr(module, name, _route(getattr(module, name), function))


def _route(real, simulated):
    def call(*args, **kwargs):
        process = get_process()
        return simulated(process.machine, real, *args, **kwargs) if process else real(*args, **kwargs)

    return call


def _enter(machine, name, seconds=CALL_SECONDS):
    getcurrent().block(machine.scheduler.draw_delay(seconds))
    machine.on_system_call(name)


def _require_space(machine):
    if machine.is_disk_full:
        raise make_error(errno.ENOSPC)


def _open(machine, real, path, flags, mode=0o777):
    path = Path(path)
    is_new = flags & os.O_CREAT and not path.exists()
    _enter(machine, "create" if is_new else "open")
    if is_new:
        _require_space(machine)
    descriptor = real(path, flags, mode)
    if is_new:
        machine.disk.on_created(path, File())
    elif flags & os.O_TRUNC and (file := machine.disk.find(descriptor)):
        file.resize(0)
    return descriptor


def _pwrite(machine, real, descriptor, data, offset):
    if file := machine.disk.find(descriptor):
        _enter(machine, "write")
    else:
        machine.on_system_call("trace")
    if machine.is_disk_full:
        # As on Linux, the write that fills the disk is short, and the next one fails.
        data = data[: machine.scheduler.random.choice((0, len(data) // 2))]
        if not data:
            raise make_error(errno.ENOSPC)
    size = real(descriptor, data, offset)
    if file:
        file.write(offset, data[:size])
    return size


def _write(machine, real, descriptor, data):
    offset = os.lseek(descriptor, 0, os.SEEK_CUR)
    size = os.pwrite(descriptor, data, offset)
    os.lseek(descriptor, offset + size, os.SEEK_SET)
    return size


def _ftruncate(machine, real, descriptor, size):
    file = machine.disk.find(descriptor)
    _enter(machine, "trace" if not file else "truncate" if size < len(file.current) else "write")
    real(descriptor, size)
    if file:
        file.resize(size)


def _fsync(machine, _, descriptor):
    _enter(machine, "fsync", machine.fsync_seconds)
    if node := machine.disk.find(descriptor):
        if node.pending:
            _require_space(machine)
        node.sync()


def _mkdir(machine, real, path, mode=0o777):
    _enter(machine, "create")
    if not Path(path).exists():
        _require_space(machine)
    real(path, mode)
    machine.disk.on_created(Path(path), Directory())


def _rename(machine, real, source, target):
    _enter(machine, "rename")
    real(source, target)
    machine.disk.on_renamed(Path(source), Path(target))


def _unlink(machine, real, path):
    if Path(path).exists():
        _enter(machine, "unlink")
    real(path)
    machine.disk.on_removed(Path(path))


def _flock(machine, real, descriptor, operation):
    real(descriptor, operation)
    get_process().locks.append(descriptor)


def _close(machine, real, descriptor):
    if descriptor in (locks := get_process().locks):
        locks.remove(descriptor)
    real(descriptor)


class _RawFile(io.FileIO):
    """A file whose writes go through the functions above, which those of `io.FileIO` bypass."""

    def write(self, data):
        return os.write(self.fileno(), data)

    def truncate(self, size=None):
        os.ftruncate(self.fileno(), size := self.tell() if size is None else size)
        return size


def _open_file(machine, real, path, mode="r", buffering=-1, *args, **kwargs):
    if not set(mode) & set("wax+"):
        return real(path, mode, buffering, *args, **{"opener": os.open, **kwargs})
    file = _RawFile(path, mode.replace("t", ""), opener=lambda name, flags: os.open(name, flags, 0o666))
    if buffering:
        file = (io.BufferedRandom if "+" in mode else io.BufferedWriter)(file)
    return file if "b" in mode else io.TextIOWrapper(file, *args, **kwargs)


REPLACEMENTS = [
    (os, "open", _open),
    (os, "close", _close),
    (os, "write", _write),
    (os, "pwrite", _pwrite),
    (os, "ftruncate", _ftruncate),
    (os, "fsync", _fsync),
    (os, "mkdir", _mkdir),
    (os, "rename", _rename),
    (os, "replace", _rename),
    (os, "unlink", _unlink),
    (os, "remove", _unlink),
    (fcntl, "flock", _flock),
    (io, "open", _open_file),
    (builtins, "open", _open_file),
]
