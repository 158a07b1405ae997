"""For random configurations, the string in ``/zookeeper/config`` matches Apache ZooKeeper's."""

from __future__ import annotations

import subprocess
from pathlib import Path
from random import Random

import pytest

from tests.implementation.server_config import read_configuration
from tests.real.jars import JARS, is_installed
from zabcheck.checker import UsageError
from zabcheck.formats.config.config_string import format_ensemble
from zabcheck.formats.config.zoo_cfg import read_ensemble

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]


def make_random_config(random: Random, folder: Path) -> str:
    """Return a random ``zoo.cfg`` that mixes all forms of server lines.

    No two ids share a hash bucket, because their order within one would depend on all other lines of the file.
    """
    buckets = random.sample(range(16), random.choice((3, 4, 5, 14)))
    sids = [index + random.choice((0, 0, 16, 2**20)) for index in buckets]
    own = sids[0]
    (folder / "data").mkdir(parents=True)
    (folder / "data/myid").write_text(f"{own}\n", encoding="ascii")
    members = []
    for index, sid in enumerate(sids):
        host = random.choice(("127.0.0.1", "localhost", "[::1]", "[2001:db8::7]"))
        role = random.choice(("", ":participant", ":OBSERVER")) if index > 2 else ""
        client = random.choice(("", "", ";2181", ";127.0.0.1:2181", ";[::1]:2182"))
        members.append(f"server.{sid}={host}:{2 * index + 1}:{2 * index + 2}{role}{client}")
    if random.random() < 0.3:
        members += [
            f"group.{number}={':'.join(map(str, sids[offset::2]))}" for offset, number in enumerate((1, 18))
        ]
        members += [f"weight.{sid}={random.randrange(4)}" for sid in sids]
    static = ["tickTime=2000", "initLimit=5", "syncLimit=2", f"dataDir={folder / 'data'}"]
    if ";" not in members[0] or random.random() < 0.5:
        static += random.choice((["clientPort=2181"], ["clientPort=2181", "clientPortAddress=127.0.0.1"]))
    if random.random() < 0.3:
        dynamic = folder / f"zoo.cfg.dynamic{random.choice(('', '.1f0000000a'))}"
        dynamic.write_text("\n".join(members), encoding="ascii")
        members = [f"dynamicConfigFile={dynamic}"]
    elif random.random() < 0.3:
        members.append("version=2a")
    return "\n".join([*static, *members])


def describe_config(path: Path) -> str:
    """Return the output that ``Verifier.java`` should print for the configuration at ``path``."""
    try:
        return f"{format_ensemble(read_ensemble(path))}\nclients={read_configuration(path).clients.port}"
    except UsageError:
        return "refused"


def test_config_string_matches_apache_zookeeper(tmp_path: Path) -> None:
    random, files = Random(15), []
    for number in range(60):
        folder = tmp_path / str(number)
        text = make_random_config(random, folder)
        files.append(folder / "zoo.cfg")
        files[-1].write_text(text, encoding="ascii")
    program = Path(__file__).with_name("Verifier.java")
    java = ["java", "-cp", ":".join(map(str, JARS)), str(program), *map(str, files)]
    process = subprocess.run(java, capture_output=True, text=True, check=False)
    assert process.returncode == 0, process.stderr[-2000:]
    outputs = process.stdout.split("\0")[:-1]
    for path, expected in zip(files, outputs, strict=True):
        assert describe_config(path) == expected, path.read_text(encoding="ascii")
    assert outputs.count("refused") < len(outputs) / 2
