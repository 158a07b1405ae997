"""The classes of Apache ZooKeeper's servers as the Java virtual machine has them in memory, kept in a file.

A server that is started with it (``-XX:SharedArchiveFile``) need not read and verify two thousand classes again. Java
itself sees whether it still fits the jars, and does without it if not.
"""

from __future__ import annotations

import shutil
import tempfile
from hashlib import sha256
from pathlib import Path

from zabcheck.conformance.apache.reaper import OrphanReaper
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import ApacheEnsemble, build_classpath
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports


def list_archive_options(jars: Path) -> list[str]:
    """The option with which servers from these jars share their class data, if there are any."""
    kept = get_archive_path(jars)
    return [f"-XX:SharedArchiveFile={kept}"] if kept.exists() else []


def get_archive_path(jars: Path) -> Path:
    """The file for these jars and this Java."""
    import platformdirs  # noqa: PLC0415 - only for servers of Apache ZooKeeper

    java = Path(shutil.which("java") or "java").resolve()
    parts = (java, *sorted(jar.resolve() for jar in jars.glob("zookeeper-3*.jar")))
    about = [f"{part} {part.stat().st_mtime_ns}" for part in parts if part.exists()]
    name = sha256("\n".join([*map(str, build_classpath(jars.resolve())), *about]).encode()).hexdigest()[:16]
    return Path(platformdirs.user_cache_dir("zabcheck")) / "java" / f"{name}.jsa"


def ensure_archive(jars: Path) -> None:
    """Make the file, unless it is there: a server that has led writes it when it is told to stop."""
    kept = get_archive_path(jars)
    if kept.exists():
        return
    try:
        kept.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=kept.parent) as name:
            layout = EnsembleLayout(Path(name), 2, client_port=free_ports(2)[0], direct=True)
            ensemble, reaper = _ArchivingEnsemble(layout, jars), OrphanReaper(Path(name))
            try:
                ensemble.start()
                ensemble.require_started()
                ensemble.settle()
            finally:
                ensemble.stop()
                reaper.close()
            _get_dump_path(Path(name)).replace(kept)
    except (OSError, ServerError):
        return  # servers start without it, too


class _ArchivingEnsemble(ApacheEnsemble):
    """Servers of which the one that will lead leaves its class data behind."""

    def command(self, sid: int) -> list[str]:
        """The command that runs a server."""
        java, *rest = super().command(sid)
        told = (
            [f"-XX:ArchiveClassesAtExit={_get_dump_path(self.layout.folder)}"]
            if sid == self.layout.servers
            else []
        )
        return [java, "-XX:+IgnoreUnrecognizedVMOptions", *told, *rest]


def _get_dump_path(folder: Path) -> Path:
    return folder / "classes.jsa"
