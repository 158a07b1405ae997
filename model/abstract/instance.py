"""Finite instances of abstract Zab, on which transitions can be executed without a solver."""

from dataclasses import replace
from itertools import combinations
from string import ascii_uppercase
from typing import TYPE_CHECKING

from zabcheck.checker.proof.finite_model import Domain, Structure, build_initial_structure

if TYPE_CHECKING:
    from zabcheck.checker.proof.theory import Theory


def ensemble(
    theory: Theory,
    servers: tuple[str, ...] = ("A", "B", "C"),
    quorums: tuple[tuple[str, ...], ...] = (),
    epochs: int = 3,
    counter: int = 2,
    observers: tuple[str, ...] = (),
) -> Structure:
    """Build the initial state of a finite ensemble.

    Quorums default to the minimal majorities and are named by their members. Epochs are named ``0``, ``1``, ... and
    zxids ``1.1``, ``1.2``, ``2.1``, ... The zxid ``0.1`` is never proposed.
    """
    quorums = quorums or tuple(combinations(servers, len(servers) // 2 + 1))
    all_servers = (*servers, *observers)
    zxids = ("0.1", *(f"{e}.{c}" for e in range(1, epochs + 1) for c in range(1, counter + 1)))
    domain = Domain(
        names={
            "server": all_servers,
            "quorum": tuple("".join(members) for members in quorums),
            "epoch": tuple(map(str, range(epochs + 1))),
            "txn": zxids,
        },
        functions={
            "zero": {(): 0},
            "ep": {(i,): int(zxid.split(".")[0]) for i, zxid in enumerate(zxids)},
        },
    )
    rigid = {
        "member": frozenset((all_servers.index(s), i) for i, members in enumerate(quorums) for s in members),
        "observer": frozenset((all_servers.index(s),) for s in observers),
    }
    return build_initial_structure(theory, domain, rigid)


def individuals(structure: Structure) -> Domain:
    """Name the elements of a z3 model: servers by letter, quorums by members, and zxids as ``epoch.counter``."""
    domain = structure.domain
    servers = tuple(ascii_uppercase[: len(domain.names["server"])])
    quorums = tuple(
        "".join(server for i, server in enumerate(servers) if (i, q) in structure.relations["member"])
        for q in range(len(domain.names["quorum"]))
    )
    counters: dict[int, int] = {}
    zxids = []
    for number in range(len(domain.names["txn"])):
        epoch = domain.functions["ep"][(number,)]
        counters[epoch] = counters.get(epoch, 0) + 1
        zxids.append(f"{epoch}.{counters[epoch]}")
    epochs = tuple(map(str, range(len(domain.names["epoch"]))))
    names = {"server": servers, "quorum": quorums, "epoch": epochs, "txn": tuple(zxids)}
    return replace(domain, names=names)


def find_latest_epoch(structure: Structure, relation: str, server: int) -> int:
    """Return a server's acceptedEpoch or currentEpoch, given the relation ``accepted`` or ``entered``."""
    return max(epoch for owner, epoch in structure.relations[relation] if owner == server)
