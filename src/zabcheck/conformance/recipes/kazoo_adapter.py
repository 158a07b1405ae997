"""Requests of a recipe as kazoo takes them, and what it answers in the words of recipes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from kazoo import exceptions

from zabcheck.conformance.recipes.paths import format_path, parse_path
from zabcheck.model.recipes import requests as ask

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from kazoo.client import KazooClient
    from kazoo.protocol.states import WatchedEvent, ZnodeStat

RECIPE_ERRORS = {
    exceptions.ConnectionLoss: ask.ConnectionLoss,
    exceptions.ConnectionClosedError: ask.ConnectionLoss,
    exceptions.SessionMovedError: ask.ConnectionLoss,
    exceptions.SessionExpiredError: ask.SessionExpired,
    exceptions.NoNodeError: ask.NoNode,
    exceptions.NodeExistsError: ask.NodeExists,
    exceptions.BadVersionError: ask.BadVersion,
    exceptions.NotEmptyError: ask.NotEmpty,
    exceptions.NoChildrenForEphemeralsError: ask.NoChildrenForEphemerals,
}
"""kazoo's errors, and what a recipe is told."""


class KazooAdapter:
    """The words of one run of a recipe.

    Args:
        below: the node below which all nodes of the recipe are.
        names: values that stand for parts of paths and for data, such as the names of clients.
    """

    def __init__(self, below: str, names: Mapping[str, Any]) -> None:
        self._root = below
        self._names = names

    def execute(
        self, client: KazooClient, request: Any, watcher: Callable[..., None], line: dict[str, Any]
    ) -> Any:
        """The answer of a server; what a history tells of it is put into ``line``."""
        if not isinstance(request, (*ask.READS, *ask.WRITES)):
            raise TypeError("this is no request")
        if isinstance(request, ask.Sync):
            return client.sync("/") and None
        if isinstance(request, ask.Multi):
            return self._execute_multi(client, request)
        path = self.encode_path(request.path)
        line["args"] = {"path": path}
        watch = watcher if getattr(request, "watch", False) else None
        match request:
            case ask.Create(_, data, ephemeral, sequential):
                line["value"] = str(data)
                made, stat = client.create(
                    path + "-" * sequential,
                    str(data).encode(),
                    ephemeral=ephemeral,
                    sequence=sequential,
                    include_data=True,
                )
                line |= {"path": made, "zxid": stat.czxid}
                return self._decode_path(made)
            case ask.Delete(_, version):
                client.delete(path, version)
                line["zxid"] = client.last_zxid
                return None
            case ask.SetData(_, data, version):
                line["value"] = str(data)
                stat = client.set(path, str(data).encode(), version)
                line |= {"zxid": stat.mzxid, "version": stat.version}
                return stat.version
            case ask.GetChildren():
                return frozenset(
                    self._decode_path(f"{path}/{name}") for name in client.get_children(path, watch)
                )
            case ask.Exists():
                found = client.exists(path, watch)
                return found and self._convert_node(path, b"", found)
            case ask.GetData():
                data, stat = client.get(path, watch)
                line |= {"value": data.decode(), "mzxid": stat.mzxid, "version": stat.version}
                return self._convert_node(path, data, stat)
        return None

    def _execute_multi(self, client: KazooClient, request: ask.Multi) -> tuple[Any, ...]:
        transaction = client.transaction()
        for one in request.requests:
            path = self.encode_path(one.path)
            match one:
                case ask.Create(_, data, ephemeral, sequential):
                    transaction.create(
                        path + "-" * sequential, str(data).encode(), None, ephemeral, sequential
                    )
                case ask.Delete(_, version):
                    transaction.delete(path, version)
                case ask.SetData(_, data, version):
                    transaction.set_data(path, str(data).encode(), version)
                case ask.Check(_, version):
                    transaction.check(path, version)
        answers = transaction.commit()
        for answer in answers:
            if type(answer) in RECIPE_ERRORS:
                raise answer
        return tuple(
            self._decode_path(a) if isinstance(a, str) else getattr(a, "version", None) for a in answers
        )

    def encode_path(self, path: ask.Path) -> str:
        """A path as servers have it."""
        return self._root + format_path(path)

    def convert_event(self, event: WatchedEvent) -> ask.Event:
        """An event of a watch."""
        return ask.Event(
            "children" if event.type == "CHILD" else event.type.lower(), self._decode_path(event.path)
        )

    def _convert_node(self, path: str, data: bytes, stat: ZnodeStat) -> ask.Node:
        owner = f"{stat.ephemeralOwner:x}" if stat.ephemeralOwner else None
        text = data.decode()
        return ask.Node(self._decode_path(path), self._names.get(text, text), stat.version, owner)

    def _decode_path(self, path: str) -> ask.Path:
        return parse_path(path.removeprefix(self._root), self._names)
