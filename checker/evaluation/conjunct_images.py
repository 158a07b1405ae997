"""Finds the conjunct that corresponds to another after a permutation of ids.

A conjunct is a sequence of choices. Each option gets a *label*, a value that can be permuted, and the image of a
conjunct chooses the permuted labels. Soundness requires only that this pairs the options of a choice one to one: if
the images of all conjuncts in a state are true, they are then all the conjuncts in the image of that state.
The runs of a split step (see `set_choices`) are paired in the same way.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any

from zabcheck.checker.dsl.proxy_classes import StateProxy
from zabcheck.checker.dsl.values import explain_invalid_value
from zabcheck.checker.evaluation.state_proxies import NestedFixedKeyDict

# The value that stands for an option, and the number of earlier options with that value.
Label = tuple[Any, int]
# The labels of all options, and the chosen one. Options that are a range have only their count and the chosen index.
LabeledChoice = tuple[frozenset[Label], Label] | tuple[int, int]
LabeledConjunct = tuple[LabeledChoice, ...]


class NoImageError(Exception):
    """A conjunct has no image that is known to be true, although the whole invariant may be symmetric."""


class OptionLabeler:
    """Labels the options of choices. A mutable part of the state ``proxy`` is labeled with its path."""

    def __init__(self, proxy: StateProxy) -> None:
        self._proxy = proxy

    @cached_property
    def _paths(self) -> dict[int, tuple[Any, ...]]:
        return dict(_list_paths(self._proxy, ()))

    def describe_choice(self, options: Sequence[Any], index: int) -> LabeledChoice:
        """Return the choice of the option at ``index``."""
        if type(options) is range:
            return len(options), index
        labels = self._label_options(options)
        return frozenset(labels), labels[index]

    def find_option(self, options: Sequence[Any], choice: LabeledChoice) -> int:
        """Return the index of the option that ``choice`` chose; raise `NoImageError` unless it had these options."""
        match choice:
            case (int(count), int(index)) if count == len(options):
                return index
            case (frozenset(wanted), tuple(chosen)) if len(wanted) == len(options):
                labels = self._label_options(options)
                if wanted == set(labels):
                    return labels.index(chosen)
                # combinations() lists each pair in one order only.
                unordered = list(map(_ignore_order, labels))
                if len(set(unordered)) == len(labels) and set(map(_ignore_order, wanted)) == set(unordered):
                    return unordered.index(_ignore_order(chosen))
        raise NoImageError

    def _label_options(self, options: Sequence[Any]) -> list[Label]:
        counts: dict[Any, int] = {}
        labels = []
        for value in map(self._to_value, options):
            counts[value] = counts.get(value, -1) + 1
            labels.append((value, counts[value]))
        return labels

    def _to_value(self, option: Any) -> Any:
        if type(option) is tuple:
            return tuple(map(self._to_value, option))
        if isinstance(option, StateProxy):
            return self._paths.get(id(option))
        return None if explain_invalid_value(option) else option


def _list_paths(proxy: StateProxy, path: tuple[Any, ...]) -> Iterator[tuple[int, tuple[Any, ...]]]:
    yield id(proxy), path
    is_dict = isinstance(proxy, NestedFixedKeyDict)
    for key, child in dict.items(proxy) if is_dict else enumerate(proxy._list_children_()):  # type: ignore[arg-type]
        if isinstance(child, StateProxy):
            yield from _list_paths(child, (*path, key))


def _ignore_order(label: Label) -> Label:
    value, count = label
    return frozenset(Counter(value).items()) if type(value) is tuple else value, count
