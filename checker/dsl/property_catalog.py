"""Names of properties that several models and recordings share, each with one sentence and one source."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

V = TypeVar("V")


class Entry(NamedTuple):
    """The meaning of a property's name, wherever it is judged."""

    sentence: str
    source: str = ""
    fault: str = ""
    """the harm of a violation, such as ``lose a committed transaction``"""


NO_ENTRY = Entry("")


@dataclass(frozen=True)
class Glossary:
    """Properties by name, and the names that some of them had before."""

    entries: Mapping[str, Entry] = field(default_factory=dict)
    former: Mapping[str, str] = field(default_factory=dict)
    """old names that still work, each with the present one"""
    changed: Mapping[str, str] = field(default_factory=dict)
    """old names that another property has now, each with the present one"""

    def present(self, name: str, known: Collection[str]) -> str:
        """The name among ``known`` ones of the property that is or was called ``name``; else ``name`` itself.

        Raises:
            UsageError: another property is called so now.
        """
        if name in known:
            return name
        if (new := self.changed.get(name)) in known:
            now = self.entries[name].sentence
            raise UsageError(f"the property that was called {name} is {new} now; {name} says: {now}")
        new = self.former.get(name)
        return new if new is not None and new in known else name


class AliasedDict(dict[str, V]):
    """A table by names of properties, in which an old name finds the property as well."""

    def __init__(self, glossary: Glossary, found: Mapping[str, V]) -> None:
        super().__init__(found)
        self._glossary = glossary

    def __missing__(self, name: str) -> V:
        present = self._glossary.present(name, self)
        if present not in self:
            raise KeyError(name)
        return self[present]
