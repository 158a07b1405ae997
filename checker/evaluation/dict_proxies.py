"""Cells that stand for ``dict``, ``defaultdict``, ``Counter``, ``OrderedDict`` and subclasses."""

from collections import Counter, OrderedDict, defaultdict
from collections.abc import Callable, ItemsView, Iterable, Iterator, KeysView, Mapping, ValuesView
from copy import copy
from typing import TYPE_CHECKING, Any, ClassVar

from zabcheck.checker.dsl.dict_of import DictOf, Items, _list_keys, freeze_record
from zabcheck.checker.dsl.values import explain_invalid_value, get_field_names, is_record, is_same_value
from zabcheck.checker.errors import ContractError, locate_caller, locate_function
from zabcheck.checker.evaluation.replacements import suggest_default

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.dict_order import UnknownOrder

# The members of a dict subclass that do not change how its items are read and written.
_HARMLESS_MEMBERS = frozenset(
    {"__doc__", "__init__", "__missing__", "__module__", "__repr__", "__str__", "__class_getitem__"}
)


# The views start the dict's iteration at once, so that `UnknownOrder` sees the line that consumes them.


class _Keys(KeysView[Any]):
    _mapping: dict[Any, Any]

    def __iter__(self) -> Iterator[Any]:
        return iter(self._mapping)

    def __reversed__(self) -> Iterator[Any]:
        keys: Iterator[Any] = reversed(self._mapping)
        return keys

    _from_iterable = set


class _Values(ValuesView[Any]):
    _mapping: dict[Any, Any]

    def __iter__(self) -> Iterator[Any]:
        return map(self._mapping.__getitem__, self._mapping)

    def __reversed__(self) -> Iterator[Any]:
        return map(self._mapping.__getitem__, reversed(self._mapping))


class _Items(ItemsView[Any, Any]):
    _mapping: dict[Any, Any]

    def __iter__(self) -> Iterator[Any]:
        return ((key, self._mapping[key]) for key in iter(self._mapping))

    def __reversed__(self) -> Iterator[Any]:
        return ((key, self._mapping[key]) for key in reversed(self._mapping))

    def __contains__(self, item: Any) -> bool:
        return item[0] in self._mapping and super().__contains__(item)  # must not call __missing__


class DictViews:
    """A mixin for the views of a mapping that supports ``reversed``."""

    __slots__ = ()

    def keys(self) -> Any:
        return _Keys(self)  # type: ignore[arg-type]

    def values(self) -> Any:
        return _Values(self)  # type: ignore[arg-type]

    def items(self) -> Any:
        return _Items(self)  # type: ignore[arg-type]


def _delegate(name: str, *, uses_order: bool = True) -> Callable[..., Any]:
    """Return a method that calls the method ``name`` of an ordinary copy of the dict."""

    def call(self: DictCell, *args: Any, **kwargs: Any) -> Any:
        given = [a._to_plain_(uses_order=uses_order) if isinstance(a, DictCell) else a for a in args]
        return getattr(self._to_plain_(uses_order=uses_order), name)(*given, **kwargs)

    return call


class DictCell(DictViews, DictOf[Any, Any]):
    """A ``dict`` with variable keys. `make_dict_cell` derives a class for each such dict of the state."""

    _empty_: ClassVar[dict[Any, Any]]  # an ordinary, empty instance of the dict's class
    _order_: ClassVar[UnknownOrder | None]  # None if the order is stored
    _write_count = 0

    def __init__(self, value: Mapping[Any, Any]) -> None:
        if self._order_:
            super().__init__(value)
        else:
            self._value = tuple((key, freeze_record(given)) for key, given in value.items())

    def _arrange_keys(self, *, is_loop: bool = True) -> list[Any]:
        if self._order_:
            return self._order_.arrange(self._sort_keys(), is_loop=is_loop)
        return list(self.view(_list_keys))

    def _iterate(self, keys: list[Any]) -> Iterator[Any]:
        """Yield ``keys``; fail as Python does if the loop's body adds or removes a key."""
        write_count = self._write_count
        for key in keys:
            yield key
            if self._write_count != write_count and frozenset(self.view(_list_keys)) != frozenset(keys):
                raise RuntimeError("dictionary keys changed during iteration")

    def __iter__(self) -> Iterator[Any]:
        return self._iterate(self._arrange_keys())

    def __reversed__(self) -> Iterator[Any]:
        return self._iterate(self._arrange_keys(is_loop=False)[::-1])

    def _count_write(self) -> None:
        self.__dict__["_write_count"] = self._write_count + 1

    def __setitem__(self, key: Any, value: Any) -> None:
        self._count_write()
        super().__setitem__(key, value)

    def __delitem__(self, key: Any) -> None:
        self._count_write()
        super().__delitem__(key)

    def clear(self) -> None:
        self._count_write()
        super().clear()

    def popitem(self) -> tuple[Any, Any]:
        return self._pop_at(-1)

    def _pop_at(self, position: int) -> tuple[Any, Any]:
        if not (keys := self._arrange_keys(is_loop=False)):
            raise KeyError("dictionary is empty")
        return keys[position], self.pop(keys[position])

    def _to_plain_(self, *, uses_order: bool = True) -> Any:
        """Return a shallow copy of the dict's own class."""
        plain = copy(self._empty_)
        for key in self._arrange_keys(is_loop=False) if uses_order else self._sort_keys():
            plain[key] = self[key]
        return plain

    def fromkeys(self, *args: Any) -> Any:
        return self._empty_.fromkeys(*args)

    copy = _delegate("copy")
    __or__ = _delegate("__or__")
    __ror__ = _delegate("__ror__")
    __repr__ = _delegate("__repr__")


class _DefaultDictCell(DictCell):
    @property
    def default_factory(self) -> Any:
        return self._empty_.default_factory  # type: ignore[attr-defined]

    def __missing__(self, key: Any) -> Any:
        if self.default_factory is None:
            raise KeyError(key)
        default = self.default_factory()
        try:
            self[key] = default
        except ContractError as error:
            raise ContractError(
                f"{error.message.removeprefix(f'{error.where}: ')}, "
                f"because a defaultdict inserts the missing key {key!r}",
                where=locate_caller(),
                remedy=suggest_default(default)
                or "read it with .get(key, default); values must be immutable or records",
            ) from None
        return self[key]


def _update_in_place(name: str) -> Callable[..., Any]:
    """Return an in-place operator that applies the operator ``name`` of an ordinary ``Counter``."""

    def update(self: _CounterCell, other: Any) -> _CounterCell:
        operand = other._to_plain_() if isinstance(other, DictCell) else other
        self.value = type(self._no_items)(getattr(self._to_plain_(), name)(operand).items())
        self._count_write()
        return self

    return update


class _CounterCell(DictCell):
    def __missing__(self, key: Any) -> int:
        return 0

    def __delitem__(self, key: Any) -> None:
        if key in self:
            super().__delitem__(key)

    def _add_counts(self, sign: int, items: Any, keywords: Mapping[str, int]) -> None:
        for counts in (items if isinstance(items, Mapping) else Counter(items), keywords):
            for key, count in counts.items():
                self[key] = self.get(key, 0) + sign * count

    def update(self, items: Any = None, /, **keywords: int) -> None:
        self._add_counts(1, items, keywords)

    def subtract(self, items: Any = None, /, **keywords: int) -> None:
        self._add_counts(-1, items, keywords)

    total = _delegate("total", uses_order=False)
    most_common, elements = _delegate("most_common"), _delegate("elements")
    __add__, __sub__, __and__ = _delegate("__add__"), _delegate("__sub__"), _delegate("__and__")
    __pos__, __neg__ = _delegate("__pos__"), _delegate("__neg__")
    __lt__, __le__ = _delegate("__lt__", uses_order=False), _delegate("__le__", uses_order=False)
    __gt__, __ge__ = _delegate("__gt__", uses_order=False), _delegate("__ge__", uses_order=False)
    __iadd__, __isub__ = _update_in_place("__iadd__"), _update_in_place("__isub__")
    __iand__, __ior__ = _update_in_place("__iand__"), _update_in_place("__ior__")

    def __eq__(self, other: object) -> bool:
        """Compare with a ``Counter`` as a multiset, in which a zero count equals a missing key."""
        if isinstance(other, Counter):
            return bool(self <= other and self >= other)
        return super().__eq__(other)

    __hash__ = None  # type: ignore[assignment]


def _move_to_end(items: Any, key: Any, last: bool) -> Items:  # noqa: FBT001 - apply() takes no keywords
    return tuple(sorted(items, key=lambda item: (item[0] == key) == last))


class _OrderedDictCell(DictCell):
    def popitem(self, last: bool = True) -> tuple[Any, Any]:  # noqa: FBT001, FBT002 - OrderedDict's signature
        return self._pop_at(-1 if last else 0)

    def move_to_end(self, key: Any, last: bool = True) -> None:  # noqa: FBT001, FBT002 - OrderedDict's signature
        if key not in self:
            raise KeyError(key)
        self.apply(_move_to_end, key, bool(last))

    def __eq__(self, other: object) -> bool:
        return super().__eq__(other) is True and (
            not isinstance(other, OrderedDict) or list(self) == list(other)
        )

    __hash__ = None  # type: ignore[assignment]


_CELLS: dict[type, type[DictCell]] = {
    Counter: _CounterCell,
    OrderedDict: _OrderedDictCell,
    defaultdict: _DefaultDictCell,
    dict: DictCell,
}


def list_added_members(mapping: dict[Any, Any], label: str, where: str) -> dict[str, Any]:
    """Return the members that the dict's class adds to a standard dict class; reject any that override one."""
    cls = mapping.__class__
    bases = [base for base in _CELLS if issubclass(cls, base)]
    members: dict[str, Any] = {}
    for owner in reversed(cls.__mro__):
        if not issubclass(bases[0], owner):
            members |= vars(owner)
    reserved = {*dir(bases[0]), *dir(DictOf)} - _HARMLESS_MEMBERS
    for name, member in members.items():
        if name in reserved and (callable(member) or isinstance(member, property)):
            raise ContractError(
                f"'{label}' is an instance of {cls.__name__}, which overrides the dict method {name}",
                where=locate_function(member) if hasattr(member, "__code__") else where,
                remedy="give the method another name, or move it to a dataclass that has the dict as a field",
            )
    if attributes := getattr(mapping, "__dict__", None) if type(mapping) is cls else None:
        raise ContractError(
            f"'{label}' is an instance of {cls.__name__} with the attribute '{next(iter(attributes))}'",
            where=where,
            remedy="use a dataclass that has the dict and the attribute as fields",
        )
    return {
        name: member
        for name, member in members.items()
        if not name.startswith("__") or (hasattr(member, "__code__") and name != "__init__")
    }


def make_dict_cell(
    mapping: dict[Any, Any], members: dict[str, Any], order: UnknownOrder | None
) -> type[DictCell]:
    """Return the cell class for a dict like ``mapping``. Without ``order``, the cell stores the insertion order."""
    empty = copy(mapping)
    empty.clear()
    namespace = {**members, "_empty_": empty, "_order_": order}
    if order is None:
        namespace |= {"by_member": frozenset(), "by_part": frozenset(), "_no_items": ()}
    base = next(cell for cls, cell in _CELLS.items() if isinstance(mapping, cls))
    return type(type(mapping).__name__, (base,), namespace)


def is_flat(values: Iterable[Any]) -> bool:
    """Return whether a `DictOf` can hold ``values`` without losing their structure or their classes' marks."""
    for value in values:
        members = [value]
        if is_record(value):
            members = [getattr(value, name) for name in get_field_names(type(value))]
            if hasattr(value, "__ignored__") or hasattr(value, "__durable__"):
                return False
        if any(map(explain_invalid_value, members)):
            return False
    return True


def has_same_class(given: Any, template: dict[Any, Any]) -> bool:
    """Return whether the mapping ``given`` behaves like ``template``. A `DictOf` may replace a plain dict."""
    if given.__class__ is not type(template):
        return type(template) is dict and not isinstance(given, dict)
    factories: list[Any] = [getattr(mapping, "default_factory", None) for mapping in (given, template)]
    return factories[0] == factories[1] or (
        None not in factories and is_same_value(*(f() for f in factories))
    )
