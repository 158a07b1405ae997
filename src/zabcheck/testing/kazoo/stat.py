"""A znode's ``Stat`` as client code sees it. An operation whose result the model does not determine is refused."""

import operator
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, NoReturn

from kazoo.protocol.states import ZnodeStat

from zabcheck.checker import ContractError
from zabcheck.model.recipes.znodes import (
    OPTIONAL_FIELDS,
    START_TIME,
    TIME_FIELDS,
    ZXID_FIELDS,
    make_zxid,
    to_znode,
)
from zabcheck.testing.kazoo.scheduler import StateHashable, UnexplorableCode, get_scheduler

if TYPE_CHECKING:
    from zabcheck.model.recipes.requests import Node

_ORDERINGS = ("lt", "le", "gt", "ge")
_ARITHMETIC = tuple(
    f"__{side}{name}__"
    for name in (
        "add",
        "sub",
        "mul",
        "truediv",
        "floordiv",
        "mod",
        "divmod",
        "and",
        "or",
        "xor",
        "lshift",
        "rshift",
    )
    for side in ("", "r")
)
_CONVERSIONS = ("bool", "int", "index", "float", "str", "format", "hash", "neg", "abs", "round", "eq", "ne")

# Code may start a search for the smallest zxid or session id from a constant that is at least this large.
_UPPER_BOUND = 2**63 - 1

# The possible milliseconds between two transactions.
_CLOCK_STEPS = {86_400_000: "a day apart", 0: "in the same millisecond"}


class UntrackedFieldError(ContractError):
    """Client code has used ``Stat`` fields that the model does not track."""

    fields: frozenset[str] = frozenset()


def _refuse_untracked(fields: frozenset[str]) -> NoReturn:
    names = ", ".join(f"stat.{name}" for name in sorted(fields))
    message = (
        f"the code uses {names}, which the model tracks only if the checked code refers to the field by name"
    )
    remedy = f"add the line `lambda stat: ({names})` to the checked function"
    refusal = UnexplorableCode(message, remedy)
    refusal.error = error = UntrackedFieldError(message, where=refusal.error.where, remedy=remedy)
    error.fields = fields
    raise refusal


class Unknown(StateHashable):
    """A number that the model lacks. Code may store it and pass it on; any other use is refused."""

    def __init__(self, name: str) -> None:
        self.name = name

    def __repr__(self) -> str:
        return f"<{self.name}>"

    def list_state(self) -> list[Any]:
        return [self.name]

    def refuse(self, *_: object) -> NoReturn:
        """Raise `UnexplorableCode` at the caller's line."""
        if self.name in OPTIONAL_FIELDS:
            _refuse_untracked(frozenset({self.name}))
        raise UnexplorableCode(f"{self.name} is not modeled", "use the mzxid of a znode instead")


for _name in (*_ARITHMETIC, *(f"__{name}__" for name in (*_ORDERINGS, *_CONVERSIONS))):
    setattr(Unknown, _name, Unknown.refuse)


class _Identifier(int, StateHashable):
    """An integer of which the model determines only some properties."""

    def list_state(self) -> list[Any]:
        return [int(self)]

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (int(self),)

    def is_ordered_with(self, other: float) -> bool:
        """Return whether every real execution orders the two values as the model does."""
        raise NotImplementedError

    def refuse(self, *_: object) -> NoReturn:
        """Raise `UnexplorableCode` at the caller's line."""
        raise NotImplementedError


def _make_ordering(compare: Callable[[Any, Any], bool]) -> Callable[[_Identifier, Any], Any]:
    def order(self: _Identifier, other: Any) -> Any:
        if type(other) not in (int, bool, float) and not isinstance(other, _Identifier):
            return NotImplemented
        number = int(other) if isinstance(other, int) else other
        if 0 < number < _UPPER_BOUND and not self.is_ordered_with(number):
            self.refuse()
        return compare(int(self), number)

    return order


for _name in _ORDERINGS:
    setattr(_Identifier, f"__{_name}__", _make_ordering(getattr(operator, _name)))
for _name in _ARITHMETIC:
    setattr(_Identifier, _name, lambda self, _other: self.refuse())


class Zxid(_Identifier):
    """A transaction id. The model determines the order of zxids, but not the distance between them."""

    def is_ordered_with(self, other: float) -> bool:
        return other == make_zxid(int(other) >> 32)  # also a zxid that was stored as text

    def refuse(self, *_: object) -> NoReturn:
        raise UnexplorableCode(
            "the result depends on the numeric value of a zxid, but only the order of zxids is modeled",
            "compare zxids with each other, or count with a znode's version",
        )


class SessionId(_Identifier):
    """A session id. Each server numbers its own sessions, so the model determines only equality."""

    def is_ordered_with(self, other: float) -> bool:
        return other == int(self)

    def refuse(self, *_: object) -> NoReturn:
        raise UnexplorableCode(
            "the result depends on the numeric value of a session id, but only equality of session ids is modeled",
            "order clients by sequential znodes, or by czxid",
        )


class _Timestamp(StateHashable):
    """The time of a transaction. The checker chooses the speed of the leader's clock once code reads two of them."""

    def __init__(self, transaction: int) -> None:
        self._transaction = transaction

    def __repr__(self) -> str:
        return f"<time of transaction {self._transaction}>"

    def __eq__(self, other: object) -> bool:
        return bool(self.resolve() == _resolve(other))

    def __hash__(self) -> int:
        return hash(self.resolve())

    def list_state(self) -> list[Any]:
        return [self._transaction]

    def resolve(self) -> int:
        """Return the time in milliseconds since 1970."""
        choose = get_scheduler().choose_setting
        distance = self._transaction - choose("the first observed transaction", {self._transaction: ""})
        return START_TIME + (distance and distance * choose("transactions are committed", _CLOCK_STEPS))


def _resolve(value: Any) -> Any:
    return value.resolve() if isinstance(value, _Timestamp) else value


class Stat(ZnodeStat, StateHashable):  # type: ignore[misc] # kazoo has no types
    """A ``ZnodeStat`` whose untracked fields are `Unknown`, and whose timestamps are chosen when they are read."""

    ctime = property(operator.itemgetter(ZnodeStat._fields.index("ctime")))
    mtime = property(operator.itemgetter(ZnodeStat._fields.index("mtime")))

    def __getitem__(self, index: Any) -> Any:
        value = tuple.__getitem__(self, index)
        return tuple(map(_resolve, value)) if isinstance(index, slice) else _resolve(value)

    def list_state(self) -> list[Any]:
        return list(tuple.__iter__(self))

    def __reduce__(self) -> tuple[Any, ...]:
        return Stat, tuple(self.list_state())

    def __iter__(self) -> Iterator[Any]:
        # Encoders, such as json's, would fail on an `Unknown` with an error of their own.
        values = self.list_state()
        if untracked := frozenset(value.name for value in values if isinstance(value, Unknown)):
            _refuse_untracked(untracked)
        return iter([_resolve(value) for value in values])


Stat.__name__ = ZnodeStat.__name__  # as client code sees it, for example in repr()


def build_stat(node: Node) -> Stat:
    """Return a node's ``Stat``."""
    znode = to_znode(node)
    optional: dict[str, Any] = {}
    for name in OPTIONAL_FIELDS:
        value = getattr(znode, name)
        if value is None:
            value = Unknown(name)
        elif name in ZXID_FIELDS:
            value = Zxid(value)
        elif name in TIME_FIELDS and value:
            value = _Timestamp(value)
        optional[name] = value
    return Stat(
        version=znode.version,
        aversion=znode.aversion,
        ephemeralOwner=znode.session_id and SessionId(znode.session_id),
        dataLength=len(encode_data(znode) or b""),
        **optional,
    )


def decode_data(content: bytes | None) -> str | None:
    """Convert kazoo's bytes to the string that the model stores. ZooKeeper keeps null data apart from empty data."""
    return None if content is None else bytes.decode(content, "utf-8", "surrogateescape")


def encode_data(node: Node) -> bytes | None:
    """Return a model node's data as bytes; the inverse of `decode_data`."""
    return None if node.data is None else str.encode(node.data, "utf-8", "surrogateescape")
