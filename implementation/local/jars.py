"""Finds and checks the jar files of an Apache ZooKeeper build."""

import os
import re
import zlib
from collections.abc import Iterable
from typing import TYPE_CHECKING
from zipfile import BadZipFile, ZipFile

from zabcheck.checker import UsageError

if TYPE_CHECKING:
    from pathlib import Path

MAIN_CLASS_ENTRY = "org/apache/zookeeper/server/quorum/QuorumPeerMain.class"
JUTE_CLASS_ENTRY = "org/apache/jute/Record.class"
POM_PROPERTIES_ENTRY = "META-INF/maven/org.apache.zookeeper/zookeeper/pom.properties"
# Where the server jar lies: in the given directory, or below the root of a release, a Maven module or a source tree.
SERVER_DIRECTORIES = (".", "lib", "target", "zookeeper-server/target")


def find_server_jar(jar_dir: Path) -> Path:
    """Return the jar that contains the server; raise `UsageError` unless there is exactly one."""
    if not os.path.isdir(jar_dir):  # noqa: PTH112 - never raises
        raise UsageError(
            f"{jar_dir} is not a directory",
            hint="pass the directory with the jar files of a ZooKeeper release",
        )
    for name in SERVER_DIRECTORIES:
        candidates = _drop_links(sorted((jar_dir / name).glob("zookeeper*.jar")))
        if servers := [jar for jar in candidates if MAIN_CLASS_ENTRY in _list_entries(jar)]:
            _require_one_version(servers)
            return servers[0]
    raise UsageError(
        f"no ZooKeeper server jar (zookeeper-3.*.jar) found in {jar_dir}",
        hint="pass the lib directory of a binary release, or zookeeper-server/target after `mvn package`",
    )


def detect_release(jar_dir: Path) -> str:
    """Return the version in the name of the server jar, or else in its Maven metadata."""
    jar = find_server_jar(jar_dir)
    if named := re.fullmatch(r"zookeeper-(\d+\.\d.*)", jar.stem):
        return named[1]
    if POM_PROPERTIES_ENTRY in _list_entries(jar, verify=True):
        with ZipFile(jar) as archive:
            properties = archive.read(POM_PROPERTIES_ENTRY).decode("latin-1")
        if version := re.search(r"^version=(\d\S*)", properties, re.MULTILINE):
            return version[1]
    raise UsageError(f"{jar} does not state its version", hint="rename it to zookeeper-VERSION.jar")


def build_classpath(jar_dir: Path) -> list[Path]:
    """Return the class path entries for a server whose jars are in ``jar_dir``.

    Debian's directory also holds unrelated jars, so there only the logging jars and ``zookeeper.jar`` are used; the
    latter names its own dependencies. Maven puts test jars beside the server jar, and the dependencies in ``lib``.
    """
    debian = [jar_dir / f"{name}.jar" for name in ("zookeeper", "slf4j-log4j12", "log4j-1.2")]
    if all(jar.exists() for jar in debian):
        return debian
    server = find_server_jar(jar_dir)
    dependencies = server.parent / "lib"
    return [server, dependencies / "*"] if any(dependencies.glob("*.jar")) else [server.parent / "*"]


def verify_jars(jar_dir: Path) -> None:
    """Raise `UsageError` if a jar on the class path is corrupt, or if two contain ZooKeeper's classes.

    The JVM reports neither: it skips an unreadable jar, and loads a class from whichever jar it lists first.
    """
    if ":" in str(jar_dir):
        raise UsageError(f"Java cannot load jars from {jar_dir}", hint="use a path without a colon")
    _list_entries(find_server_jar(jar_dir), verify=True)
    jars = _drop_links(
        jar
        for entry in build_classpath(jar_dir)
        for jar in (sorted(entry.parent.glob("*.jar")) if entry.name == "*" else [entry])
    )
    entries = {jar: {MAIN_CLASS_ENTRY, JUTE_CLASS_ENTRY}.intersection(_list_entries(jar)) for jar in jars}
    for name in (MAIN_CLASS_ENTRY, JUTE_CLASS_ENTRY):
        _require_one_version([jar for jar in jars if name in entries[jar]])


def _require_one_version(jars: list[Path]) -> None:
    if len(jars) > 1:
        raise UsageError(
            f"{jars[0]} and {jars[1]} contain the same ZooKeeper classes",
            hint="keep the jars of only one build in the directory",
        )


def _drop_links(jars: Iterable[Path]) -> list[Path]:
    """Keep the first name of each file. Debian links ``NAME-VERSION.jar`` to ``NAME.jar``."""
    by_target: dict[Path, Path] = {}
    for jar in jars:
        by_target.setdefault(jar.resolve(), jar)
    return list(by_target.values())


def _list_entries(jar: Path, *, verify: bool = False) -> list[str]:
    """Return the names in a jar. With ``verify``, also check the checksum of every entry."""
    try:
        with ZipFile(jar) as archive:
            if not (verify and archive.testzip()):
                return archive.namelist()
    except BadZipFile, zlib.error, EOFError, NotImplementedError, RuntimeError, ValueError:
        pass  # zipfile's errors for damaged headers and data
    except OSError as error:
        raise UsageError(f"cannot read {jar}: {error.strerror}") from error
    raise UsageError(f"{jar} is corrupt, or is not a jar file", hint="download or build it again")
