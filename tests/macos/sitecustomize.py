"""Makes Python on Linux resemble Python on macOS. Every process with this directory on PYTHONPATH imports it.

It simulates the differences that are listed here, and cannot show that there are no others.
"""

import builtins
import ctypes
import errno
import fcntl
import io
import mmap
import os
import re
import resource
import select
import socket
import sys
import sysconfig
from types import SimpleNamespace

LINUX_ONLY = {
    os: r"fdatasync|posix_f(allocate|advise)|sched_[gs]et.*|pidfd_open|memfd_create|eventfd.*|pipe2|.*xattr|sendfile"
    r"|splice|copy_file_range|O_(TMPFILE|DIRECT|PATH|NOATIME)",
    resource: r"prlimit|RUSAGE_THREAD",
    select: r"epoll",
    socket: r"TCP_(KEEPIDLE|CORK|QUICKACK|USER_TIMEOUT)|SO_PEERCRED|SOCK_(CLOEXEC|NONBLOCK)",
    mmap: r"MAP_POPULATE|MADV_(NO)?HUGEPAGE",
    fcntl: r"F_[GS]ETPIPE_SZ",
}
F_FULLFSYNC = 51


def fail(code, *path):
    raise OSError(code, os.strerror(code), *path)


def hide_linux_files(function):
    def call(*args, **kwargs):
        path = os.fsdecode(args[0]) if args and isinstance(args[0], str | bytes | os.PathLike) else ""
        if re.match(r"/(proc|sys|dev/shm|dev/full)(/|$)", path):
            fail(errno.ENOENT, path)
        if function in OPENERS and (match := re.fullmatch(r"/dev/fd/(\d+)", path)):
            # Opening such a file duplicates the descriptor, so the offset is shared and nothing is truncated.
            duplicate = os.dup(int(match[1]))
            return function(duplicate, *args[1:], **kwargs) if function is OPENERS[0] else duplicate
        return function(*args, **kwargs)

    for supported in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):
        if function in supported:
            supported.add(call)
    return call


def control_file(descriptor, command, *args, real=fcntl.fcntl):
    return os.fsync(descriptor) if command == F_FULLFSYNC else real(descriptor, command, *args)


def bind(self, address, real=socket.socket.bind):
    if self.family == socket.AF_INET and address[0].startswith("127.") and address[0] != "127.0.0.1":
        fail(errno.EADDRNOTAVAIL)
    real(self, address)


def get_usage(who, real=resource.getrusage):
    """Return ru_maxrss in bytes instead of kibibytes."""
    usage = real(who)
    return resource.struct_rusage((*usage[:2], usage.ru_maxrss * 1024, *usage[3:]))


def get_process_info(pid, flavor, _, words, size, real=(os.open, os.read, os.close)):
    """Fill in the two sizes with which ``struct proc_taskinfo`` begins, as proc_pidinfo does."""
    assert (flavor, size) == (4, 96)
    open_file, read, close = real
    descriptor = open_file(f"/proc/{pid}/statm", os.O_RDONLY)
    words[:2] = [int(pages) * mmap.PAGESIZE for pages in read(descriptor, 256).split()[:2]]
    close(descriptor)
    return size


ctypes.pythonapi.proc_pidinfo = get_process_info
sysconfig.get_config_vars()  # they are in a module that is named after the real platform
sys.platform = "darwin"
sys.modules["_scproxy"] = SimpleNamespace(_get_proxy_settings=dict, _get_proxies=dict)  # for urllib
for module, pattern in LINUX_ONLY.items():
    for name in filter(re.compile(pattern).fullmatch, dir(module)):
        delattr(module, name)
os.process_cpu_count = os.cpu_count  # as without sched_getaffinity
sys.modules.pop("selectors", None)  # it has chosen epoll
OPENERS = (io.open, os.open)
builtins.open = io.open = hide_linux_files(io.open)
for name in ("open", "stat", "lstat", "listdir", "scandir", "readlink"):
    setattr(os, name, hide_linux_files(getattr(os, name)))
fcntl.F_FULLFSYNC, fcntl.fcntl = F_FULLFSYNC, control_file
socket.socket.bind, resource.getrusage = bind, get_usage
resource.setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
