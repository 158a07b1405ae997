"""The Java debug wire protocol: methods at whose entry threads stop, and what a thread that stands there can see.

Numbers are those of the specification ("Java Debug Wire Protocol Details", command sets and commands). Object ids have
eight bytes, as in every 64-bit HotSpot.
"""

from __future__ import annotations

import itertools
import queue
import re
import socket
import struct
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from typing import TYPE_CHECKING, Any

from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

HANDSHAKE = b"JDWP-Handshake"
PACKET_HEADER = struct.Struct(">iiBH")
COMMAND_HEADER = struct.Struct(">iiBBB")
REPLY_FLAG = 0x80
BREAKPOINT, CLASS_PREPARED, VM_STARTED = 2, 8, 90
SUSPEND_EVENT_THREAD = 1
"""The policy of an event: only the thread that it is about stands still."""
SKIPPED_MODIFIERS = 0x0100 | 0x0400 | 0x1000
"""Methods that are native, abstract, or made by the compiler."""
STATIC = 0x0008
CACHEABLE_COMMANDS = {(2, 4), (2, 5), (3, 1), (6, 2), (9, 1), (10, 1), (13, 1)}
"""Commands whose answer never changes: members, superclass, variables, an object's class, a text, an array's length."""
PRIMITIVE_FORMATS = {"B": "b", "Z": "?", "C": "H", "S": "h", "I": "i", "J": "q", "F": "f", "D": "d"}
"""The formats of primitive values, by their tag; all others are ids of objects."""
JDWP_TIMEOUT = 60.0
"""Seconds for a process to open its port, and for a thread to come."""


class DebuggerError(ServerError):
    """An answer with an error: the process does not have what is asked for."""


class JvmExitedError(DebuggerError):
    """No answer: the process has ended."""


class PacketReader:
    """The bytes of a packet, read from front to back."""

    def __init__(self, data: bytes) -> None:
        self._data, self._offset = data, 0

    def read(self, form: str) -> Any:
        """The next value in a format of `struct`, big-endian."""
        (value,) = struct.unpack_from(f">{form}", self._data, self._offset)
        self._offset += struct.calcsize(f">{form}")
        return value

    def read_string(self) -> str:
        """The next string."""
        length = self.read("i")
        self._offset += length
        return self._data[self._offset - length : self._offset].decode(errors="replace")

    def read_tagged_value(self) -> Any:
        """The next value with its tag: a number, or the id of an object."""
        tag = chr(self.read("B"))
        return self.read(PRIMITIVE_FORMATS[tag]) if tag in PRIMITIVE_FORMATS else self.read("Q")

    def read_location(self) -> tuple[int, int, int]:
        """The next location: class, method, index of the instruction."""
        self.read("B")
        return self.read("Q"), self.read("Q"), self.read("Q")


def _encode_string(text: str) -> bytes:
    return struct.pack(">i", len(text.encode())) + text.encode()


@dataclass(eq=False)
class Breakpoint:
    """The entry of a method, where threads that are wanted stop until they are let go on."""

    class_name: str
    """the class, without its package ``org.apache.zookeeper.server``"""
    method: str
    thread_pattern: str = ""
    """a pattern that the thread's name must contain"""
    condition: Callable[[BreakpointHit], bool] = lambda _: True
    """whether a thread that has come is to stand; it may note things in `Stop.seen`"""
    hits: list[BreakpointHit] = field(default_factory=list)


@dataclass(eq=False)
class BreakpointHit:
    """A thread that stands at a place."""

    vm: JdwpClient
    thread: int
    thread_name: str
    breakpoint: Breakpoint
    captured: dict[str, Any] = field(default_factory=dict)

    def read_argument(self, name: str) -> Any:
        """An argument of the method, by its name in the source, which the jars of all releases keep."""
        return self.vm.read_local(self.thread, name)

    @property
    def this(self) -> int:
        """The object whose method it is."""
        return self.vm.read_this(self.thread, 0)

    @property
    def caller(self) -> int:
        """The object whose method has called this one."""
        return self.vm.read_this(self.thread, 1)


class JdwpClient:
    """A connection with a Java process that was started with its debugger listening, and suspended."""

    def __init__(self, host: str, port: int, is_running: Callable[[], bool]) -> None:
        self._socket = _connect(host, port, is_running)
        self._file = self._socket.makefile("rb")
        self._packet_ids = itertools.count(1)
        self._replies: dict[int, queue.SimpleQueue[tuple[int, bytes] | None]] = {}
        self._events: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        self._breakpoints: dict[int, Breakpoint] = {}
        """by the number of their breakpoint"""
        self._deferred_breakpoints: dict[int, Breakpoint] = {}
        """places in classes that are not loaded yet, by the number of the request"""
        self._send_cached = cache(self._send_command)
        self._members: dict[tuple[int, int, str], tuple[int, str] | None] = {}
        self.changed = threading.Condition()
        """notified when a thread has come to a place, or the process has ended"""
        self.has_ended = False
        self.failure = ""
        """the first error at a place"""
        self._has_started = threading.Event()
        self._threads = [
            threading.Thread(target=work, daemon=True) for work in (self._read_packets, self._dispatch_events)
        ]
        for work in self._threads:
            work.start()

    def add_breakpoint(self, place: Breakpoint) -> None:
        """Let threads stop at a place from now on."""
        name = f"org.apache.zookeeper.server.{place.class_name}"
        classes = self._request(1, 2, _encode_string(f"L{name.replace('.', '/')};"))
        if classes.read("i"):
            classes.read("B")
            self._install_breakpoint(place, classes.read("Q"))
        else:
            wanted = struct.pack(">BBiB", CLASS_PREPARED, SUSPEND_EVENT_THREAD, 1, 5) + _encode_string(name)
            self._deferred_breakpoints[self._request(15, 1, wanted).read("i")] = place

    def start(self) -> None:
        """Let the process run, once it has said that it stands."""
        self._has_started.wait(JDWP_TIMEOUT)
        self._request(1, 9)

    def resume(self, stop: BreakpointHit) -> None:
        """Let a thread go on from where it stands."""
        with self.changed:
            stop.breakpoint.hits.remove(stop)
        self._resume_thread(stop.thread)

    def skip_method(self, stop: BreakpointHit) -> None:
        """Let a method without a result return at its entry, and do nothing."""
        self.force_early_return(stop)
        self.resume(stop)

    def force_early_return(self, stop: BreakpointHit) -> None:
        """The same, whenever its thread goes on."""
        self._request(11, 14, struct.pack(">QB", stop.thread, ord("V")))

    def throw_io_exception(self, stop: BreakpointHit) -> None:
        """Let the method at whose entry a thread stands throw an ``IOException``, in place of all that it does.

        The thread is also interrupted, so this is for threads that end with it.
        """
        classes = self._request(1, 2, _encode_string("Ljava/io/IOException;"))
        classes.read("i")
        classes.read("B")
        owner = classes.read("Q")
        made = self._find_member(owner, 5, "<init>", "()V")
        assert made is not None  # noqa: S101 - every exception has it
        error = self._request(
            3, 4, struct.pack(">QQQii", owner, stop.thread, made[0], 0, 1)
        ).read_tagged_value()
        self._request(11, 10, struct.pack(">QQ", stop.thread, error))
        self.resume(stop)

    def close(self) -> None:
        """End the connection: every thread goes on, and stops nowhere."""
        with suppress(OSError, DebuggerError):
            self._request(1, 6)
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        for work in self._threads:
            work.join()
        self._file.close()
        self._socket.close()

    # -- what can be seen --

    def find_instance(self, owner: str) -> int:
        """The one object of a class of ZooKeeper's package ``server``."""
        classes = self._request(
            1, 2, _encode_string(f"Lorg/apache/zookeeper/server/{owner.replace('.', '/')};")
        )
        if classes.read("i"):
            classes.read("B")
            found = self._request(2, 16, struct.pack(">Qi", classes.read("Q"), 1))
            if found.read("i"):
                return int(found.read_tagged_value())
        raise DebuggerError(f"there is no {owner}")

    def read_field(self, thing: int, path: str) -> Any:
        """The value of a field, or of a field of a field: ``zkDb.dataTree.lastProcessedZxid``; 0 where one is null."""
        for name in path.split("."):
            if not thing:
                return 0
            thing = self._read_direct_field(thing, name)
        return thing

    def read_map(self, table: int) -> Iterator[tuple[int, int]]:
        """The keys and values of a ``HashMap`` or ``ConcurrentHashMap``; none where there is no table."""
        if not table:
            return
        value = "value" if self._has_field(table, "threshold") else "val"
        for node in self.read_array(self.read_field(table, "table")):
            while node:
                yield self.read_field(node, "key"), self.read_field(node, value)
                node = self.read_field(node, "next")  # noqa: PLW2901 - the next one in the same place of the table

    def read_array(self, array: int) -> list[int]:
        """The objects in an array."""
        if not array:
            return []
        size = self._request(13, 1, struct.pack(">Q", array)).read("i")
        values = self._request(13, 2, struct.pack(">Qii", array, 0, size))
        values.read("B")
        return [values.read_tagged_value() for _ in range(values.read("i"))]

    def read_string(self, thing: int) -> str:
        """The text of a string."""
        return self._request(10, 1, struct.pack(">Q", thing)).read_string()

    def read_bytes(self, array: int) -> bytes:
        """The content of an array of bytes."""
        length = self._request(13, 1, struct.pack(">Q", array)).read("i")
        region = self._request(13, 2, struct.pack(">Qii", array, 0, length))
        region.read("B")
        region.read("i")
        return bytes(region.read(f"{length}s"))

    def read_local(self, thread: int, name: str) -> Any:
        """The value of a variable in the method in which a thread stands."""
        frame, (owner, method, index) = self._get_frame(thread, 0)
        table = self._request(6, 2, struct.pack(">QQ", owner, method))
        table.read("i")
        for _ in range(table.read("i")):
            begin, found, signature = table.read("Q"), table.read_string(), table.read_string()
            length, slot = table.read("i"), table.read("i")
            if found == name and begin <= index < begin + length:
                wanted = struct.pack(">QQiiB", thread, frame, 1, slot, ord(signature[0]))
                values = self._request(16, 1, wanted)
                values.read("i")
                return values.read_tagged_value()
        raise DebuggerError(f"there is no variable {name}")

    def read_this(self, thread: int, depth: int) -> int:
        """The object in whose method a thread is, or in that which has called it."""
        frame, _ = self._get_frame(thread, depth)
        return int(self._request(16, 3, struct.pack(">QQ", thread, frame)).read_tagged_value())

    def invoke(self, thread: int, thing: int, method: str, signature: str = "()V") -> None:
        """Let a thread that stands call a method without arguments."""
        for owner in self._walk_class_hierarchy(thing):
            if found := self._find_member(owner, 5, method, signature):
                data = struct.pack(">QQQQii", thing, thread, owner, found[0], 0, 1)
                self._request(9, 6, data)
                return
        raise DebuggerError(f"there is no method {method}()")

    def write_field(self, thing: int, name: str, value: int) -> None:
        """Give a field of an object, or a static one of its class, another number."""
        for owner in self._walk_class_hierarchy(thing):
            for number, found, shape, modifiers in self._list_members(owner, 4):
                if found == name:
                    command, whose = ((3, 2), owner) if modifiers & STATIC else ((9, 3), thing)
                    data = struct.pack(f">QiQ{PRIMITIVE_FORMATS[shape]}", whose, 1, number, value)
                    self._request(*command, data)
                    return
        raise DebuggerError(f"there is no field {name}")

    def interrupt(self, thread: int) -> None:
        """Interrupt a thread, as a time-out does."""
        self._request(11, 11, struct.pack(">Q", thread))

    # -- below --

    def _get_frame(self, thread: int, depth: int) -> tuple[int, tuple[int, int, int]]:
        frames = self._request(11, 6, struct.pack(">Qii", thread, depth, 1))
        frames.read("i")
        return frames.read("Q"), frames.read_location()

    def _read_direct_field(self, thing: int, name: str) -> Any:
        for owner in self._walk_class_hierarchy(thing):
            if found := self._find_member(owner, 4, name):
                values = self._request(9, 2, struct.pack(">QiQ", thing, 1, found[0]))
                values.read("i")
                return values.read_tagged_value()
        raise DebuggerError(f"there is no field {name}")

    def _has_field(self, thing: int, name: str) -> bool:
        return any(self._find_member(owner, 4, name) for owner in self._walk_class_hierarchy(thing))

    def _walk_class_hierarchy(self, thing: int) -> Any:
        """The class of an object, then those above it; a process that is asked for that of nothing would end."""
        if not thing:
            raise DebuggerError("there is no object")
        answer = self._request(9, 1, struct.pack(">Q", thing))
        answer.read("B")
        owner = answer.read("Q")
        while owner:
            yield owner
            owner = self._request(3, 1, struct.pack(">Q", owner)).read("Q")

    def _find_member(self, owner: int, kind: int, name: str, signature: str = "") -> tuple[int, str] | None:
        """A field (4) or method (5) that a class itself has, with its signature."""
        key = owner, kind, name + signature
        if key not in self._members:
            self._members[key] = next(
                (
                    (number, shape)
                    for number, found, shape, _ in self._list_members(owner, kind)
                    if found == name and signature in ("", shape)
                ),
                None,
            )
        return self._members[key]

    def _list_members(self, owner: int, kind: int) -> list[tuple[int, str, str, int]]:
        table = self._request(2, kind, struct.pack(">Q", owner))
        return [
            (table.read("Q"), table.read_string(), table.read_string(), table.read("i"))
            for _ in range(table.read("i"))
        ]

    def _install_breakpoint(self, place: Breakpoint, owner: int) -> None:
        """Set a breakpoint at the first instruction of each method of this name that has any."""
        for method, name, _, modifiers in self._list_members(owner, 5):
            if name == place.method and not modifiers & SKIPPED_MODIFIERS:
                data = struct.pack(">BBiBBQQQ", BREAKPOINT, SUSPEND_EVENT_THREAD, 1, 7, 1, owner, method, 0)
                self._breakpoints[self._request(15, 1, data).read("i")] = place

    def _resume_thread(self, thread: int) -> None:
        self._request(11, 3, struct.pack(">Q", thread))

    def _request(self, commands: int, command: int, data: bytes = b"") -> PacketReader:
        ask = self._send_cached if (commands, command) in CACHEABLE_COMMANDS else self._send_command
        return PacketReader(ask(commands, command, data))

    def _send_command(self, commands: int, command: int, data: bytes) -> bytes:
        number = next(self._packet_ids)
        answer = self._replies[number] = queue.SimpleQueue()
        if self.has_ended:
            answer.put(None)
        with suppress(OSError):
            self._socket.sendall(
                COMMAND_HEADER.pack(COMMAND_HEADER.size + len(data), number, 0, commands, command) + data
            )
        try:
            said = answer.get(timeout=JDWP_TIMEOUT)
        except queue.Empty:
            raise DebuggerError(f"command {commands}.{command} has no answer") from None
        del self._replies[number]
        if said is None:
            raise JvmExitedError("the process has ended")
        error, body = said
        if error:
            raise DebuggerError(f"command {commands}.{command} ended with error {error}")
        return body

    def _read_packets(self) -> None:
        """Hand answers to who waits for them, and events to the thread that handles them."""
        with suppress(OSError, ValueError, struct.error):
            while head := self._file.read(PACKET_HEADER.size):
                length, number, flags, error = PACKET_HEADER.unpack(head)
                body = self._file.read(length - PACKET_HEADER.size)
                if flags & REPLY_FLAG:
                    self._replies[number].put((error, body))
                else:
                    self._events.put(body)
        self._events.put(None)
        with self.changed:
            self.has_ended = True
            for answer in list(self._replies.values()):
                answer.put(None)
            self.changed.notify_all()

    def _dispatch_events(self) -> None:
        with suppress(JvmExitedError):
            while (body := self._events.get()) is not None:
                try:
                    self._on_composite_event(PacketReader(body))
                except DebuggerError as error:
                    self.failure = self.failure or str(error)

    def _on_composite_event(self, event: PacketReader) -> None:
        """Handle what happened at one moment to one thread, which then goes on, or stands at a place.

        A class with several places is told of once for each; its thread may go on when all of them are set, and once:
        it could stand somewhere else by the second time.
        """
        event.read("B")
        loading = 0
        for _ in range(event.read("i")):
            kind, request = event.read("B"), event.read("i")
            if kind == BREAKPOINT:
                thread = event.read("Q")
                event.read_location()
                self._on_breakpoint(thread, self._breakpoints[request])
            elif kind == CLASS_PREPARED:
                loading, _, owner = event.read("Q"), event.read("B"), event.read("Q")
                event.read_string()
                event.read("i")
                self._install_breakpoint(self._deferred_breakpoints[request], owner)
            else:
                if kind == VM_STARTED:
                    self._has_started.set()
                return
        if loading:
            self._resume_thread(loading)

    def _on_breakpoint(self, thread: int, place: Breakpoint) -> None:
        """A thread has come to a place: it stands if it is wanted there, and goes on at once if not."""
        name = self._request(11, 1, struct.pack(">Q", thread)).read_string()
        stop = BreakpointHit(self, thread, name, place)
        if re.search(place.thread_pattern, name) and place.condition(stop):
            with self.changed:
                place.hits.append(stop)
                self.changed.notify_all()
        else:
            self._resume_thread(thread)


def _connect(host: str, port: int, is_running: Callable[[], bool]) -> socket.socket:
    """The connection, once the process listens."""
    end = time.monotonic() + JDWP_TIMEOUT
    while is_running() and time.monotonic() < end:
        with suppress(OSError):
            made = socket.create_connection((host, port), timeout=JDWP_TIMEOUT)
            made.sendall(HANDSHAKE)
            if made.recv(len(HANDSHAKE), socket.MSG_WAITALL) == HANDSHAKE:
                made.settimeout(None)
                return made
            made.close()
        time.sleep(0.05)
    raise DebuggerError("its debugger does not answer")
