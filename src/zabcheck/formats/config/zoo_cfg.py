"""Parses the membership and quorum system in ``zoo.cfg``.

The parser rejects the same input as ``QuorumPeerConfig`` and names the offending line. Per-server settings
(``dataDir``, ``myid``, ``initLimit`` and so on) are not required, so a dynamic configuration file can be read on
its own.
"""

from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats import java_compat
from zabcheck.formats.config.ensemble import EnsembleConfig
from zabcheck.formats.config.java_properties import load_properties
from zabcheck.formats.config.quorum_groups import index_by_number, parse_hierarchical_quorums
from zabcheck.formats.config.server_line import parse_server_line
from zabcheck.formats.config.settings import check_settings
from zabcheck.input_limits import ENSEMBLE_SIZE
from zabcheck.model.quorums import Majority

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import QuorumServer
    from zabcheck.formats.config.java_properties import JavaProperty
    from zabcheck.model.quorums import QuorumVerifier

MEMBERSHIP_PREFIXES = ("server.", "group", "weight")
BOM = "\xef\xbb\xbf"  # UTF-8's, as Java reads it
BOM_WARNING = "ZooKeeper ignores the first line, because the file starts with a byte order mark"


def read_ensemble(path: Path) -> EnsembleConfig:
    """Read the ensemble defined by a static or dynamic configuration file."""
    return parse_ensemble(path, load_checked_properties(path))


def load_checked_properties(path: Path) -> dict[str, JavaProperty]:
    """Read a configuration file and type-check its numeric and boolean settings."""
    properties = _load_bounded_properties(path)
    check_settings(properties)
    return properties


def require_supported_size(server_count: int, subject: str) -> None:
    """Raise `UsageError` if an ensemble has so many servers that comparing them would take very long."""
    if server_count > ENSEMBLE_SIZE.maximum:
        raise UsageError(ENSEMBLE_SIZE.describe_excess(subject))


def _load_bounded_properties(path: Path) -> dict[str, JavaProperty]:
    properties = load_properties(path)
    require_supported_size(sum(key.startswith("server.") for key in properties), f"{path}: the configuration")
    return properties


def parse_ensemble(path: Path, static: dict[str, JavaProperty]) -> EnsembleConfig:
    """Build the ensemble from ``static``, the properties of the file at ``path``, following ``dynamicConfigFile``."""
    properties = static
    files, version = [str(path)], 0
    if line := static.get("dynamicConfigFile"):
        _reject_membership_keys(static)
        dynamic = _find_dynamic_file(path, line)
        properties = _load_dynamic_properties(dynamic)
        files.append(str(dynamic))
        version = java_compat.parse_int(dynamic.name.rpartition(".")[2], base=16) or 0
    elif version_line := properties.get("version"):
        version = version_line.parse_int(version_line.value, base=16)
    elif path.stem.endswith(".dynamic"):
        version = java_compat.parse_int(path.suffix[1:], base=16) or 0
    lines = index_by_number(properties, "server.")
    servers = [parse_server_line(line, sid) for sid, line in lines.items()]
    voters = {s.sid: lines[s.sid] for s in servers if not s.is_observer}
    standalone_enabled = static.get("standaloneEnabled")
    # A dynamic file read on its own is not assumed standalone: its zoo.cfg may set standaloneEnabled=false.
    is_static = ".dynamic" not in path.name
    standalone = standalone_enabled.parse_bool() if standalone_enabled else is_static
    upgrading = static.get("localSessionsUpgradingEnabled")
    _check_voters(files[-1], len(voters), len(servers) - len(voters), standalone=standalone)
    quorums, warnings = _parse_quorum_verifier(properties, voters, static.get("oraclePath"))
    return EnsembleConfig(
        files=tuple(files),
        voters=tuple(s for s in servers if not s.is_observer),
        observers=tuple(s for s in servers if s.is_observer),
        quorums=quorums,
        version=version,
        warnings=(
            *(
                BOM_WARNING
                for key in static
                if key.startswith(BOM) and not key.startswith(f"{BOM}#") and key != BOM
            ),
            *_list_size_warnings(len(voters), standalone=standalone),
            *_list_multi_address_warnings(servers),
            *warnings,
        ),
        has_oracle="oraclePath" in static,
        upgrades_sessions=bool(upgrading and upgrading.trimmed.lower() != "false") if is_static else None,
        allows_reconfig="reconfigEnabled" in static and static["reconfigEnabled"].parse_bool(),
        settings={key: line.trimmed for key, line in static.items()},
    )


def _reject_membership_keys(static: dict[str, JavaProperty]) -> None:
    """Raise `UsageError` if a static configuration that names a dynamic one also defines members."""
    for key, line in static.items():
        if key.startswith(MEMBERSHIP_PREFIXES):
            raise line.make_error(
                "not allowed in zoo.cfg when dynamicConfigFile is set",
                hint="move the line to the dynamic file",
            )


def _find_dynamic_file(static_path: Path, line: JavaProperty) -> Path:
    """Resolve ``dynamicConfigFile`` against the working directory, as ZooKeeper does, or else next to ``zoo.cfg``.

    The fallback handles a configuration copied from another machine, where ZooKeeper wrote an absolute path.
    """
    name = Path(line.trimmed)
    candidates = (name, static_path.parent / name, static_path.parent / name.name)
    dynamic_path = next((path for path in candidates if path.is_file()), None)
    if dynamic_path is None:
        raise line.make_error(f"file {line.value!r} not found", hint=f"copy it next to {static_path}")
    return dynamic_path


def _load_dynamic_properties(path: Path) -> dict[str, JavaProperty]:
    """Read a dynamic configuration file, rejecting any key other than server, group and weight."""
    properties = _load_bounded_properties(path)
    for key, line in properties.items():
        if key == "version":
            raise line.make_error(
                "not allowed in a dynamic configuration file",
                hint="remove the line; the version is part of the file name",
            )
        if not key.strip().startswith(MEMBERSHIP_PREFIXES):
            raise line.make_error(
                "not allowed in a dynamic configuration file",
                hint="that file may contain only server, group and weight lines",
            )
    return properties


def _check_voters(file: str, voters: int, observers: int, *, standalone: bool) -> None:
    """Raise `UsageError` if these numbers of voters and observers do not form an ensemble."""
    if not voters and observers:
        raise UsageError(f"{file}: the ensemble has observers but no participants", hint="add voting servers")
    if not voters:
        raise UsageError(
            f"{file}: no servers are configured", hint="add a line server.N=HOST:PORT:PORT per server"
        )
    if voters == 1 and observers and standalone:
        raise UsageError(f"{file}: a single participant cannot have observers", hint="add voting servers")


def _parse_quorum_verifier(
    properties: dict[str, JavaProperty], voters: dict[int, JavaProperty], oracle: JavaProperty | None
) -> tuple[QuorumVerifier, list[str]]:
    """Return the majority or hierarchical quorum system, and warnings about groups and weights."""
    grouped = any(key.startswith(("group", "weight")) for key in properties)
    if oracle and len(voters) <= 2:
        raise oracle.make_error(
            "unsupported with fewer than 3 voters, where an external oracle decides the quorum"
        )
    if oracle and grouped:
        return Majority(frozenset(voters)), ["groups and weights have no effect when oraclePath is set"]
    return parse_hierarchical_quorums(properties, voters) if grouped else (Majority(frozenset(voters)), [])


def _list_size_warnings(voters: int, *, standalone: bool) -> list[str]:
    """Return the warnings that ZooKeeper logs for this number of voters, verbatim."""
    if voters == 1 and standalone:
        return ["Invalid configuration, only one server specified (ignoring)"]
    if voters <= 2:
        return ["No server failure will be tolerated. You need at least 3 servers."]
    if voters % 2 == 0:
        return ["Non-optimal configuration, consider an odd number of servers."]
    return []


def _list_multi_address_warnings(servers: list[QuorumServer]) -> list[str]:
    """Return a warning if a server has several addresses, which requires a JVM system property."""
    multi_address_keys = [f"server.{s.sid}" for s in servers if len(s.addresses) > 1]
    warning = "multiple addresses require -Dzookeeper.multiAddress.enabled=true"
    return [f"{', '.join(multi_address_keys)}: {warning}"] if multi_address_keys else []
