"""Builds proxy classes: subclasses of a model's classes whose instances keep their fields in the checker's state."""

import dataclasses
from collections.abc import Callable, Iterable, Iterator, Mapping, MutableMapping
from functools import cache, cached_property
from types import MappingProxyType
from typing import Any, NoReturn

from zabcheck.checker.dsl.values import get_field_names, is_generated_method, is_same_value
from zabcheck.checker.errors import ContractError, locate_caller
from zabcheck.checker.suggestions import format_suggestion


class StateProxy:
    """The base class of all proxies. A proxy is *detached* once its place in the state holds another object."""

    __slots__ = ()
    _accessor_: Any
    _detached_: bool
    # For a dataclass or a dict with fixed keys: the index of each member that holds an immutable value.
    _field_indexes_: Mapping[Any, Any] = MappingProxyType({})

    def _list_children_(self) -> Iterable[Any]:
        """Return the members that are mutable objects, without reading any field."""
        return ()


def instantiate(cls: type, contents: Mapping[str, Any]) -> Any:
    """Create an instance of ``cls`` with the given attributes, bypassing ``__init__`` and ``__setattr__``."""
    instance: Any = object.__new__(cls)
    for name, value in contents.items():
        object.__setattr__(instance, name, value)
    return instance


def make_field_property(index: Any) -> property:
    """Return a property that reads and writes field ``index`` through the proxy's accessor."""
    return property(
        lambda proxy: proxy._accessor_.read(index), lambda proxy, value: proxy._accessor_.write(index, value)
    )


def view_field[T](record: Any, name: str, function: Callable[..., T], /, *args: Any) -> T:
    """Return ``function(record.name, *args)``. As with `Cell.view`, the step depends only on that result."""
    if isinstance(record, StateProxy) and (index := record._field_indexes_.get(name)) is not None:
        return record._accessor_.project(index, function, args)  # type: ignore[no-any-return]
    return function(getattr(record, name), *args)


def view_item[T](mapping: Mapping[Any, Any], key: Any, function: Callable[..., T], /, *args: Any) -> T:
    """Return ``function(mapping[key], *args)``, like `view_field`."""
    if isinstance(mapping, StateProxy) and (index := mapping._field_indexes_.get(key)) is not None:
        return mapping._accessor_.project(index, function, args)  # type: ignore[no-any-return]
    return function(mapping[key], *args)


def make_proxy_class(
    cls: type, names: Iterable[str], namespace: dict[str, Any], metaclass: Any = type
) -> type:
    """Create a proxy class. Its instances report ``cls`` as their class, and copy as ordinary objects."""

    def reduce(proxy: Any, _protocol: object) -> Any:
        return instantiate, (cls, {name: getattr(proxy, name) for name in names})

    defaults = {
        "__slots__": ("_accessor_", "_detached_"),
        "__module__": cls.__module__,
        "__qualname__": cls.__qualname__,
        "__class__": property(lambda _proxy: cls),
        "__new__": lambda _class, *args, **kwargs: cls(*args, **kwargs),  # for type(proxy)(...)
        "__delattr__": _reject_deletion,
        "__hash__": cls.__hash__,
        "__reduce_ex__": reduce,
    }
    proxy_class: type = metaclass(cls.__name__, (cls, StateProxy), defaults | namespace)
    return proxy_class


def make_record_class(
    cls: type,
    fields: Mapping[str, Any],
    assign_other: Callable[[Any, str, Any], None],
    make_constant_view: Callable[[], Any] | None = None,
    children: Iterable[str] = (),
) -> type:
    """Create the proxy class of a mutable dataclass.

    Args:
        cls: the dataclass.
        fields: the accessor's index of each field that holds an immutable value.
        assign_other: assigns any other attribute.
        make_constant_view: returns an instance on which only constants can be read.
        children: the names of the fields that hold proxies.
    """

    def set_attribute(proxy: Any, name: str, value: Any) -> None:
        index = fields.get(name)
        if index is None:
            assign_other(proxy, name, value)
        else:
            proxy._accessor_.write(index, value)

    def call_own_setattr(proxy: Any, name: str, value: Any) -> None:
        """Run the class's ``__setattr__``. It ends in ``object.__setattr__``, which calls a field's property."""
        if name in children:
            old = getattr(proxy, name)
            cls.__setattr__(proxy, name, value)  # type: ignore[call-arg]
            value = getattr(proxy, name)
            object.__setattr__(proxy, name, old)
        elif name in fields or hasattr(getattr(cls, name, None), "__set__"):
            cls.__setattr__(proxy, name, value)  # type: ignore[call-arg]
            return
        assign_other(proxy, name, value)

    names = get_field_names(cls)
    namespace: dict[str, Any] = {name: make_field_property(index) for name, index in fields.items()}
    namespace |= {
        "__setattr__": set_attribute if cls.__setattr__ is object.__setattr__ else call_own_setattr,  # type: ignore[comparison-overlap]
        "__dict__": property(_AttributeView),
        "_field_indexes_": fields,
        "__dir__": lambda _proxy: {*dir(cls), *names},
        "_list_children_": lambda proxy: [getattr(proxy, name) for name in children],
    }
    for base in cls.__mro__:
        for name, member in vars(base).items():
            if isinstance(member, cached_property) and getattr(cls, name) is member:
                namespace[name] = _replace_cached_property(member, make_constant_view)
    if is_generated_method(cls.__eq__):
        namespace["__eq__"] = _make_eq(cls)
    return make_proxy_class(cls, names, namespace, _make_metaclass(type(cls)))


def assign_non_field(proxy: Any, name: str, value: Any) -> None:
    """Call a property's setter. Reject any other name: no data may be kept outside the state."""
    cls = proxy.__class__
    if not hasattr(getattr(cls, name, None), "__set__"):
        raise ContractError(
            f"{cls.__name__} has no field '{name}'",
            where=locate_caller(),
            remedy=format_suggestion(name, get_field_names(cls)) or "declare the field in the dataclass",
        )
    object.__setattr__(proxy, name, value)


def reject_hidden_attributes(value: Any, names: Iterable[str], where: str = "") -> None:
    """Raise `ContractError` if an attribute of ``value`` that is not in ``names`` overrides a class attribute.

    A proxy has no such attribute, and would silently return the class's value.
    """
    if isinstance(value, StateProxy):
        return
    cls = type(value)
    for name, given in getattr(value, "__dict__", {}).items():
        if name not in names:
            default = getattr(cls, name, given)
            if not isinstance(default, cached_property) and not is_same_value(default, given):
                reject_attribute(cls, name, where)


def reject_attribute(cls: type, name: str, where: str, _proxy: object = None) -> NoReturn:
    raise ContractError(
        f"an instance of {cls.__name__} sets the attribute '{name}', which is not a field",
        where=where or locate_caller(),
        remedy=f"declare '{name}' as a dataclass field, with a type annotation",
    )


@cache
def _make_metaclass(base: type) -> type:
    """Return a metaclass under which a proxy class equals the class that it stands for, as in ``type(a) == Node``."""

    def equal(cls: type, other: object) -> bool:
        is_proxy = isinstance(other, type) and StateProxy in other.__bases__
        return cls.__bases__[0] is (other.__bases__[0] if is_proxy else other)  # type: ignore[attr-defined]

    return type(base.__name__, (base,), {"__eq__": equal, "__hash__": lambda cls: hash(cls.__bases__[0])})


def _make_eq(cls: type) -> Any:
    """Return an equivalent of the generated ``__eq__`` that stops reading at the first difference."""
    owner: Any = next(base for base in cls.__mro__ if "__eq__" in vars(base))
    names = [f.name for f in dataclasses.fields(owner) if f.compare]

    def equal(self: Any, other: object) -> Any:
        if other.__class__ is not cls:
            return NotImplemented
        return all(getattr(self, name) == getattr(other, name) for name in names)

    return equal


def _replace_cached_property(
    member: cached_property[Any], make_constant_view: Callable[[], Any] | None
) -> property:
    """Return a property that caches nothing. A proxy serves many states, so it may read only constants."""

    def get(_proxy: Any) -> Any:
        if make_constant_view is None:
            reject_cached_property()
        return member.func(make_constant_view())

    return property(get)


def reject_cached_property(*_: object) -> NoReturn:
    raise ContractError(
        "a cached_property depends on the state, so its cached value would be hidden state",
        where=locate_caller(),
        remedy="use @property, or store the value in a field",
    )


def _reject_deletion(_proxy: Any, name: str) -> NoReturn:
    raise ContractError(
        f"cannot delete the field '{name}'",
        where=locate_caller(),
        remedy="all states have the same fields; assign None instead",
    )


class _AttributeView(MutableMapping[str, Any]):
    """The ``__dict__`` of a record's proxy. Like a real one, it bypasses the class's ``__setattr__``."""

    def __init__(self, proxy: Any) -> None:
        self._proxy, self._names = proxy, get_field_names(proxy.__class__)

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)

    def __getitem__(self, name: str) -> Any:
        if name not in self._names:
            raise KeyError(name)
        return getattr(self._proxy, name)

    def __setitem__(self, name: str, value: Any) -> None:
        is_field = isinstance(vars(type(self._proxy)).get(name), property)
        (object.__setattr__ if is_field else setattr)(self._proxy, name, value)

    def __delitem__(self, name: str) -> None:
        _reject_deletion(self._proxy, name)
