"""A minimal Java Debug Wire Protocol (JDWP) client: method-entry breakpoints and access to objects and frames.

Command numbers and packet layouts follow "Java Debug Wire Protocol Details". Ids are assumed to have eight bytes, as in
every 64-bit HotSpot JVM. Objects, classes and threads are passed as their JDWP ids; 0 is null.
"""

import itertools
import queue
import re
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from enum import Enum
from functools import cache
from typing import Any, NamedTuple

from zabcheck.implementation.errors import ServerError

HANDSHAKE = b"JDWP-Handshake"
PACKET_HEADER = struct.Struct(">iiBH")
COMMAND_HEADER = struct.Struct(">iiBBB")
REPLY_FLAG = 0x80
# The error code of a JVM that is exiting.
VM_DEAD = 112
# Event kinds.
BREAKPOINT, CLASS_PREPARED, VM_STARTED = 2, 8, 90
# Event request modifiers.
CLASS_MATCH, LOCATION_ONLY = 5, 7
# Suspend policy under which all other threads keep running.
SUSPEND_EVENT_THREAD = 1
# Native, abstract and synthetic methods get no breakpoint.
SKIPPED_MODIFIERS = 0x0100 | 0x0400 | 0x1000
STATIC = 0x0008
# `struct` format by JDWP type tag. Every other tag denotes an object id.
PRIMITIVE_FORMATS = {"B": "b", "Z": "?", "C": "H", "S": "h", "I": "i", "J": "q", "F": "f", "D": "d"}
# Seconds to wait for the JVM to connect, to start, or to reply.
JDWP_TIMEOUT = 60.0


class JdwpCommand(Enum):
    """The JDWP commands in use, as (command set, command)."""

    CLASSES_BY_SIGNATURE = (1, 2)
    DISPOSE = (1, 6)
    RESUME_VM = (1, 9)
    FIELDS = (2, 4)
    METHODS = (2, 5)
    INSTANCES = (2, 16)
    SUPERCLASS = (3, 1)
    SET_STATIC_VALUES = (3, 2)
    NEW_INSTANCE = (3, 4)
    VARIABLE_TABLE = (6, 2)
    REFERENCE_TYPE = (9, 1)
    GET_OBJECT_VALUES = (9, 2)
    SET_OBJECT_VALUES = (9, 3)
    INVOKE_METHOD = (9, 6)
    STRING_VALUE = (10, 1)
    THREAD_NAME = (11, 1)
    RESUME_THREAD = (11, 3)
    FRAMES = (11, 6)
    STOP_THREAD = (11, 10)
    INTERRUPT = (11, 11)
    FORCE_EARLY_RETURN = (11, 14)
    ARRAY_LENGTH = (13, 1)
    GET_ARRAY_VALUES = (13, 2)
    SET_EVENT_REQUEST = (15, 1)
    CLEAR_ALL_BREAKPOINTS = (15, 3)
    GET_FRAME_VALUES = (16, 1)
    THIS_OBJECT = (16, 3)


# Commands whose reply never changes.
CACHEABLE_COMMANDS = {
    JdwpCommand.FIELDS,
    JdwpCommand.METHODS,
    JdwpCommand.SUPERCLASS,
    JdwpCommand.VARIABLE_TABLE,
    JdwpCommand.REFERENCE_TYPE,
    JdwpCommand.STRING_VALUE,
    JdwpCommand.ARRAY_LENGTH,
}


class DebuggerError(ServerError):
    """A JDWP command failed or timed out, or the JVM lacks a requested class, field, method or variable."""


class JvmExitedError(DebuggerError):
    """The JVM exited before it replied."""


class Member(NamedTuple):
    """A field or method, with the class that declares it."""

    class_id: int
    id: int
    name: str
    signature: str
    modifiers: int


class PacketReader:
    """Sequential decoder for the body of a JDWP packet."""

    def __init__(self, data: bytes) -> None:
        self._data, self._offset = data, 0

    def read(self, code: str) -> Any:
        """Read one big-endian value in the `struct` format ``code``."""
        (value,) = struct.unpack_from(f">{code}", self._data, self._offset)
        self._offset += struct.calcsize(f">{code}")
        return value

    def read_string(self) -> str:
        """Read a length-prefixed UTF-8 string."""
        length = self.read("i")
        self._offset += length
        return self._data[self._offset - length : self._offset].decode(errors="replace")

    def read_tagged_value(self) -> Any:
        """Read a type tag and the primitive value or object id that follows it."""
        tag = chr(self.read("B"))
        return self.read(PRIMITIVE_FORMATS[tag]) if tag in PRIMITIVE_FORMATS else self.read("Q")

    def read_location(self) -> tuple[int, int, int]:
        """Read a code location as (class id, method id, bytecode index)."""
        self.read("B")
        return self.read("Q"), self.read("Q"), self.read("Q")


def _encode_string(text: str) -> bytes:
    return struct.pack(">i", len(text.encode())) + text.encode()


@dataclass(eq=False)
class Breakpoint:
    """A breakpoint at the entry of a method. Matching threads stay suspended there until they are resumed."""

    # Relative to the package ``org.apache.zookeeper.server``.
    class_name: str
    method: str
    # Regular expression searched for in the thread's name.
    thread_pattern: str = ""
    # Decides whether a matching thread stays suspended. May store values in `BreakpointHit.captured`.
    condition: Callable[[BreakpointHit], bool] = lambda _: True
    # The threads suspended here, oldest first. Guarded by `JdwpClient.changed`.
    hits: list[BreakpointHit] = field(default_factory=list)


@dataclass(eq=False)
class BreakpointHit:
    """A thread that is suspended at a breakpoint."""

    vm: JdwpClient
    thread: int
    thread_name: str
    breakpoint: Breakpoint
    captured: dict[str, Any] = field(default_factory=dict)

    def read_argument(self, name: str) -> Any:
        """Read a method argument by name. The jars of all releases include local variable tables."""
        return self.vm.read_local(self.thread, name)

    @property
    def this(self) -> int:
        """The receiver of the suspended method."""
        return self.vm.read_this(self.thread, 0)

    @property
    def caller(self) -> int:
        """The receiver of the calling method."""
        return self.vm.read_this(self.thread, 1)


class JdwpClient:
    """A debugger connection from a JVM that was started with ``server=n,suspend=y`` and the address of ``listener``.

    One background thread reads packets. A second one handles events, because breakpoint conditions send commands
    and wait for their replies.
    """

    def __init__(self, listener: socket.socket, is_running: Callable[[], bool]) -> None:
        self._socket = _accept(listener, is_running)
        self._file = self._socket.makefile("rb")
        self._packet_ids = itertools.count(1)
        self._replies: dict[int, queue.SimpleQueue[tuple[int, bytes] | None]] = {}
        self._events: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        # By event request id.
        self._breakpoints: dict[int, Breakpoint] = {}
        # Breakpoints in classes that are not loaded yet, by the id of the class-prepare request.
        self._deferred_breakpoints: dict[int, Breakpoint] = {}
        self._send_cached = cache(self._send_command)
        self._find_member = cache(self._search_member)
        # Notified when a thread is suspended at a breakpoint or the JVM exits.
        self.changed = threading.Condition()
        self.has_ended = False
        self._is_released = False
        # The first exception in a background thread. Java threads may then stay suspended, so the run is void.
        self.failure = ""
        self._has_started = threading.Event()
        self._threads = [
            threading.Thread(target=worker, daemon=True)
            for worker in (self._read_packets, self._dispatch_events)
        ]
        for worker in self._threads:
            worker.start()

    def add_breakpoint(self, point: Breakpoint) -> None:
        """Install a breakpoint, or defer it until its class is loaded."""
        name = f"org.apache.zookeeper.server.{point.class_name}"
        if class_id := self._find_class(name):
            self._install_breakpoint(point, class_id)
        else:
            request = struct.pack(">BBiB", CLASS_PREPARED, SUSPEND_EVENT_THREAD, 1, CLASS_MATCH)
            reply = self._request(JdwpCommand.SET_EVENT_REQUEST, request + _encode_string(name))
            self._deferred_breakpoints[reply.read("i")] = point

    def start(self) -> None:
        """Wait for the VM_START event, then resume the JVM."""
        self._has_started.wait(JDWP_TIMEOUT)
        self._request(JdwpCommand.RESUME_VM)

    def resume(self, hit: BreakpointHit) -> None:
        """Resume a thread that is suspended at a breakpoint."""
        with self.changed:
            hit.breakpoint.hits.remove(hit)
        self._resume_thread(hit.thread)

    def skip_method(self, hit: BreakpointHit) -> None:
        """Resume a thread so that its void method returns without executing."""
        self.force_early_return(hit)
        self.resume(hit)

    def force_early_return(self, hit: BreakpointHit) -> None:
        """Make the suspended void method return without executing when its thread is next resumed."""
        self._request(JdwpCommand.FORCE_EARLY_RETURN, struct.pack(">QB", hit.thread, ord("V")))

    def throw_io_exception(self, hit: BreakpointHit) -> None:
        """Resume a thread so that its method throws an ``IOException`` instead of executing.

        This also interrupts the thread, so use it only on threads that the exception terminates.
        """
        class_id = self._find_class("java.io.IOException")
        constructor = self._find_member(class_id, JdwpCommand.METHODS, "<init>", "()V")
        assert constructor is not None  # noqa: S101 - IOException has a default constructor
        error = self._request(
            JdwpCommand.NEW_INSTANCE, struct.pack(">QQQii", class_id, hit.thread, constructor.id, 0, 1)
        ).read_tagged_value()
        self._request(JdwpCommand.STOP_THREAD, struct.pack(">QQ", hit.thread, error))
        self.resume(hit)

    def release(self) -> None:
        """Clear all breakpoints and resume all threads, but stay attached."""
        with self.changed:
            self._is_released = True
            hits = [hit for point in set(self._breakpoints.values()) for hit in point.hits]
        self._request(JdwpCommand.CLEAR_ALL_BREAKPOINTS)
        for hit in hits:
            self.resume(hit)

    def close(self) -> None:
        """Detach from the JVM, which clears all breakpoints and resumes all threads."""
        with suppress(OSError, DebuggerError):
            self._request(JdwpCommand.DISPOSE)
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        for worker in self._threads:
            worker.join()
        self._file.close()
        self._socket.close()

    # -- object and frame access --

    def find_instance(self, class_name: str) -> int:
        """Return the single instance of a class, named relative to ``org.apache.zookeeper.server``."""
        if class_id := self._find_class(f"org.apache.zookeeper.server.{class_name}"):
            instances = self._request(JdwpCommand.INSTANCES, struct.pack(">Qi", class_id, 1))
            if instances.read("i"):
                return int(instances.read_tagged_value())
        raise DebuggerError(f"the JVM has no instance of {class_name}")

    def read_field(self, object_id: int, path: str) -> Any:
        """Read a dotted field path such as ``zkDb.dataTree.lastProcessedZxid``. Returns 0 if any link is null."""
        for name in path.split("."):
            if not object_id:
                return 0
            request = struct.pack(">QiQ", object_id, 1, self._get_field(object_id, name).id)
            values = self._request(JdwpCommand.GET_OBJECT_VALUES, request)
            values.read("i")
            object_id = values.read_tagged_value()
        return object_id

    def read_map(self, map_id: int) -> Iterator[tuple[int, int]]:
        """Yield the (key, value) object ids of a ``HashMap`` or ``ConcurrentHashMap``; nothing for null."""
        if not map_id:
            return
        is_hash_map = self._find_member(self._get_class(map_id), JdwpCommand.FIELDS, "threshold")
        value_field = "value" if is_hash_map else "val"
        for node in self.read_array(self.read_field(map_id, "table")):
            while node:
                yield self.read_field(node, "key"), self.read_field(node, value_field)
                node = self.read_field(node, "next")  # noqa: PLW2901 - follows the bucket's chain

    def read_array(self, array: int) -> list[int]:
        """Return the object ids in an object array; empty for null."""
        if not array:
            return []
        values = self._request_elements(array)
        return [values.read_tagged_value() for _ in range(values.read("i"))]

    def read_deque(self, deque: int) -> list[int]:
        """Return the object ids in an ``ArrayDeque``, from its head."""
        slots, head = self.read_array(self.read_field(deque, "elements")), self.read_field(deque, "head")
        return [element for element in slots[head:] + slots[:head] if element]

    def read_string(self, object_id: int) -> str:
        """Return the contents of a ``java.lang.String``."""
        return self._request(JdwpCommand.STRING_VALUE, struct.pack(">Q", object_id)).read_string()

    def read_bytes(self, array: int) -> bytes:
        """Return the contents of a byte array."""
        values = self._request_elements(array)
        return bytes(values.read(f"{values.read('i')}s"))

    def read_local(self, thread: int, name: str) -> Any:
        """Read a local variable or argument in the top frame of a suspended thread."""
        frame, (class_id, method, index) = self._get_frame(thread, 0)
        table = self._request(JdwpCommand.VARIABLE_TABLE, struct.pack(">QQ", class_id, method))
        table.read("i")
        for _ in range(table.read("i")):
            start, variable, signature = table.read("Q"), table.read_string(), table.read_string()
            length, slot = table.read("i"), table.read("i")
            if variable == name and start <= index < start + length:
                request = struct.pack(">QQiiB", thread, frame, 1, slot, ord(signature[0]))
                values = self._request(JdwpCommand.GET_FRAME_VALUES, request)
                values.read("i")
                return values.read_tagged_value()
        raise DebuggerError(f"the suspended Java method has no variable '{name}'")

    def read_this(self, thread: int, depth: int) -> int:
        """Return ``this`` of a suspended thread's frame, where ``depth`` 0 is the top frame."""
        frame, _ = self._get_frame(thread, depth)
        return int(
            self._request(JdwpCommand.THIS_OBJECT, struct.pack(">QQ", thread, frame)).read_tagged_value()
        )

    def invoke(self, thread: int, object_id: int, method: str, signature: str = "()V") -> None:
        """Invoke a method without arguments on ``object_id``, in a suspended thread, and discard the result."""
        member = self._find_member(self._get_class(object_id), JdwpCommand.METHODS, method, signature)
        if member is None:
            raise DebuggerError(f"the Java object has no method {method}()")
        data = struct.pack(">QQQQii", object_id, thread, member.class_id, member.id, 0, 1)
        self._request(JdwpCommand.INVOKE_METHOD, data)

    def write_field(self, object_id: int, name: str, value: int) -> None:
        """Set a field of an object, or a static field of its class, to a primitive value or an object id."""
        member = self._get_field(object_id, name)
        assignment = struct.pack(f">iQ{PRIMITIVE_FORMATS.get(member.signature, 'Q')}", 1, member.id, value)
        if member.modifiers & STATIC:
            self._request(JdwpCommand.SET_STATIC_VALUES, struct.pack(">Q", member.class_id) + assignment)
        else:
            self._request(JdwpCommand.SET_OBJECT_VALUES, struct.pack(">Q", object_id) + assignment)

    def interrupt(self, thread: int) -> None:
        """Call ``Thread.interrupt`` on a thread; the harness uses this to simulate a timeout."""
        self._request(JdwpCommand.INTERRUPT, struct.pack(">Q", thread))

    # -- protocol internals --

    def _get_frame(self, thread: int, depth: int) -> tuple[int, tuple[int, int, int]]:
        """Return the id and current location of a suspended thread's frame."""
        frames = self._request(JdwpCommand.FRAMES, struct.pack(">Qii", thread, depth, 1))
        frames.read("i")
        return frames.read("Q"), frames.read_location()

    def _request_elements(self, array: int) -> PacketReader:
        """Return a reader for the length of an array and all its elements."""
        length = self._request(JdwpCommand.ARRAY_LENGTH, struct.pack(">Q", array)).read("i")
        values = self._request(JdwpCommand.GET_ARRAY_VALUES, struct.pack(">Qii", array, 0, length))
        values.read("B")
        return values

    def _find_class(self, name: str) -> int:
        """Return the id of a class, or 0 if it is not loaded."""
        signature = _encode_string(f"L{name.replace('.', '/')};")
        classes = self._request(JdwpCommand.CLASSES_BY_SIGNATURE, signature)
        if not classes.read("i"):
            return 0
        classes.read("B")
        return int(classes.read("Q"))

    def _get_field(self, object_id: int, name: str) -> Member:
        if member := self._find_member(self._get_class(object_id), JdwpCommand.FIELDS, name):
            return member
        raise DebuggerError(f"the Java object has no field '{name}'")

    def _get_class(self, object_id: int) -> int:
        """Return the class of an object. Null is rejected here, as it would crash the JVM."""
        if not object_id:
            raise DebuggerError("cannot inspect a null Java reference")
        reply = self._request(JdwpCommand.REFERENCE_TYPE, struct.pack(">Q", object_id))
        reply.read("B")
        return int(reply.read("Q"))

    def _search_member(
        self, class_id: int, kind: JdwpCommand, name: str, signature: str = ""
    ) -> Member | None:
        """Return a field or method that the class or a superclass declares."""
        while class_id:
            for member in self._list_members(class_id, kind):
                if member.name == name and signature in ("", member.signature):
                    return member
            class_id = self._request(JdwpCommand.SUPERCLASS, struct.pack(">Q", class_id)).read("Q")
        return None

    def _list_members(self, class_id: int, kind: JdwpCommand) -> list[Member]:
        table = self._request(kind, struct.pack(">Q", class_id))
        return [
            Member(class_id, table.read("Q"), table.read_string(), table.read_string(), table.read("i"))
            for _ in range(table.read("i"))
        ]

    def _install_breakpoint(self, point: Breakpoint, class_id: int) -> None:
        """Set a JDWP breakpoint at the first instruction of every overload of the method that has bytecode."""
        for _, method, name, _, modifiers in self._list_members(class_id, JdwpCommand.METHODS):
            if name == point.method and not modifiers & SKIPPED_MODIFIERS:
                data = struct.pack(
                    ">BBiBBQQQ", BREAKPOINT, SUSPEND_EVENT_THREAD, 1, LOCATION_ONLY, 1, class_id, method, 0
                )
                self._breakpoints[self._request(JdwpCommand.SET_EVENT_REQUEST, data).read("i")] = point

    def _resume_thread(self, thread: int) -> None:
        self._request(JdwpCommand.RESUME_THREAD, struct.pack(">Q", thread))

    def _request(self, command: JdwpCommand, data: bytes = b"") -> PacketReader:
        """Send a command, or reuse its cached reply, and return a reader for the reply body."""
        send = self._send_cached if command in CACHEABLE_COMMANDS else self._send_command
        return PacketReader(send(command, data))

    def _send_command(self, command: JdwpCommand, data: bytes) -> bytes:
        """Send a command and block until its reply body arrives. Raises `DebuggerError` on an error or timeout."""
        command_set, command_id = command.value
        packet_id = next(self._packet_ids)
        reply = self._replies[packet_id] = queue.SimpleQueue()
        if self.has_ended:
            reply.put(None)
        with suppress(OSError):
            self._socket.sendall(
                COMMAND_HEADER.pack(COMMAND_HEADER.size + len(data), packet_id, 0, command_set, command_id)
                + data
            )
        try:
            outcome = reply.get(timeout=JDWP_TIMEOUT)
        except queue.Empty:
            raise DebuggerError(f"JDWP command {command_set}.{command_id} timed out") from None
        del self._replies[packet_id]
        if outcome is None or outcome[0] == VM_DEAD:
            raise JvmExitedError(self.failure or "the JVM exited")
        error, body = outcome
        if error:
            raise DebuggerError(f"JDWP command {command_set}.{command_id} failed with error code {error}")
        return body

    def _read_packets(self) -> None:
        """Route replies to their waiting callers and events to the event thread, until the connection closes."""
        with self._record_failure(), suppress(OSError, struct.error):
            while header := self._file.read(PACKET_HEADER.size):
                length, packet_id, flags, error = PACKET_HEADER.unpack(header)
                body = self._file.read(length - PACKET_HEADER.size)
                if len(body) < length - PACKET_HEADER.size:
                    break  # the JVM was killed while it sent the packet
                if flags & REPLY_FLAG:
                    self._replies[packet_id].put((error, body))
                else:
                    self._events.put(body)
        self._events.put(None)
        with self.changed:
            self.has_ended = True
            for reply in list(self._replies.values()):
                reply.put(None)
            self.changed.notify_all()

    def _dispatch_events(self) -> None:
        """Handle queued event packets until the connection closes."""
        while (body := self._events.get()) is not None:
            with self._record_failure(), suppress(JvmExitedError):
                self._on_composite_event(PacketReader(body))

    @contextmanager
    def _record_failure(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:  # noqa: BLE001 - the main thread reports it
            reason = str(error) if isinstance(error, DebuggerError) else f"{type(error).__name__}: {error}"
            self.failure = self.failure or ", ".join([reason, *getattr(error, "__notes__", ())])

    def _on_composite_event(self, event: PacketReader) -> None:
        """Handle the events in one composite packet, which all concern the same thread.

        A class with several deferred breakpoints yields one class-prepare event for each. The loading thread is resumed
        only after all are installed, and only once, since a second resume could release it from a breakpoint.
        """
        event.read("B")
        loading_thread = 0
        for _ in range(event.read("i")):
            kind, request = event.read("B"), event.read("i")
            if kind == BREAKPOINT:
                thread = event.read("Q")
                event.read_location()
                point = self._breakpoints[request]
                try:
                    self._on_breakpoint(thread, point)
                except Exception as error:
                    error.add_note(f"at the breakpoint in {point.class_name}.{point.method}")
                    raise
            elif kind == CLASS_PREPARED:
                loading_thread, _, class_id = event.read("Q"), event.read("B"), event.read("Q")
                event.read_string()
                event.read("i")
                self._install_breakpoint(self._deferred_breakpoints[request], class_id)
            else:
                if kind == VM_STARTED:
                    self._has_started.set()
                return
        if loading_thread:
            self._resume_thread(loading_thread)

    def _on_breakpoint(self, thread: int, point: Breakpoint) -> None:
        """Record a hit if the thread matches the breakpoint's pattern and condition; otherwise resume the thread."""
        name = self._request(JdwpCommand.THREAD_NAME, struct.pack(">Q", thread)).read_string()
        hit = BreakpointHit(self, thread, name, point)
        if not self._is_released and re.search(point.thread_pattern, name) and point.condition(hit):
            with self.changed:
                if not self._is_released:  # `release` may have run during the condition
                    point.hits.append(hit)
                    self.changed.notify_all()
                    return
        self._resume_thread(thread)


def _accept(listener: socket.socket, is_running: Callable[[], bool]) -> socket.socket:
    """Accept connections until one completes the JDWP handshake, or the JVM exits or times out."""
    deadline = time.monotonic() + JDWP_TIMEOUT
    listener.settimeout(0.05)
    while is_running() and time.monotonic() < deadline:
        with suppress(OSError), ExitStack() as on_failure:
            connection = on_failure.enter_context(listener.accept()[0])
            connection.settimeout(JDWP_TIMEOUT)
            connection.sendall(HANDSHAKE)
            if connection.recv(len(HANDSHAKE), socket.MSG_WAITALL) == HANDSHAKE:
                connection.settimeout(None)
                on_failure.pop_all()
                return connection
    raise DebuggerError("the JVM's debug agent did not connect")
