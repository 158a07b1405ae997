"""Checks and prepares the host for the ZooKeeper reproduction scripts: Java, jars, ports and the disk shim."""

from __future__ import annotations

import os
import random
import shutil
import socket
import subprocess
import sys
import zipfile
from pathlib import Path

HOST = "127.0.0.1"
MAIN_CLASS = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
# Below the ephemeral ports, one of which an outgoing connection could take while its server is down.
DEFAULT_PORTS = range(10_000, 32_000)
# Three for each of up to four servers, and one on which nothing listens.
PORT_COUNT = 13


class SetupError(Exception):
    """The host or the jars cannot run the scenario. The message says what to do."""


def require_tools() -> None:
    """Raise `SetupError` unless this is Linux with Java."""
    if sys.platform != "linux":
        raise SetupError("the scripts inject faults with Linux interfaces; run them on Linux")
    if not shutil.which("java"):
        raise SetupError("java is not on PATH; install a Java runtime, such as default-jre-headless")


def build_classpath(jars: Path) -> list[Path]:
    """Return the jars of the ZooKeeper build in the directory ``jars``."""
    jars = jars.absolute()
    # Debian keeps unrelated jars in the same directory; its zookeeper.jar names its other dependencies.
    debian_jars = [jars / f"{name}.jar" for name in ("zookeeper", "slf4j-log4j12", "log4j-1.2")]
    classpath = debian_jars if all(map(os.path.exists, debian_jars)) else sorted(jars.glob("*.jar"))
    servers = [jar.name for jar in classpath if _contains_server(jar)]
    if not servers:
        raise SetupError(
            f"no ZooKeeper server jar in {jars}; pass --jars with the lib directory of a release, 3.6 or later"
        )
    if len(servers) > 1:
        raise SetupError(f"{jars} has several ZooKeeper server jars ({', '.join(servers)}); keep only one")
    return classpath


def _contains_server(jar: Path) -> bool:
    try:
        with zipfile.ZipFile(jar) as archive:
            return f"{MAIN_CLASS.replace('.', '/')}.class" in archive.namelist()
    except (OSError, zipfile.BadZipFile) as error:
        raise SetupError(f"cannot read {jar}: {error}; replace or remove the file") from error


def choose_ports(first: int | None) -> range:
    """Return `PORT_COUNT` consecutive free ports, starting at ``first`` if it is given."""
    if first is not None and not 1024 <= first <= 2**16 - PORT_COUNT:
        raise SetupError(f"--port must be from 1024 to {2**16 - PORT_COUNT}, not {first}")
    for start in [first] if first else random.sample(DEFAULT_PORTS, 100):
        ports = range(start, start + PORT_COUNT)
        used = next((port for port in ports if not _is_port_free(port)), None)
        if used is None:
            return ports
    raise SetupError(f"port {used} is in use; pass --port with the first of {PORT_COUNT} free ports")


def _is_port_free(port: int) -> bool:
    try:
        socket.create_server((HOST, port)).close()
    except OSError:
        return False
    return True


def compile_disk_shim(library: Path) -> None:
    """Compile ``zookeeper_disk.c`` into the shared library ``library``."""
    if not shutil.which("gcc"):
        raise SetupError("gcc is not on PATH; install it, because this script compiles a fault injector")
    source = Path(__file__).with_name("zookeeper_disk.c")
    command = ["gcc", "-shared", "-fPIC", "-o", str(library), str(source), "-ldl"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode:
        raise SetupError(f"gcc cannot compile {source}:\n{result.stderr.strip()}")
