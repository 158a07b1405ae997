"""Restricted unpickling of a model's values."""

import dataclasses
import pickle
import sys
from enum import Enum
from typing import IO, TYPE_CHECKING, Any

from zabcheck.checker.dsl.class_names import find_stable_name, is_shipped_module
from zabcheck.checker.dsl.dict_of import Kept
from zabcheck.checker.dsl.erased import Erased
from zabcheck.checker.dsl.process import Answer, Task
from zabcheck.checker.dsl.values import LEAF_TYPES, Exact, Id, get_stable_class_name
from zabcheck.checker.errors import SHAPE_ERRORS
from zabcheck.checker.native_engine.source_dependencies import find_model_modules
from zabcheck.checker.native_engine.state_layout import Layout

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model

UNPICKLING_ERRORS = (pickle.UnpicklingError, EOFError, *SHAPE_ERRORS)
CHECKER_CLASSES = (Layout, Id, Exact, Kept, Task, Answer, Erased)


@dataclasses.dataclass
class _Features:
    """Stands in for a cached attribute that the scopes of ZooKeeper had up to release 0.7.0. Nothing reads it."""


class DataUnpickler(pickle.Unpickler):
    """An unpickler of plain data, which resolves no name."""

    def find_class(self, module: str, name: str) -> Any:
        raise pickle.UnpicklingError(f"{module}.{name} is not a class of the model")


class ValueUnpickler(DataUnpickler):
    """An unpickler that instantiates only the value classes of one model, and imports nothing."""

    def __init__(self, file: IO[bytes], model: Model[Any] | None) -> None:
        super().__init__(file)
        self._modules = _find_modules(model) if model else set()
        shipped = [
            value
            for module in filter(is_shipped_module, self._modules)
            for value in vars(sys.modules[module]).values()
            if _is_value_class(value, module)
        ]
        self._shipped = {get_stable_class_name(cls): cls for cls in (*shipped, *CHECKER_CLASSES)}

    def find_class(self, module: str, name: str) -> Any:
        """Resolve a class of the model, even if its module has moved within zabcheck."""
        if (module, name) == ("builtins", "getattr"):
            return _get_enum_member
        if (module, name) == ("zabcheck.model.zookeeper.catalog.revisions", "Features"):
            return _Features
        if module in self._modules:
            cls: Any = sys.modules[module]
            for part in name.split("."):
                cls = vars(cls).get(part)  # `getattr` on a module may run its code
                if not isinstance(cls, type):
                    break
            if _is_value_class(cls, module):
                return cls
        if moved := self._shipped.get(find_stable_name(module, name)):
            return moved
        return super().find_class(module, name)


def _find_modules(model: Model[Any]) -> set[str]:
    """Return the names of the modules from which the model's value classes may be unpickled."""
    declarations = (*model.transitions.values(), *model.properties.values())
    functions = [function for item in declarations for function in (item.function, item.over)]
    functions += [model._initial, getattr(model, "recipe", None)]  # noqa: SLF001 - same package
    roots = {getattr(item, "__module__", None) or "" for item in (model.scope, *functions)}
    roots = {name for name in roots if name in sys.modules and not name.startswith("zabcheck.checker")}
    return set(find_model_modules(roots))


def _is_value_class(cls: object, module: str) -> bool:
    """Return whether ``cls`` is defined in ``module`` and is a kind of class that a state can hold."""
    return (
        isinstance(cls, type)
        and cls.__module__ == module
        and (issubclass(cls, (*LEAF_TYPES, tuple, frozenset)) or dataclasses.is_dataclass(cls))
    )


def _get_enum_member(owner: Any, name: str) -> Any:
    """Stand in for ``getattr``, through which some Python versions pickle enum members."""
    if not (isinstance(owner, type) and issubclass(owner, Enum)):
        raise pickle.UnpicklingError("getattr is applied to a value that is not an enum")
    return owner[name]
