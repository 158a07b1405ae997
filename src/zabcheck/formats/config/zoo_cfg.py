"""``zoo.cfg``: which servers make an ensemble, and what is a quorum of them.

Read as ``QuorumPeerConfig`` reads it, and refused where that refuses, with the line that is wrong. Not asked for is
what a server needs to start (``dataDir``, ``myid``, ``initLimit`` and the like), so that the dynamic part of a
configuration can be read alone.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats import java_compat
from zabcheck.formats.config.ensemble import EnsembleConfig
from zabcheck.formats.config.java_properties import load_properties
from zabcheck.formats.config.quorum_groups import index_by_number, parse_hierarchical_quorums
from zabcheck.formats.config.server_line import parse_server_line
from zabcheck.formats.config.settings import check_settings
from zabcheck.model.quorums import Majority

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import QuorumServer
    from zabcheck.formats.config.java_properties import JavaProperty
    from zabcheck.model.quorums import QuorumVerifier

MEMBERSHIP_PREFIXES = ("server.", "group", "weight")
"""Beginnings of the keys that describe the members of an ensemble."""


def read_ensemble(path: Path) -> EnsembleConfig:
    """The ensemble that the configuration at ``path`` describes."""
    return parse_ensemble(path, load_checked_properties(path))


def load_checked_properties(path: Path) -> dict[str, JavaProperty]:
    """The properties of the configuration at ``path``, in which every number and switch is one."""
    found = load_properties(path)
    check_settings(found)
    return found


def parse_ensemble(path: Path, static: dict[str, JavaProperty]) -> EnsembleConfig:
    """The ensemble that is described by what stands in the configuration at ``path``."""
    properties = static
    files, version = [str(path)], 0
    if line := static.get("dynamicConfigFile"):
        _reject_membership_keys(static)
        dynamic = _find_dynamic_file(path, line)
        properties = _load_dynamic_properties(dynamic)
        files.append(str(dynamic))
        version = java_compat.parse_int(dynamic.name.rpartition(".")[2], base=16) or 0
    elif stated := properties.get("version"):
        version = stated.parse_int(stated.value, base=16)
    elif path.stem.endswith(".dynamic"):
        version = java_compat.parse_int(path.suffix[1:], base=16) or 0
    lines = index_by_number(properties, "server.")
    servers = [parse_server_line(line, sid) for sid, line in lines.items()]
    voters = {s.sid: lines[s.sid] for s in servers if not s.is_observer}
    alone = static.get("standaloneEnabled")
    standalone = (
        alone.parse_bool() if alone else ".dynamic" not in path.name
    )  # whose zoo.cfg may say otherwise
    _check_voters(files[-1], len(voters), len(servers) - len(voters), standalone=standalone)
    quorums, remarks = _parse_quorum_verifier(properties, voters, static.get("oraclePath"))
    return EnsembleConfig(
        files=tuple(files),
        voters=tuple(s for s in servers if not s.is_observer),
        observers=tuple(s for s in servers if s.is_observer),
        quorums=quorums,
        version=version,
        warnings=(
            *_list_size_warnings(len(voters), standalone=standalone),
            *_list_multi_address_warnings(servers),
            *remarks,
        ),
    )


def _reject_membership_keys(static: dict[str, JavaProperty]) -> None:
    for key, line in static.items():
        if key.startswith(MEMBERSHIP_PREFIXES):
            raise line.make_error("with dynamicConfigFile, this must be in that file; move it there")


def _find_dynamic_file(static: Path, line: JavaProperty) -> Path:
    """The dynamic configuration: seen from the working directory, as by ZooKeeper, or else from the static one.

    The second is for a configuration that is looked at elsewhere than its server runs. There, the dynamic one lies
    beside it, while ZooKeeper has written an absolute path.
    """
    name = Path(line.trimmed)
    places = (name, static.parent / name, static.parent / name.name)
    found = next((path for path in places if path.is_file()), None)
    if found is None:
        raise line.make_error(f"there is no file {line.value!r}, neither here nor beside {static}")
    return found


def _load_dynamic_properties(path: Path) -> dict[str, JavaProperty]:
    """The properties of the dynamic configuration at ``path``."""
    found = load_properties(path)
    for key, line in found.items():
        if key == "version":
            raise line.make_error("a dynamic configuration has its version in its name; remove the line")
        if not key.strip().startswith(MEMBERSHIP_PREFIXES):
            raise line.make_error(
                "unknown in a dynamic configuration, which has server, group and weight only"
            )
    return found


def _check_voters(file: str, voters: int, observers: int, *, standalone: bool) -> None:
    if not voters and observers:
        raise UsageError(f"{file}: there are observers but no participants; add servers that vote")
    if not voters:
        raise UsageError(f"{file}: there is no line server.N=host:port:port, so this is no ensemble")
    if voters == 1 and observers and standalone:
        raise UsageError(f"{file}: one participant with observers is no ensemble; add servers that vote")


def _parse_quorum_verifier(
    properties: dict[str, JavaProperty], voters: dict[int, JavaProperty], oracle: JavaProperty | None
) -> tuple[QuorumVerifier, list[str]]:
    """The quorums, and remarks on groups and weights."""
    grouped = any(key.startswith(("group", "weight")) for key in properties)
    if oracle and len(voters) <= 2:
        raise oracle.make_error("an oracle outside this file decides what is a quorum; nothing can be said")
    if oracle and grouped:
        return Majority(frozenset(voters)), ["groups and weights have no effect beside oraclePath"]
    return parse_hierarchical_quorums(properties, voters) if grouped else (Majority(frozenset(voters)), [])


def _list_size_warnings(voters: int, *, standalone: bool) -> list[str]:
    """The warnings that ZooKeeper logs, in its own words."""
    if voters == 1 and standalone:
        return ["Invalid configuration, only one server specified (ignoring)"]
    if voters <= 2:
        return ["No server failure will be tolerated. You need at least 3 servers."]
    if voters % 2 == 0:
        return ["Non-optimal configuration, consider an odd number of servers."]
    return []


def _list_multi_address_warnings(servers: list[QuorumServer]) -> list[str]:
    """A remark on servers with several addresses, which a setting outside the file must allow."""
    several = [f"server.{s.sid}" for s in servers if len(s.addresses) > 1]
    needed = "ZooKeeper refuses them without -Dzookeeper.multiAddress.enabled=true"
    return [f"{', '.join(several)}: several addresses; {needed}"] if several else []
