"""An ensemble of Apache ZooKeeper's servers, unmodified, in folders and with links like those of ours."""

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


def build_java_command(conf: str, cfg: str, jars: Sequence[str | Path]) -> list[str]:
    """The command that runs a server: ``conf`` is the folder of its log4j.properties, ``cfg`` its zoo.cfg."""
    java = ["java", "-Xmx160m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"]
    options = ["-Djava.net.preferIPv4Stack=true", "-Dzookeeper.preAllocSize=64"]
    options += [f"-Dlog4j.configuration=file:{conf}/log4j.properties", "-Dzookeeper.jmx.log4j.disable=true"]
    options += ["-Dlog4j1.compatibility=true"]  # for log4j 2, to read a configuration of log4j 1
    path = ":".join(map(str, jars))  # no folder: class data are shared of jars alone
    return [*java, *options, "-cp", path, "org.apache.zookeeper.server.quorum.QuorumPeerMain", cfg]


def prepare_server_command(home: Path, jars: Sequence[str | Path]) -> list[str]:
    """The command that runs the server of a folder with a zoo.cfg; its log, ``zookeeper.log``, is there too."""
    home = home.resolve()
    (home / "conf").mkdir(exist_ok=True)
    logging = LOG4J_PROPERTIES.replace("zookeeper.log", str(home / "zookeeper.log"))
    (home / "conf" / "log4j.properties").write_text(logging, encoding="utf-8")
    return build_java_command(str(home / "conf"), str(home / "zoo.cfg"), jars)


def find_installed_jar_dir() -> Path:
    """The folder with the jars of the distribution; a `UsageError` if there are none."""
    if not any(DEBIAN_JAR_DIR.glob("zookeeper-3*.jar")):
        raise UsageError(
            "Apache ZooKeeper is not installed: apt-get install --no-install-recommends zookeeper, "
            "or name the folder with the jars of a release: --jars DIR"
        )
    return DEBIAN_JAR_DIR


def detect_release(jars: Path) -> str:
    """The release whose jars are in a folder; a `UsageError` if there is none."""
    if not jars.is_dir():
        raise UsageError(f"there is no folder {jars}: name the one with the jars of a release of ZooKeeper")
    for jar in sorted(jars.glob("zookeeper-3*.jar")):
        if is_zipfile(jar) and MAIN_CLASS_ENTRY in ZipFile(jar).namelist():
            return jar.stem.removeprefix("zookeeper-")
    raise UsageError(f"there is no zookeeper-3.*.jar with a server in {jars}")


def build_classpath(folder: Path) -> list[Path]:
    """The jars that a server needs; Debian's folder has those of much else, and a jar that names the right ones."""
    debian = [folder / f"{name}.jar" for name in ("zookeeper", "slf4j-log4j12", "log4j-1.2")]
    return debian if all(jar.exists() for jar in debian) else [folder / "*"]


class ApacheEnsemble(LocalEnsemble):
    """Servers that run from the jars in a folder, such as ``lib`` of a release or Debian's ``/usr/share/java``."""

    def __init__(self, layout: EnsembleLayout, jars: Path) -> None:
        self.release = detect_release(jars)
        if shutil.which("java") is None:
            raise UsageError(
                "Apache ZooKeeper's servers need java, and there is none on the PATH: "
                "apt-get install default-jre-headless"
            )
        self._jars = jars
        super().__init__(replace(layout, settings=(*layout.settings, *EXTRA_SETTINGS)))

    def command(self, sid: int) -> list[str]:
        """The command that runs a server."""
        return prepare_server_command(self.layout.home(sid), build_classpath(self._jars))


def ensemble_of(folder: Path, servers: int, jars: str | None) -> LocalEnsemble:
    """An ensemble on free ports, of Apache ZooKeeper's servers if jars are named; slow servers stay in it for long."""
    layout = EnsembleLayout(folder, servers, client_port=free_ports(servers)[0], tick=2000, sync_limit=30)
    return ApacheEnsemble(layout, Path(jars)) if jars else LocalEnsemble(layout)
