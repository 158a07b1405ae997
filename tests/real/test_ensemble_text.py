"""The configuration as clients read it in ``/zookeeper/config``: random ones, as Apache ZooKeeper tells them."""

from __future__ import annotations

import subprocess
from pathlib import Path
from random import Random

import pytest

from tests.real.ensemble import JARS, is_installed
from zabcheck.checker import UsageError
from zabcheck.formats.config.config_string import format_ensemble
from zabcheck.formats.config.zoo_cfg import read_ensemble
from zabcheck.implementation.configuration import read_configuration

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]


def configuration(random: Random, folder: Path) -> str:
    """A configuration with servers of every form.

    No two numbers share a place in a hash table: their order there comes from all other lines of the file.
    """
    places = random.sample(range(16), random.choice((3, 4, 5, 14)))
    sids = [place + random.choice((0, 0, 16, 2**20)) for place in places]
    own = sids[0]
    (folder / "data").mkdir(parents=True)
    (folder / "data/myid").write_text(f"{own}\n", encoding="ascii")
    members = []
    for place, sid in enumerate(sids):
        host = random.choice(("127.0.0.1", "localhost", "[::1]", "[2001:db8::7]"))
        role = random.choice(("", ":participant", ":OBSERVER")) if place > 2 else ""
        client = random.choice(("", "", ";2181", ";127.0.0.1:2181", ";[::1]:2182"))
        members.append(f"server.{sid}={host}:{2 * place + 1}:{2 * place + 2}{role}{client}")
    if random.random() < 0.3:
        members += [f"group.{number}={':'.join(map(str, sids[at::2]))}" for at, number in enumerate((1, 18))]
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


def told(path: Path) -> str:
    """The same as the Java program prints."""
    try:
        return f"{format_ensemble(read_ensemble(path))}\nclients={read_configuration(path).clients.port}"
    except UsageError:
        return "refused"


def test_the_text_is_that_of_zookeeper(tmp_path: Path) -> None:
    random, files = Random(15), []
    for number in range(60):
        folder = tmp_path / str(number)
        text = configuration(random, folder)
        files.append(folder / "zoo.cfg")
        files[-1].write_text(text, encoding="ascii")
    program = Path(__file__).with_name("Verifier.java")
    java = ["java", "-cp", ":".join(map(str, JARS)), str(program), *map(str, files)]
    done = subprocess.run(java, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr[-2000:]
    answers = done.stdout.split("\0")[:-1]
    for path, answer in zip(files, answers, strict=True):
        assert told(path) == answer, path.read_text(encoding="ascii")
    assert answers.count("refused") < len(answers) / 2
