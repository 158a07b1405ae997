"""Causal broadcast with vector clocks, written so that memoization cannot help.

As in a TLA+ specification, all nodes are in one tuple and all messages in one frozenset, so every step reads the whole
state. The protocol consists of functions of plain values, which `without_locality.py` also searches without zabcheck.
"""

from __future__ import annotations

from dataclasses import dataclass

from zabcheck.checker import Model, choose, option, require

NODES = range(3)


@dataclass(frozen=True)
class Post:
    """A broadcast message. ``clock`` counts the posts of each author that precede it, and the post itself."""

    author: int
    clock: tuple[int, ...]


@dataclass(frozen=True)
class Node:
    """The posts that a node has delivered, in order, and their number by author."""

    feed: tuple[Post, ...] = ()
    clock: tuple[int, ...] = (0,) * len(NODES)


type Nodes = tuple[Node, ...]
# The posts in transit, each with its receiver.
type Network = frozenset[tuple[int, Post]]

INITIAL_NODES = (Node(),) * len(NODES)


def advance(clock: tuple[int, ...], author: int) -> tuple[int, ...]:
    """Count another post of ``author``."""
    return (*clock[:author], clock[author] + 1, *clock[author + 1 :])


def count_posts(nodes: Nodes) -> int:
    """Return the number of posts that have been written."""
    return sum(nodes[author].clock[author] for author in NODES)


def is_deliverable(node: Node, post: Post) -> bool:
    """Return whether the node has delivered every post that precedes ``post``."""
    return all(map(int.__le__, post.clock, advance(node.clock, post.author)))


def append_post(nodes: Nodes, receiver: int, post: Post) -> Nodes:
    """Add ``post`` to the feed of one node."""
    node = nodes[receiver]
    changed = Node((*node.feed, post), advance(node.clock, post.author))
    return (*nodes[:receiver], changed, *nodes[receiver + 1 :])


def after_broadcast(nodes: Nodes, network: Network, author: int) -> tuple[Nodes, Network]:
    """Deliver a new post to its author, and send it to the others."""
    post = Post(author, advance(nodes[author].clock, author))
    return append_post(nodes, author, post), network | {(other, post) for other in NODES if other != author}


def after_delivery(nodes: Nodes, network: Network, receiver: int, post: Post) -> tuple[Nodes, Network]:
    """Move a post from the network to its receiver's feed."""
    return append_post(nodes, receiver, post), network - {(receiver, post)}


def is_causal(nodes: Nodes) -> bool:
    """Return whether every feed includes all predecessors of its last post."""
    return all(all(map(int.__le__, node.feed[-1].clock, node.clock)) for node in nodes if node.feed)


@dataclass(frozen=True)
class Scope:
    """The bounds of the model."""

    posts: int = option(4, "the number of posts")


@dataclass
class State:
    """All nodes and all messages."""

    scope: Scope
    nodes: Nodes = INITIAL_NODES
    network: Network = frozenset()


model = Model("causal-broadcast", "causal broadcast without locality", Scope)
model.initial(State)


@model.transition(over=lambda _: NODES)
def broadcast(s: State, author: int) -> None:
    """Write a post."""
    require(count_posts(s.nodes) < s.scope.posts)
    s.nodes, s.network = after_broadcast(s.nodes, s.network, author)


@model.transition()
def deliver(s: State) -> None:
    """Deliver any post whose predecessors have arrived."""
    receiver, post = choose(s.network)
    require(is_deliverable(s.nodes[receiver], post))
    s.nodes, s.network = after_delivery(s.nodes, s.network, receiver, post)


@model.invariant()
def causal_order(s: State) -> bool:
    """Deliver no post before its predecessors."""
    return is_causal(s.nodes)


@model.final
def is_quiet(s: State) -> bool:
    """End once every post has arrived."""
    return not s.network
