"""The files in which a server keeps its configurations beside ``zoo.cfg`` (``QuorumPeerConfig.writeDynamicConfig``).

``zoo.cfg.dynamic.VERSION`` has a committed one, and ``zoo.cfg`` names the latest; ``zoo.cfg.dynamic.next`` has the one
that was seen last, with its version in it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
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

    from zabcheck.model.configuration import Configuration

NEXT_SUFFIX = ".dynamic.next"
ESCAPES = str.maketrans({"\\": "\\\\", "\n": "\\n", "\r": "\\r"})


def get_next_config_path(static: Path) -> Path:
    """The file of the last seen configuration."""
    return static.with_name(static.name + NEXT_SUFFIX)


def read_configurations(static: Path) -> tuple[Configuration, Configuration]:
    """The committed and the last seen configuration with which a server starts; a `UsageError` if one is none."""
    ensemble, path = zoo_cfg.read_ensemble(static), get_next_config_path(static)
    committed = to_model_configuration(ensemble)
    if len(ensemble.files) == 1 or not path.exists():
        return committed, committed
    try:
        return committed, decode_configuration(path.read_text(encoding="latin-1"))
    except DecodeError as error:
        raise UsageError(f"{path}: {error}") from error


def render_committed_files(
    static: Path, configuration: Configuration, without: tuple[str, ...] = ()
) -> dict[Path, str]:
    """The files that make a configuration the committed one, in the order in which they are to be written.

    ``zoo.cfg`` loses its servers, and settings that begin like one of ``without``. A list with no version stays in it.
    """
    gone = (*zoo_cfg.MEMBERSHIP_PREFIXES, "dynamicConfigFile", "peerType", *without)
    kept = "".join(
        f"{key}={line.trimmed.translate(ESCAPES)}\n"
        for key, line in load_properties(static).items()
        if not key.startswith(gone)
    )
    members = "\n".join(sorted(encode_configuration(configuration).splitlines()[:-1]))
    if not (version := pack_zxid(configuration.version)):
        return {static: f"{kept}{members}\n"}
    dynamic = static.absolute().with_name(f"{static.name}.dynamic.{version:x}")
    return {dynamic: members, static: f"{kept}dynamicConfigFile={dynamic}\n"}
