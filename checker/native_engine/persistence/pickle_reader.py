"""Reads the subset of the pickle format that zabcheck writes, from an untrusted file.

Overriding `pickle.Unpickler.find_class` is not enough. The standard unpickler allocates whatever a length or a memo
index asks for, lets ``BUILD`` assign attributes of classes, and hashes values that are nested deeply enough to
overflow the C stack or that share components exponentially often. This reader guarantees the following:

- Memory use is proportional to the file's size.
- Only a container or instance that is still under construction can be modified, so nothing that existed before is.
- The result has no cycle, apart from an instance that refers to itself outside its fields.
- Its depth is bounded, and so is its *size*: the number of components, counting a shared one each time it occurs.
"""

from __future__ import annotations

import io
import pickle
import re
import struct
from dataclasses import dataclass, is_dataclass
from enum import Enum
from pickle import UnpicklingError
from typing import IO, TYPE_CHECKING, Any

from zabcheck.checker.dsl.values import Id, get_field_names

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

# A search hashes and encodes every value recursively, which is impossible or impractical beyond these limits.
MAX_DEPTH, MAX_VALUE_SIZE = 2000, 1 << 22
# The limit on the total size of all references to shared values: a constant, plus an amount per byte read.
BASE_SHARED_SIZE, SHARED_SIZE_PER_BYTE = 1 << 22, 1024
# The length of a string or number that counts as one component.
BYTES_PER_COMPONENT = 64


def _decode_text(data: bytes) -> str:
    return data.decode("utf-8", "surrogatepass")


def _decode_integer(data: bytes) -> int:
    return int.from_bytes(data, "little", signed=True)


# By opcode: the length of the argument, and the function that decodes it.
FIXED_LENGTH: dict[bytes, tuple[int, Callable[[bytes], Any]]] = {
    pickle.BININT1: (1, ord),
    pickle.BININT2: (2, lambda data: int.from_bytes(data, "little")),
    pickle.BININT: (4, _decode_integer),
    pickle.BINFLOAT: (8, lambda data: struct.unpack(">d", data)[0]),
    pickle.NONE: (0, lambda _: None),
    pickle.NEWTRUE: (0, lambda _: True),
    pickle.NEWFALSE: (0, lambda _: False),
    pickle.EMPTY_TUPLE: (0, tuple),
}
# By opcode: the length of the argument's length, and the function that decodes the argument.
VARIABLE_LENGTH: dict[bytes, tuple[int, Callable[[bytes], Any]]] = {
    pickle.SHORT_BINUNICODE: (1, _decode_text),
    pickle.BINUNICODE: (4, _decode_text),
    pickle.SHORT_BINBYTES: (1, bytes),
    pickle.BINBYTES: (4, bytes),
    pickle.BINBYTES8: (8, bytes),
    pickle.BYTEARRAY8: (8, bytearray),
    pickle.LONG1: (1, _decode_integer),
    pickle.LONG4: (4, _decode_integer),
}
SHORT_TUPLES = {pickle.TUPLE1: 1, pickle.TUPLE2: 2, pickle.TUPLE3: 3}
CONTAINERS: dict[bytes, type] = {pickle.EMPTY_LIST: list, pickle.EMPTY_DICT: dict, pickle.EMPTY_SET: set}
# What follows the MARK of a tuple of small integers. Paths are such tuples, and make up most of a journal.
INTEGER_TUPLE = re.compile(rb"(?:K.|M..|J....){1,4096}+t", re.DOTALL)


@dataclass(frozen=True, eq=False)
class _Global:
    """A class or function on the stack. The wrapper keeps it from becoming a callable attribute of an instance."""

    target: Any


@dataclass(frozen=True, eq=False)
class _Cycle:
    """A reference to a dataclass instance from within its own attributes."""

    target: Any


def _lacks_fields(value: Any) -> bool:
    """Return whether ``value`` is an instance of a dataclass whose fields have yet to be assigned."""
    return (
        is_dataclass(value) and getattr(value, "__dict__", None) == {} and bool(get_field_names(type(value)))
    )


class PickleReader:
    """Reads one pickle of protocol 4 or 5. It holds only plain data, unless a subclass overrides `find_class`."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = self._frame = file
        start, self._end = file.tell(), file.seek(0, io.SEEK_END)
        file.seek(start)
        self._frame_data = b""
        # The values since the last MARK, and the stacks below it.
        self._stack: list[Any] = []
        self._outer_stacks: list[list[Any]] = []
        self._memo: list[Any] = []
        # By id: depth, size and the object itself, which prevents the reuse of its id. Short scalars are omitted.
        self._extents: dict[int, tuple[int, int, Any]] = {}
        # The ids of the objects that can be modified. Being shared, or a component of another object, ends that.
        self._unfinished: set[int] = set()
        self._open_cycles = 0
        self._shared_size, self._max_shared_size = 0, BASE_SHARED_SIZE

    def find_class(self, module: str, name: str) -> Any:
        """Return the class with this name, or a function that is safe to call with any arguments."""
        raise UnpicklingError(f"{module}.{name} is not a class of the model")

    def load(self) -> Any:
        """Return the value, and leave the file positioned after it."""
        while (opcode := self._frame.read(1)) != pickle.STOP:
            if opcode == pickle.MEMOIZE:
                self._memo.append(self._stack[-1])
            elif fixed := FIXED_LENGTH.get(opcode):
                self._stack.append(fixed[1](self._frame.read(fixed[0])))
            elif opcode in (pickle.BINGET, pickle.LONG_BINGET):
                self._push_shared(self._memo[self._read_number(1 if opcode == pickle.BINGET else 4)])
            elif opcode == pickle.MARK:
                self._push_mark()
            elif opcode == pickle.TUPLE or opcode in SHORT_TUPLES:
                items = self._pop_marked() if opcode == pickle.TUPLE else self._pop(SHORT_TUPLES[opcode])
                self._push(tuple(items), *self._measure(items))
            else:
                self._execute(opcode)
        if self._open_cycles:
            raise UnpicklingError("a value contains itself")
        (value,) = self._stack
        return value

    def _execute(self, opcode: bytes) -> None:
        """Execute one of the less frequent opcodes."""
        if variable := VARIABLE_LENGTH.get(opcode):
            data = self._read_sized(variable[0])
            self._push(variable[1](data), 0, 1 + len(data) // BYTES_PER_COMPONENT)
        elif opcode in CONTAINERS:
            self._push(CONTAINERS[opcode](), 1, 1, is_finished=False)
        elif opcode in (pickle.APPEND, pickle.APPENDS, pickle.ADDITEMS):
            self._add_items(self._pop(1) if opcode == pickle.APPEND else self._pop_marked())
        elif opcode in (pickle.SETITEM, pickle.SETITEMS):
            self._set_items(self._pop(2) if opcode == pickle.SETITEM else self._pop_marked())
        elif opcode == pickle.FROZENSET:
            extent = self._measure(items := self._pop_marked())
            self._push(frozenset(items), *extent)
        elif opcode == pickle.STACK_GLOBAL:
            self._stack.append(_Global(self.find_class(*map(str.__str__, self._pop(2)))))
        elif opcode in (pickle.NEWOBJ, pickle.REDUCE):
            reference, arguments = self._pop(2)
            self._instantiate(reference, arguments, {}, is_call=opcode == pickle.REDUCE)
        elif opcode == pickle.NEWOBJ_EX:
            self._instantiate(*self._pop(3), is_call=False)
        elif opcode == pickle.BUILD:
            self._set_state(self._stack.pop())
        else:
            self._execute_framing(opcode)

    def _execute_framing(self, opcode: bytes) -> None:
        """Enter or leave a frame. Long strings are stored between frames."""
        is_in_frame = self._frame is not self._file
        if opcode == pickle.PROTO:
            self._read_number(1)
        elif opcode == pickle.FRAME and not is_in_frame:
            self._frame_data = self._read_sized(8)
            self._frame = io.BytesIO(self._frame_data)
            self._max_shared_size += SHARED_SIZE_PER_BYTE * len(self._frame_data)
        elif not opcode and is_in_frame:
            self._frame, self._frame_data = self._file, b""
        else:
            raise UnpicklingError(f"unsupported opcode {opcode!r}" if opcode else "the data is truncated")

    def _read_number(self, length: int) -> int:
        return int.from_bytes(self._frame.read(length), "little")

    def _read_sized(self, length_bytes: int) -> bytes:
        """Read a length, and that many bytes."""
        length = self._read_number(length_bytes)
        if length > self._end or len(data := self._frame.read(length)) != length:
            raise UnpicklingError("the data is truncated")
        return data

    def _pop(self, count: int) -> list[Any]:
        items = self._stack[-count:]
        if len(items) != count:
            raise UnpicklingError("the stack is empty")
        del self._stack[-count:]
        return items

    def _push_mark(self) -> None:
        if match := INTEGER_TUPLE.match(self._frame_data, self._frame.tell()):
            self._frame.seek(match.end())
            integers = pickle.loads(pickle.MARK + match[0] + pickle.STOP)  # noqa: S301 - only the matched opcodes
            self._push(integers, 1, 1 + len(integers))
        else:
            self._outer_stacks.append(self._stack)
            self._stack = []

    def _pop_marked(self) -> list[Any]:
        items, self._stack = self._stack, self._outer_stacks.pop()
        return items

    def _push(self, value: Any, depth: int, size: int, *, is_finished: bool = True) -> None:
        self._stack.append(value)
        if depth or size > 1:
            self._extents[id(value)] = depth, size, value
        if not is_finished:
            self._unfinished.add(id(value))

    def _push_shared(self, value: Any) -> None:
        """Push a value from the memo. Nothing else can make the size exceed the length of the file."""
        self._stack.append(value)
        if extent := self._extents.get(key := id(value)):
            if key in self._unfinished and _lacks_fields(value):
                self._stack[-1] = _Cycle(value)
                self._open_cycles += 1
            else:
                self._unfinished.discard(key)  # its size is counted now, so it must not grow
            self._shared_size += extent[1]
            if extent[1] > MAX_VALUE_SIZE or self._shared_size > self._max_shared_size:
                raise UnpicklingError("the values are too large")

    def _measure(self, components: Sequence[Any]) -> tuple[int, int]:
        """Finish the components of an object, and return the object's depth and size."""
        depth, size = 0, 1 + len(components)
        for component in components:
            if extent := self._extents.get(key := id(component)):
                self._unfinished.discard(key)
                depth = max(depth, extent[0])
                size += extent[1] - 1
        if depth >= MAX_DEPTH:
            raise UnpicklingError("a value is nested too deeply")
        return depth + 1, size

    def _extend(self, components: Sequence[Any]) -> Any:
        """Account for new components of the object on top of the stack, and return that object."""
        target = self._stack[-1]
        depth, size = self._measure(components)
        if id(target) not in self._unfinished:
            raise UnpicklingError("an existing value is modified")
        old_depth, old_size, _ = self._extents[id(target)]
        self._extents[id(target)] = max(depth, old_depth), size + old_size, target
        return target

    def _add_items(self, items: list[Any]) -> None:
        target = self._extend(items)
        (set.update if type(target) is set else list.extend)(target, items)

    def _set_items(self, items: list[Any]) -> None:
        dict.update(self._extend(items), zip(items[::2], items[1::2], strict=True))

    def _instantiate(
        self, reference: _Global, arguments: tuple[Any, ...], keywords: dict[str, Any], *, is_call: bool
    ) -> None:
        """Create an instance in the way in which its class pickles itself, so no ``__init__`` runs otherwise."""
        if type(reference) is not _Global or type(arguments) is not tuple:
            raise UnpicklingError("a value is called")
        cls, (depth, size) = reference.target, self._measure([*arguments, *dict.values(keywords)])
        if not isinstance(cls, type):
            self._stack.append(cls(*(one.target if type(one) is _Global else one for one in arguments)))
        elif issubclass(cls, Enum | Id):
            (value,) = arguments  # with more arguments, an enum would create a class
            self._push(cls(value), 0, size - 1)
        elif is_call and cls.__reduce__ is object.__reduce__ and cls.__reduce_ex__ is object.__reduce_ex__:
            raise UnpicklingError(f"{cls.__qualname__} is called")
        elif issubclass(cls, bytes) and any(isinstance(one, int) for one in (*arguments, *keywords.values())):
            raise UnpicklingError(f"{cls.__qualname__} is given a length")
        else:
            instance = cls(*arguments) if is_call else cls.__new__(cls, *arguments, **keywords)
            self._push(instance, depth, size, is_finished=False)

    def _set_state(self, state: Any) -> None:
        """Finish the instance on top of the stack."""
        instance = self._extend([state])
        self._unfinished.remove(id(instance))
        if hasattr(instance, "__setstate__"):
            instance.__setstate__(state)
            return
        attributes, slots = state if type(state) is tuple else (state, {})
        for name, value in (attributes or {}).items():
            # Only fields are hashed and compared, so any other attribute may be the instance itself.
            is_self = (
                type(value) is _Cycle
                and value.target is instance
                and name not in get_field_names(type(instance))
            )
            vars(instance)[name] = instance if is_self else value
            self._open_cycles -= is_self
        for name, value in slots.items():
            object.__setattr__(instance, name, value)
