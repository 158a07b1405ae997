"""The names of nodes (``PathUtils``)."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from zabcheck.implementation.errors import ErrorCode, KeeperError

if TYPE_CHECKING:
    from zabcheck.formats.jute import JuteReader

SPECIAL_PATHS = frozenset({"/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"})
"""Nodes that are always there (``DataTree.isSpecialPath``)."""

_INVALID_PATH = re.compile("[\0-\x1f\x7f-\x9f\ud800-\uf8ff\ufff0-\uffff]|//|/$|/\\.\\.?(?:/|$)")


def read_path(cursor: JuteReader) -> str:
    """The path in a request; an `UnreadableError` if it is null, of which ZooKeeper's servers make no sense either."""
    if (path := cursor.read_buffer()) is None:
        raise cursor.make_error("no path", back=4)
    return path.decode("utf-8", "replace")


def validate_path(path: str) -> None:
    """Refuse a text that is no path (``PathUtils.validatePath``)."""
    if path != "/" and (not path.startswith("/") or _INVALID_PATH.search(path)):
        raise KeeperError(ErrorCode.BAD_ARGUMENTS)


def get_parent_path(path: str) -> str:
    """The path of the parent."""
    return path.rpartition("/")[0] or "/"


def get_parent_for_create(path: str) -> str:
    """The parent of a node to be made, whose name may not be complete yet (``validatePathForCreate``)."""
    if "/" not in path or "\0" in path:
        raise KeeperError(ErrorCode.BAD_ARGUMENTS)
    return get_parent_path(path)


def get_parent_for_delete(path: str) -> str:
    """The parent of a node to be removed (``getParentPathAndValidate``)."""
    if path in SPECIAL_PATHS:
        raise KeeperError(ErrorCode.BAD_ARGUMENTS)
    return get_parent_for_create(path)
