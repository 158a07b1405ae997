"""Watches the sockets on which the JVMs below this process listen, through Linux's ``/proc``."""

import os
import re
import socket
import struct
import threading
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

TCP_LISTEN, UDP_UNCONNECTED, UNIX_ACCEPTS = "0A", "07", "00010000"
SAMPLE_SECONDS = 0.005


@dataclass
class Jvm:
    arguments: list[str]
    config: str
    home_mode: int
    # Each address at which it was ever seen listening, as (host, port), or as the path of a Unix socket.
    addresses: set = field(default_factory=set)


@contextmanager
def watch_jvms():
    """Provide a dict that gets a `Jvm`, by pid, for each ZooKeeper server that this process starts."""

    def watch():
        while not has_ended.wait(SAMPLE_SECONDS):
            for pid in list_children():
                with suppress(FileNotFoundError, ProcessLookupError):  # it has exited
                    sample(Path("/proc", pid))

    def sample(process):
        arguments = (process / "cmdline").read_text().split("\0")[:-1]
        if arguments and arguments[-1].endswith("zoo.cfg"):
            if process.name not in jvms:
                home = Path(arguments[-1]).parent
                config = "".join(path.read_text() for path in home.glob("zoo.cfg*"))
                jvms[process.name] = Jvm(arguments, config, home.stat().st_mode & 0o777)
            jvms[process.name].addresses.update(list_addresses(process))

    jvms, has_ended = {}, threading.Event()
    (thread := threading.Thread(target=watch)).start()
    try:
        yield jvms
    finally:
        has_ended.set()
        thread.join()


def list_children():
    for thread in Path("/proc/self/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):
            yield from (thread / "children").read_text().split()


def list_addresses(process):
    inodes = set()
    for descriptor in (process / "fd").iterdir():
        with suppress(FileNotFoundError):  # it was closed
            inodes.update(re.findall(r"^socket:\[(\d+)\]$", os.readlink(descriptor)))  # noqa: PTH115
    for table, state in (("tcp", TCP_LISTEN), ("udp", UDP_UNCONNECTED)):
        for path in (process / "net").glob(f"{table}*"):
            for row in read_rows(path):
                if row[3] == state and row[9] in inodes:
                    yield parse_address(row[1])
    for row in read_rows(process / "net/unix"):
        if row[3] == UNIX_ACCEPTS and row[6] in inodes:
            yield row[-1]


def read_rows(path):
    return [line.split() for line in path.read_text(errors="replace").splitlines()[1:]]


def parse_address(text):
    """Parse ``HOST:PORT`` in hexadecimal, where the host consists of 32-bit words in the machine's byte order."""
    host, port = text.split(":")
    packed = b"".join(struct.pack("=I", int(word, 16)) for word in re.findall(".{8}", host))
    return socket.inet_ntop(socket.AF_INET if len(packed) == 4 else socket.AF_INET6, packed), int(port, 16)
