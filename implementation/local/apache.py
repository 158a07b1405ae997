"""Runs Apache ZooKeeper servers as a `LocalEnsemble`, with the same layout and fault injection."""

import json
import re
import shutil
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from xml.sax.saxutils import escape

from zabcheck.checker import UsageError
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.jars import build_classpath, detect_release
from zabcheck.implementation.local.jvm_options import build_java_environment
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

__all__ = [
    "DEBIAN_JAR_DIR",
    "EXTRA_SETTINGS",
    "JAVA_EXCEPTION",
    "LOG4J_PROPERTIES",
    "ApacheEnsemble",
    "build_classpath",
    "build_java_command",
    "describe_missing_class",
    "detect_release",
    "ensemble_of",
    "find_installed_jar_dir",
    "list_logging_flags",
    "prepare_server_command",
    "require_java",
    "write_logging_config",
]

# The layout of every release's own configuration. Log4j reduces the class to its name; Logback abbreviates the package.
LOG_PATTERN = "%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n"
LOG4J_PROPERTIES = f"""\
log4j.rootLogger=INFO, FILE
log4j.appender.FILE=org.apache.log4j.FileAppender
log4j.appender.FILE.File=zookeeper.log
log4j.appender.FILE.layout=org.apache.log4j.PatternLayout
log4j.appender.FILE.layout.ConversionPattern={LOG_PATTERN}
"""
# Apache's releases use Logback since 3.8.0.
LOGBACK_XML = f"""\
<configuration>
  <appender name="FILE" class="ch.qos.logback.core.FileAppender">
    <file>zookeeper.log</file>
    <encoder><pattern>{LOG_PATTERN}</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="FILE"/></root>
</configuration>
"""
# The server's dependencies, by Java package.
LIBRARIES = {
    "org.apache.jute.": "zookeeper-jute",
    "org.apache.zookeeper.data.": "zookeeper-jute",
    "org.apache.zookeeper.proto.": "zookeeper-jute",
    "org.apache.zookeeper.txn.": "zookeeper-jute",
    "org.apache.commons.io.": "commons-io",
    "org.slf4j.": "slf4j-api",
    "org.xerial.snappy.": "snappy-java",
    "com.codahale.metrics.": "metrics-core",
    "io.netty.": "Netty",
}
JAVA_EXCEPTION = re.compile(r"\b(?:[a-z]\w*\.)+[\w$]+(?:Error|Exception)\b.*")
DEBIAN_JAR_DIR = Path("/usr/share/java")
EXTRA_SETTINGS = ("admin.enableServer=false", "4lw.commands.whitelist=*")


def list_logging_flags(conf_dir: str) -> list[str]:
    """Return the JVM flags that select the files of `write_logging_config`."""
    return [
        f"-Dlog4j.configuration=file:{conf_dir}/log4j.properties",
        f"-Dlogback.configurationFile={conf_dir}/logback.xml",
        "-Dzookeeper.jmx.log4j.disable=true",
        "-Dlog4j1.compatibility=true",  # lets log4j 2 read a log4j 1 configuration
    ]


def build_java_command(conf_dir: str, config_path: str, jars: Sequence[str | Path]) -> list[str]:
    """Return the command line that runs ``QuorumPeerMain``. ``conf_dir`` holds the logging configuration."""
    java = ["java", "-Xmx160m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"]
    options = ["-Djava.net.preferIPv4Stack=true", "-Dzookeeper.preAllocSize=64"]
    options += list_logging_flags(conf_dir)
    # Debian's Snappy has its native library here, where only Debian's own Java looks.
    if folders := sorted(map(str, Path("/usr/lib").glob("*/jni"))):
        options.append(f"-Djava.library.path={':'.join(folders)}")
    classpath = ":".join(map(str, jars))  # jars only: a directory would disable class data sharing
    return [
        *java,
        *options,
        "-cp",
        classpath,
        "org.apache.zookeeper.server.quorum.QuorumPeerMain",
        config_path,
    ]


def write_logging_config(home: Path, log: str = "zookeeper.log") -> None:
    """Configure Log4j and Logback in ``home/conf`` to write to ``log``."""
    (home / "conf").mkdir(exist_ok=True)
    for name, template, quoted in (
        ("log4j.properties", LOG4J_PROPERTIES, json.dumps(log)[1:-1]),  # properties have JSON's escapes
        ("logback.xml", LOGBACK_XML, escape(log)),
    ):
        (home / "conf" / name).write_text(template.replace("zookeeper.log", quoted), encoding="utf-8")


def prepare_server_command(home: Path, jars: Sequence[str | Path]) -> list[str]:
    """Configure logging to ``home/zookeeper.log``; return the command to run ``home/zoo.cfg``."""
    home = home.resolve()
    write_logging_config(home, str(home / "zookeeper.log"))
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


def require_java() -> None:
    if shutil.which("java") is None:
        raise UsageError(
            "Apache ZooKeeper requires java, which is not on the PATH",
            hint="run `apt-get install default-jre-headless`",
        )


def describe_missing_class(output: str) -> str:
    """Name the first class that a JVM could not find, given its output or log; empty if there is none."""
    missing = re.search(r"NoClassDefFoundError: ([\w/$]+)$", output, re.MULTILINE)
    if not missing:
        return ""
    name = missing[1].replace("/", ".")
    library = next((jar for package, jar in LIBRARIES.items() if name.startswith(package)), None)
    return f"no jar contains the class {name}" + (f", which is part of {library}" if library else "")


class ApacheEnsemble(LocalEnsemble):
    """An ensemble of Apache ZooKeeper servers, run from a release's ``lib`` directory or ``/usr/share/java``."""

    def __init__(self, layout: EnsembleLayout, jars: Path) -> None:
        self.release = detect_release(jars)
        require_java()
        self._classpath = build_classpath(jars)
        super().__init__(replace(layout, settings=(*layout.settings, *EXTRA_SETTINGS)))

    def command(self, sid: int) -> list[str]:
        """Write the server's logging configuration and return its Java command line."""
        return prepare_server_command(self.layout.home(sid), self._classpath)

    def _build_environment(self) -> dict[str, str]:
        return build_java_environment(super()._build_environment())

    def _describe_exit(self, sid: int, status: int) -> str:
        """Return why a server exited. A stack trace ends with a frame, so its last line explains nothing."""
        output = "\n".join(self._read_output(sid)) if status > 0 else ""
        causes = JAVA_EXCEPTION.findall(output)
        return describe_missing_class(output) or (
            causes[-1] if causes else super()._describe_exit(sid, status)
        )


def ensemble_of(folder: Path, servers: int, jars: str | None) -> LocalEnsemble:
    """Create an ensemble on free ports, without starting it.

    It runs Apache ZooKeeper if ``jars`` names the directory of its jars, and the reference server otherwise. The
    timeouts are long, so that slow servers are not dropped.
    """
    layout = EnsembleLayout(folder, servers, client_port=free_ports(servers)[0], tick=2000, sync_limit=30)
    return ApacheEnsemble(layout, Path(jars)) if jars else LocalEnsemble(layout)
