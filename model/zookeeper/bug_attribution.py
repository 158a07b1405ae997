"""Remarks on a verdict: the known bug that was found, and those that the bounds are too narrow for."""

from __future__ import annotations

from dataclasses import replace
from textwrap import wrap
from typing import TYPE_CHECKING, Any

from zabcheck.checker import KnownBug
from zabcheck.model.zookeeper.catalog.bugs import BUGS, WIDER_BOUNDS
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES, list_release_bugs
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.model.zookeeper.scope import Scope, model

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from zabcheck.checker.dsl.model import ViolationContext
    from zabcheck.model.zookeeper.catalog.bugs import Bug

MAX_REMARK_LINES, REMARK_WIDTH = 2, 76
"""The room for a sentence, as a terminal of 80 columns shows it."""
RECONFIG_ONLY_OPTIONS = ("spares", "change", "change_by")
"""Options that mean nothing without ``--reconfigurations``."""
SMALLER_IS_WIDER = ("window", "counter")
"""Options of which a smaller number shows more."""


@model.remarks
def attribute_known_bugs(scope: Scope, violated: ViolationContext[Scope] | None) -> Iterator[str | KnownBug]:
    """The known bug that was found, and the known bugs that are outside the bounds."""
    found = {bug.name: bug for bug in _find_causing_bugs(scope, violated)} if violated else {}
    yield from found.values()
    hidden = [
        f"{bug.name} ({' '.join(lacking)})"
        for bug in list_release_bugs(scope.release)
        if bug.name not in found
        if not bug.switches.keys() & dict(scope.changed)
        and (lacking := _list_missing_options(scope, bug.needs))
    ]
    if hidden:
        shown = sorted(hidden, key=len)
        while (
            len(
                wrap(
                    text := _format_hidden_bugs(scope.release, shown, len(hidden) - len(shown)), REMARK_WIDTH
                )
            )
            > MAX_REMARK_LINES
        ):
            shown.pop()
        yield text


@model.pass_remarks
def list_missed_bugs(scope: Scope, selected: tuple[str, ...]) -> Iterator[str]:
    """Name the known bugs, of the release or switched on, that violate a selected property in wider bounds."""
    changed = dict(scope.changed).items()
    own = [bug for bug in list_release_bugs(scope.release) if not bug.switches.keys() & dict(changed)]
    present = [bug for bug in BUGS if bug in own or bug.switches.items() <= changed]
    for name in selected:
        missed = []
        for bug in present:
            if name in bug.caught_by:
                lacking = _list_missing_options(
                    scope, {**bug.needs, **WIDER_BOUNDS.get((bug.name, name), {})}
                )
                missed.append(f"{bug.name} ({' '.join(lacking) or f'see zabcheck bugs {bug.name}'})")
        if missed:
            yield f"known bugs that violate {name} in wider bounds: {', '.join(missed)}"


def _find_causing_bugs(scope: Scope, violated: ViolationContext[Scope]) -> Iterator[KnownBug]:
    """The bugs, of the release or switched on, that make the run possible with everything else fixed.

    A release may come to grief before the property that a bug is known for is false: then those that the run needs.
    The same mistake may have several reports, of several lines of releases: then the one that was asked for.
    """
    own, switched_on = list_release_bugs(scope.release), dict(scope.changed).items()
    found = [
        bug
        for bug in BUGS
        if (bug in own and violated.property in bug.caught_by) or bug.switches.items() <= switched_on
        if violated.reproduces_in(replace(scope, release=FIXED, changed=tuple(bug.switches.items())))
    ]
    for bug in (
        [bug for bug in found if bug.name in violated.variants]
        or found
        or [bug for bug in own if not violated.reproduces_in(_fix_bug(scope, bug))]
    ):
        yield KnownBug(bug.name, bug.history, bug.url)


def _fix_bug(scope: Scope, bug: Bug) -> Scope:
    """The release with one of its bugs fixed."""
    fixed = tuple((switch, getattr(RELEASE_SWITCHES[FIXED], switch)) for switch in bug.switches)
    return replace(scope, changed=(*fixed, *scope.changed))


def _format_hidden_bugs(release: str, shown: list[str], more: int) -> str:
    rest = [f"{more} more: zabcheck releases {release}"] if more else []
    return f"known in {release}, outside these bounds: {', '.join([*shown, *rest])}"


def _list_missing_options(scope: Scope, needs: Mapping[str, Any]) -> list[str]:
    """The options that ``scope`` lacks for a bug to show; those that ``needs`` does not name are as by default."""
    shows = replace(Scope(), **needs)
    lacking = {
        name: needed
        for name, needed in vars(shows).items()
        if shows.reconfigurations or name not in RECONFIG_ONLY_OPTIONS
        if isinstance(needed, (int, str))
        and name not in ("release", "reduced", "start")
        and not _covers(name, getattr(scope, name), needed)
    }
    # The coarse election has no rounds, and is far cheaper than a further round.
    if shows.election == "coarse" and "rounds" in lacking:
        del lacking["rounds"]
        if scope.election == "fine":
            lacking["election"] = "coarse"
    return [f"--{name.replace('_', '-')} {needed}" for name, needed in lacking.items()]


def _covers(name: str, value: Any, needed: int | str) -> bool:
    """True if an option's value explores all that the ``needed`` one does."""
    if isinstance(needed, str):
        return value in (needed, "fine", "all", "any")
    return bool(value <= needed if name in SMALLER_IS_WIDER else value >= needed)
