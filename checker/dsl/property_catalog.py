"""The catalog of property names that models and trace validation share, with their descriptions and labels."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from zabcheck.checker.diagnostics import abbreviate_names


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
    """A catalog of properties by name."""

    entries: Mapping[str, Entry] = field(default_factory=dict)
    labels: PropertyLabels = field(default_factory=PropertyLabels, kw_only=True)
    """The labels of the main properties."""

    def add_labels(self, names: Collection[str]) -> list[str]:
        """Return ``names``, followed by the labels of those that have one."""
        return [*names, *(label for name, label in self.labels.items() if name in names)]

    def present(self, name: str, known: Collection[str]) -> str:
        """Return the name, among ``known``, of the property with this name or label; else ``name``."""
        if name in known:
            return name
        return next((key for key, label in self.labels.items() if label == name and key in known), name)


class LabeledDict[V](dict[str, V]):
    """A dict keyed by property name in which lookups also accept labels."""

    def __init__(self, glossary: Glossary, items: Mapping[str, V]) -> None:
        super().__init__(items)
        self._glossary = glossary

    def __missing__(self, label: str) -> V:
        if (name := self._glossary.present(label, self)) not in self:
            raise KeyError(label)
        return self[name]
