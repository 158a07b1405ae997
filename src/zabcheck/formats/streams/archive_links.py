"""Resolves the links in an archive among its members. No file outside the archive is ever opened."""

from collections.abc import Iterator
from posixpath import dirname, join, normpath

# The limit of Linux, after which a path is taken to be a loop.
MAX_HOPS = 40


def _normalize(path: str) -> str:
    return normpath(f"/{path.lstrip('/')}")


class ArchiveLinks[File]:
    """The members of an archive, by path. An absolute target starts at the root of the archive."""

    def __init__(self) -> None:
        self._files: dict[str, File] = {}
        self._others: set[str] = set()
        self._links: dict[str, tuple[str, str]] = {}  # the member's name, and its target

    def add_member(self, name: str, file: File | None) -> None:
        """Add a regular file or, with ``None``, a directory or a special file."""
        if file is None:
            self._others.add(_normalize(name))
        else:
            self._files[_normalize(name)] = file
            self._others.add(dirname(_normalize(name)))

    def add_link(self, name: str, target: str) -> None:
        path = _normalize(name)
        self._links[path] = name, _normalize(join(dirname(path), target))

    def resolve(self) -> Iterator[tuple[str, File | None]]:
        """Yield each link with its file, or with ``None`` if it is broken. A directory is read under its own name."""
        for name, target in self._links.values():
            if (path := self._follow(target)) not in self._others:
                yield name, self._files.get(path)

    def _follow(self, path: str) -> str:
        for _ in range(MAX_HOPS):
            # A link to a directory may be among the last few components.
            heads = (path.rsplit("/", count)[0] for count in range(MAX_HOPS))
            if (head := next((each for each in heads if each in self._links), None)) is None:
                break
            path = self._links[head][1] + path[len(head) :]
        return path
