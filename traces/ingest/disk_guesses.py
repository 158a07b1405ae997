"""Finds each server's layout, and lists the other layouts that are possible if only a guess selects its disk.

A folder's depth or a name such as ``backup`` is a guess. A ``myid`` or the name of the ``dataDir`` is evidence,
unless it lies in what may be a backup of another folder. Even a server's only folder is a guess if an empty
``version-2`` or a lone ``myid`` suggests that it is a copy. So are files that the disk lacks, if they lie in an archive
within its ``version-2`` or in a second archive such as ``version-2-part2.tgz``. Files in a subfolder, or outside a
``dataDir`` that its name and ``myid`` identify, count as set aside by an operator.

The recording is validated with each combination of layouts, up to `MAX_READINGS`. A pass needs all of them. So does a
loss, divergence or violation, unless it shows without the guessed disks.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import islice, product
from math import prod
from typing import TYPE_CHECKING

from zabcheck.traces.ingest.disk_images import DiskMatcher, Sign
from zabcheck.traces.ingest.disk_layout import DiskLayout, Guess

if TYPE_CHECKING:
    from zabcheck.traces.ingest.discovered_files import DiscoveredFiles
    from zabcheck.traces.ingest.unread_archives import UnreadArchive

# Each combination of the servers' layouts costs a validation. This is enough for three folders on three servers.
MAX_READINGS = 27


def find_layouts(
    files: DiscoveredFiles, sids: Iterable[int], read_errors: list[str]
) -> dict[int, DiskLayout]:
    """Return the servers' layouts. If one of several folders must be guessed, all are copies, and an error says so."""
    matchers = {sid: DiskMatcher(files, sid) for sid in sids}
    usual = set[Sign]().union(*(each.signs for each in matchers.values()))
    layouts = {
        sid: _doubt_parts(files, sid, matcher, _find_layout(sid, matcher, usual, read_errors))
        for sid, matcher in matchers.items()
    }
    for sid, layout in layouts.items():
        archives = (each for each in files.unread_archives if each.owner in (sid, None))
        if any(_may_hold_disk(each, matchers[sid], layout) for each in archives):
            layouts[sid] = layout.without_disk(is_disk_unknown=True)
    return layouts


def _find_layout(sid: int, matcher: DiskMatcher, usual: set[Sign], read_errors: list[str]) -> DiskLayout:
    lacking = usual - matcher.signs
    layout = matcher.build_layout(lacking)
    if matcher.rivals:
        message = (
            f"server {sid} has data files in several directories ({', '.join(matcher.list_rivals())}), and nothing "
            "shows from which it starts; leave out the others, or put only that version-2 and its myid at the top "
            "of the server's folder"
        )
        read_errors.append(message)
        readings = tuple(islice(_list_layouts(matcher, usual), MAX_READINGS + 1))
        unknown = layout.without_disk(is_disk_unknown=True)
        return replace(unknown, guess=Guess(message, readings, unknown))
    namesakes = matcher.list_namesakes()
    others = list(dict.fromkeys((*matcher.list_possible_disks(), *namesakes)))
    if folder := matcher.find_possible_copy(lacking):
        # No error yet, because a recovery plan can replace such a disk. See `DiskLayout.unread`.
        message = _describe_possible_copies(sid, [folder, *layout.guessed_parts, *others])
        as_copy = layout.without_disk(is_disk_unknown=not matcher.is_wiped_beside_myid)
        readings = (layout, as_copy, *map(layout.with_disk, others))
        if matcher.may_be_wiped and as_copy.is_disk_unknown:
            readings += (layout.without_disk(is_disk_unknown=False),)
        return replace(layout, guess=Guess(message, readings, as_copy))
    if matcher.data_folder and namesakes:
        message = _describe_possible_copies(sid, [matcher.data_folder, *namesakes])
        readings = (layout, *map(layout.with_disk, namesakes))
        return replace(layout, guess=Guess(message, readings, layout.without_disk(is_disk_unknown=True)))
    if others and not matcher.data_folder:
        # A server that runs has a version-2, so a healthy ensemble suggests that the recording has renamed it.
        readings = (layout, *map(layout.with_disk, others))
        unknown = layout.without_disk(is_disk_unknown=True)
        guess = Guess(_describe_possible_copies(sid, others), readings, unknown, is_settled=True)
        return replace(layout, guess=guess)
    return layout


def _doubt_parts(files: DiscoveredFiles, sid: int, matcher: DiskMatcher, layout: DiskLayout) -> DiskLayout:
    """Return the layout with the readings in which the disk has fewer files, or more."""
    if layout.guessed_parts:
        message = (
            f"nothing shows whether server {sid} reads {', '.join(layout.guessed_parts)}, which may be a copy; "
            "give each version-2 the folder name that it has in the zoo.cfg, or leave out the copy"
        )
        layout = layout.with_reading(layout.without_guessed_parts(), message)
    if parts := matcher.list_possible_parts(layout):
        message = (
            f"nothing shows whether server {sid} reads the files in {', '.join(parts)}, which its version-2 lacks; "
            "if it does, move them there, and otherwise move them to a folder named backup"
        )
        layout = layout.with_reading(layout.with_parts(parts), message)
    unread = [name for name, owner in files.unread_data.items() if owner in (sid, None)]
    if unread and layout.files:
        layout = layout.with_reading(
            layout.without_disk(is_disk_unknown=True), describe_unread_data(unread[0])
        )
    return layout


def describe_unread_data(name: str) -> str:
    return (
        f"{name}: this transaction log or snapshot is renamed or compressed, and is not read; "
        "restore its name and its format, or remove it"
    )


def _describe_possible_copies(sid: int, folders: list[str]) -> str:
    return (
        f"nothing shows whether server {sid} starts from {', '.join(folders)}, which may be a copy; "
        "supply the version-2 from which it starts with its myid beside it, or leave out the copy"
    )


def _list_layouts(best: DiskMatcher, usual: set[Sign]) -> Iterator[DiskLayout]:
    """Yield the layout of the best guess, and then those in which some guesses are wrong."""
    matchers, seen = [best], {best.excluded}
    for matcher in matchers:
        yield matcher.build_layout(usual - matcher.signs)
        for excluded in (matcher.excluded | {folder} for folder in matcher.rivals):
            if excluded not in seen:
                seen.add(excluded)
                matchers.append(matcher.exclude(excluded))


def _may_hold_disk(archive: UnreadArchive, matcher: DiskMatcher, layout: DiskLayout) -> bool:
    """Return whether an unread archive may hold a part of the disk, which is unlikely far from a known one."""
    has_logs = any(file.basename.startswith("log.") for file in layout.files)
    is_disk_known = matcher.is_identified and has_logs and layout.guess is None
    return archive.is_in_server_folder or not is_disk_known


def list_readings(guesses: Mapping[int, Guess]) -> list[dict[int, DiskLayout]] | None:
    """Return each combination of possible layouts, with the best guess first, or ``None`` if there are too many."""
    options = [each.readings for each in guesses.values()]
    if prod(map(len, options)) > MAX_READINGS:
        return None
    return [dict(zip(guesses, each, strict=True)) for each in product(*options)]
