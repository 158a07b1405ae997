"""Compares the check of a model that defeats memoization with a plain breadth-first search of the same functions.

The plain search validates no value, builds no trace and tests no assumption, so it is a lower bound for Python. Its
time excludes start-up. The runs alternate, and their counts must be equal.

python benchmarks/without_locality.py
python benchmarks/without_locality.py --posts 2 --runs 1
python benchmarks/without_locality.py --baseline old/.venv/bin/zabcheck
"""

from __future__ import annotations

import argparse
import shlex
import sys
import time
from statistics import median
from typing import TYPE_CHECKING

from _timing import CURRENT_COMMAND, time_check
from models import causal_broadcast as protocol

if TYPE_CHECKING:
    from collections.abc import Iterator

    from models.causal_broadcast import Network, Nodes


def list_successors(nodes: Nodes, network: Network, posts: int) -> Iterator[tuple[Nodes, Network]]:
    """Yield the result of each enabled step."""
    if protocol.count_posts(nodes) < posts:
        for author in protocol.NODES:
            yield protocol.after_broadcast(nodes, network, author)
    for receiver, post in network:
        if protocol.is_deliverable(nodes[receiver], post):
            yield protocol.after_delivery(nodes, network, receiver, post)


def search_plainly(posts: int) -> tuple[int, int]:
    """Check the invariant in every state, and return the numbers of distinct and of generated states."""
    queue: list[tuple[Nodes, Network]] = [(protocol.INITIAL_NODES, frozenset())]
    seen, generated = set(queue), 1
    for nodes, network in queue:
        if not protocol.is_causal(nodes):
            sys.exit("the plain search found a violation")
        for successor in list_successors(nodes, network, posts):
            generated += 1
            if successor not in seen:
                seen.add(successor)
                queue.append(successor)
    return len(seen), generated


def time_model(command: str, posts: int, counts: tuple[int, int]) -> float:
    """Return the CPU seconds of a check, which must pass with the ``counts`` of the plain search."""
    arguments = f"{shlex.quote(protocol.__file__)} --posts {posts} --workers 1 --no-cache"
    result, cpu, _ = time_check(arguments, command)
    found = result["distinct_states"], result["generated_states"]
    if (result["verdict"], found) != ("holds", counts):
        sys.exit(f"{command}: {result['verdict']} with the counts {found}, but the plain search has {counts}")
    return cpu


def main() -> None:
    """Print the median CPU time of the check and of each reference, with the ratios."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--posts", type=int, default=4)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--baseline", metavar="COMMAND", help="another zabcheck")
    parsed = parser.parse_args()
    checks: list[float] = []
    references: dict[str, list[float]] = {}
    for _ in range(parsed.runs):
        started = time.process_time()
        counts = search_plainly(parsed.posts)
        references.setdefault("plain search", []).append(time.process_time() - started)
        checks.append(time_model(CURRENT_COMMAND, parsed.posts, counts))
        if parsed.baseline:
            references.setdefault("baseline", []).append(time_model(parsed.baseline, parsed.posts, counts))
    print(f"zabcheck: {counts[0]:,} states, {median(checks):.2f} s CPU")
    for name, times in references.items():
        ratios = [check / reference for check, reference in zip(checks, times, strict=True)]
        print(
            f"{name}: {median(times):.2f} s CPU; "
            f"zabcheck takes {median(ratios):.2f} times as long ({min(ratios):.2f} to {max(ratios):.2f})"
        )


if __name__ == "__main__":
    main()
