"""A cached class data sharing (CDS) archive that speeds up the start of Apache ZooKeeper servers.

With ``-XX:SharedArchiveFile``, a JVM skips loading and verifying about two thousand classes. The JVM itself ignores an
archive that no longer matches the jars.
"""

import shutil
import subprocess
import tempfile
from hashlib import sha256
from pathlib import Path

lazy import platformdirs

from zabcheck.conformance.apache.reaper import OrphanReaper
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import ApacheEnsemble, build_classpath
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

# Seconds for the servers to elect a leader, and for the leader to write the archive.
DUMP_TIMEOUT = 120.0


def list_archive_options(jars: Path) -> list[str]:
    """Return the JVM options that use the cached archive for ``jars``; empty if there is no archive."""
    archive = get_archive_path(jars)
    return [f"-XX:SharedArchiveFile={archive}"] if _is_complete(archive) else []


def get_archive_path(jars: Path) -> Path:
    """Return the archive's path in the user cache, keyed by the Java binary and the jars."""
    java = Path(shutil.which("java") or "java").resolve()
    parts = (java, *sorted(jar.resolve() for jar in jars.glob("zookeeper-3*.jar")))
    timestamps = [f"{part} {part.stat().st_mtime_ns}" for part in parts if part.exists()]
    name = sha256("\n".join([*map(str, build_classpath(jars.resolve())), *timestamps]).encode()).hexdigest()[
        :16
    ]
    return Path(platformdirs.user_cache_dir("zabcheck")) / "java" / f"{name}.jsa"


def ensure_archive(jars: Path) -> None:
    """Create the archive if it is missing, by starting two servers and having the leader dump its classes on exit."""
    archive = get_archive_path(jars)
    if _is_complete(archive):
        return
    try:
        archive.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=archive.parent) as name:
            layout = EnsembleLayout(Path(name), 2, client_port=free_ports(2)[0], direct=True)
            ensemble, reaper = _ArchivingEnsemble(layout, jars), OrphanReaper(Path(name))
            try:
                ensemble.start()
                ensemble.require_started()
                ensemble.settle(DUMP_TIMEOUT)
                ensemble.dump_archive()
            finally:
                ensemble.stop()
                reaper.close()
            _get_dump_path(Path(name)).replace(archive)
    except OSError, ServerError, subprocess.TimeoutExpired:
        return  # the archive is only an optimization


def _is_complete(archive: Path) -> bool:
    """Return whether the archive has its magic number, which the JVM writes last.

    An incomplete archive is worse than none, because it also disables the JDK's default archive.
    """
    try:
        with archive.open("rb") as file:
            return any(file.read(4))
    except OSError:
        return False


class _ArchivingEnsemble(ApacheEnsemble):
    """An ensemble whose server with the highest id, the future leader, writes a CDS archive when it exits."""

    def command(self, sid: int) -> list[str]:
        """Return the server's Java command line, with the archiving option for the future leader."""
        java, *rest = super().command(sid)
        dump_options = (
            [f"-XX:ArchiveClassesAtExit={_get_dump_path(self.layout.folder)}"]
            if sid == self.layout.servers
            else []
        )
        return [java, "-XX:+IgnoreUnrecognizedVMOptions", *dump_options, *rest]

    def dump_archive(self) -> None:
        """Stop the leader and wait for its archive. On a busy machine, `stop` would kill it first."""
        leader = self._processes[self.layout.servers]
        leader.terminate()
        leader.wait(DUMP_TIMEOUT)


def _get_dump_path(folder: Path) -> Path:
    """Return the temporary path to which the JVM writes the archive."""
    return folder / "classes.jsa"
