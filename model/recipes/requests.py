"""The requests that a recipe may yield, and the errors that it may receive.

A recipe is a generator function. Each ``yield`` of a request returns the response or raises the error. A recipe never
sees a client, socket or thread, so the same function runs in the checker and against real servers.
"""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class Child:
    """The path of a node below ``folder``.

    ``label`` is a string, the name of a client, a session, or a tuple of these.
    """

    folder: str
    label: Any

    def __str__(self) -> str:
        parts = self.label if isinstance(self.label, tuple) else (self.label,)
        return f"{self.folder}/{'-'.join(map(str, parts))}"


@dataclass(frozen=True)
class Numbered(Child):
    """The path of a sequential node. Printed as ``/lock/c1-3`` instead of ``/lock/c1-0000000003``."""

    number: int

    def __str__(self) -> str:
        return f"{super().__str__()}-{self.number}"


Path = str | Child


@dataclass(frozen=True)
class Node:
    """A znode. ``owner`` is the session of an ephemeral node, or ``None`` for a persistent node."""

    path: Path
    data: Any = ""
    version: int = 0
    owner: Any = None

    def __str__(self) -> str:
        return str(self.path) or "/"


@dataclass(frozen=True)
class Create:
    """Create a node. The response is its path."""

    path: Path
    data: Any = ""
    ephemeral: bool = False
    sequential: bool = False

    def __str__(self) -> str:
        return f"create {self.path}{'-' * (self.sequential and isinstance(self.path, Child))}"


@dataclass(frozen=True)
class Delete:
    """Delete a node that has no children. Version -1 matches any version."""

    path: Path
    version: int = -1

    def __str__(self) -> str:
        return f"delete {self.path}"


@dataclass(frozen=True)
class SetData:
    """Write a node's data. Version -1 matches any version. The response is the new version."""

    path: Path
    data: Any
    version: int = -1

    def __str__(self) -> str:
        return f"set {self.path} to {self.data}"


@dataclass(frozen=True)
class Check:
    """Fail the enclosing `Multi` unless the node has this version."""

    path: Path
    version: int = -1

    def __str__(self) -> str:
        return f"check {self.path}"


@dataclass(frozen=True)
class Multi:
    """Apply several writes atomically. The response is the tuple of their responses."""

    requests: tuple[Create | Delete | SetData | Check, ...]

    def __str__(self) -> str:
        return " and ".join(map(str, self.requests))


@dataclass(frozen=True)
class Sync:
    """Wait until the client's server has applied all previously committed transactions."""

    def __str__(self) -> str:
        return "sync"


@dataclass(frozen=True)
class GetData:
    """Read a node. The response is the `Node`."""

    path: Path
    watch: bool = False

    def __str__(self) -> str:
        return f"read {self.path or '/'}{' with a watch' * self.watch}"


@dataclass(frozen=True)
class Exists:
    """Test for a node; a watch also fires on creation. The response is the `Node` without data, or ``None``."""

    path: Path
    watch: bool = False

    def __str__(self) -> str:
        return f"look for {self.path or '/'}{' with a watch' * self.watch}"


@dataclass(frozen=True)
class GetChildren:
    """List a node's children. The response is the set of their paths."""

    path: Path
    watch: bool = False

    def __str__(self) -> str:
        return f"list {self.path or '/'}{' with a watch' * self.watch}"


@dataclass(frozen=True)
class NextEvent:
    """Wait for the next watch event. The response is an `Event`."""

    def __str__(self) -> str:
        return "wait for an event"


@dataclass(frozen=True)
class Rest:
    """Sleep between two polls. A lagging server applies one more transaction meanwhile."""

    def __str__(self) -> str:
        return "wait a while"


@dataclass(frozen=True)
class Event:
    """A watch event. ``kind`` is ``created``, ``deleted``, ``changed`` (data) or ``children``."""

    kind: str
    path: Path

    def __str__(self) -> str:
        return f"{self.path or '/'}: {self.kind}"


@dataclass(frozen=True)
class MySession:
    """Return the session that the next request will use, without contacting a server."""


@dataclass(frozen=True)
class Belief:
    """A claim that a client can make about itself, such as holding a lock.

    ``of`` is the path of the claimed resource; two claims on one path conflict unless they are ``shared``.
    ``promise`` is the catalogue name of the property that is checked on this claim.
    """

    text: str
    of: Path = ""
    promise: str = "MutualExclusion"
    shared: bool = False

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True)
class Say:
    """Declare to the checker that this client now holds a claim, without contacting a server.

    ``token`` is the fencing token, which increases with each successive holder.
    """

    belief: Belief
    token: int = 0


@dataclass(frozen=True)
class Unsay:
    """Withdraw a claim, without contacting a server."""

    belief: Belief


@dataclass(frozen=True)
class Use:
    """Access the protected resource outside ZooKeeper, with a fencing token or -1 for none.

    The response is ``False`` if the resource has already seen a newer token.
    """

    token: int = -1

    def __str__(self) -> str:
        return f"use what is protected{f' with token {self.token}' * (self.token >= 0)}"


def surely(request: Any) -> Generator[Any, Any, Any]:
    """Retry a request until no `ConnectionLoss` occurs, and return the response. A loss clears all watches."""
    while True:
        try:
            return (yield request)
        except ConnectionLoss:
            continue


READS = (GetData, Exists, GetChildren)
WRITES = (Create, Delete, SetData, Multi, Sync)
LOCAL = (MySession, Say, Unsay)
OTHERS = (NextEvent, Rest, Use)


def fault_of(request: Any) -> str:
    """Return why a yielded value is not a valid request, or "" if it is valid."""
    if not isinstance(request, (*READS, *WRITES, *LOCAL, *OTHERS)):
        return "yield one of the requests in zabcheck.model.recipes.requests"
    parts = request.requests if isinstance(request, Multi) else (request,)
    paths = [part.path for part in parts if hasattr(part, "path")]
    folders = [path.folder if isinstance(path, Child) else path for path in paths]
    if any(folder and (folder[0] != "/" or folder[-1] == "/") for folder in folders):
        return 'a path must start with "/" and must not end with "/"; the root is ""'
    return ""


class ConnectionLoss(Exception):  # noqa: N818 - ZooKeeper's name
    """The connection was lost, with all watches. An unanswered write may or may not have taken effect."""


class SessionExpired(Exception):  # noqa: N818 - ZooKeeper's name
    """The session expired, with its ephemeral nodes and watches. The next request opens a new session."""


class NoNode(Exception):  # noqa: N818 - ZooKeeper's name
    """The node, or the parent of a node to be created, does not exist."""


class NodeExists(Exception):  # noqa: N818 - ZooKeeper's name
    """The node already exists."""


class BadVersion(Exception):  # noqa: N818 - ZooKeeper's name
    """The node's version differs from the expected version."""


class NotEmpty(Exception):  # noqa: N818 - ZooKeeper's name
    """The node to be deleted has children."""


class NoChildrenForEphemerals(Exception):  # noqa: N818 - ZooKeeper's name
    """An ephemeral node cannot have children."""


ERRORS = (
    ConnectionLoss,
    SessionExpired,
    NoNode,
    NodeExists,
    BadVersion,
    NotEmpty,
    NoChildrenForEphemerals,
)
