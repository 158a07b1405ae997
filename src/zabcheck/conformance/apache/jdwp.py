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
HEAD = struct.Struct(">iiBH")
ASK = struct.Struct(">iiBBB")
REPLY = 0x80
BREAKPOINT, CLASS_PREPARED, VM_STARTED = 2, 8, 90
ONE_THREAD = 1
"""The policy of an event: only the thread that it is about stands still."""
NOT_CALLED = 0x0100 | 0x0400 | 0x1000
"""Methods that are native, abstract, or made by the compiler."""
STATIC = 0x0008
CONSTANT = {(2, 4), (2, 5), (3, 1), (6, 2), (9, 1), (10, 1), (13, 1)}
"""Commands whose answer never changes: members, superclass, variables, an object's class, a text, an array's length."""
NUMBERS = {"B": "b", "Z": "?", "C": "H", "S": "h", "I": "i", "J": "q", "F": "f", "D": "d"}
"""The formats of primitive values, by their tag; all others are ids of objects."""
PATIENCE = 60.0
"""Seconds for a process to open its port, and for a thread to come."""


class DebuggerError(ServerError):
    """An answer with an error: the process does not have what is asked for."""


class HasEndedError(DebuggerError):
    """No answer: the process has ended."""


class Data:
    """The bytes of a packet, read from front to back."""

    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    def take(self, form: str) -> Any:
        """The next value in a format of `struct`, big-endian."""
        (value,) = struct.unpack_from(f">{form}", self._data, self._at)
        self._at += struct.calcsize(f">{form}")
        return value

    def text(self) -> str:
        """The next string."""
        length = self.take("i")
        self._at += length
        return self._data[self._at - length : self._at].decode(errors="replace")

    def value(self) -> Any:
        """The next value with its tag: a number, or the id of an object."""
        tag = chr(self.take("B"))
        return self.take(NUMBERS[tag]) if tag in NUMBERS else self.take("Q")

    def place(self) -> tuple[int, int, int]:
        """The next location: class, method, index of the instruction."""
        self.take("B")
        return self.take("Q"), self.take("Q"), self.take("Q")


def _text(text: str) -> bytes:
    return struct.pack(">i", len(text.encode())) + text.encode()


@dataclass(eq=False)
class Place:
    """The entry of a method, where threads that are wanted stop until they are let go on."""

    owner: str
    """the class, without its package ``org.apache.zookeeper.server``"""
    method: str
    thread: str = ""
    """a pattern that the thread's name must contain"""
    wanted: Callable[[Stop], bool] = lambda _: True
    """whether a thread that has come is to stand; it may note things in `Stop.seen`"""
    standing: list[Stop] = field(default_factory=list)


@dataclass(eq=False)
class Stop:
    """A thread that stands at a place."""

    vm: Debugger
    thread: int
    name: str
    place: Place
    seen: dict[str, Any] = field(default_factory=dict)

    def argument(self, name: str) -> Any:
        """An argument of the method, by its name in the source, which the jars of all releases keep."""
        return self.vm.local(self.thread, name)

    @property
    def this(self) -> int:
        """The object whose method it is."""
        return self.vm.this(self.thread, 0)

    @property
    def caller(self) -> int:
        """The object whose method has called this one."""
        return self.vm.this(self.thread, 1)


class Debugger:
    """A connection with a Java process that was started with its debugger listening, and suspended."""

    def __init__(self, host: str, port: int, is_running: Callable[[], bool]) -> None:
        self._socket = _connected(host, port, is_running)
        self._file = self._socket.makefile("rb")
        self._numbers = itertools.count(1)
        self._answers: dict[int, queue.SimpleQueue[tuple[int, bytes] | None]] = {}
        self._events: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        self._places: dict[int, Place] = {}
        """by the number of their breakpoint"""
        self._awaited: dict[int, Place] = {}
        """places in classes that are not loaded yet, by the number of the request"""
        self._recall = cache(self._answer)
        self._members: dict[tuple[int, int, str], tuple[int, str] | None] = {}
        self.changed = threading.Condition()
        """notified when a thread has come to a place, or the process has ended"""
        self.has_ended = False
        self.failure = ""
        """the first error at a place"""
        self._has_started = threading.Event()
        self._work = [threading.Thread(target=work, daemon=True) for work in (self._read, self._handle)]
        for work in self._work:
            work.start()

    def hold(self, place: Place) -> None:
        """Let threads stop at a place from now on."""
        name = f"org.apache.zookeeper.server.{place.owner}"
        classes = self._ask(1, 2, _text(f"L{name.replace('.', '/')};"))
        if classes.take("i"):
            classes.take("B")
            self._break_at(place, classes.take("Q"))
        else:
            wanted = struct.pack(">BBiB", CLASS_PREPARED, ONE_THREAD, 1, 5) + _text(name)
            self._awaited[self._ask(15, 1, wanted).take("i")] = place

    def begin(self) -> None:
        """Let the process run, once it has said that it stands."""
        self._has_started.wait(PATIENCE)
        self._ask(1, 9)

    def let_go(self, stop: Stop) -> None:
        """Let a thread go on from where it stands."""
        with self.changed:
            stop.place.standing.remove(stop)
        self._resume(stop.thread)

    def skip(self, stop: Stop) -> None:
        """Let a method without a result return at its entry, and do nothing."""
        self.cancel(stop)
        self.let_go(stop)

    def cancel(self, stop: Stop) -> None:
        """The same, whenever its thread goes on."""
        self._ask(11, 14, struct.pack(">QB", stop.thread, ord("V")))

    def fail(self, stop: Stop) -> None:
        """Let the method at whose entry a thread stands throw an ``IOException``, in place of all that it does.

        The thread is also interrupted, so this is for threads that end with it.
        """
        classes = self._ask(1, 2, _text("Ljava/io/IOException;"))
        classes.take("i")
        classes.take("B")
        owner = classes.take("Q")
        made = self._member(owner, 5, "<init>", "()V")
        assert made is not None  # noqa: S101 - every exception has it
        error = self._ask(3, 4, struct.pack(">QQQii", owner, stop.thread, made[0], 0, 1)).value()
        self._ask(11, 10, struct.pack(">QQ", stop.thread, error))
        self.let_go(stop)

    def close(self) -> None:
        """End the connection: every thread goes on, and stops nowhere."""
        with suppress(OSError, DebuggerError):
            self._ask(1, 6)
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        for work in self._work:
            work.join()
        self._file.close()
        self._socket.close()

    # -- what can be seen --

    def instance(self, owner: str) -> int:
        """The one object of a class of ZooKeeper's package ``server``."""
        classes = self._ask(1, 2, _text(f"Lorg/apache/zookeeper/server/{owner.replace('.', '/')};"))
        if classes.take("i"):
            classes.take("B")
            found = self._ask(2, 16, struct.pack(">Qi", classes.take("Q"), 1))
            if found.take("i"):
                return int(found.value())
        raise DebuggerError(f"there is no {owner}")

    def look(self, thing: int, path: str) -> Any:
        """The value of a field, or of a field of a field: ``zkDb.dataTree.lastProcessedZxid``; 0 where one is null."""
        for name in path.split("."):
            if not thing:
                return 0
            thing = self._field(thing, name)
        return thing

    def entries(self, table: int) -> Iterator[tuple[int, int]]:
        """The keys and values of a ``HashMap`` or ``ConcurrentHashMap``; none where there is no table."""
        if not table:
            return
        value = "value" if self._has(table, "threshold") else "val"
        for node in self.elements(self.look(table, "table")):
            while node:
                yield self.look(node, "key"), self.look(node, value)
                node = self.look(node, "next")  # noqa: PLW2901 - the next one in the same place of the table

    def elements(self, array: int) -> list[int]:
        """The objects in an array."""
        if not array:
            return []
        size = self._ask(13, 1, struct.pack(">Q", array)).take("i")
        values = self._ask(13, 2, struct.pack(">Qii", array, 0, size))
        values.take("B")
        return [values.value() for _ in range(values.take("i"))]

    def string(self, thing: int) -> str:
        """The text of a string."""
        return self._ask(10, 1, struct.pack(">Q", thing)).text()

    def content(self, array: int) -> bytes:
        """The content of an array of bytes."""
        length = self._ask(13, 1, struct.pack(">Q", array)).take("i")
        region = self._ask(13, 2, struct.pack(">Qii", array, 0, length))
        region.take("B")
        region.take("i")
        return bytes(region.take(f"{length}s"))

    def local(self, thread: int, name: str) -> Any:
        """The value of a variable in the method in which a thread stands."""
        frame, (owner, method, index) = self._frame(thread, 0)
        table = self._ask(6, 2, struct.pack(">QQ", owner, method))
        table.take("i")
        for _ in range(table.take("i")):
            begin, found, signature = table.take("Q"), table.text(), table.text()
            length, slot = table.take("i"), table.take("i")
            if found == name and begin <= index < begin + length:
                wanted = struct.pack(">QQiiB", thread, frame, 1, slot, ord(signature[0]))
                values = self._ask(16, 1, wanted)
                values.take("i")
                return values.value()
        raise DebuggerError(f"there is no variable {name}")

    def this(self, thread: int, depth: int) -> int:
        """The object in whose method a thread is, or in that which has called it."""
        frame, _ = self._frame(thread, depth)
        return int(self._ask(16, 3, struct.pack(">QQ", thread, frame)).value())

    def call(self, thread: int, thing: int, method: str, signature: str = "()V") -> None:
        """Let a thread that stands call a method without arguments."""
        for owner in self._classes(thing):
            if found := self._member(owner, 5, method, signature):
                data = struct.pack(">QQQQii", thing, thread, owner, found[0], 0, 1)
                self._ask(9, 6, data)
                return
        raise DebuggerError(f"there is no method {method}()")

    def change(self, thing: int, name: str, value: int) -> None:
        """Give a field of an object, or a static one of its class, another number."""
        for owner in self._classes(thing):
            for number, found, shape, modifiers in self._listed(owner, 4):
                if found == name:
                    command, whose = ((3, 2), owner) if modifiers & STATIC else ((9, 3), thing)
                    data = struct.pack(f">QiQ{NUMBERS[shape]}", whose, 1, number, value)
                    self._ask(*command, data)
                    return
        raise DebuggerError(f"there is no field {name}")

    def interrupt(self, thread: int) -> None:
        """Interrupt a thread, as a time-out does."""
        self._ask(11, 11, struct.pack(">Q", thread))

    # -- below --

    def _frame(self, thread: int, depth: int) -> tuple[int, tuple[int, int, int]]:
        frames = self._ask(11, 6, struct.pack(">Qii", thread, depth, 1))
        frames.take("i")
        return frames.take("Q"), frames.place()

    def _field(self, thing: int, name: str) -> Any:
        for owner in self._classes(thing):
            if found := self._member(owner, 4, name):
                values = self._ask(9, 2, struct.pack(">QiQ", thing, 1, found[0]))
                values.take("i")
                return values.value()
        raise DebuggerError(f"there is no field {name}")

    def _has(self, thing: int, name: str) -> bool:
        return any(self._member(owner, 4, name) for owner in self._classes(thing))

    def _classes(self, thing: int) -> Any:
        """The class of an object, then those above it; a process that is asked for that of nothing would end."""
        if not thing:
            raise DebuggerError("there is no object")
        answer = self._ask(9, 1, struct.pack(">Q", thing))
        answer.take("B")
        owner = answer.take("Q")
        while owner:
            yield owner
            owner = self._ask(3, 1, struct.pack(">Q", owner)).take("Q")

    def _member(self, owner: int, kind: int, name: str, signature: str = "") -> tuple[int, str] | None:
        """A field (4) or method (5) that a class itself has, with its signature."""
        key = owner, kind, name + signature
        if key not in self._members:
            self._members[key] = next(
                (
                    (number, shape)
                    for number, found, shape, _ in self._listed(owner, kind)
                    if found == name and signature in ("", shape)
                ),
                None,
            )
        return self._members[key]

    def _listed(self, owner: int, kind: int) -> list[tuple[int, str, str, int]]:
        table = self._ask(2, kind, struct.pack(">Q", owner))
        return [
            (table.take("Q"), table.text(), table.text(), table.take("i")) for _ in range(table.take("i"))
        ]

    def _break_at(self, place: Place, owner: int) -> None:
        """Set a breakpoint at the first instruction of each method of this name that has any."""
        for method, name, _, modifiers in self._listed(owner, 5):
            if name == place.method and not modifiers & NOT_CALLED:
                data = struct.pack(">BBiBBQQQ", BREAKPOINT, ONE_THREAD, 1, 7, 1, owner, method, 0)
                self._places[self._ask(15, 1, data).take("i")] = place

    def _resume(self, thread: int) -> None:
        self._ask(11, 3, struct.pack(">Q", thread))

    def _ask(self, commands: int, command: int, data: bytes = b"") -> Data:
        ask = self._recall if (commands, command) in CONSTANT else self._answer
        return Data(ask(commands, command, data))

    def _answer(self, commands: int, command: int, data: bytes) -> bytes:
        number = next(self._numbers)
        answer = self._answers[number] = queue.SimpleQueue()
        if self.has_ended:
            answer.put(None)
        with suppress(OSError):
            self._socket.sendall(ASK.pack(ASK.size + len(data), number, 0, commands, command) + data)
        try:
            said = answer.get(timeout=PATIENCE)
        except queue.Empty:
            raise DebuggerError(f"command {commands}.{command} has no answer") from None
        del self._answers[number]
        if said is None:
            raise HasEndedError("the process has ended")
        error, body = said
        if error:
            raise DebuggerError(f"command {commands}.{command} ended with error {error}")
        return body

    def _read(self) -> None:
        """Hand answers to who waits for them, and events to the thread that handles them."""
        with suppress(OSError, ValueError, struct.error):
            while head := self._file.read(HEAD.size):
                length, number, flags, error = HEAD.unpack(head)
                body = self._file.read(length - HEAD.size)
                if flags & REPLY:
                    self._answers[number].put((error, body))
                else:
                    self._events.put(body)
        self._events.put(None)
        with self.changed:
            self.has_ended = True
            for answer in list(self._answers.values()):
                answer.put(None)
            self.changed.notify_all()

    def _handle(self) -> None:
        with suppress(HasEndedError):
            while (body := self._events.get()) is not None:
                try:
                    self._happened(Data(body))
                except DebuggerError as error:
                    self.failure = self.failure or str(error)

    def _happened(self, event: Data) -> None:
        """Handle what happened at one moment to one thread, which then goes on, or stands at a place.

        A class with several places is told of once for each; its thread may go on when all of them are set, and once:
        it could stand somewhere else by the second time.
        """
        event.take("B")
        loading = 0
        for _ in range(event.take("i")):
            kind, request = event.take("B"), event.take("i")
            if kind == BREAKPOINT:
                thread = event.take("Q")
                event.place()
                self._came(thread, self._places[request])
            elif kind == CLASS_PREPARED:
                loading, _, owner = event.take("Q"), event.take("B"), event.take("Q")
                event.text()
                event.take("i")
                self._break_at(self._awaited[request], owner)
            else:
                if kind == VM_STARTED:
                    self._has_started.set()
                return
        if loading:
            self._resume(loading)

    def _came(self, thread: int, place: Place) -> None:
        """A thread has come to a place: it stands if it is wanted there, and goes on at once if not."""
        name = self._ask(11, 1, struct.pack(">Q", thread)).text()
        stop = Stop(self, thread, name, place)
        if re.search(place.thread, name) and place.wanted(stop):
            with self.changed:
                place.standing.append(stop)
                self.changed.notify_all()
        else:
            self._resume(thread)


def _connected(host: str, port: int, is_running: Callable[[], bool]) -> socket.socket:
    """The connection, once the process listens."""
    end = time.monotonic() + PATIENCE
    while is_running() and time.monotonic() < end:
        with suppress(OSError):
            made = socket.create_connection((host, port), timeout=PATIENCE)
            made.sendall(HANDSHAKE)
            if made.recv(len(HANDSHAKE), socket.MSG_WAITALL) == HANDSHAKE:
                made.settimeout(None)
                return made
            made.close()
        time.sleep(0.05)
    raise DebuggerError("its debugger does not answer")
