"""``zabcheck collect`` reaches Apache ZooKeeper servers through an sshd with its own keys, on a loopback port."""

import json
import os
import shutil
import socket
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from kazoo.client import KazooClient

from tests.cli.validation.test_collect import read_archive, read_probes
from tests.real.ensemble import Ensemble
from tests.real.jars import is_installed
from tests.waiting import wait_until
from zabcheck.cli.main import main
from zabcheck.implementation.local.layout import free_ports

SSHD = Path("/usr/sbin/sshd")
SIDS = (1, 2, 3)

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not SSHD.exists(), reason="sshd is not installed: apt-get install openssh-server"),
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed: apt-get install zookeeper"),
]


@pytest.fixture
def ensemble(tmp_path):
    """A running ensemble in which server N has the host 127.0.0.N."""
    ensemble = Ensemble(tmp_path / "servers", extra_settings=["ssl.keyStore.password=hunter2"])
    try:
        for sid in SIDS:
            config = ensemble.folder / f"s{sid}/zoo.cfg"
            text = config.read_text()
            config.write_text(
                text.replace(".2=127.0.0.1", ".2=127.0.0.2").replace(".3=127.0.0.1", ".3=127.0.0.3")
            )
            ensemble.start(sid)
        ensemble.leader()
        yield ensemble
    finally:
        for sid in list(ensemble.processes):
            ensemble.kill(sid)


@contextmanager
def run_sshd(folder, settings, wrapper=()):
    """Run an sshd with new keys on a loopback port, as an argument of ``wrapper``. Yield the options for a client."""
    for name in ("host_key", "user_key"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / name], check=True)
    (port,) = free_ports(1)
    (folder / "sshd_config").write_text(f"""
        ListenAddress 127.0.0.1:{port}
        HostKey {folder}/host_key
        AuthenticationMethods publickey
        StrictModes no
        PermitUserRC no
        PidFile none
        {settings}
    """)
    (folder / "known_hosts").write_text(f"* {(folder / 'host_key.pub').read_text()}")
    log = folder / "sshd.log"
    with subprocess.Popen([*wrapper, SSHD, "-D", "-f", folder / "sshd_config", "-E", log]) as server:
        try:
            wait_until(lambda: server.poll() is not None or (log.exists() and log.read_text()), "sshd starts")
            assert "Server listening" in log.read_text(), log.read_text()
            yield f"""
                HostName 127.0.0.1
                Port {port}
                IdentityFile {folder}/user_key
                IdentityAgent none
                KexAlgorithms curve25519-sha256
                UserKnownHostsFile {folder}/known_hosts
            """
        finally:
            server.kill()


@pytest.fixture
def ssh_config(tmp_path):
    """A client configuration that sends every host to one sshd, and 127.0.0.N to the directory of server N."""
    settings = f"""
        AuthorizedKeysFile {tmp_path}/user_key.pub
        AcceptEnv SERVER
        SetEnv HOME={tmp_path}
        ForceCommand cd {tmp_path}/servers/$SERVER && exec $SSH_ORIGINAL_COMMAND
    """
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)  # the empty root directory of sshd's unprivileged process
    with run_sshd(tmp_path, settings) as options:
        hosts = "".join(f"Host 127.0.0.{sid}\nSetEnv SERVER=s{sid}\n" for sid in SIDS)
        (tmp_path / "ssh_config").write_text(f"{hosts}Host *{options}")
        yield tmp_path / "ssh_config"


def read_tree(folder):
    return {
        path: (status.st_mode, status.st_mtime_ns, status.st_ctime_ns, status.st_size)
        for path in (folder, *folder.rglob("*"))
        if (status := path.stat())
    }


def test_collects_healthy_unreachable_frozen_and_killed_servers(ensemble, ssh_config, tmp_path, capsys):
    def collect(name, config=ssh_config):
        """Return the exit code, the probes, and the status that `validate` gives the archive."""
        archive = str(tmp_path / f"{name}.tar.gz")
        options = ["--ssh-config", str(config), "--zoo-cfg", "zoo.cfg", "--log-dir", ".", "-o", archive]
        code = main(["collect", "127.0.0.1", *options])
        assert capsys.readouterr().out.endswith(f"zabcheck validate {archive}\n")
        main(["validate", archive, "--json", "-"])
        return code, read_probes(archive), json.loads(capsys.readouterr().out)["status"]

    code, probes, status = collect("healthy")
    assert (code, status) == (0, "healthy")
    assert all(f"Mode: {ensemble.mode(sid)}\n" in probes[f"s{sid}"] for sid in SIDS)
    assert (tmp_path / "sshd.log").read_text().count("Accepted publickey") == len(SIDS)

    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        refusing = tmp_path / "refusing_config"
        refusing.write_text(f"Host 127.0.0.3\nPort {reserved.getsockname()[1]}\n{ssh_config.read_text()}")
        code, probes, status = collect("unreachable", refusing)
    assert (code, status) == (3, "healthy")
    assert probes["s3"].startswith("# unknown: ssh: connect to host")
    assert "Mode: " in probes["s2"]

    ensemble.pause(*SIDS)
    before = read_tree(ensemble.folder)
    expected = {f"s{sid}": "# failed: no response within 10 s\n" for sid in SIDS}
    assert collect("frozen") == (0, expected, "outage")

    for sid in SIDS:
        ensemble.kill(sid)
    assert collect("killed") == (0, dict.fromkeys(expected, "# failed: Connection refused\n"), "outage")
    assert read_tree(ensemble.folder) == before
    files = read_archive(tmp_path / "killed.tar.gz")
    for path in (*ensemble.folder.glob("s?/data/version-2/*"), *ensemble.folder.glob("s?/zookeeper.log")):
        assert files[str(path.relative_to(ensemble.folder)).replace("/data", "")] == path.read_bytes()
    assert not any(b"hunter2" in content for content in files.values())


@pytest.fixture
def held_collection(ensemble, ssh_config, tmp_path):
    """A running ``collect`` whose copies of snapshots wait for the file `release`. All transaction logs are copied."""
    ssh = tmp_path / "bin/ssh"
    ssh.parent.mkdir()
    ssh.write_text(f"""#!/bin/sh
        case $* in *' sh') words=$(cat) ;; *) words= ;; esac
        case $words in *snapshot.*) echo >>{tmp_path}/held; until [ -e {tmp_path}/release ]; do sleep 0.1; done ;; esac
        printf %s "$words" | {shutil.which("ssh")} "$@"
    """)
    ssh.chmod(0o755)
    (tmp_path / "held").touch()
    (tmp_path / "tmp").mkdir()
    write_znodes(ensemble, "before")
    options = ["--ssh-config", ssh_config, "--zoo-cfg", "zoo.cfg", "--log-dir", ".", "--timeout", "300"]
    with subprocess.Popen(
        [sys.executable, "-m", "zabcheck", "collect", "127.0.0.1", *options, "-o", tmp_path / "out.tar.gz"],
        env=os.environ | {"PATH": f"{ssh.parent}:{os.environ['PATH']}", "TMPDIR": str(tmp_path / "tmp")},
    ) as process:
        try:
            wait_until(lambda: (tmp_path / "held").read_text().count("\n") == len(SIDS), "the copies wait")
            yield process
        finally:
            process.kill()


def write_znodes(ensemble, prefix):
    client = KazooClient(f"127.0.0.1:{ensemble.clients[ensemble.leader()]}")
    client.start(timeout=60)
    try:
        for number in range(20):
            client.create(f"/{prefix}-{number}")
    finally:
        client.stop()
        client.close()
    ensemble.wait_until_idle()


def test_repeats_the_copy_after_an_election(ensemble, held_collection, tmp_path, capsys):
    write_znodes(ensemble, "during")
    leader = ensemble.leader()
    ensemble.kill(leader)
    ensemble.leader()
    ensemble.start(leader)
    ensemble.leader()
    (tmp_path / "release").touch()
    assert held_collection.wait(120) == 0
    files = read_archive(tmp_path / "out.tar.gz")
    assert all(b"/during-19" in files[f"s{sid}/version-2/log.100000001"] for sid in SIDS)
    main(["validate", str(tmp_path / "out.tar.gz"), "--json", "-"])
    assert json.loads(capsys.readouterr().out)["status"] == "healthy"


def test_no_ssh_connection_outlives_a_killed_command(held_collection, tmp_path):
    def list_masters():
        """Return the sockets of the shared connections, whose processes leave the script's session."""
        sockets = []
        for process in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                words = (process / "cmdline").read_bytes().split(b"\0")
                if b"-S" in words and bytes(tmp_path / "ssh_config") in words:
                    sockets.append(Path(os.fsdecode(words[words.index(b"-S") + 1])))
        return sockets

    sockets = set(list_masters())
    assert [path.is_socket() for path in sockets] == [True] * len(SIDS)
    held_collection.kill()
    wait_until(lambda: not any((tmp_path / "tmp").iterdir()), "the temporary files are deleted")
    assert not list_masters()
    assert not any(path.parent.exists() for path in sockets)
    assert (tmp_path / "sshd.log").read_text().count("Disconnected from user") == len(SIDS)
