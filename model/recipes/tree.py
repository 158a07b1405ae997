"""The leader's data tree, and the transactions that writes and session expiries produce."""

from dataclasses import dataclass, replace
from typing import Any

from zabcheck.checker import Answer, Cell
from zabcheck.model.recipes.requests import (
    Child,
    Create,
    Delete,
    Multi,
    Node,
    Numbered,
    Path,
    SetData,
    Sync,
)

Nodes = frozenset[Node]

LAST = 2**31 - 1
"""The value at which a parent's sequence counter saturates (``DataTree.createNode`` since 3.6).

All further children get this number. The counter wraps to -2147483648 only for a node that is prepared before its
predecessor is applied, as within one `Multi`.
"""


@dataclass(frozen=True)
class Tree:
    """The leader's nodes. ``created`` counts each parent's creates, which number its sequential children."""

    nodes: Nodes
    created: frozenset[tuple[Path, int]] = frozenset()
    ever: frozenset[Path] | None = None
    """Every path ever created, or ``None`` if the model does not record them."""

    def stamp(self, effects: tuple[Effect, ...]) -> tuple[Tree, tuple[Effect, ...]]:
        """Update the metadata for ``effects``, which were just applied. Return the tree and the extended effects."""
        return self, effects

    def commit(self) -> Tree:
        """Return the tree after the end of the current transaction."""
        return self


@dataclass(frozen=True)
class MetadataUpdate:
    """The new value of a node whose ACL or ``Stat`` has changed. It triggers no watch."""

    node: Node


Effect = Node | Path | MetadataUpdate


class Operation:
    """A write that defines its own semantics."""

    def execute(self, tree: Tree, session: Any) -> tuple[Tree, Any, tuple[Effect, ...]]:
        """Return the new tree, the response and the effects, or raise `Refused`."""
        raise NotImplementedError


class Query:
    """A read that defines its own semantics."""

    def evaluate(self, nodes: Nodes) -> Answer:
        """Return the response of a server that has ``nodes``."""
        raise NotImplementedError


@dataclass(frozen=True)
class Change:
    """A transaction that servers apply. ``answer`` is set only in the copy for the requesting client."""

    effects: tuple[Effect, ...] = ()
    """In order: the new value of each created or updated node, and the path of each deleted node."""
    ended: Any = None
    """The session that this transaction closes."""
    answer: Answer | None = None

    @property
    def matters(self) -> bool:
        """True if clients other than the requester can observe the transaction."""
        return bool(self.effects or self.ended)

    @property
    def kinds(self) -> tuple[tuple[Path, str], ...]:
        """The path of each effect, and its kind: created, changed or deleted."""
        return tuple(
            (effect.path, "changed" if effect.version else "created")
            if isinstance(effect, Node)
            else (effect, "deleted")
            for effect in self.effects
            if not isinstance(effect, MetadataUpdate)
        )

    @property
    def gone(self) -> tuple[Path, ...]:
        """The paths of the deleted nodes."""
        return tuple(path for path, kind in self.kinds if kind == "deleted")

    @property
    def loss(self) -> str:
        """A narration suffix that lists the ephemeral nodes deleted with a session."""
        return f" and deletes {', '.join(map(str, self.gone))}" if self.effects else ""

    def __str__(self) -> str:
        effects = [f"{path} {kind}" for path, kind in self.kinds]
        return ", ".join([*effects, *([f"session {self.ended} over"] if self.ended else [])]) or "nothing"


def parent(path: Path) -> Path:
    """Return the parent's path, which is "" for a top-level node."""
    return path.folder if isinstance(path, Child) else path.rpartition("/")[0]


def find(nodes: Nodes, path: Path) -> Node | None:
    """Return the node at ``path``, or ``None``."""
    return next((node for node in nodes if node.path == path), None)


def children(nodes: Nodes, path: Path) -> frozenset[Path]:
    """Return the paths of the direct children of ``path``."""
    return frozenset(node.path for node in nodes if parent(node.path) == path)


def changed(nodes: Nodes, change: Change) -> Nodes:
    """Return the nodes after applying a transaction."""
    after = {node.path: node for node in nodes}
    for effect in change.effects:
        if isinstance(effect, Node):
            after[effect.path] = effect
        elif isinstance(effect, MetadataUpdate):
            after[effect.node.path] = effect.node
        else:
            del after[effect]
    return frozenset(after.values())


class Refused(Exception):  # noqa: N818 - an answer, not a fault
    """The leader rejects a write. The argument is the name of ZooKeeper's error."""


def prepare_write(tree: Tree, session: Any, request: Any) -> tuple[Tree, Change]:
    """Return the tree after a write, and the transaction with its response (``PrepRequestProcessor``)."""
    requests = request.requests if isinstance(request, Multi) else (request,)
    effects: list[Effect] = []
    after, answers = tree, []
    try:
        for operation in requests:
            if isinstance(operation, Operation):
                after, answer, more = operation.execute(after, session)
            else:
                after, answer, effect = execute_operation(after, session, operation)
                more = () if effect is None else (effect,)
            answers.append(answer)
            effects += more
    except Refused as error:
        return tree, Change(answer=Answer(len(answers) or None, error=str(error)))
    if any(number < 0 for _, number in after.created):
        after = replace(after, created=frozenset((path, n if n >= 0 else LAST) for path, n in after.created))
    value = tuple(answers) if isinstance(request, Multi) else answers[0]
    return after.commit(), Change(tuple(effects), answer=Answer(value))


def execute_operation(tree: Tree, session: Any, request: Any) -> tuple[Tree, Any, Node | Path | None]:
    """Return the new tree, the response and the effect of a single write or check, or raise `Refused`."""
    if isinstance(request, Sync):
        return tree, None, None
    if isinstance(request, Create):
        return _execute_create(tree, session, request)
    node = find(tree.nodes, request.path)
    if node is None:
        raise Refused("NoNode")
    if request.version not in (-1, node.version):
        raise Refused("BadVersion")
    others = tree.nodes - {node}
    if isinstance(request, Delete):
        if children(tree.nodes, node.path):
            raise Refused("NotEmpty")
        counters = frozenset(count for count in tree.created if count[0] != node.path)
        return replace(tree, nodes=others, created=counters), None, node.path
    if isinstance(request, SetData):
        node = replace(node, data=request.data, version=node.version + 1)
        return replace(tree, nodes=others | {node}), node.version, node
    return tree, None, None


def _execute_create(tree: Tree, session: Any, request: Create) -> tuple[Tree, Any, Node | None]:
    parent_path = parent(request.path)
    parent_node = find(tree.nodes, parent_path)
    if parent_path and parent_node is None:
        raise Refused("NoNode")
    if parent_node and parent_node.owner is not None:
        raise Refused("NoChildrenForEphemerals")
    path, number = request.path, dict(tree.created).get(parent_path, 0)
    if request.sequential:
        numbered = isinstance(path, Child) and Numbered(str(parent_path), path.label, number)
        path = numbered or f"{path}{number:010d}"
    if find(tree.nodes, path):
        raise Refused("NodeExists")
    node = Node(path, request.data, owner=session if request.ephemeral else None)
    created = (tree.created - {(parent_path, number)}) | {
        (parent_path, -LAST - 1 if number == LAST else number + 1)
    }
    ever = None if tree.ever is None else tree.ever | {path}
    return replace(tree, nodes=tree.nodes | {node}, created=created, ever=ever), path, node


def close_session(tree: Tree, session: Any) -> tuple[Tree, Change]:
    """Delete a session's ephemeral nodes. Return the new tree and the transaction."""
    gone = frozenset(node for node in tree.nodes if node.owner == session)
    paths = sorted((node.path for node in gone), key=str)
    after, effects = replace(tree, nodes=tree.nodes - gone).stamp(tuple(paths))
    return after.commit(), Change(effects, ended=session)


def _peek_transaction(tree: Tree, session: Any, request: Any) -> Change:
    return prepare_write(tree, session, request)[1]


def _apply_write(tree: Tree, session: Any, request: Any) -> Tree:
    return prepare_write(tree, session, request)[0]


def _peek_close_transaction(tree: Tree, session: Any) -> Change:
    return close_session(tree, session)[1]


def _apply_close(tree: Tree, session: Any) -> Tree:
    return close_session(tree, session)[0]


def _get_data(tree: Tree, path: Path) -> Any:
    node = find(tree.nodes, path)
    return node and node.data


def _was_ever_created(tree: Tree, path: Path) -> bool:
    return tree.ever is not None and path in tree.ever


def _get_nodes(tree: Tree) -> Nodes:
    return tree.nodes


class Leader(Cell[Tree]):
    """A state cell that holds the `Tree`. Methods read projections, so that steps are memoized by their results."""

    def data(self, path: Path) -> Any:
        """Return the data of the node at ``path``, or ``None`` if the node does not exist."""
        return self.view(_get_data, path)

    def has_had(self, path: Path) -> bool:
        """Return whether a node was ever created at ``path``. Needs ``coordination(history=True)``."""
        return self.view(_was_ever_created, path)

    @property
    def nodes(self) -> Nodes:
        return self.view(_get_nodes)

    def decide(self, session: Any, request: Any) -> Change:
        """Commit or reject a write. Return the transaction with its response."""
        change = self.view(_peek_transaction, session, request)
        self.apply(_apply_write, session, request)
        return change

    def end(self, session: Any) -> Change:
        """Close a session. Return the transaction, which deletes the session's ephemeral nodes."""
        change = self.view(_peek_close_transaction, session)
        self.apply(_apply_close, session)
        return change
