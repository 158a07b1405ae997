"""The mapping between a state tree of ordinary Python objects and a flat tuple of field values.

In the tree, mutable dataclasses are records and dicts are fixed-key maps; cells and immutable values are the fields.
`StateSchema` numbers the fields once. It also builds proxies, which have the attributes and methods of the original
objects and read and write the fields through a `StateAccessor`.
"""

import dataclasses
from collections import OrderedDict, deque
from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import Cell
from zabcheck.checker.dsl.proxy_classes import reject_hidden_attributes
from zabcheck.checker.dsl.value_pool import InvalidValueError, ValuePool
from zabcheck.checker.dsl.values import (
    ATOMIC_TYPES,
    Exact,
    Id,
    encode_canonical,
    explain_invalid_value,
    get_field_names,
    is_record,
    is_same_value,
    permute,
)
from zabcheck.checker.errors import ContractError, locate_caller, locate_function
from zabcheck.checker.evaluation.dict_order import UnknownOrder
from zabcheck.checker.evaluation.dict_proxies import (
    DictCell,
    has_same_class,
    is_flat,
    list_added_members,
    make_dict_cell,
)
from zabcheck.checker.evaluation.ignored_fields import IgnoringAccessor
from zabcheck.checker.evaluation.order_probe import OrderProbe
from zabcheck.checker.evaluation.replacements import suggest_replacement
from zabcheck.checker.evaluation.set_members import ENGINE_VIEWS
from zabcheck.checker.evaluation.sharing import SHARED_OBJECTS, Sharing, find_groups
from zabcheck.checker.evaluation.sharing_probe import SharingProbe
from zabcheck.checker.evaluation.state_proxies import (
    CELL_ATTRIBUTES,
    CellNode,
    FixedMapNode,
    RecordNode,
    SchemaNode,
)

if TYPE_CHECKING:
    from zabcheck.checker.dsl.primitives import StateAccessor

# The label of the extra, last field of every state: the set of assertions and step properties that have failed.
FAILED_ASSERTIONS = "failed assertions"
VALUE_TYPES = (
    "None, bool, int, str, bytes, an enum member, an Id, or a tuple, frozenset or frozen dataclass of these"
)
_NO_ARGUMENTS = Exact()
_NO_FAILURES = frozenset[str]()
_PLAIN_TYPES = ATOMIC_TYPES | {tuple, frozenset}


@dataclasses.dataclass(frozen=True)
class StateField:
    """One field of the flattened state, identified by its path from the root.

    ``block`` groups related fields: those of one record in a map, or all plain fields at the root. The native engine
    interns states block by block.
    """

    path: tuple[Any, ...]
    block: tuple[Any, ...]
    cell: type[Cell[Any]] = Cell  # the class that defines the field's operations
    durable: bool = False  # marked with @durable, directly or through an ancestor

    @property
    def key(self) -> bytes:
        """The canonical encoding of the path: unique per field, and the same in every process."""
        return encode_canonical(self.path)

    @property
    def label(self) -> str:
        """The path as a Python expression: ``servers[s1].role``."""
        first, *rest = self.path
        return str(first) + "".join(f".{p}" if isinstance(p, str) else f"[{p}]" for p in rest)


def _is_inner_node(value: object) -> bool:
    """Return whether ``value`` is a record, a dict or a cell, rather than a plain field value."""
    return is_record(value) or isinstance(value, (dict, Cell))


def _find_constant_fields(record: Any) -> frozenset[str]:
    """Return the names of a record's fields that are declared `constant`, or are `optional` and ``None``."""
    constants, optionals = _classify_fields(record.__class__)
    return (
        constants.union([name for name in optionals if getattr(record, name) is None])
        if optionals
        else constants
    )


@lru_cache(1024)
def _classify_fields(cls: type) -> tuple[frozenset[str], list[str]]:
    """Return the names of a dataclass's `constant` fields and of its `optional` fields."""
    fields = dataclasses.fields(cls)
    constants = frozenset(f.name for f in fields if f.metadata.get("constant"))
    return constants, [f.name for f in fields if f.metadata.get("optional")]


class StateSchema:
    """The numbered fields of one model's states in one scope, derived from the first initial state.

    The schema also validates and interns the values that are written to the fields. ``ordered_paths`` are the paths of
    the dicts whose order is known to matter; see `dict_order`. For ``tracks_sharing``, see `sharing`.
    """

    def __init__(
        self,
        state: Any,
        scope: object,
        where: str,
        *,
        ignores: bool = True,
        ordered_paths: set[tuple[Any, ...]] | None = None,
        tracks_sharing: bool = False,
    ) -> None:
        self._where = where
        self._scope = scope
        self.fields: list[StateField] = []
        self._constants: dict[tuple[Any, ...], Any] = {}
        self._marked: dict[str, set[tuple[Any, ...]]] = {"durable": set(), "ignored": set()}
        self._ordered_paths = set() if ordered_paths is None else ordered_paths
        # By path: the records, dicts and cells of the first initial state.
        self._templates: dict[tuple[Any, ...], Any] = {}
        self._scope_paths: set[tuple[Any, ...]] = set()
        self._dynamic_dicts: dict[tuple[Any, ...], type[DictCell]] = {}
        self._fixed_orders: dict[tuple[Any, ...], UnknownOrder] = {}
        self._has_unknown_order = False
        self._classes: dict[str, type] = {}
        self._pool = ValuePool(self._classes)
        self._field_permutations: dict[tuple[tuple[Id, Id], ...], list[int]] = {}
        self._root = state
        if not is_record(state):
            raise ContractError(
                f"the initial state has type {type(state).__name__}, which is not a mutable dataclass",
                where=where,
                remedy="return an instance of a @dataclass without frozen=True from the @model.initial function",
            )
        self._register_templates(state, ())
        for path, block, node in self._walk_fields(state, (), ()):
            cell = type(node) if isinstance(node, Cell) else Cell
            self.fields.append(StateField(path, block, cell, self._is_marked("durable", path)))
        self._declared_fields = tuple(self.fields)
        compared = {
            path: node for path, node in self._templates.items() if not self._is_marked("ignored", path)
        }
        self.sharing = Sharing(compared, where, is_tracked=tracks_sharing)
        if tracks_sharing:
            self.fields.append(StateField((SHARED_OBJECTS,), (SHARED_OBJECTS,)))
        self.fields.append(StateField((FAILED_ASSERTIONS,), (FAILED_ASSERTIONS,)))
        self.failed_index = len(self.fields) - 1
        self.index = {f.path: i for i, f in enumerate(self.fields)}
        # Index -> label of the ignored fields, which keep their first value in all states.
        self.ignored = {
            i: f.label for i, f in enumerate(self.fields) if ignores and self._is_marked("ignored", f.path)
        }
        self._ignored_values: dict[int, Any] = {}
        # By path: the nodes below the root, which all proxies share because their classes take long to create.
        self._shared_nodes: dict[tuple[Any, ...], SchemaNode] = {}

    @property
    def is_plain(self) -> bool:
        """Whether functions can run without tests of dict orders, shared objects and ignored fields."""
        return not (self._has_unknown_order or self.sharing.is_tracked or self.ignored)

    def find_plain_field(self, name: str) -> int:
        """Return the index of a field at the root that holds a value; raise `ContractError` if there is none."""
        index = self.index.get((name,))
        if index is None or (name,) in self._templates or index in self.ignored:
            raise ContractError(
                f"the state has no plain field '{name}'",
                where=self._where,
                remedy="name a field that holds an immutable value, and is not constant or ignored",
            )
        return index

    def _register_templates(self, node: Any, path: tuple[Any, ...]) -> None:
        """Record the structure of the first initial state below ``node``, and choose how each dict is stored."""
        if not _is_inner_node(node):
            return
        self._templates[path] = node
        if is_record(node):
            if isinstance(node, (dict, list, set, deque)):
                raise ContractError(
                    f"{type(node).__name__} is both a dataclass and a collection",
                    where=self._where,
                    remedy="keep the items in a field of the dataclass",
                )
            for mark, paths in self._marked.items():
                paths.update((*path, name) for name in getattr(type(node), f"__{mark}__", ()))
            constants = _find_constant_fields(node)
            for name in get_field_names(type(node)):
                if name in constants:
                    self._constants[*path, name] = getattr(node, name)
                elif getattr(node, name) is self._scope:
                    self._scope_paths.add((*path, name))
                else:
                    self._register_templates(getattr(node, name), (*path, name))
        elif isinstance(node, dict):
            self._register_dict(node, path)

    def _register_dict(self, mapping: dict[Any, Any], path: tuple[Any, ...]) -> None:
        """Give variable keys to an empty dict, and to an instance of a dict subclass if a `DictOf` can hold it."""
        label, is_ordered = StateField(path, ()).label, path in self._ordered_paths
        members = list_added_members(mapping, label, self._where)
        if not mapping or (type(mapping) is not dict and is_flat(mapping.values())):
            stores_order = is_ordered or isinstance(mapping, OrderedDict)
            order = None if stores_order else UnknownOrder(label, path, self._ordered_paths)
            self._dynamic_dicts[path] = make_dict_cell(mapping, members, order)
            self._has_unknown_order |= not stores_order
            return
        if "__missing__" in members:
            raise ContractError(
                f"'{label}' defines __missing__, but its keys are fixed because its values are not flat",
                where=self._where,
                remedy="use a plain dict with all keys, or store only immutable values and records of them",
            )
        self._fixed_orders[path] = UnknownOrder(label, path, self._ordered_paths, has_fixed_keys=True)
        self._has_unknown_order |= is_ordered
        for key, child in mapping.items():
            if reason := explain_invalid_value(key, self._classes):
                raise ContractError(
                    f"a key of '{label}' is {reason}",
                    where=self._where,
                    remedy="use ints, strings, enum members or Ids as keys",
                )
            self._register_templates(child, (*path, key))

    def _walk_fields(
        self, node: Any, path: tuple[Any, ...], block: tuple[Any, ...], *, is_image: bool = False
    ) -> Iterator[tuple[tuple[Any, ...], tuple[Any, ...], Any]]:
        """Yield ``(path, block, cell or value)`` for every field below ``node``.

        The block is determined by the map key that is closest to the root. See `flatten` for ``is_image``.
        """
        template: Any = self._templates.get(path)
        if template is None and type(node) in _PLAIN_TYPES:
            yield path, block, node
            return
        if template is not None and not is_image:
            self._require_same_class(node, template, path)
        if is_record(node):
            constants = _find_constant_fields(node)
            for name in get_field_names(type(node)):
                child, child_path = getattr(node, name), (*path, name)
                if name in constants:
                    self._require_constant(child_path, child)
                elif child is not self._scope and not (is_image and child_path in self._scope_paths):
                    yield from self._walk_fields(child, child_path, block, is_image=is_image)
        elif path in self._dynamic_dicts and isinstance(node, Mapping):
            yield path, block, self._dynamic_dicts[path](node)
        elif isinstance(template, Cell) and is_image and isinstance(node, template.takes):
            yield path, block, type(template)(node)
        elif isinstance(node, dict) or (path in self._fixed_orders and isinstance(node, Mapping)):
            has_same_keys = (
                path in self._fixed_orders and len(node) == len(template) and all(k in node for k in template)
            )
            for key in template if is_image and has_same_keys else node:
                child_block = path if block else (*path, key)
                yield from self._walk_fields(node[key], (*path, key), child_block, is_image=is_image)
        else:
            yield path, block, node

    def _require_same_class(self, node: Any, template: Any, path: tuple[Any, ...]) -> None:
        """Raise `ContractError` unless the proxy that is built from ``template`` behaves like ``node``."""
        if not _is_inner_node(node):
            return
        if isinstance(template, dict):
            is_same_class = isinstance(node, Mapping) and has_same_class(node, template)
        else:
            is_same_class = node.__class__ is template.__class__
            names = get_field_names(type(template)) if is_record(template) else CELL_ATTRIBUTES
            reject_hidden_attributes(node, names, self._where)
        if not is_same_class:
            label = f"'{StateField(path, ()).label}'" if path else "the state"
            raise ContractError(
                f"{label} is an instance of {node.__class__.__name__} in one initial state, "
                f"and of {template.__class__.__name__} in another",
                where=self._where,
                remedy="use the same classes in all initial states, and keep the difference in a field",
            )

    def _is_marked(self, mark: str, path: tuple[Any, ...]) -> bool:
        """Return whether the field at ``path``, or an ancestor, is marked ``durable`` or ``ignored`` (``mark``)."""
        return any(path[: length + 1] in self._marked[mark] for length in range(len(path)))

    def _require_constant(self, path: tuple[Any, ...], value: Any) -> None:
        """Raise `ContractError` if a constant field differs between initial states."""
        if not is_same_value(self._constants.setdefault(path, value), value):
            raise ContractError(
                f"the constant field '{StateField(path, ()).label}' differs between initial states",
                where=self._where,
                remedy="use the same value in all initial states, or declare the field without constant()",
            )

    def flatten(self, state: Any, description: str = "an initial state", *, is_image: bool = False) -> Exact:
        """Validate a state tree and return its field values. Error messages refer to the state as ``description``.

        An image of another object (``is_image``), as under a refinement mapping, may have other classes and key orders.
        """
        values: list[Any] = []
        expected = iter(self._declared_fields)
        remedy = (
            "all states must have the same fields and dict keys, in the same order, as the first initial state; "
            "use DictOf for a dict whose keys vary"
        )
        for path, _, node in self._walk_fields(state, (), (), is_image=is_image):
            value = node.value if isinstance(node, Cell) else node
            if (field := next(expected, None)) is None or Exact(field.path) != path:
                location = f"'{StateField(path, ()).label}'" if path else "its root"
                raise ContractError(
                    f"{description} has a different structure at {location}", where=self._where, remedy=remedy
                )
            values.append(self.check_value(len(values), value, self._where))
        if missing := next(expected, None):
            raise ContractError(
                f"{description} lacks the field '{missing.label}'", where=self._where, remedy=remedy
            )
        for index in self.ignored:
            values[index] = self._ignored_values.setdefault(index, values[index])
        groups = frozenset(() if is_image else find_groups(self.sharing.list_places(state)))
        self.sharing.is_possible |= bool(groups)
        if self.sharing.is_tracked:
            values.append(self.check_value(len(values), groups))
        return Exact((*values, _NO_FAILURES))

    def check_value(self, index: int, value: Any, where: str = "") -> Any:
        """Return ``value`` interned; raise `ContractError` if field ``index`` may not hold it."""
        if value.__class__ in ATOMIC_TYPES:
            return value
        try:
            return self._pool.intern(value)
        except InvalidValueError as reason:
            raise ContractError(
                f"field '{self.fields[index].label}' cannot hold {reason}",
                where=where or locate_caller(),
                remedy=suggest_replacement(value, self.fields[index].cell) or f"use {VALUE_TYPES}",
            ) from None

    def check_arguments(self, index: int, args: tuple[Any, ...]) -> Exact:
        """Validate and intern the arguments of an operation or projection: they end up in the field or in a table."""
        if not args:
            return _NO_ARGUMENTS
        return Exact([self.check_value(index, argument) for argument in args])

    def check_result(self, function: Callable[..., Any], result: Any) -> Any:
        """Return a projection's result interned; raise `ContractError` if it is not a valid value."""
        try:
            return result if result.__class__ in ATOMIC_TYPES else self._pool.intern(result)
        except InvalidValueError as reason:
            raise ContractError(
                f"the view function '{function.__qualname__}' returned {reason}",
                where=locate_function(function),
                remedy=f"return {VALUE_TYPES}",
            ) from None

    def call_operation(
        self, function: Callable[..., Any], value: Any, args: tuple[Any, ...], where: str = ""
    ) -> Any:
        """Return ``function(value, *args)``; reject an argument that equals a set member of a different type."""
        if isinstance(value, frozenset) and function not in ENGINE_VIEWS:
            for argument in args:
                if argument in value and not is_same_value(
                    held := next(m for m in value if m == argument), argument, compared_only=True
                ):
                    raise ContractError(
                        f"a set holds {held!r}, which Python considers equal to {argument!r} although the types differ",
                        where=where or locate_caller(),
                        remedy="use enum.Enum instead of IntEnum or StrEnum, or give the members different values",
                    )
        return function(value, *args)

    def build_proxy(self, accessor: StateAccessor) -> Any:
        """Return an object that has the attributes of a state and is backed by ``accessor``."""
        proxy = self._build_node(self._root, (), self._shared_nodes).build_proxy(self.hide_ignored(accessor))
        # Each root proxy has a class of its own. See `model_calls`.
        cls = type(proxy)
        cls._sharing_ = self.sharing
        if self.sharing.is_tracked:  # the search without tracking has tested the orders
            cls._probe_ = SharingProbe(self, accessor)
        else:
            cls._probe_ = OrderProbe(self, accessor) if self._has_unknown_order else None
        return proxy

    def build_root_node(self) -> SchemaNode:
        """Build the schema node of the whole state, with new proxy classes."""
        return self._build_node(self._root, (), {})

    def hide_ignored(self, accessor: StateAccessor) -> StateAccessor:
        """Return the accessor for a proxy that is backed by ``accessor``."""
        return IgnoringAccessor(accessor, self.ignored) if self.ignored else accessor

    def _build_node(
        self, node: Any, path: tuple[Any, ...], built: dict[tuple[Any, ...], SchemaNode]
    ) -> SchemaNode:
        """Build the schema node of the record, dict or cell at ``path``. ``built`` caches the children of records."""
        label = StateField(path, ()).label if path else "the state"
        if is_record(node):
            fields: dict[str, int] = {}
            children: dict[str, SchemaNode] = {}
            constants: dict[str, Any] = {}
            constant_names = _find_constant_fields(node)
            for name in get_field_names(type(node)):
                child = getattr(node, name)
                if child is self._scope or name in constant_names:
                    constants[name] = child
                elif _is_inner_node(child):
                    if (*path, name) not in built:
                        built[*path, name] = self._build_node(child, (*path, name), built)
                    children[name] = built[*path, name]
                else:
                    fields[name] = self.index[*path, name]
            record = RecordNode(label, type(node), fields, children, constants)
            record.forbid_attributes(getattr(node, "__dict__", ()))
            return record
        if path in self._dynamic_dicts:
            return CellNode(label, self._dynamic_dicts[path], self.index[path], self.wrap_cell_accessor)
        if isinstance(node, dict):
            if len({_is_inner_node(child) for child in node.values()}) > 1:
                raise ContractError(
                    f"the dict '{label}' mixes immutable values with dataclasses, cells or dicts",
                    where=self._where,
                    remedy="use only immutable values in the dict, or only mutable dataclasses, cells and dicts",
                )
            if _is_inner_node(next(iter(node.values()), None)):
                members = {key: self._build_node(child, (*path, key), built) for key, child in node.items()}
                return FixedMapNode({}, members, node, self._fixed_orders[path])
            return FixedMapNode(
                {key: self.index[*path, key] for key in node}, {}, node, self._fixed_orders[path]
            )
        return CellNode(label, type(node), self.index[path], self.wrap_cell_accessor)

    def wrap_cell_accessor(self, accessor: StateAccessor, _index: int) -> StateAccessor:
        """Return the accessor through which a cell sees its value as one field. Partitioned schemas override this."""
        return accessor

    def permute_fields(self, mapping: Mapping[Id, Id]) -> list[int]:
        """Return, for each field, the index of the field that it becomes when ``mapping`` is applied to its path."""
        key = tuple(mapping.items())
        if key not in self._field_permutations:
            self._field_permutations[key] = [
                self.index[permute(f.path, mapping)] for f in self.fields[: self.failed_index + 1]
            ]
        return list(self._field_permutations[key])
