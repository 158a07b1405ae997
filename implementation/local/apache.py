"""Runs unmodified Apache ZooKeeper servers as a `LocalEnsemble`, with the same layout and fault injection."""

from __future__ import annotations

import shutil
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING
from zipfile import ZipFile, is_zipfile

from zabcheck.checker import UsageError
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Sequence

LOG4J_PROPERTIES = """\
log4j.rootLogger=INFO, FILE
log4j.appender.FILE=org.apache.log4j.FileAppender
log4j.appender.FILE.File=zookeeper.log
log4j.appender.FILE.layout=org.apache.log4j.PatternLayout
log4j.appender.FILE.layout.ConversionPattern=%d{ISO8601} - %-5p [%t:%C{1}@%L] - %m%n
"""
DEBIAN_JAR_DIR = Path("/usr/share/java")
MAIN_CLASS_ENTRY = "org/apache/zookeeper/server/quorum/QuorumPeerMain.class"
EXTRA_SETTINGS = ("admin.enableServer=false", "4lw.commands.whitelist=*")


def build_java_command(conf_dir: str, config_path: str, jars: Sequence[str | Path]) -> list[str]:
    """Return the command line that runs ``QuorumPeerMain``. ``conf_dir`` must contain ``log4j.properties``."""
    java = ["java", "-Xmx160m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"]
    options = ["-Djava.net.preferIPv4Stack=true", "-Dzookeeper.preAllocSize=64"]
    options += [
        f"-Dlog4j.configuration=file:{conf_dir}/log4j.properties",
        "-Dzookeeper.jmx.log4j.disable=true",
    ]
    options += ["-Dlog4j1.compatibility=true"]  # lets log4j 2 read a log4j 1 configuration
    classpath = ":".join(map(str, jars))  # jars only: a directory would disable class data sharing
    return [
        *java,
        *options,
        "-cp",
        classpath,
        "org.apache.zookeeper.server.quorum.QuorumPeerMain",
        config_path,
    ]


def prepare_server_command(home: Path, jars: Sequence[str | Path]) -> list[str]:
    """Write a log4j configuration that logs to ``home/zookeeper.log``; return the command to run ``home/zoo.cfg``."""
    home = home.resolve()
    (home / "conf").mkdir(exist_ok=True)
    logging = LOG4J_PROPERTIES.replace("zookeeper.log", str(home / "zookeeper.log"))
    (home / "conf" / "log4j.properties").write_text(logging, encoding="utf-8")
    return build_java_command(str(home / "conf"), str(home / "zoo.cfg"), jars)


def find_installed_jar_dir() -> Path:
    """Return the directory with Debian's ZooKeeper jars; raise `UsageError` if they are not installed."""
    if not any(DEBIAN_JAR_DIR.glob("zookeeper-3*.jar")):
        raise UsageError(
            "Apache ZooKeeper is not installed",
            hint="run `apt-get install --no-install-recommends zookeeper`, "
            "or pass the directory with a release's jar files as --jars DIR",
        )
    return DEBIAN_JAR_DIR


def detect_release(jar_dir: Path) -> str:
    """Return the ZooKeeper version of the server jar in ``jar_dir``; raise `UsageError` if there is none."""
    if not jar_dir.is_dir():
        raise UsageError(
            f"{jar_dir} is not a directory",
            hint="pass the directory with the jar files of a ZooKeeper release",
        )
    for jar in sorted(jar_dir.glob("zookeeper-3*.jar")):
        if is_zipfile(jar) and MAIN_CLASS_ENTRY in ZipFile(jar).namelist():
            return jar.stem.removeprefix("zookeeper-")
    raise UsageError(
        f"no ZooKeeper server jar (zookeeper-3.*.jar) found in {jar_dir}",
        hint="pass the lib directory of a binary release",
    )


def build_classpath(jar_dir: Path) -> list[Path]:
    """Return the class path entries for a server whose jars are in ``jar_dir``.

    Debian's directory also holds unrelated jars, so there only the logging jars and ``zookeeper.jar`` are used; the
    latter names its own dependencies.
    """
    debian = [jar_dir / f"{name}.jar" for name in ("zookeeper", "slf4j-log4j12", "log4j-1.2")]
    return debian if all(jar.exists() for jar in debian) else [jar_dir / "*"]


class ApacheEnsemble(LocalEnsemble):
    """An ensemble of Apache ZooKeeper servers, run from a release's ``lib`` directory or ``/usr/share/java``."""

    def __init__(self, layout: EnsembleLayout, jars: Path) -> None:
        self.release = detect_release(jars)
        if shutil.which("java") is None:
            raise UsageError(
                "Apache ZooKeeper requires java, which is not on the PATH",
                hint="run `apt-get install default-jre-headless`",
            )
        self._jars = jars
        super().__init__(replace(layout, settings=(*layout.settings, *EXTRA_SETTINGS)))

    def command(self, sid: int) -> list[str]:
        """Write the server's log4j configuration and return its Java command line."""
        return prepare_server_command(self.layout.home(sid), build_classpath(self._jars))


def ensemble_of(folder: Path, servers: int, jars: str | None) -> LocalEnsemble:
    """Create an ensemble on free ports, without starting it.

    It runs Apache ZooKeeper if ``jars`` names the directory of its jars, and the reference server otherwise. The
    timeouts are long, so that slow servers are not dropped.
    """
    layout = EnsembleLayout(folder, servers, client_port=free_ports(servers)[0], tick=2000, sync_limit=30)
    return ApacheEnsemble(layout, Path(jars)) if jars else LocalEnsemble(layout)
