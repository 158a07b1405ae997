"""Translates recipe requests into kazoo calls, and kazoo's results and errors into the recipe API's types."""

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from kazoo import exceptions

from zabcheck.conformance.recipes.paths import format_path, format_session, parse_path
from zabcheck.model.recipes import requests

if TYPE_CHECKING:
    from kazoo.client import KazooClient
    from kazoo.protocol.states import WatchedEvent, ZnodeStat

# The error that a recipe sees for each kazoo exception.
RECIPE_ERRORS = {
    exceptions.ConnectionLoss: requests.ConnectionLoss,
    exceptions.ConnectionClosedError: requests.ConnectionLoss,
    exceptions.SessionMovedError: requests.ConnectionLoss,
    exceptions.SessionExpiredError: requests.SessionExpired,
    exceptions.NoNodeError: requests.NoNode,
    exceptions.NodeExistsError: requests.NodeExists,
    exceptions.BadVersionError: requests.BadVersion,
    exceptions.NotEmptyError: requests.NotEmpty,
    exceptions.NoChildrenForEphemeralsError: requests.NoChildrenForEphemerals,
}


class KazooAdapter:
    """Executes the requests of one recipe run through kazoo.

    Args:
        root: the znode below which the recipe's paths are placed.
        names: maps strings in znode names and data back to model values, such as client ids.
    """

    def __init__(self, root: str, names: Mapping[str, Any]) -> None:
        self._root = root
        self._names = names

    def execute(
        self, client: KazooClient, request: Any, watcher: Callable[..., None], entry: dict[str, Any]
    ) -> Any:
        """Execute ``request`` synchronously and return its result, adding its details to the history ``entry``."""
        if not isinstance(request, (*requests.READS, *requests.WRITES)):
            raise TypeError("not a ZooKeeper request")
        if isinstance(request, requests.Sync):
            return client.sync("/") and None
        if isinstance(request, requests.Multi):
            return self._execute_multi(client, request)
        path = self.encode_path(request.path)
        entry["args"] = {"path": path}
        watch = watcher if getattr(request, "watch", False) else None
        match request:
            case requests.Create(_, data, ephemeral, sequential):
                entry["value"] = str(data)
                created, stat = client.create(
                    path + "-" * sequential,
                    str(data).encode(),
                    ephemeral=ephemeral,
                    sequence=sequential,
                    include_data=True,
                )
                entry |= {"path": created, "zxid": stat.czxid}
                return self._decode_path(created)
            case requests.Delete(_, version):
                client.delete(path, version)
                entry["zxid"] = client.last_zxid
                return None
            case requests.SetData(_, data, version):
                entry["value"] = str(data)
                stat = client.set(path, str(data).encode(), version)
                entry |= {"zxid": stat.mzxid, "version": stat.version}
                return stat.version
            case requests.GetChildren():
                return frozenset(
                    self._decode_path(f"{path}/{name}") for name in client.get_children(path, watch)
                )
            case requests.Exists():
                existing = client.exists(path, watch)
                return existing and self._convert_node(path, b"", existing)
            case requests.GetData():
                data, stat = client.get(path, watch)
                entry |= {"value": data.decode(), "mzxid": stat.mzxid, "version": stat.version}
                return self._convert_node(path, data, stat)
        return None

    def _execute_multi(self, client: KazooClient, request: requests.Multi) -> tuple[Any, ...]:
        """Execute a multi request as one transaction and return its results, or raise the error that aborted it."""
        transaction = client.transaction()
        for operation in request.requests:
            path = self.encode_path(operation.path)
            match operation:
                case requests.Create(_, data, ephemeral, sequential):
                    transaction.create(
                        path + "-" * sequential, str(data).encode(), None, ephemeral, sequential
                    )
                case requests.Delete(_, version):
                    transaction.delete(path, version)
                case requests.SetData(_, data, version):
                    transaction.set_data(path, str(data).encode(), version)
                case requests.Check(_, version):
                    transaction.check(path, version)
        results = transaction.commit()
        for result in results:
            if type(result) in RECIPE_ERRORS:
                raise result
        return tuple(
            self._decode_path(result) if isinstance(result, str) else getattr(result, "version", None)
            for result in results
        )

    def encode_path(self, path: requests.Path) -> str:
        """Return the absolute znode path for a recipe's path."""
        return self._root + format_path(path)

    def convert_event(self, event: WatchedEvent) -> requests.Event:
        """Convert a kazoo watch event to the recipe API's event."""
        return requests.Event(
            "children" if event.type == "CHILD" else event.type.lower(), self._decode_path(event.path)
        )

    def _convert_node(self, path: str, data: bytes, stat: ZnodeStat) -> requests.Node:
        owner = format_session(stat.ephemeralOwner) if stat.ephemeralOwner else None
        text = data.decode()
        return requests.Node(self._decode_path(path), self._names.get(text, text), stat.version, owner)

    def _decode_path(self, path: str) -> requests.Path:
        return parse_path(path.removeprefix(self._root), self._names)
