"""The catalog of property names that models and trace validation share, with their descriptions and former names."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from zabcheck.checker.diagnostics import abbreviate_names
from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

V = TypeVar("V")


class Entry(NamedTuple):
    """The description and source of one property in a `Glossary`."""

    sentence: str
    source: str = ""
    fault: str = ""
    """The consequence of a violation, such as ``lose a committed transaction``."""


NO_ENTRY = Entry("")


class PropertyLabels(dict[str, str]):
    """Maps a property's name to the label that text shows for it, by default the name. JSON always has the name."""

    def __missing__(self, name: str) -> str:
        return name


def format_names(names: Iterable[str], labels: PropertyLabels, *, is_complete: bool = False) -> str:
    """List the labels of some properties. The main properties come first, because a long list is shortened."""
    ordered = [labels[name] for name in sorted(names, key=lambda name: name not in labels)]
    return ", ".join(ordered) if is_complete else abbreviate_names(ordered)


@dataclass(frozen=True)
class Glossary:
    """A catalog of properties by name, with the former names of renamed ones."""

    entries: Mapping[str, Entry] = field(default_factory=dict)
    former: Mapping[str, str] = field(default_factory=dict)
    """Maps former names that still work to the current names."""
    changed: Mapping[str, str] = field(default_factory=dict)
    """Maps former names that now denote another property to the current names."""
    labels: PropertyLabels = field(default_factory=PropertyLabels)
    """The labels of the main properties."""

    def present(self, name: str, known: Collection[str]) -> str:
        """Return the current name, among ``known``, of the property that is or was called ``name``; else ``name``.

        Raises:
            UsageError: ``name`` now denotes a different property.
        """
        if name in known:
            return name
        if (new := self.changed.get(name)) in known:
            description = self.entries[name].sentence
            raise UsageError(
                f"property '{name}' was renamed to '{new}' in this model",
                hint=f"use '{new}'; '{name}' now names a different property: {description.removesuffix('.')}",
            )
        new = self.former.get(name)
        return new if new is not None and new in known else name


class AliasedDict(dict[str, V]):
    """A dict keyed by property name in which lookups also accept former names."""

    def __init__(self, glossary: Glossary, items: Mapping[str, V]) -> None:
        super().__init__(items)
        self._glossary = glossary

    def __missing__(self, name: str) -> V:
        current_name = self._glossary.present(name, self)
        if current_name not in self:
            raise KeyError(name)
        return self[current_name]
