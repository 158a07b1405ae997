"""Advice that changes a server repairs real servers, and leaves the same complete tree on all of them.

Each case breaks an ensemble, collects it with the collection script, and applies the advice that `validate` gives.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path
from urllib.request import ProxyHandler, Request, build_opener

import pytest
from kazoo.client import KazooClient

from tests.real.ensemble import TIMEOUT, Ensemble
from tests.real.jars import require_build
from tests.real.plans.trial import change_files
from tests.real.slow_proxy import open_slow_proxy
from tests.waiting import wait_until
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR, build_classpath, detect_release
from zabcheck.implementation.local.layout import free_ports
from zabcheck.model.zookeeper.catalog.bugs import find_bug
from zabcheck.model.zookeeper.catalog.releases import list_release_bugs
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.incident import StallKind

SCRIPT = Path(__file__).parents[2] / "docs/collect-recording.sh"
LARGE_BUFFER = "-Djute.maxbuffer=4000000"
ALLOW_DIGEST_MD5 = "-Dzookeeper.fips-mode=false"
JAAS = """
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_test="test"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="test" password="test"; };
"""
SASL_SETTINGS = {
    f"quorum.auth.{name}": "true" for name in ("enableSasl", "learnerRequireSasl", "serverRequireSasl")
}


class Deployment(Ensemble):
    """An ensemble with a separate dataLogDir, JVM options per server, and a record of the acknowledged writes."""

    def __init__(self, folder, jars, size=3):
        super().__init__(folder, size, jars=jars)
        self.options = {sid: [] for sid in self.clients}
        self.acknowledged = {}
        self.resources = ExitStack()
        for sid in self.clients:
            self.configure(sid, {"dataLogDir": "./txn", "snapCount": 20, "forceSync": "no", "syncLimit": 40})

    def configure(self, sid, settings):
        """Set keys in zoo.cfg."""
        path = self.get_home(sid) / "zoo.cfg"
        old = dict(line.split("=", 1) for line in path.read_text().splitlines())
        path.write_text("".join(f"{key}={value}\n" for key, value in (old | settings).items()))

    def start(self, sid):
        command = self.build_command()
        index = command.index("-cp")
        with (self.folder / f"s{sid}.out").open("ab") as output:
            self.processes[sid] = subprocess.Popen(
                [*command[:index], *self.options[sid], *command[index:]],
                cwd=self.get_home(sid),
                stdout=output,
                stderr=output,
            )

    def restart(self, sid):
        if sid in self.processes:
            self.kill(sid)
        self.start(sid)

    def start_and_fail(self, sid):
        """Start a server and wait until it exits with an error."""
        self.start(sid)
        assert self.processes[sid].wait(TIMEOUT) != 0
        del self.processes[sid]

    def start_and_fill(self):
        """Start all servers, write enough for several snapshots, and return a follower's id."""
        for sid in self.clients:
            self.start(sid)
        leader = self.leader()
        self.write(60)
        self.assert_trees_complete()
        return min(self.clients.keys() - {leader})

    @contextmanager
    def connect(self, sid):
        client = KazooClient(f"127.0.0.1:{self.clients[sid]}", timeout=10)
        client.start(timeout=TIMEOUT)
        try:
            yield client
        finally:
            client.stop()
            client.close()

    def write(self, count, size=10):
        with self.connect(self.leader()) as client:
            for _ in range(count):
                path, value = f"/n{len(self.acknowledged)}", os.urandom(size)
                client.create(path, value)
                self.acknowledged[path] = value

    def read_tree(self, sid):
        """Return the value and Stat of each znode that the test may have written."""
        with self.connect(sid) as client:
            client.sync("/")
            paths = [f"/{name}" for name in client.get_children("/") if name != "zookeeper"]
            pending = {path: client.get_async(path) for path in paths}
            return {path: result.get(timeout=TIMEOUT) for path, result in pending.items()}

    def assert_trees_complete(self):
        """Compare each tree with the acknowledged writes, and leave the servers idle."""
        self.leader()
        first, *others = map(self.read_tree, self.clients)
        assert {path: value for path, (value, _) in first.items()} == self.acknowledged
        assert others == [first] * (len(self.clients) - 1)
        self.wait_until_idle()

    def wait_for_outage(self, sid):
        """Wait until a server has been LOOKING, from now on, for longer than an election takes."""
        self.wait_for_lines(sid, b"Notification time out: 6400", 1)

    def wait_for_lines(self, sid, text, count):
        """Wait until a server has logged a text this many more times."""
        log, deadline = self.get_home(sid) / "zookeeper.log", time.monotonic() + TIMEOUT
        start = log.stat().st_size
        while log.read_bytes()[start:].count(text) < count:
            assert time.monotonic() < deadline, f"{log} lacks {text}"
            time.sleep(0.3)

    def wait_for_record(self, sid, data):
        """Wait until a server's transaction log contains these bytes."""
        logs, deadline = self.get_home(sid) / "txn/version-2", time.monotonic() + TIMEOUT
        while not any(data in log.read_bytes() for log in logs.glob("log.*")):
            assert time.monotonic() < deadline, f"{logs} lacks {data}"
            time.sleep(0.1)

    def request_advice(self, kind, stall=None):
        """Collect all servers, and return the advice for them, which must be of this kind."""
        out = self.folder / "recording"
        shutil.rmtree(out, ignore_errors=True)
        for sid in self.clients:
            command = ["sh", str(SCRIPT), "zoo.cfg", ".", str(out / f"host{'abcd'[sid - 1]}")]
            subprocess.run(command, cwd=self.get_home(sid), check=True, capture_output=True)
        outcome = validate(out)
        incident = outcome.incident
        assert outcome.advice is not None, incident
        assert outcome.advice.kind is kind, f"{outcome.findings}\n{outcome.replicas}\n{incident}"
        assert (incident.stall and incident.stall.kind) is stall
        return outcome.advice


def resync_from_leader(ensemble, broken, kind=AdviceKind.RESYNC_FROM_LEADER):
    advice = ensemble.request_advice(kind)
    assert (advice.server, {*advice.peers}) == (broken, ensemble.clients.keys() - {broken})
    if advice.server in ensemble.processes:
        ensemble.kill(advice.server)
    ensemble.leader()
    for directory in ("data", "txn"):
        home = ensemble.get_home(advice.server)
        (home / directory / "version-2").rename(home / f"{directory}-moved")
    ensemble.start(advice.server)


def delete_snapshots(ensemble, sid):
    """Kill a server, purge its oldest transaction log as autopurge does, and delete its snapshots."""
    ensemble.kill(sid)
    home = ensemble.get_home(sid)
    for file in (home / "txn/version-2/log.100000001", *home.glob("data/version-2/snapshot.*")):
        file.unlink()
    ensemble.start_and_fail(sid)


def send_admin_command(ensemble, sid, name, data=None):
    url = f"http://127.0.0.1:{ensemble.admin_ports[sid]}/commands/{name}"
    headers = {"Authorization": "digest root:example", "Content-Type": "application/octet-stream"}
    with build_opener(ProxyHandler({})).open(Request(url, data, headers), timeout=TIMEOUT) as response:
        return response.read()


def restore_in_memory(ensemble, *, moves_files):
    """Return all servers to an earlier snapshot by the admin command, and write again."""
    ensemble.admin_ports = dict(zip(ensemble.clients, free_ports(len(ensemble.clients)), strict=True))
    for sid, port in ensemble.admin_ports.items():
        settings = {"enableServer": "true", "serverAddress": "127.0.0.1", "serverPort": port}
        ensemble.configure(sid, {f"admin.{key}": value for key, value in settings.items()})
        ensemble.options[sid] = ["-Dzookeeper.admin.rateLimiterIntervalInMS=0"]
    ensemble.start_and_fill()
    backup, kept = send_admin_command(ensemble, ensemble.leader(), "snapshot"), dict(ensemble.acknowledged)
    ensemble.write(5)
    ensemble.assert_trees_complete()
    for sid in ensemble.clients:
        for file in list(ensemble.get_home(sid).glob("*/version-2/*")) if moves_files else ():
            file.unlink()
        send_admin_command(ensemble, sid, "restore", backup)
    ensemble.acknowledged = kept
    ensemble.write(2)


def repair_admin_restore(ensemble, *, moves_files=False):
    restore_in_memory(ensemble, moves_files=moves_files)
    ensemble.request_advice(AdviceKind.SAVE_RESTORED_DATA)
    leader = ensemble.leader()
    for sid in ensemble.clients:
        send_admin_command(ensemble, sid, "snapshot")
    log = ensemble.get_home(leader) / "zookeeper.log"
    offset = log.stat().st_size
    for sid in ensemble.clients.keys() - {leader}:
        ensemble.kill(sid)
    wait_until(lambda: b"New election" in log.read_bytes()[offset:], "the leader votes with its old database")
    ensemble.kill(leader)
    for sid in ensemble.clients:
        ensemble.start(sid)


def repair_admin_restore_without_files(ensemble):
    repair_admin_restore(ensemble, moves_files=True)


def repair_deleted_snapshots(ensemble):
    sid = ensemble.start_and_fill()
    delete_snapshots(ensemble, sid)
    ensemble.write(3)
    resync_from_leader(ensemble, sid)


def repair_former_leader(ensemble):
    ensemble.start_and_fill()
    sid = ensemble.leader()
    delete_snapshots(ensemble, sid)
    ensemble.write(3)
    resync_from_leader(ensemble, sid)


def repair_diverged_tree(ensemble):
    sid = ensemble.start_and_fill()
    delete_snapshots(ensemble, sid)
    ensemble.options[sid] = ["-Dzookeeper.snapshot.trust.empty=true"]
    ensemble.start(sid)
    ensemble.write(3)
    assert len(ensemble.read_tree(sid)) < len(ensemble.acknowledged)
    resync_from_leader(ensemble, sid)


def repair_incomplete_leader(ensemble):
    ensemble.start_and_fill()
    delete_snapshots(ensemble, 3)
    former = ensemble.leader()
    ensemble.options[3] = ["-Dzookeeper.snapshot.trust.empty=true"]
    ensemble.start(3)
    ensemble.write(3)
    ensemble.wait_until_idle()  # with equal logs, the highest id wins
    ensemble.kill(former)
    assert ensemble.leader() == 3
    ensemble.start(former)
    ensemble.write(30)
    assert len(ensemble.read_tree(3)) < len(ensemble.acknowledged)
    resync_from_leader(ensemble, 3, AdviceKind.RESYNC_AFTER_FAILOVER)


def repair_corrupt_log(ensemble):
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    # Every file is damaged, so that recovery reads a damaged record whichever snapshot is the latest.
    for log in ensemble.get_home(sid).glob("txn/version-2/log.*"):
        content = bytearray(log.read_bytes())
        content[40] ^= 1
        log.write_bytes(content)
    ensemble.start_and_fail(sid)
    resync_from_leader(ensemble, sid)


def repair_max_buffer(ensemble):
    ensemble.options = {sid: [LARGE_BUFFER] for sid in ensemble.clients}
    sid = ensemble.start_and_fill()
    ensemble.write(1, size=3_000_000)
    ensemble.assert_trees_complete()
    ensemble.kill(sid)
    ensemble.options[sid] = []
    ensemble.start_and_fail(sid)
    advice = ensemble.request_advice(AdviceKind.RAISE_MAX_BUFFER)
    assert 3_000_000 <= advice.length < 4_000_000
    for server, options in ensemble.options.items():
        if LARGE_BUFFER not in options:
            options.append(LARGE_BUFFER)
            ensemble.restart(server)


def repair_swapped_directories(ensemble):
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    shutil.copy(ensemble.get_home(sid) / "data/myid", ensemble.get_home(sid) / "txn")
    ensemble.configure(sid, {"dataDir": "./txn", "dataLogDir": "./data"})
    ensemble.start_and_fail(sid)
    advice = ensemble.request_advice(AdviceKind.FIX_DATA_DIRECTORY_SETTINGS)
    ensemble.configure(advice.server, {"dataDir": "./data", "dataLogDir": "./txn"})
    ensemble.restart(advice.server)


def repair_missing_jaas_file(ensemble):
    (ensemble.folder / "jaas.conf").write_text(JAAS)
    option = f"-Djava.security.auth.login.config={ensemble.folder / 'jaas.conf'}"
    for sid in ensemble.clients:
        ensemble.configure(sid, SASL_SETTINGS)
        ensemble.options[sid] = [ALLOW_DIGEST_MD5, option]
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    ensemble.options[sid].remove(option)
    ensemble.start_and_fail(sid)
    advice = ensemble.request_advice(AdviceKind.FIX_JAAS_FILE)
    ensemble.options[advice.server].append(option)
    ensemble.restart(advice.server)


def repair_empty_trust_store(ensemble):
    # Debian's manifest omits this jar, without which the election listener dies at its first TLS connection.
    ensemble.jars = [*ensemble.jars, DEBIAN_JAR_DIR / "netty-codec.jar"]
    for options in (
        "-genkeypair -keyalg RSA -dname CN=zk -ext san=ip:127.0.0.1 -keystore keyStore.p12",
        "-exportcert -file zk.crt -keystore keyStore.p12",
        "-importcert -noprompt -file zk.crt -keystore trustStore.p12",
    ):
        command = ["keytool", *options.split(), "-storepass", "secret"]
        subprocess.run(command, cwd=ensemble.folder, check=True, capture_output=True)
    settings = {"sslQuorum": "true"}
    for name in ("keyStore", "trustStore"):
        settings[f"ssl.quorum.{name}.location"] = ensemble.folder / f"{name}.p12"
        settings[f"ssl.quorum.{name}.password"] = "secret"
    for sid in ensemble.clients:
        ensemble.configure(sid, settings)
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    # The key store has a private key entry, but no trusted certificate entry.
    ensemble.configure(sid, {"ssl.quorum.trustStore.location": ensemble.folder / "keyStore.p12"})
    ensemble.start(sid)
    ensemble.wait_for_outage(sid)
    advice = ensemble.request_advice(AdviceKind.FIX_TRUST_STORE)
    ensemble.configure(advice.server, settings)
    ensemble.restart(advice.server)


def repair_invalid_setting(ensemble):
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    ensemble.configure(sid, {"peerType": "voter"})
    ensemble.start_and_fail(sid)
    advice = ensemble.request_advice(AdviceKind.FIX_CONFIGURATION)
    ensemble.configure(advice.server, {"peerType": "participant"})
    ensemble.restart(advice.server)


def repair_unlisted_id(ensemble):
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    myid = ensemble.get_home(sid) / "data/myid"
    myid.write_text("103")
    ensemble.start_and_fail(sid)
    assert ensemble.request_advice(AdviceKind.ADD_TO_PEER_LIST).server == 103
    myid.write_text(str(sid))
    ensemble.restart(sid)


def repair_stopped_peers(ensemble):
    sid = ensemble.start_and_fill()
    for other in ensemble.clients.keys() - {sid}:
        ensemble.kill(other)
    ensemble.wait_for_outage(sid)
    for peer in ensemble.request_advice(AdviceKind.START_PEER).peers:
        ensemble.start(peer)


def repair_undecided_tail(ensemble):
    """Only the leader logs a create. The followers restart, so no vote shows that they never acknowledged it."""
    ensemble.start_and_fill()
    leader = ensemble.leader()
    followers = ensemble.clients.keys() - {leader}
    with ensemble.connect(leader) as client:
        _, stat = client.create("/n", b"", include_data=True)
        ensemble.acknowledged["/n"] = b""
        ensemble.wait_until_idle()
        ensemble.pause(*followers)
        client.create_async("/tail", b"only on the leader")
        ensemble.wait_for_record(leader, b"only on the leader")
        for sid in (leader, *followers):
            ensemble.kill(sid)
    for sid in followers:
        ensemble.start(sid)
    ensemble.write(3)
    advice = ensemble.request_advice(AdviceKind.START_PEER)
    (tail,) = advice.tails
    assert (advice.peers, tail.server, tail.first) == ((leader,), leader, stat.czxid + 1)
    for directory in ("data", "txn"):
        shutil.copytree(ensemble.get_home(leader) / directory, ensemble.folder / "copy" / directory)
    ensemble.start(leader)
    assert any(b"only on the leader" in log.read_bytes() for log in ensemble.folder.glob("copy/txn/*/log.*"))


def repair_tail_after_empty_start(ensemble):
    """Two servers acknowledge writes. One loses its disk, and elects the third. Each start overwrites the log."""
    for sid in ensemble.clients:
        ensemble.configure(sid, {"snapCount": 1000})  # a snapshot within the tail would suggest its commit
    lagging = ensemble.start_and_fill()
    holder = ensemble.leader()
    (wiped,) = ensemble.clients.keys() - {lagging, holder}
    ensemble.kill(lagging)
    ensemble.write(3)
    for sid in (holder, wiped):
        ensemble.kill(sid)
    for directory in ("data", "txn"):
        shutil.rmtree(ensemble.get_home(wiped) / directory / "version-2")
    for sid in (lagging, wiped):
        (ensemble.get_home(sid) / "zookeeper.log").unlink()
        ensemble.start(sid)
    ensemble.leader()
    assert ensemble.request_advice(AdviceKind.BACK_UP_BEFORE_START).peers == (holder,)
    report = ensemble.folder / "restart.json"
    recording = ensemble.folder / "recording"
    main(["check", "restart", "--from", str(recording), "--keep", str(holder), "--json", str(report)])
    for sid in (lagging, wiped):
        ensemble.kill(sid)
    for step in json.loads(report.read_text())["plan"]["steps"]:
        change_files(step, {sid: ensemble.get_home(sid) for sid in ensemble.clients})
        if step["kind"] == "start":
            for sid in step["servers"]:
                ensemble.start(sid)
            ensemble.leader()


def repair_name_resolution(ensemble):
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    # With this option the JVM resolves names from the file alone, and sends no DNS query.
    hosts = ensemble.folder / "hosts"
    hosts.write_text("127.0.0.1 localhost\n")
    ensemble.options[sid] = [f"-Djdk.net.hosts.file={hosts}"]
    config = ensemble.get_home(sid) / "zoo.cfg"
    config.write_text(re.sub(rf"(server\.[^{sid}])=127.0.0.1", r"\1=peer.invalid", config.read_text()))
    ensemble.start(sid)
    ensemble.wait_for_outage(sid)
    advice = ensemble.request_advice(AdviceKind.FIX_NAME_RESOLUTION)
    names = " ".join({address.rpartition(":")[0].partition("/")[0] for address in advice.addresses})
    hosts.write_text(f"127.0.0.1 localhost {names}\n")
    ensemble.restart(advice.server)


def repair_small_heap(ensemble):
    sid = ensemble.start_and_fill()
    ensemble.write(30, size=900_000)
    ensemble.assert_trees_complete()
    ensemble.kill(sid)
    ensemble.options[sid] = ["-Xmx24m"]  # less than the znodes' data
    ensemble.start_and_fail(sid)
    # The JVM writes an uncaught error to its own output, which a container's log includes.
    with (ensemble.get_home(sid) / "zookeeper.log").open("a") as log:
        log.write((ensemble.folder / f"s{sid}.out").read_text())
    advice = ensemble.request_advice(AdviceKind.ADD_MEMORY)
    ensemble.options[advice.server] = []
    ensemble.restart(advice.server)


def repair_full_disk(ensemble):
    sid = ensemble.start_and_fill()
    with ensemble.connect(ensemble.leader()) as client:
        # Writes to /dev/full fail with ENOSPC. The server's next snapshots have these names.
        zxid = client.set("/n0", ensemble.acknowledged["/n0"]).mzxid
        links = [ensemble.get_home(sid) / f"data/version-2/snapshot.{zxid + n:x}" for n in range(1, 61)]
        for link in links:
            link.symlink_to("/dev/full")
        for _ in links:
            client.set("/n0", ensemble.acknowledged["/n0"])
    assert ensemble.processes[sid].wait(TIMEOUT) != 0
    for link in links:
        link.unlink(missing_ok=True)
    ensemble.restart(ensemble.request_advice(AdviceKind.FREE_DISK_SPACE).server)


def repair_stranded_server(ensemble):
    sid = ensemble.start_and_fill()
    ensemble.kill(sid)
    # As if the server had been elected twice, and had crashed each time after accepting its new epoch.
    (ensemble.get_home(sid) / "data/version-2/acceptedEpoch").write_text("9")
    ensemble.write(3)
    ensemble.start(sid)
    ensemble.wait_for_lines(sid, b"is less than accepted epoch", 3)
    advice = ensemble.request_advice(AdviceKind.FORCE_ELECTION)
    (leader,) = advice.peers
    assert advice.server == sid != leader
    ensemble.kill(leader)
    ensemble.leader()
    ensemble.start(leader)


def repair_slow_snapshot(ensemble):
    for sid in ensemble.clients:
        ensemble.configure(sid, {"tickTime": 500, "initLimit": 6})
    sid = ensemble.start_and_fill()
    ensemble.write(16, size=900_000)
    # The leader gives up only if it needs this server for its quorum.
    for follower in ensemble.clients.keys() - {leader := ensemble.leader()}:
        ensemble.kill(follower)
    for directory in ("data", "txn"):
        shutil.rmtree(ensemble.get_home(sid) / directory / "version-2")
    # The snapshot then takes 7 seconds. What is sent within initLimit, and what the kernel buffers, is not all of it.
    config = ensemble.get_home(sid) / "zoo.cfg"
    line, port = re.search(rf"server\.{leader}=127.0.0.1:(\d+)", config.read_text()).group(0, 1)
    proxy = ensemble.resources.enter_context(open_slow_proxy(int(port), bytes_per_second=2_000_000))
    config.write_text(config.read_text().replace(line, f"server.{leader}=127.0.0.1:{proxy}"))
    ensemble.start(sid)
    ensemble.wait_for_lines(leader, b"Waiting for a quorum of followers", 1)
    ensemble.wait_for_lines(sid, b"Exception when following the leader", 1)
    # The proxy gives the leader a second address, which withholds the plan. The step for the cause stands beside it.
    remedy = ensemble.request_advice(AdviceKind.BACK_UP_BEFORE_START).remedy
    assert (remedy.kind, remedy.server) == (AdviceKind.RAISE_INIT_LIMIT, sid)
    for other in ensemble.clients:
        ensemble.configure(other, {"initLimit": 60})
    for other in (sid, leader):
        ensemble.restart(other)
    ensemble.leader()
    ensemble.start(*ensemble.clients.keys() - {sid, leader})


def start_for_reconfig(ensemble, *, is_observer=False):
    """Start all servers, the last as a joiner or an observer. Return its id and its line as a voter."""
    *voters, last = ensemble.clients
    addresses = dict(re.findall(r"server\.(\d)=(.*)", (ensemble.get_home(last) / "zoo.cfg").read_text()))
    lines = {
        sid: f"server.{sid}={addresses[str(sid)]};127.0.0.1:{port}" for sid, port in ensemble.clients.items()
    }
    listed = lines | {last: lines[last].replace(";", ":observer;")} if is_observer else lines
    for sid in ensemble.clients:
        ensemble.configure(sid, {"reconfigEnabled": "true", "standaloneEnabled": "false", "skipACL": "yes"})
        config = ensemble.get_home(sid) / "zoo.cfg"
        members = [line for other, line in listed.items() if is_observer or other in (*voters, sid)]
        config.write_text(re.sub(r"(server\.|clientPort).*\n", "", config.read_text()) + "\n".join(members))
    for sids in (voters, [last]):
        for sid in sids:
            ensemble.start(sid)
        ensemble.leader()
    ensemble.write(5)
    ensemble.assert_trees_complete()
    return last, lines[last]


def start_stopped_voter(ensemble, stall, stopped):
    assert ensemble.request_advice(AdviceKind.START_PEER, stall).peers == (stopped,)
    ensemble.start(stopped)
    if stall is StallKind.PROMOTION and find_bug("ZOOKEEPER-4685") in list_release_bugs(
        detect_release(require_build())
    ):
        # The guide's second step, for a leader that has mistaken the ACK of the change for that of NEWLEADER.
        ensemble.wait_for_lines(stopped, b"following - broadcast", 1)
        if not is_reconfigured_within(ensemble, 10):
            ensemble.restart(ensemble.leader())
    assert is_reconfigured_within(ensemble, TIMEOUT), "the reconfiguration is still pending"


def is_reconfigured_within(ensemble, seconds):
    """The configuration commits with the first leader, and a change of role may cause another election."""
    deadline = time.monotonic() + seconds
    while any(ensemble.folder.glob("s*/zoo.cfg.dynamic.next")) or ensemble.mode(4) == "observer":
        if time.monotonic() > deadline:
            return False
        time.sleep(0.3)
    return True


def repair_stalled_election(ensemble):
    joiner, line = start_for_reconfig(ensemble)
    leader = ensemble.leader()
    stopped, follower = sorted({1, 2, 3} - {leader})
    with ensemble.connect(leader) as client:
        ensemble.kill(stopped)
        ensemble.pause(joiner)
        client.reconfig_async(line, None, None, -1)
        for sid in (leader, follower):
            ensemble.wait_for_record(sid, b"server.4=")
        for sid in (leader, follower):
            ensemble.kill(sid)
    ensemble.resume(joiner)
    for sid in (leader, follower):
        ensemble.start(sid)
    ensemble.wait_for_lines(follower, b"Notification time out: 12800", 1)
    start_stopped_voter(ensemble, StallKind.ELECTION, stopped)


def repair_joiner_ahead(ensemble):
    joiner, line = start_for_reconfig(ensemble)
    leader = ensemble.leader()
    lagging, follower = sorted({1, 2, 3} - {leader})
    with ensemble.connect(leader) as client:
        ensemble.pause(lagging, joiner)
        client.reconfig_async(line, None, None, -1)
        ensemble.wait_for_record(follower, b"server.4=")
        ensemble.pause(follower)
        client.create_async("/zookeeper/behind")
        ensemble.wait_for_record(leader, b"/behind")
        time.sleep(2)  # another thread sends the proposal to the joiner, and logs nothing
        ensemble.pause(leader)
        ensemble.resume(joiner)
        ensemble.wait_for_record(joiner, b"/behind")
        # The followers restart only to drop the proposals that they have not read.
        for sid in (leader, follower, lagging):
            ensemble.kill(sid)
    for sid in (follower, lagging):
        ensemble.start(sid)
    # The lagging server keeps trying to follow the other, and each attempt takes at least 0.2 s.
    ensemble.wait_for_lines(lagging, b"New election", 30)
    start_stopped_voter(ensemble, StallKind.JOINER_AHEAD, leader)


def repair_stalled_promotion(ensemble):
    _, line = start_for_reconfig(ensemble, is_observer=True)
    leader = ensemble.leader()
    stopped, follower = sorted({1, 2, 3} - {leader})
    with ensemble.connect(leader) as client:
        ensemble.pause(stopped)
        client.reconfig_async(line, None, None, -1)
        ensemble.wait_for_record(follower, b"server.4=")
        ensemble.kill(stopped)
        start_stopped_voter(ensemble, StallKind.PROMOTION, stopped)


def repair_sole_voter(ensemble):
    home = ensemble.get_home(2)
    joiner, line = start_for_reconfig(ensemble)
    with ensemble.connect(1) as client:
        ensemble.pause(joiner)
        client.reconfig_async(line, None, None, -1)
        ensemble.wait_for_record(1, b"server.2=")
        ensemble.kill(1)
    ensemble.resume(joiner)
    ensemble.start(1)
    ensemble.wait_for_lines(1, b"Notification time out: 12800", 1)
    ensemble.restart(ensemble.request_advice(AdviceKind.RESTART_SOLE_VOTER, StallKind.ELECTION).server)
    ensemble.wait_for_lines(1, b"Have quorum of supporters", 1)
    # The guide's steps to add the server again.
    ensemble.kill(joiner)
    for file in home.glob("zoo.cfg.dynamic*"):
        file.unlink()
    shutil.copy(home / "zoo.cfg.bak", home / "zoo.cfg")
    ensemble.start(joiner)
    with ensemble.connect(ensemble.leader()) as client:
        assert b"server.2=" in client.reconfig(line, None, None, -1)[0]


SIZES = {
    repair_sole_voter: 2,
    repair_stalled_election: 4,
    repair_joiner_ahead: 4,
    repair_stalled_promotion: 4,
}
CASES = {
    repair_sole_voter: AdviceKind.RESTART_SOLE_VOTER,
    repair_stalled_election: AdviceKind.START_PEER,
    repair_joiner_ahead: AdviceKind.START_PEER,
    repair_stalled_promotion: AdviceKind.START_PEER,
    repair_stranded_server: AdviceKind.FORCE_ELECTION,
    repair_slow_snapshot: AdviceKind.RAISE_INIT_LIMIT,
    repair_deleted_snapshots: AdviceKind.RESYNC_FROM_LEADER,
    repair_former_leader: AdviceKind.RESYNC_FROM_LEADER,
    repair_diverged_tree: AdviceKind.RESYNC_FROM_LEADER,
    repair_incomplete_leader: AdviceKind.RESYNC_AFTER_FAILOVER,
    repair_corrupt_log: AdviceKind.RESYNC_FROM_LEADER,
    repair_max_buffer: AdviceKind.RAISE_MAX_BUFFER,
    repair_swapped_directories: AdviceKind.FIX_DATA_DIRECTORY_SETTINGS,
    repair_missing_jaas_file: AdviceKind.FIX_JAAS_FILE,
    repair_empty_trust_store: AdviceKind.FIX_TRUST_STORE,
    repair_invalid_setting: AdviceKind.FIX_CONFIGURATION,
    repair_unlisted_id: AdviceKind.ADD_TO_PEER_LIST,
    repair_stopped_peers: AdviceKind.START_PEER,
    repair_undecided_tail: AdviceKind.START_PEER,
    repair_tail_after_empty_start: AdviceKind.FOLLOW_PLAN,
    repair_name_resolution: AdviceKind.FIX_NAME_RESOLUTION,
    repair_small_heap: AdviceKind.ADD_MEMORY,
    repair_full_disk: AdviceKind.FREE_DISK_SPACE,
    repair_admin_restore: AdviceKind.SAVE_RESTORED_DATA,
    repair_admin_restore_without_files: AdviceKind.SAVE_RESTORED_DATA,
}
BUILDS = dict.fromkeys((repair_admin_restore, repair_admin_restore_without_files), "3.9.6")


def test_all_advice_is_tested_or_read_only():
    # `test_recovery` tests the repairs of single files.
    tested = {*CASES.values(), AdviceKind.MOVE_FILES_ASIDE, AdviceKind.FOLLOW_PLAN}
    assert tested == {kind for kind in AdviceKind if kind.changes_server}, (
        "advice that changes a server needs a case in CASES"
    )


@pytest.mark.long_except("admin_restore", "admin_restore_without_files", "diverged_tree")
@pytest.mark.servers
@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("repair", CASES, ids=lambda repair: repair.__name__.removeprefix("repair_"))
def test_advice_restores_the_complete_tree_on_all_servers(repair, tmp_path):
    ensemble = Deployment(tmp_path, build_classpath(require_build(BUILDS.get(repair))), SIZES.get(repair, 3))
    try:
        repair(ensemble)
        ensemble.write(3)
        ensemble.assert_trees_complete()
    finally:
        ensemble.stop()
        ensemble.resources.close()
