"""``collect --sudo`` and the guide's logging setup, with Debian's package and a real sshd and sudo.

Each host has its own mount and PID namespaces, so its accounts, sudoers rules, files and processes end with the test.
"""

import os
import re
import shutil
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.cli.validation.test_collect import read_archive
from tests.real.ensemble import Ensemble
from tests.real.test_collect import SIDS, pytestmark, run_sshd, write_znodes  # noqa: F401 - marks
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.guarantees import GUARANTEES
from zabcheck.traces.results.status import Status

DOCS = Path(__file__).parents[2] / "docs"
UNSHARE = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
# `admin` may use sudo without a password, `prompted` only with one, and `bare` has no sudo on its PATH.
USERS = ("admin", "prompted", "bare")
SUDOERS = "Defaults !fqdn, use_pty, !syslog\nroot, admin ALL=(ALL) NOPASSWD: ALL\nprompted ALL=(ALL) ALL\n"
SSHD_SETTINGS = "AuthorizedKeysFile /run/user_key.pub\nMatch User bare\nSetEnv PATH=/run/bin"
BOOT = """
    cd "$1"
    shift
    mount -t tmpfs -o mode=755 none /run
    mkdir -m 755 /run/sshd /run/bin
    ln -s /bin/sh /bin/true /run/bin
    install -m 644 user_key.pub /run
    mount --bind passwd /etc/passwd
    mount --bind sudoers /etc/sudoers
    mount --bind conf /etc/zookeeper/conf
    mount --bind data /var/lib/zookeeper
    mount --bind logs /var/log/zookeeper
    exec "$@"
"""


class DebianEnsemble(Ensemble):
    """Hosts with the package's layout, on which its ``zkServer.sh`` runs the servers as the user `zookeeper`."""

    def __init__(self, folder, stack):
        super().__init__(folder)
        self.ssh_config = folder / "ssh_config"
        blocks = []
        for sid in SIDS:
            home = self.get_home(sid)
            self.install(home)
            wrapper = [*UNSHARE, "sh", "-ec", BOOT, "sh", home]
            blocks.append(f"Host zk{sid}{stack.enter_context(run_sshd(home, SSHD_SETTINGS, wrapper))}\n")
        self.ssh_config.write_text("".join(blocks))

    def install(self, home):
        shutil.rmtree(home / "conf")
        shutil.copytree("/etc/zookeeper/conf_example", home / "conf")
        (home / "conf/zoo.cfg").write_text(
            (home / "zoo.cfg").read_text().replace("./data", "/var/lib/zookeeper")
        )
        (home / "data/myid").rename(home / "conf/myid")
        (home / "data/myid").symlink_to("/etc/zookeeper/conf/myid")
        (home / "logs").mkdir()
        for name, mode in {"data": 0o750, "logs": 0o755}.items():
            shutil.chown(home / name, "zookeeper", "zookeeper")
            (home / name).chmod(mode)
        accounts = "".join(f"{user}:*:{uid}:65534::/:/bin/sh\n" for uid, user in enumerate(USERS, 59_000))
        (home / "passwd").write_text(accounts + Path("/etc/passwd").read_text())
        (home / "sudoers").write_text(SUDOERS)
        (home / "sudoers").chmod(0o440)

    def run_as_root(self, sid, script):
        command = ["ssh", "-F", self.ssh_config, "-o", "BatchMode=yes", f"admin@zk{sid}", "sudo -n sh -e"]
        subprocess.run(command, input=script, text=True, check=True)

    def run_script(self, sid, command):
        variables = "JMXDISABLE=true JVMFLAGS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData'"
        script = "/usr/share/zookeeper/bin/zkServer.sh"
        self.run_as_root(sid, f"sudo -u zookeeper env {variables} {script} {command}")

    def start(self, sid):
        self.run_script(sid, "start")
        self.processes[sid] = None

    def stop_server(self, sid):
        wait = "while [ -e /proc/$pid/exe ]; do sleep 0.1; done"
        self.run_as_root(sid, f"pid=$(cat /var/lib/zookeeper/zookeeper_server.pid); kill $pid; {wait}")
        del self.processes[sid]


@pytest.fixture
def debian(tmp_path):
    if os.geteuid() or not shutil.which("sudo"):
        pytest.skip("needs root and sudo: apt-get install sudo")
    if not shutil.which("unshare") or subprocess.run([*UNSHARE, "true"], check=False).returncode:
        pytest.skip("cannot create namespaces")
    with ExitStack() as stack:
        yield DebianEnsemble(tmp_path / "hosts", stack)


@pytest.fixture
def collect(debian, tmp_path, capsys):
    """A function that returns the exit code and the output of ``collect``, and its archive."""

    def run(*arguments):
        archive = tmp_path / f"{len(list(tmp_path.glob('*.tar.gz')))}.tar.gz"
        options = ["--ssh-config", str(debian.ssh_config), "--timeout", "300", "-o", str(archive)]
        status = main(["collect", *arguments, *options])
        return status, " ".join("".join(capsys.readouterr()).split()), archive

    return run


@pytest.mark.linux
def test_sudo_collects_the_data_and_the_logs_that_the_guide_enables(debian, collect):
    guide = (DOCS / "guides/diagnose.md").read_text(encoding="utf-8")
    commands = re.search(r"### Debian's package\n.*?```sh\n(.*?)```", guide, re.DOTALL)[1]
    for sid in SIDS:
        debian.run_as_root(sid, f"cd '{DOCS}'\n{commands}")
        debian.start(sid)
    write_znodes(debian, "first")
    leader = debian.leader()
    debian.stop_server(leader)
    debian.leader()
    debian.start(leader)
    write_znodes(debian, "second")

    status, output, archive = collect("--sudo", *(f"admin@zk{sid}" for sid in SIDS))
    assert status == 0, output
    outcome = validate(archive)
    assert (outcome.status, outcome.overwritten_logs) == (Status.HEALTHY, None)
    assert all(map(outcome.holds, GUARANTEES))
    assert {f"s{sid}/version-2/currentEpoch" for sid in SIDS} <= read_archive(archive).keys()

    status, output, archive = collect("admin@zk1", "admin@zk2")
    assert status == 3
    assert "Permission denied; use `zabcheck collect --sudo`" in output
    assert not any("version-2" in name for name in read_archive(archive))


@pytest.mark.linux
@pytest.mark.parametrize(("user", "reason"), [("prompted", "password is required"), ("bare", "not found")])
def test_sudo_that_cannot_run_without_a_prompt_is_an_error(collect, user, reason):
    status, output, archive = collect("--sudo", f"{user}@zk1")
    assert (status, archive.exists()) == (2, False)
    assert f"{reason}; install sudo and let this user run `sudo -n sh` without a password" in output
