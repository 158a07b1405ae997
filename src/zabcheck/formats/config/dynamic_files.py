"""The files in which a server keeps its configurations beside ``zoo.cfg`` (``QuorumPeerConfig.writeDynamicConfig``).

``zoo.cfg.dynamic.VERSION`` has a committed one, and ``zoo.cfg`` names the latest; ``zoo.cfg.dynamic.next`` has the one
that was seen last, with its version in it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.config import zoo_cfg
from zabcheck.formats.config.config_string import configuration_of, decoded, encoded
from zabcheck.formats.config.java_properties import load
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.zxids import number

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.model.configuration import Configuration

NEXT = ".dynamic.next"
ESCAPES = str.maketrans({"\\": "\\\\", "\n": "\\n", "\r": "\\r"})


def next_file(static: Path) -> Path:
    """The file of the last seen configuration."""
    return static.with_name(static.name + NEXT)


def read(static: Path) -> tuple[Configuration, Configuration]:
    """The committed and the last seen configuration with which a server starts; a `UsageError` if one is none."""
    ensemble, path = zoo_cfg.read(static), next_file(static)
    committed = configuration_of(ensemble)
    if len(ensemble.files) == 1 or not path.exists():
        return committed, committed
    try:
        return committed, decoded(path.read_text(encoding="latin-1"))
    except DecodeError as error:
        raise UsageError(f"{path}: {error}") from error


def committing(static: Path, configuration: Configuration, without: tuple[str, ...] = ()) -> dict[Path, str]:
    """The files that make a configuration the committed one, in the order in which they are to be written.

    ``zoo.cfg`` loses its servers, and settings that begin like one of ``without``. A list with no version stays in it.
    """
    gone = (*zoo_cfg.MEMBERSHIP, "dynamicConfigFile", "peerType", *without)
    kept = "".join(
        f"{key}={line.trimmed.translate(ESCAPES)}\n"
        for key, line in load(static).items()
        if not key.startswith(gone)
    )
    members = "\n".join(sorted(encoded(configuration).splitlines()[:-1]))
    if not (version := number(configuration.version)):
        return {static: f"{kept}{members}\n"}
    dynamic = static.absolute().with_name(f"{static.name}.dynamic.{version:x}")
    return {dynamic: members, static: f"{kept}dynamicConfigFile={dynamic}\n"}
