"""The decisions that the native engine takes before it learns anything; where one proves wrong, it begins anew."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(frozen=True)
class Layout:
    """The arrangement of a model's states and tables in a core. Fields are given by their numbers in the `Shape`."""

    parts: dict[int, int] = field(default_factory=dict)
    """by set, the number of fields that it is kept in, if that is more than one (`parts`)"""
    watched: dict[int, frozenset[int]] = field(default_factory=dict)
    """by instance of a step property, all fields that it reads in any state; other writes need not be shown to it"""
    blocks: tuple[int, ...] = ()
    """by record of the state, the block that it shares with others (`blocks`); empty until that is chosen"""
