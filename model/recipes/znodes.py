"""Znodes with ACLs and ``Stat`` fields, and the requests that a ZooKeeper client library sends for them.

Each request extends one in `requests`, so the service treats it as the same kind of read or write. Zxids, times and
child counts distinguish many otherwise equal states, so a `StatTree` maintains only the fields that it is asked to.
"""

from dataclasses import dataclass, replace
from typing import Any

from zabcheck.checker import Answer
from zabcheck.model.recipes.requests import (
    Check,
    Create,
    Delete,
    Exists,
    GetChildren,
    GetData,
    Node,
    Path,
    SetData,
    Sync,
)
from zabcheck.model.recipes.tree import (
    Change,
    Effect,
    MetadataUpdate,
    Nodes,
    Operation,
    Query,
    Refused,
    Tree,
    changed,
    children,
    close_session,
    execute_operation,
    find,
    parent,
)

# ZooDefs.Perms
READ, WRITE, CREATE, DELETE, ADMIN, ALL = 1, 2, 4, 8, 16, 31

Identity = tuple[str, str]  # the scheme and the id
Acl = tuple[tuple[int, Identity], ...]  # the permissions of each identity

ANYONE = ("world", "anyone")
OPEN_ACL: Acl = ((ALL, ANYONE),)

ZXID_FIELDS = frozenset({"czxid", "mzxid", "pzxid"})
TIME_FIELDS = frozenset({"ctime", "mtime"})
OPTIONAL_FIELDS = ZXID_FIELDS | TIME_FIELDS | {"cversion", "numChildren"}

# The first timestamp that any client observes, in milliseconds since 1970.
START_TIME = 1_700_000_000_000

Outcome = tuple[Tree, Any, tuple[Effect, ...]]


@dataclass(frozen=True)
class Znode(Node):
    """A node with its ACL and ``Stat``. A field that the tree does not track is ``None``.

    ``ctime`` and ``mtime`` hold the number of a transaction, whose time is chosen when a client observes it.
    """

    acl: Acl = OPEN_ACL
    aversion: int = 0
    session_id: int = 0
    """The id by which clients know the ephemeral owner."""
    czxid: int | None = None
    mzxid: int | None = None
    pzxid: int | None = None
    ctime: int | None = None
    mtime: int | None = None
    cversion: int | None = None
    numChildren: int | None = None  # noqa: N815 - ZooKeeper's name

    def permits(self, permissions: int, identities: frozenset[Identity]) -> bool:
        """Return whether a client has one of ``permissions`` (``ZooKeeperServer.checkACL``)."""
        return any(bits & permissions and (who == ANYONE or who in identities) for bits, who in self.acl)


def to_znode(node: Node) -> Znode:
    """Return ``node`` as a `Znode`. A plain node has the open ACL."""
    return node if isinstance(node, Znode) else Znode(node.path, node.data, node.version, node.owner)


def make_zxid(number: int) -> int:
    """Return the zxid of the ``number``-th transaction. Zxids are not consecutive, because other sessions use some."""
    return number << 32 | 1


@dataclass(frozen=True)
class StatTree(Tree):
    """A tree that maintains the ``tracked`` fields of each node's ``Stat``, as ``DataTree`` does."""

    tracked: frozenset[str] = frozenset()
    settings: frozenset[tuple[str, int]] = frozenset()
    """The properties of the ensemble that clients have observed, and that later observations must agree with."""
    committed: int = 0
    """The number of transactions that have left a zxid or a time in a node. Nobody can observe the others."""
    is_stamped: bool = False
    """True if the current transaction is one of these."""

    def stamp(self, effects: tuple[Effect, ...]) -> tuple[Tree, tuple[Effect, ...]]:
        if not self.tracked:
            return self, effects
        zxid, now = make_zxid(self.committed + 1), self.committed + 1
        nodes, assigned = self.nodes, set[str]()
        stamped: list[Effect] = []

        def update(node: Node, **fields: int) -> Znode:
            fields = {name: value for name, value in fields.items() if name in self.tracked}
            assigned.update(fields)
            return replace(to_znode(node), **fields)  # type: ignore[arg-type] # all are integer fields

        for effect, (path, kind) in zip(effects, Change(effects).kinds, strict=True):
            if isinstance(effect, Node):
                node = update(effect, mzxid=zxid, mtime=now)
                if kind == "created":
                    node = update(node, czxid=zxid, pzxid=zxid, ctime=now, cversion=0, numChildren=0)
                nodes = changed(nodes, Change((node,)))
                stamped.append(node)
            else:
                stamped.append(effect)
            if kind != "changed" and (old := _find_znode(nodes, parent(path))):
                count = (old.numChildren or 0) + (1 if kind == "created" else -1)
                new = update(old, pzxid=zxid, cversion=(old.cversion or 0) + 1, numChildren=count)
                if new != old:
                    nodes = nodes - {old} | {new}
                    stamped.append(MetadataUpdate(new))
        is_stamped = self.is_stamped or bool(assigned & (ZXID_FIELDS | TIME_FIELDS))
        return replace(self, nodes=nodes, is_stamped=is_stamped), tuple(stamped)

    def commit(self) -> Tree:
        return replace(self, committed=self.committed + 1, is_stamped=False) if self.is_stamped else self


def build_empty_tree(tracked: frozenset[str]) -> StatTree:
    """Return the tree of a new ensemble. The root's ``Stat`` counts ``/zookeeper``, which the model omits."""
    fields: dict[str, Any] = dict.fromkeys(OPTIONAL_FIELDS, 0) | {"cversion": -1, "numChildren": 1}
    root = Znode("", **{name: fields[name] for name in tracked})
    return StatTree(frozenset({root}), tracked=tracked)


def get_setting(tree: Any, name: str) -> int | None:
    """Return one of a `StatTree`'s settings, or ``None`` if no client has observed it."""
    return dict(tree.settings).get(name)


def record_setting(tree: Any, name: str, value: int) -> Any:
    """Return a `StatTree` with a setting fixed."""
    return replace(tree, settings=tree.settings | {(name, value)})


def _find_znode(nodes: Nodes, path: Path) -> Znode | None:
    node = find(nodes, path)
    return to_znode(node) if node else None


def _require_permission(tree: Tree, path: Path, permission: int, identities: frozenset[Identity]) -> None:
    """Raise `Refused` if the node at ``path`` exists and denies ``permission``."""
    node = _find_znode(tree.nodes, path)
    if node and not node.permits(permission, identities):
        raise Refused("NoAuth")


def _resolve_acl(acl: Acl, identities: frozenset[Identity]) -> Acl:
    """Validate an ACL, and replace the scheme ``auth`` by the client's identities (``fixupACL``)."""
    resolved: list[tuple[int, Identity]] = []
    for bits, (scheme, name) in dict.fromkeys(acl):
        if scheme == "auth" and identities:
            resolved += [(bits, identity) for identity in sorted(identities)]
        elif (scheme, name) == ANYONE or (scheme == "digest" and name.rstrip(":").count(":") == 1):
            resolved.append((bits, (scheme, name)))
        else:
            raise Refused("InvalidACL")
    if not resolved:
        raise Refused("InvalidACL")
    return tuple(resolved)


@dataclass(frozen=True)
class CreateZnode(Create, Operation):
    """Create a node with an ACL. The response is its path or, ``with_stat``, the `Znode`."""

    identities: frozenset[Identity] = frozenset()
    acl: Acl = OPEN_ACL
    session_id: int = 0
    with_stat: bool = False

    def execute(self, tree: Tree, session: Any) -> Outcome:
        acl = _resolve_acl(self.acl, self.identities)
        _require_permission(tree, parent(self.path), CREATE, self.identities)
        tree, path, plain = execute_operation(tree, session, self)
        assert isinstance(plain, Node)  # noqa: S101 - the effect of a create
        node = replace(to_znode(plain), acl=acl, session_id=self.session_id)
        tree, effects = replace(tree, nodes=tree.nodes - {plain} | {node}).stamp((node,))
        return tree, effects[0] if self.with_stat else path, effects


@dataclass(frozen=True)
class DeleteZnode(Delete, Operation):
    """Delete a node, if its parent's ACL permits it."""

    identities: frozenset[Identity] = frozenset()

    def execute(self, tree: Tree, session: Any) -> Outcome:
        if not self.path:
            raise Refused("BadArguments")
        _require_permission(tree, parent(self.path), DELETE, self.identities)
        tree, effects = execute_operation(tree, session, self)[0].stamp((self.path,))
        return tree, None, effects


@dataclass(frozen=True)
class SetZnodeData(SetData, Operation):
    """Write a node's data, if its ACL permits it. The response is the new `Znode`."""

    identities: frozenset[Identity] = frozenset()

    def execute(self, tree: Tree, session: Any) -> Outcome:
        _require_permission(tree, self.path, WRITE, self.identities)
        tree, _, node = execute_operation(tree, session, self)
        assert isinstance(node, Node)  # noqa: S101 - the effect of a write
        tree, effects = tree.stamp((node,))
        return tree, effects[0], effects


@dataclass(frozen=True)
class CheckZnode(Check, Operation):
    """Check a node's version, if its ACL permits reading."""

    identities: frozenset[Identity] = frozenset()

    def execute(self, tree: Tree, session: Any) -> Outcome:
        _require_permission(tree, self.path, READ, self.identities)
        return execute_operation(tree, session, self)[0], None, ()


@dataclass(frozen=True)
class SetAcl(SetData, Operation):
    """Replace a node's ACL by ``data``. ``version`` is the expected ``aversion``. The response is the new `Znode`."""

    identities: frozenset[Identity] = frozenset()

    def __str__(self) -> str:
        return f"set the ACL of {self.path or '/'}"

    def execute(self, tree: Tree, _session: Any) -> Outcome:
        acl = _resolve_acl(self.data, self.identities)
        _require_permission(tree, self.path, ADMIN, self.identities)
        old = _find_znode(tree.nodes, self.path)
        if old is None:
            raise Refused("NoNode")
        if self.version not in (-1, old.aversion):
            raise Refused("BadVersion")
        new = replace(old, acl=acl, aversion=old.aversion + 1)
        effects = (MetadataUpdate(new),)
        return replace(tree, nodes=changed(tree.nodes, Change(effects))), new, effects


@dataclass(frozen=True)
class CloseSession(Sync, Operation):
    """Delete the session's ephemeral nodes. The model's session then serves the client's next session, if any."""

    def __str__(self) -> str:
        return "close its session"

    def execute(self, tree: Tree, session: Any) -> Outcome:
        tree, change = close_session(tree, session)
        return tree, None, change.effects


def _read_znode(nodes: Nodes, path: Path, permissions: int, identities: frozenset[Identity]) -> Answer:
    node = _find_znode(nodes, path)
    if node is None:
        return Answer(error="NoNode")
    return Answer(node) if node.permits(permissions, identities) else Answer(error="NoAuth")


@dataclass(frozen=True)
class GetZnode(GetData, Query):
    """Read a node, if its ACL permits it."""

    identities: frozenset[Identity] = frozenset()

    def evaluate(self, nodes: Nodes) -> Answer:
        return _read_znode(nodes, self.path, READ, self.identities)


@dataclass(frozen=True)
class GetAcl(GetData, Query):
    """Read a node's ACL. The response is the `Znode`."""

    identities: frozenset[Identity] = frozenset()

    def __str__(self) -> str:
        return f"read the ACL of {self.path or '/'}"

    def evaluate(self, nodes: Nodes) -> Answer:
        return _read_znode(nodes, self.path, READ | ADMIN, self.identities)


@dataclass(frozen=True)
class Listing:
    """A node and the paths of its children."""

    node: Znode
    children: frozenset[Path]

    def __str__(self) -> str:
        return ", ".join(sorted(str(path).rpartition("/")[2] for path in self.children if path)) or "none"


@dataclass(frozen=True)
class ListZnode(GetChildren, Query):
    """List a node's children, if its ACL permits it. The response is their paths or, ``with_stat``, a `Listing`."""

    identities: frozenset[Identity] = frozenset()
    with_stat: bool = False

    def evaluate(self, nodes: Nodes) -> Answer:
        answer = _read_znode(nodes, self.path, READ, self.identities)
        if answer.error:
            return answer
        paths = children(nodes, self.path)
        return Answer(Listing(answer.value, paths) if self.with_stat else paths)


@dataclass(frozen=True)
class Authenticate(Exists, Query):
    """Wait for the server to accept credentials. Later requests carry the identity themselves."""

    def __str__(self) -> str:
        return "add credentials"

    def evaluate(self, _nodes: Nodes) -> Answer:
        return Answer("OK")
