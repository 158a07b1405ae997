"""The tree of nodes as the leader has it, and what becomes of it by a write or by the end of a session."""

from __future__ import annotations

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
"""The number at which the counter of a folder stays: all further nodes get it (``DataTree.createNode`` from 3.6 on).

Only a node that is made while the one before it is not applied yet, as in one `Multi`, counts on from -2147483648.
"""


@dataclass(frozen=True)
class Tree:
    """The newest state: all nodes, and how many children each has ever had, from which sequential ones get numbers."""

    nodes: Nodes
    created: frozenset[tuple[Path, int]] = frozenset()
    ever: frozenset[Path] | None = None
    """all paths that were created, if they are remembered"""


@dataclass(frozen=True)
class Change:
    """A transaction, as servers apply it. ``answer`` is for the client that asked, at its own server."""

    effects: tuple[Node | Path, ...] = ()
    """in their order: nodes as they are from then on, and the paths of nodes that are gone"""
    ended: Any = None
    """a session that is over"""
    answer: Answer | None = None

    @property
    def matters(self) -> bool:
        """True if anybody but the client that asked can notice it."""
        return bool(self.effects or self.ended)

    @property
    def kinds(self) -> tuple[tuple[Path, str], ...]:
        """The path of each effect, and its kind: created, changed or deleted."""
        return tuple(
            (effect.path, "changed" if effect.version else "created")
            if isinstance(effect, Node)
            else (effect, "deleted")
            for effect in self.effects
        )

    @property
    def gone(self) -> tuple[Path, ...]:
        """The paths of the nodes that it deletes."""
        return tuple(path for path, kind in self.kinds if kind == "deleted")

    @property
    def loss(self) -> str:
        """The nodes that go with a session, for people."""
        return f"; with it goes {', '.join(map(str, self.gone))}" if self.effects else ""

    def __str__(self) -> str:
        told = [f"{path} {kind}" for path, kind in self.kinds]
        return ", ".join([*told, *([f"session {self.ended} over"] if self.ended else [])]) or "nothing"


def parent(path: Path) -> Path:
    """The path of the node above; "" at the top."""
    return path.folder if isinstance(path, Child) else path.rpartition("/")[0]


def find(nodes: Nodes, path: Path) -> Node | None:
    """The node at ``path``, if there is one."""
    return next((node for node in nodes if node.path == path), None)


def children(nodes: Nodes, path: Path) -> frozenset[Path]:
    """The paths of the nodes right below ``path``."""
    return frozenset(node.path for node in nodes if parent(node.path) == path)


def changed(nodes: Nodes, change: Change) -> Nodes:
    """The nodes after a transaction."""
    after = {node.path: node for node in nodes}
    for effect in change.effects:
        if isinstance(effect, Node):
            after[effect.path] = effect
        else:
            del after[effect]
    return frozenset(after.values())


class Refused(Exception):  # noqa: N818 - an answer, not a fault
    """A write that the leader does not do, with the name of the error."""


def prepare_write(tree: Tree, session: Any, request: Any) -> tuple[Tree, Change]:
    """The tree after a write, and the transaction, with the answer (``PrepRequestProcessor``)."""
    requests = (
        request.requests if isinstance(request, Multi) else () if isinstance(request, Sync) else (request,)
    )
    after, effects, answers = tree, [], []
    try:
        for one in requests:
            after, answer, effect = _execute_operation(after, session, one)
            answers.append(answer)
            if effect is not None:
                effects.append(effect)
    except Refused as error:
        return tree, Change(answer=Answer(len(answers) or None, error=str(error)))
    if any(number < 0 for _, number in after.created):
        after = replace(after, created=frozenset((path, n if n >= 0 else LAST) for path, n in after.created))
    value = tuple(answers) if isinstance(request, Multi) else answers[0] if answers else None
    return after, Change(tuple(effects), answer=Answer(value))


def _execute_operation(tree: Tree, session: Any, request: Any) -> tuple[Tree, Any, Node | Path | None]:
    """The tree after one write, the answer, and the effect."""
    if isinstance(request, Create):
        return _execute_create(tree, session, request)
    node = find(tree.nodes, request.path)
    if node is None:
        raise Refused("NoNode")
    if request.version not in (-1, node.version):
        raise Refused("BadVersion")
    rest = tree.nodes - {node}
    if isinstance(request, Delete):
        if children(tree.nodes, node.path):
            raise Refused("NotEmpty")
        forgotten = frozenset(count for count in tree.created if count[0] != node.path)
        return replace(tree, nodes=rest, created=forgotten), None, node.path
    if isinstance(request, SetData):
        node = replace(node, data=request.data, version=node.version + 1)
        return replace(tree, nodes=rest | {node}), node.version, node
    return tree, None, None


def _execute_create(tree: Tree, session: Any, request: Create) -> tuple[Tree, Any, Node | None]:
    above = parent(request.path)
    folder = find(tree.nodes, above)
    if above and folder is None:
        raise Refused("NoNode")
    if folder and folder.owner is not None:
        raise Refused("NoChildrenForEphemerals")
    path, number = request.path, dict(tree.created).get(above, 0)
    if request.sequential:
        named = isinstance(path, Child) and Numbered(str(above), path.label, number)
        path = named or f"{path}{number:010d}"
    if find(tree.nodes, path):
        raise Refused("NodeExists")
    node = Node(path, request.data, owner=session if request.ephemeral else None)
    created = (tree.created - {(above, number)}) | {(above, -LAST - 1 if number == LAST else number + 1)}
    ever = None if tree.ever is None else tree.ever | {path}
    return Tree(tree.nodes | {node}, created, ever), path, node


def close_session(tree: Tree, session: Any) -> tuple[Tree, Change]:
    """The tree after a session has ended, and the transaction."""
    gone = frozenset(node for node in tree.nodes if node.owner == session)
    paths = sorted((node.path for node in gone), key=str)
    return replace(tree, nodes=tree.nodes - gone), Change(tuple(paths), ended=session)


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
    """The newest tree in a state; steps depend only on what they ask it."""

    def data(self, path: Path) -> Any:
        """The data of the node at ``path``, or ``None`` if there is none."""
        return self.view(_get_data, path)

    def has_had(self, path: Path) -> bool:
        """True if there has ever been a node at ``path``."""
        return self.view(_was_ever_created, path)

    @property
    def nodes(self) -> Nodes:
        """All nodes."""
        return self.view(_get_nodes)

    def decide(self, session: Any, request: Any) -> Change:
        """Do a write, or refuse it. Returns the transaction, with the answer."""
        change = self.view(_peek_transaction, session, request)
        self.apply(_apply_write, session, request)
        return change

    def end(self, session: Any) -> Change:
        """End a session. Returns the transaction, which deletes its ephemeral nodes."""
        change = self.view(_peek_close_transaction, session)
        self.apply(_apply_close, session)
        return change
