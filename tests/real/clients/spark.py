"""Runs Spark masters that elect a leader through ZooKeeper: `python spark.py HOSTS`, with SPARK_HOME set."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any
from urllib.request import urlopen

from zabcheck.implementation.local.layout import free_ports

# In seconds; generous, for a heavily loaded machine.
TIMEOUT = 600
OPTIONS = [
    "-Xmx600m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:+IgnoreUnrecognizedVMOptions",
    "--add-opens=java.base/java.lang=ALL-UNNAMED",
    "--add-opens=java.base/java.lang.invoke=ALL-UNNAMED",
    "--add-opens=java.base/java.nio=ALL-UNNAMED",
    "--add-opens=java.base/java.util=ALL-UNNAMED",
    "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
]


def start_java(folder: str, *arguments: str) -> subprocess.Popen[bytes]:
    """Start a Spark program in ``folder``, logging to the file ``log`` there."""
    command = ["java", *OPTIONS, "-cp", f"{os.environ['SPARK_HOME']}/jars/*", *arguments]
    variables = {"SPARK_LOCAL_IP": "127.0.0.1", "SPARK_SCALA_VERSION": "2.13"}
    with (Path(folder) / "log").open("ab") as log:
        return subprocess.Popen(command, cwd=folder, stdout=log, stderr=log, env=os.environ | variables)


def fetch_status(port: int) -> dict[str, Any]:
    """Return the status from a master's web UI, or an empty dict if it is not up."""
    try:
        with urlopen(f"http://127.0.0.1:{port}/json/", timeout=5) as page:
            master_status: dict[str, Any] = json.load(page)
            return master_status
    except OSError, ValueError:  # still starting
        return {}


def main(hosts: str) -> int:
    """Kill the active master and the ZooKeeper leader, then run an application under the other master."""
    first, second, *pages = free_ports(5)
    masters = f"spark://127.0.0.1:{first},127.0.0.1:{second}"
    started = []

    def wait_for_status(page: int, status: str, workers: int) -> None:
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            master_status = fetch_status(page)
            alive = [worker for worker in master_status.get("workers", ()) if worker["state"] == "ALIVE"]
            if master_status.get("status") == status and len(alive) == workers:
                print(f"master {pages.index(page) + 1}: {status}, {workers} workers", flush=True)
                return
            time.sleep(0.3)
        raise TimeoutError(
            f"master {pages.index(page) + 1} is not {status} with {workers} workers: {master_status}"
        )

    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        recovery = ["-Dspark.deploy.recoveryMode=ZOOKEEPER", f"-Dspark.deploy.zookeeper.url={hosts}"]
        recovery += ["-Dspark.master.rest.enabled=false"]
        try:
            for port, page, status in zip((first, second), pages[:2], ("ALIVE", "STANDBY"), strict=True):
                options = ["--host", "127.0.0.1", "--port", str(port), "--webui-port", str(page)]
                started.append(
                    start_java(folder, *recovery, "org.apache.spark.deploy.master.Master", *options)
                )
                wait_for_status(page, status, 0)
            options = ["--host", "127.0.0.1", "--webui-port", str(pages[2]), "--cores", "1"]
            options += ["--memory", "700m", "--work-dir", folder]
            started.append(start_java(folder, "org.apache.spark.deploy.worker.Worker", *options, masters))
            wait_for_status(pages[0], "ALIVE", 1)
            started[0].kill()
            print("kill the leader", flush=True)
            sys.stdin.readline()
            wait_for_status(pages[1], "ALIVE", 1)
            application = start_java(folder, str(Path(__file__).with_name("Application.java")), masters)
            started.append(application)
            print(f"the application ends with status {application.wait(TIMEOUT)}")
            print((Path(folder) / "result").read_text(), end="")
        except Exception:
            print((Path(folder) / "log").read_text(), file=sys.stderr)
            raise
        finally:
            for process in reversed(started):
                process.terminate()
                process.wait()
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
