"""The dynamic configuration files next to ``zoo.cfg`` (``QuorumPeerConfig.writeDynamicConfig``).

``zoo.cfg.dynamic.VERSION`` holds a committed configuration, and ``zoo.cfg`` points to the latest such file.
``zoo.cfg.dynamic.next`` holds the last seen (proposed) configuration, including its version.
"""

from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats import java_compat
from zabcheck.formats.config import zoo_cfg
from zabcheck.formats.config.config_string import (
    decode_configuration,
    encode_configuration,
    to_model_configuration,
)
from zabcheck.formats.config.java_properties import load_properties
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.zxids import pack_zxid

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.formats.config.ensemble import QuorumServer
    from zabcheck.model.configuration import Configuration

NEXT_SUFFIX = ".dynamic.next"
ESCAPES = str.maketrans({"\\": "\\\\", "\n": "\\n", "\r": "\\r"})


def get_next_config_path(static_path: Path) -> Path:
    """Return the path of ``zoo.cfg.dynamic.next``."""
    return static_path.with_name(static_path.name + NEXT_SUFFIX)


def read_configurations(static_path: Path) -> tuple[Configuration, Configuration]:
    """Read a server's committed and last seen configurations; raise `UsageError` if either is invalid."""
    ensemble, path = zoo_cfg.read_ensemble(static_path), get_next_config_path(static_path)
    committed = to_model_configuration(ensemble)
    if len(ensemble.files) == 1 or not path.exists():
        return committed, committed
    try:
        return committed, decode_configuration(path.read_text(encoding="latin-1"))
    except DecodeError as error:
        raise UsageError(f"{path}: {error}") from error


def find_former_server(static_path: Path, sid: int) -> QuorumServer | None:
    """Return the entry of server ``sid`` in the latest committed configuration that has one."""
    paths = {
        version: path
        for path in static_path.parent.iterdir()
        if path.stem == f"{static_path.name}.dynamic"
        if (version := java_compat.parse_int(path.suffix[1:], base=16))
    }
    for version in sorted(paths, reverse=True):
        if server := zoo_cfg.read_ensemble(paths[version]).find_server(sid):
            return server
    return None


def render_committed_files(
    static_path: Path, configuration: Configuration, drop_prefixes: tuple[str, ...] = ()
) -> dict[Path, str]:
    """Return the file contents, by path, that make ``configuration`` the committed configuration.

    The caller must write the files in order, so that ``zoo.cfg`` never points to a missing file. Membership keys
    and keys that start with one of ``drop_prefixes`` are removed from ``zoo.cfg``. A configuration with version 0
    is written to ``zoo.cfg`` itself.
    """
    dropped = (*zoo_cfg.MEMBERSHIP_PREFIXES, "dynamicConfigFile", "peerType", *drop_prefixes)
    kept = "".join(
        f"{key}={line.trimmed.translate(ESCAPES)}\n"
        for key, line in load_properties(static_path).items()
        if not key.startswith(dropped)
    )
    members = "\n".join(sorted(encode_configuration(configuration).splitlines()[:-1]))
    if not (version := pack_zxid(configuration.version)):
        return {static_path: f"{kept}{members}\n"}
    dynamic_path = static_path.absolute().with_name(f"{static_path.name}.dynamic.{version:x}")
    return {dynamic_path: members, static_path: f"{kept}dynamicConfigFile={dynamic_path}\n"}
