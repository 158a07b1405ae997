"""The logging files that docs/guides/diagnose.md links to keep the logs of Apache's releases under ``zkServer.sh``."""

import os
import shutil
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest

from tests.real.ensemble import Ensemble
from tests.real.jars import require_build
from tests.real.test_collect import SIDS, pytestmark, ssh_config, write_znodes  # noqa: F401 - marks and a fixture
from tests.waiting import wait_until
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.guarantees import GUARANTEES
from zabcheck.traces.results.status import Status

DOCS = Path(__file__).parents[2] / "docs"
# Maven Central has only the jars of a release, so the script is that of Debian's package.
SCRIPT = Path("/usr/share/zookeeper/bin/zkServer.sh")
HINT = "#keep-the-logs"


class ScriptedEnsemble(Ensemble):
    """Installations in ``folder/sN`` that only ``zkServer.sh`` starts and stops. `processes` has the pids."""

    def __init__(self, folder, jars, logging_file):
        super().__init__(folder, jars=sorted(jars.glob("*.jar")))
        for sid in SIDS:
            home = self.get_home(sid)
            shutil.rmtree(home / "conf")
            for name in ("bin", "conf"):
                (home / name).mkdir()
            (home / "conf/zoo.cfg").write_text(
                (home / "zoo.cfg").read_text().replace("./data", f"{home}/data")
            )
            (home / "zoo.cfg").unlink()
            shutil.copy(DOCS / logging_file, home / "conf")
            self.install_scripts(home, jars)

    def install_scripts(self, home, jars):
        shutil.copy(SCRIPT, home / "bin")
        (home / "bin/zkEnv.sh").write_text(
            f"JAVA=java ZOOCFGDIR={home}/conf ZOOCFG={home}/conf/zoo.cfg CLASSPATH='{home}/conf:{jars}/*'\n"
        )

    def run_script(self, sid, command):
        # `collect` would not guess this log directory.
        settings = {"ZOO_LOG_DIR": f"{self.get_home(sid)}/output", "JMXDISABLE": "true"}
        settings["JVMFLAGS"] = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
        script = self.get_home(sid) / "bin/zkServer.sh"
        subprocess.run(["bash", script, command], cwd=self.folder, env=os.environ | settings, check=True)

    def start(self, sid):
        self.run_script(sid, "start")
        self.processes[sid] = int((self.get_home(sid) / "data/zookeeper_server.pid").read_text())

    def stop_server(self, sid):
        self.run_script(sid, "stop")
        command_line = Path(f"/proc/{self.processes[sid]}/cmdline")

        def has_exited():
            with suppress(OSError):
                return not command_line.read_bytes()
            return True

        wait_until(has_exited, "the server exits")
        del self.processes[sid]

    def stop(self):
        for pid in self.processes.values():
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def start_all(self):
        for sid in SIDS:
            self.start(sid)
        self.leader()


@pytest.mark.linux
@pytest.mark.parametrize(
    ("release", "logging_file"),
    [
        ("3.9.6", "logback.xml"),
        pytest.param("3.6.4", "log4j.properties", marks=pytest.mark.long),
        pytest.param("3.8.6", "logback.xml", marks=pytest.mark.long),
    ],
)
def test_documented_setup_decides_a_failover_and_shows_a_restore(
    release,
    logging_file,
    ssh_config,  # noqa: F811 - the imported fixture
    tmp_path,
    capsys,
    monkeypatch,
):
    monkeypatch.setattr("zabcheck.cli.validation.collect.VALIDATION_SECONDS", None)
    ensemble = ScriptedEnsemble(tmp_path / "servers", require_build(release), logging_file)

    def collect(name):
        """Return whether ``collect`` warns, and the outcome of its archive."""
        members = [f"127.0.0.{sid}:{ensemble.get_home(sid)}/conf/zoo.cfg" for sid in SIDS]
        archive = tmp_path / f"{name}.tar.gz"
        assert main(["collect", *members, "--ssh-config", str(ssh_config), "-o", str(archive)]) == 0
        return HINT in capsys.readouterr().out, validate(archive)

    try:
        ensemble.start_all()
        write_znodes(ensemble, "first")
        for sid in SIDS:
            shutil.copytree(ensemble.get_home(sid) / "data/version-2", tmp_path / f"backup{sid}")
        leader = ensemble.leader()
        ensemble.stop_server(leader)
        ensemble.leader()
        ensemble.start(leader)
        write_znodes(ensemble, "second")
        has_warned, outcome = collect("failover")
        assert (has_warned, outcome.status, outcome.overwritten_logs) == (False, Status.HEALTHY, None)
        assert all(map(outcome.holds, GUARANTEES))

        for sid in SIDS:
            ensemble.stop_server(sid)
        for sid in SIDS:
            shutil.rmtree(ensemble.get_home(sid) / "data/version-2")
            shutil.copytree(tmp_path / f"backup{sid}", ensemble.get_home(sid) / "data/version-2")
        ensemble.start_all()
        write_znodes(ensemble, "third")
        has_warned, outcome = collect("restored")
        assert (has_warned, outcome.status) == (False, Status.DATA_LOSS)

        # By default, there is only the console's output.
        for path in ensemble.folder.glob("s?/output/*.log"):
            path.unlink()
        has_warned, outcome = collect("console")
        assert (has_warned, outcome.status, outcome.safety) == (True, Status.INCONCLUSIVE, "undecided")
        assert outcome.overwritten_logs.servers == SIDS
    finally:
        ensemble.stop()
