"""Parsing and validation of znode paths (``PathUtils``)."""

import re
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.keeper_error import ErrorCode, KeeperError

if TYPE_CHECKING:
    from zabcheck.formats.jute import JuteReader

# Znodes that cannot be deleted (DataTree.isSpecialPath).
SPECIAL_PATHS = frozenset({"/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"})

# Matches a forbidden character, an empty component, a trailing slash, or a "." or ".." component.
_INVALID_PATH = re.compile("[\0-\x1f\x7f-\x9f\ud800-\uf8ff\ufff0-\uffff]|//|/$|/\\.\\.?(?:/|$)")


def read_path(reader: JuteReader) -> str:
    """Read the path of a request; raise `UnreadableError` if it is null, which ZooKeeper cannot process either."""
    if (path := reader.read_buffer()) is None:
        raise reader.make_error("the path is null", back=4)
    return path.decode("utf-8", "replace")


def validate_path(path: str) -> None:
    """Raise `KeeperError` (``BAD_ARGUMENTS``) unless ``path`` is a valid znode path (``PathUtils.validatePath``)."""
    if path != "/" and (not path.startswith("/") or _INVALID_PATH.search(path)):
        raise KeeperError(ErrorCode.BAD_ARGUMENTS)


def get_parent_for_create(path: str) -> str:
    """Return the parent of a path to create, after the checks of ``validatePathForCreate``.

    The path cannot be fully validated yet, because a sequence number may still be appended.
    """
    if "/" not in path or "\0" in path:
        raise KeeperError(ErrorCode.BAD_ARGUMENTS)
    return get_parent_path(path)


def get_parent_for_delete(path: str) -> str:
    """Return the parent of a path to delete, rejecting special and malformed paths (``getParentPathAndValidate``)."""
    if path in SPECIAL_PATHS:
        raise KeeperError(ErrorCode.BAD_ARGUMENTS)
    return get_parent_for_create(path)
