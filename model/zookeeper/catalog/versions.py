"""The versions of ZooKeeper: their names, as people and logs write them, their order, and ranges of them."""

from __future__ import annotations

import math
import re

from zabcheck.checker import UsageError
from zabcheck.model.formatting import join_with_and

LATEST_PATCH = {"3.4": 14, "3.5": 10, "3.6": 4, "3.7": 2, "3.8": 6, "3.9": 5}
"""The last release of each line; all from 3.4.0 on are known."""
MASTER, FIXED = "master", "fixed"
"""The next release, and that one with all known bugs fixed."""
RELEASE_ALIASES = {"mended": FIXED}
"""Names that gate files and reports of earlier days have."""
NUMBERED_RELEASES = tuple(
    f"{line}.{patch}" for line, last in LATEST_PATCH.items() for patch in range(last + 1)
)
RELEASE_NAMES = (*NUMBERED_RELEASES, MASTER, FIXED)
"""All that can be asked for, oldest first."""


def resolve_release(version: str) -> tuple[str, str]:
    """The release in `RELEASED` that a version stands for, and a remark where it is another one.

    Vendors and candidates (``3.8.4-cdh7``, ``v3.9.5-rc1``) are the release that they were made from; a patch that is
    not known yet is the last one of its line, and a later line is ``master``.

    Raises:
        UsageError: no version, or one of a line of which nothing is known.
    """
    word = version.strip().removeprefix("v")
    if (name := RELEASE_ALIASES.get(word, word)) in RELEASE_NAMES:
        return name, ""
    written = re.match(r"(\d{1,9})\.(\d{1,9})(?:\.(\d{1,9}))?", word)
    line, patch = (f"{written[1]}.{written[2]}", written[3]) if written else ("", None)
    if line in LATEST_PATCH:
        name = f"{line}.{min(int(patch or LATEST_PATCH[line]), LATEST_PATCH[line])}"
        is_later = version_key(f"{line}.{patch or 0}") > version_key(name)
    elif version_key([*LATEST_PATCH][-1]) < version_key(line) < (4,):
        name, is_later = MASTER, True
    else:
        raise UsageError(
            f"unknown release {version}: known are {NUMBERED_RELEASES[0]} to {NUMBERED_RELEASES[-1]}, {MASTER}, and {FIXED} (all known "
            "bugs fixed)"
        )
    return name, f"{version} is {'not known yet; ' if is_later else ''}treated as {name}"


def version_key(release: str) -> tuple[float, ...]:
    """A release as numbers that compare; ``master`` is later than any."""
    return (math.inf,) if release == MASTER else tuple(int(part) for part in re.findall(r"\d+", release))


def is_in_ranges(release: str, ranges: str) -> bool:
    """True if ``release`` is in one of ``ranges``: ``3.9.3``, ``3.5.0-3.5.9``, ``up to 3.4.3``, ``since 3.5.0``."""
    for part in ranges.split(", "):
        if part.startswith("since "):
            first, last = part.removeprefix("since "), MASTER
        elif part.startswith("up to "):
            first, last = "0", part.removeprefix("up to ")
        else:
            first, _, last = part.partition("-")
        if version_key(first) <= version_key(release) <= version_key(last or first):
            return True
    return False


def list_fix_releases(ranges: str) -> tuple[str, ...]:
    """The releases that end ``ranges``, one of each line that was in them and has a later release that is not.

    A line that is left later on, such as 3.6 by a bug that came with 3.6.3, is not ended by its first release.
    """
    ends, was_among = [], is_in_ranges("3.3", ranges)
    for line, last in LATEST_PATCH.items():
        patches = [f"{line}.{patch}" for patch in range(last + 1)]
        among = [is_in_ranges(release, ranges) for release in patches]
        later = len(among) - among[::-1].index(True) if True in among else 0
        if later < len(patches) and (later or was_among):
            ends.append(patches[later])
        was_among = among[-1]
    return tuple(ends)


def format_ranges(ranges: str) -> str:
    """Ranges in words: ``3.5.10, 3.6.3 to 3.8.4, 3.9.0 and 3.9.1``."""
    parts = []
    for part in ranges.split(", "):
        first, _, last = part.partition("-")
        if last and version_key(last) == (*version_key(first)[:2], version_key(first)[2] + 1):
            parts += [first, last]
        else:
            parts.append(
                part.replace("-", " to ")
                .replace("since", "every release since")
                .replace("up to", "every release up to")
            )
    return join_with_and(parts)
