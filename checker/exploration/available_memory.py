"""The memory that this process can use: the physical memory, or less under the limit of a Linux control group."""

import os
import re
import resource
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path, PurePosixPath

# Where a container usually finds its own limit, under cgroup v2 and v1. These apply even if /proc names no group.
CGROUP_LIMIT_FILES = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")
# The default memory limit of the native core, and of a validation.
AVAILABLE_SHARE = 0.9
# A search stops at this share of the available memory, whatever fills it. The native core's own share is lower.
EXHAUSTED_SHARE = 0.95


@cache
def read_available_memory(root: Path = Path("/")) -> int:
    """Return the least of the physical memory and the limits of this process's cgroup and its ancestors, in bytes."""
    limits = [os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")]
    for file in (*map(PurePosixPath, CGROUP_LIMIT_FILES), *_iter_limit_files(root)):
        with suppress(OSError, ValueError):  # no such file, or "max"
            limits.append(int((root / file.relative_to("/")).read_bytes()))
    return min(limit for limit in limits if limit > 0)


def is_nearly_exhausted(available: int) -> bool:
    """Return whether this process has nearly filled ``available`` bytes. Mapped files do not count."""
    with suppress(OSError, ValueError), open("/proc/self/statm", "rb", buffering=0) as file:  # noqa: PTH123 - faster
        _, resident, shared, *_ = map(int, file.read(256).split())
        return (resident - shared) * resource.getpagesize() > EXHAUSTED_SHARE * available
    return False


def _iter_limit_files(root: Path) -> Iterator[PurePosixPath]:
    """Yield the limit files of this process's cgroup and of those ancestors that are mounted; see cgroups(7)."""
    groups: dict[str, PurePosixPath] = {}
    for line in _read_lines(root / "proc/self/cgroup"):
        if match := re.fullmatch(r"\d+:([^:]*):(.*)", line):  # cgroup v2 has an empty list of controllers
            groups |= dict.fromkeys(match[1].split(","), PurePosixPath(match[2]))
    for line in _read_lines(root / "proc/self/mountinfo"):
        if not (match := re.fullmatch(r"(?:\S+ ){3}(\S+) (\S+) .* - (cgroup2?) \S+ (\S+)", line)):
            continue
        if match[3] == "cgroup2":
            group, name = groups.get(""), "memory.max"
        else:
            group = groups.get("memory") if "memory" in match[4].split(",") else None
            name = "memory.limit_in_bytes"
        mounted_group, mount_point = _unescape(match[1]), _unescape(match[2])
        if group and group.is_relative_to(mounted_group) and ".." not in group.parts:
            below = group.relative_to(mounted_group)
            yield from (PurePosixPath(mount_point, folder, name) for folder in (below, *below.parents))


def _read_lines(path: Path) -> list[str]:
    try:
        return os.fsdecode(path.read_bytes()).splitlines()
    except OSError:
        return []


def _unescape(path: str) -> str:
    """Decode the octal escapes with which mountinfo writes spaces and backslashes."""
    return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), path)
