"""Third-party clients get the same responses from the reference server as from Apache ZooKeeper.

Each client has a program in ``clients/`` that takes a connect string and prints the responses, omitting ids, times
and other varying values. After printing `KILL`, it waits for a line of input while the test kills the leader.

zkCli, the C client, Curator, two Node clients and Spark behave the same on reference servers as on ZooKeeper 3.8.0.
"""

from __future__ import annotations

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from platformdirs import user_cache_path

from tests.implementation.quorum.test_peers import assert_conforms
from tests.real.ensemble import TIMEOUT
from tests.real.jars import is_installed
from tests.real.mixed import OURS, MixedEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Iterator

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]

KILL = "kill the leader\n"
# In ticks. If a client writes during a failover, ZOOKEEPER-4685 can delay the new leader by this much.
# The sessions of Recipes.java must outlast that, and a server grants them at most 20 ticks.
INIT_LIMIT = 5
SOURCES = Path(__file__).parent / "clients"
# Where `make test-clients` installs clients.
INSTALLED = user_cache_path("zabcheck") / "clients"
JARS = Path("/usr/share/java")
# For each client, a path that exists if it is installed.
INSTALL_MARKERS = {
    "zkCli": JARS / "commons-cli.jar",
    "C": Path("/usr/include/zookeeper/zookeeper.h"),
    "Curator": JARS / "curator-recipes.jar",
    "zookeeper": INSTALLED / "node_modules" / "zookeeper",
    "node-zookeeper-client": INSTALLED / "node_modules" / "node-zookeeper-client",
    "Spark": INSTALLED / "jars",
}


@pytest.fixture(scope="module")
def ensembles(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[MixedEnsemble]]:
    """Three reference servers, whose recording is validated at teardown, and three Apache ZooKeeper servers."""
    folder = tmp_path_factory.mktemp("clients")
    started = []
    try:
        for software in (OURS, "installed"):
            layout = EnsembleLayout(
                folder / software,
                client_port=free_ports(3)[0],
                tick=1000,
                init_limit=INIT_LIMIT,
                release="3.8.0",
                direct=True,
            )
            started.append(MixedEnsemble(layout, dict.fromkeys(layout.sids, software)))
            started[-1].start()
        yield started
    finally:
        for ensemble in started:
            ensemble.stop()
    assert_conforms(folder / OURS)


def build_command(client: str, folder: Path) -> list[str]:
    """Return the command that runs a client program, without the connect string."""
    if client == "C":
        program = folder / "client"
        subprocess.run(["gcc", "-o", program, SOURCES / "client.c", "-lzookeeper_mt"], check=True)
        return [str(program)]
    if client == "Curator":
        return ["java", str(SOURCES / "Recipes.java")]
    if client in ("zkCli", "Spark"):
        return [sys.executable, str(SOURCES / f"{client.lower()}.py")]
    return ["node", str(SOURCES / "requests.js"), client]


def run_client(ensemble: MixedEnsemble, client: list[str]) -> list[str]:
    """Run a client program against ``ensemble``, killing the leader on request; return its output lines."""
    ensemble.settle(TIMEOUT)
    names = ("zookeeper", "curator-recipes", "commons-cli", "slf4j-nop")
    variables = {
        "CLASSPATH": ":".join(f"{JARS}/{name}.jar" for name in names),
        "NODE_PATH": str(INSTALLED / "node_modules"),
        "SPARK_HOME": str(INSTALLED),
    }
    lines = []
    with subprocess.Popen(
        [*client, ensemble.hosts],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env=os.environ | variables,
    ) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        for line in process.stdout:
            lines.append(line)
            if line == KILL:
                ensemble.kill(ensemble.settle(TIMEOUT))
                process.stdin.write("\n")
                process.stdin.flush()
    ensemble.start()
    assert process.returncode == 0, lines
    return lines


def make_param(client: str) -> object:
    """Skip a missing client before the ensembles start, because unused servers leave no recording to validate."""
    reason = f"there is no {INSTALL_MARKERS[client]}; docs/development/testing.md says how to install it"
    skip = pytest.mark.skipif(not INSTALL_MARKERS[client].exists(), reason=reason)
    return pytest.param(client, marks=skip)


@pytest.mark.long_cases("zkCli", "Curator", "Spark")
@pytest.mark.parametrize("client", [make_param(client) for client in INSTALL_MARKERS])
def test_client_output_matches_apache_zookeeper(
    client: str, ensembles: list[MixedEnsemble], tmp_path: Path
) -> None:
    program = build_command(client, tmp_path)
    with ThreadPoolExecutor() as pool:
        ours, apache = pool.map(lambda ensemble: run_client(ensemble, program), ensembles)
    assert KILL in apache
    assert ours == apache
