"""Collect the names that shipped models put into results, generated tests and recordings."""

import dataclasses
import enum
import inspect
import re
import sys
import typing

import zabcheck.model
from tests.compatibility.python_surface import format_default, list_fields


def collect(names):
    for name in names:
        model = zabcheck.model.models().get(name) or zabcheck.model.shipped(name)
        key = f"model {name}"
        yield "models", [name]
        yield f"{key} properties", model.properties
        former = model.glossary.former if hasattr(model, "glossary") else {}
        yield f"{key} properties", [alias for alias, name in former.items() if name in model.properties]
        yield f"{key} variants", model.variants
        yield f"{key} transitions", map(format_transition, model.transitions.values())
        for field in dataclasses.fields(model.scope):
            if "help" in field.metadata:
                yield f"{key} scope", [f"{field.name}={format_default(field.default)}"]
                if field.metadata["choices"]:
                    yield f"{key} scope {field.name}", field.metadata["choices"]
        state = next(iter(model.initial_states(model.scope())))
        yield from describe_record(key, type(state), "state", set(model.scope.__mro__))
        # Messages that no annotation mentions, such as the members of an untyped set.
        module = sys.modules[type(state).__module__]
        for cls in find_classes(" ".join(vars(module)), type(state)):
            if cls.__module__ == module.__name__ and list_fields(cls) and not is_mutable(cls):
                yield from describe_class(key, cls, "state", set(model.scope.__mro__))


def is_mutable(cls):
    return dataclasses.is_dataclass(cls) and not cls.__dataclass_params__.frozen


def format_transition(transition):
    _state, *parameters = inspect.signature(transition.function).parameters
    return f"{transition.name}({','.join(parameters)})"


def describe_record(key, cls, path, seen):
    """Mutable records appear in results by field path only, so their class names are not pinned."""
    for field in dataclasses.fields(cls):
        if not field.metadata.get("constant"):
            yield f"{key} {path}", [field.name]
            for child in find_classes(field.type, cls):
                yield from describe_class(key, child, f"{path}.{field.name}", seen)


def describe_class(key, cls, path, seen):
    if cls in seen:
        return
    if is_mutable(cls):
        yield from describe_record(key, cls, path, seen | {cls})
        return
    if issubclass(cls, enum.Enum):
        yield f"{key} enum members", cls.__members__
    elif dataclasses.is_dataclass(cls) or list_fields(cls):
        yield f"{key} value {cls.__name__}", list_fields(cls)
    for annotation in (*inspect.get_annotations(cls).values(), *getattr(cls, "__orig_bases__", ())):
        for child in find_classes(annotation, cls):
            yield from describe_class(key, child, path, seen | {cls})


def find_classes(annotation, owner):
    """Yield the model classes in an annotation, including every message of a union."""
    annotation = getattr(annotation, "__forward_arg__", annotation)
    if isinstance(annotation, str):
        for name in re.findall(r"\b[A-Z]\w+", annotation):
            yield from find_classes(resolve(name, owner), owner)
    elif inspect.isclass(annotation) and annotation.__module__.startswith("zabcheck.model"):
        yield annotation
    for argument in typing.get_args(annotation):
        yield from find_classes(argument, owner)


def resolve(name, owner):
    """Look up a name in the owner's module, which may import it under ``TYPE_CHECKING`` only."""
    module = sys.modules[owner.__module__]
    if not hasattr(module, name):
        pattern = rf"from (zabcheck\S+) import (?:\([^)]*|.*)\b{name}\b"
        imported = re.search(pattern, inspect.getsource(module))
        module = imported and sys.modules[imported[1]]
    return getattr(module, name, None)
