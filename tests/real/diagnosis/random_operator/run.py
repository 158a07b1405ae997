"""Performs one operator's plan on real servers, and saves the evidence together with the observations.

`record` runs this module as a process, which reads a pickled `Job` from its standard input.
"""

from __future__ import annotations

import pickle
import random
import shutil
import signal
import sys
import time
from contextlib import suppress
from typing import TYPE_CHECKING

from kazoo.protocol.serialization import Reconfig

from tests.real.diagnosis.cluster import Cluster, HarnessError, poll, require
from tests.real.diagnosis.disk import contains, read_content, read_log
from tests.real.diagnosis.observe import SUMMARY_NAME, save_observation
from tests.real.diagnosis.random_operator.client import SESSION_MILLIS, Client
from tests.real.diagnosis.random_operator.plan import ALL_IDS, Action, Kind
from tests.real.diagnosis.random_operator.summary import format_run
from tests.real.diagnosis.random_operator.truth import (
    ARCHIVE_NAME,
    EVIDENCE_NAME,
    LAST_START_NAME,
    ROTATED_NAME,
    Run,
    Transaction,
    is_tracked,
)
from tests.real.diagnosis.session import open_session
from tests.real.diagnosis.views import cut_logs, link_copy
from tests.real.diagnosis.writes import MARKER
from tests.real.jars import draw_release

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from tests.real.diagnosis.cluster import Server
    from tests.real.diagnosis.disk import Record
    from tests.real.diagnosis.observe import Job
    from tests.real.diagnosis.random_operator.truth import Epoch

# Seconds to wait for servers that may never serve. The truth does not depend on them.
PATIENCE, FINAL_PATIENCE = 6, 15
CREATE, CREATE_SESSION = 1, -10


def name_transaction(record: Record) -> str:
    first_field = int.from_bytes(record.body[:4])  # the length of a path, or the timeout of a session
    if record.kind == CREATE and MARKER.fullmatch(path := record.body[4:][:first_field].decode()):
        return path
    if record.kind == CREATE_SESSION and first_field == SESSION_MILLIS:
        return hex(record.session)
    return f"type {record.kind} at {record.zxid:#x}, {record.millis}"


def copy_files(server: Server, target: Path) -> None:
    """Copy a server's files in the layout of `zabcheck collect`."""
    target.mkdir(parents=True)
    for path in (server.log, *server.home.glob("zoo.cfg*"), server.home / "data" / "myid"):
        shutil.copy2(path, target)
    for path in sorted(
        {*server.data_dir.glob("*"), *server.list_logs()}, reverse=True
    ):  # snapshots before logs
        (target / "version-2").mkdir(exist_ok=True)
        with suppress(FileNotFoundError):  # a running server renames files
            shutil.copy2(path, target / "version-2")


class Runner:
    def __init__(self, job: Job) -> None:
        self.plan = plan = job.plan
        self.target = job.target
        self.release = draw_release(job.releases, plan.seed)
        self.rng = random.Random(plan.seed)
        settings = [f"maxSessionTimeout={SESSION_MILLIS}", f"snapCount={plan.snap_count}"]
        # Without this setting, a single voter would run in standalone mode, which has no epochs.
        settings.append("standaloneEnabled=false")
        self.cluster = Cluster(
            job.scratch, list(job.ports), settings=settings, is_dynamic=plan.is_dynamic, storage=plan.storage
        )
        self.servers = {
            sid: self.cluster.add_server(self.release, is_observer=sid == plan.observer) for sid in ALL_IDS
        }
        self.clients = {
            sid: Client(server, random.Random(self.rng.random()), plan.mix, is_bursty=plan.is_bursty)
            for sid, server in self.servers.items()
        }
        self.voters: dict[int, list[int]] = {}
        self.transactions: dict[str, Transaction] = {}
        self.actions: list[tuple[float, str]] = []

    @property
    def running(self) -> list[Client]:
        return [client for client in self.clients.values() if client.server.is_running]

    def list_epochs(self) -> list[Epoch]:
        epochs = [epoch for client in self.clients.values() for epoch in client.list_epochs()]
        return sorted(epochs, key=lambda epoch: epoch.established)

    def write_list(self, server: Server, members: Sequence[int]) -> None:
        self.voters[server.sid] = [sid for sid in members if sid != self.plan.observer]
        self.cluster.write_config(server, [self.servers[sid] for sid in members])

    def read_logs(self) -> None:
        for server in self.servers.values():
            for path in server.list_logs():
                with suppress(FileNotFoundError):  # a TRUNC deletes files
                    for record in read_log(path.read_bytes()):
                        txn = Transaction(record.zxid, record.millis / 1000)
                        txn = self.transactions.setdefault(name_transaction(record), txn)
                        txn.logged_by = sorted({*txn.logged_by, server.sid})

    def settle(self, patience: float) -> None:
        """Wait until all running servers serve, unless none of them has a running quorum."""

        def is_settled() -> bool:
            ids = {client.server.sid for client in self.running}
            lists = [client.voters_at_start[-1] for client in self.running]
            electorate = {
                sid for voters in lists if 2 * len(ids & set(voters)) > len(voters) for sid in voters
            }
            observers = {self.plan.observer} if electorate else set()
            return all(self.clients[sid].mode for sid in ids & (electorate | observers))

        poll(is_settled, patience)

    def wait_for_readings(self) -> None:
        """Give the clients time to read the state of each leader that has just been elected."""

        def is_read() -> bool:
            latest = [epoch for client in self.running for epoch in client.list_epochs()[-1:]]
            return all(e.state is not None or time.time() > e.established + PATIENCE for e in latest)

        poll(is_read, PATIENCE)

    def start(self, servers: Sequence[Server]) -> None:
        for server in servers:
            self.clients[server.sid].voters_at_start.append(self.voters[server.sid])
            server.start()
        require(lambda: all(s.ask_srvr() or not s.is_running for s in servers), "the servers listen")

    def halt(self, servers: Sequence[Server], how: signal.Signals) -> None:
        if self.rng.random() < 0.4:  # leaves proposals in flight
            for client in self.running:
                client.burst.set()
            time.sleep(self.rng.uniform(0, 0.03))
        for server in servers:
            server.process.send_signal(how)
        for server in servers:
            server.stop(how)

    def reconfigure(self, servers: Sequence[Server], members: Sequence[int]) -> None:
        """Send the new list to each server in turn, until one accepts it."""
        lines = ",".join(self.servers[sid].format_line(with_client=True) for sid in members)
        for server in servers:
            with suppress(OSError), open_session(server) as session:
                session.call(Reconfig(None, None, lines, -1))
                for client in self.running:
                    voters = [sid for sid in members if sid != self.plan.observer]
                    client.list_epochs()  # the earlier epochs keep their voters
                    client.voters_at_start[-1] = self.voters[client.server.sid] = voters
                return

    def change_files(self, index: int, action: Action, server: Server) -> None:
        backups = self.cluster.folder / "backups"
        if action.kind is Kind.EDIT:
            self.write_list(server, action.members)
        elif action.kind is Kind.BACK_UP:
            server.back_up(backups / f"{index}-{server.sid}")
        elif action.kind is Kind.RESTORE:
            server.restore(backups / f"{action.backup}-{action.source or server.sid}")
        elif action.kind is Kind.DELETE_LOGS:
            for path in server.list_logs():
                path.unlink()
        elif action.kind is Kind.PURGE:
            server.purge()
        else:
            server.wipe()

    def perform(self, index: int, action: Action) -> None:
        servers = [self.servers[sid] for sid in action.servers]
        self.read_logs()
        self.wait_for_readings()
        self.collect(self.target / ARCHIVE_NAME.format(index))
        self.actions.append((time.time(), str(action)))
        if action.kind is Kind.START:
            self.start(servers)
        elif action.kind in (Kind.STOP, Kind.KILL):
            self.halt(servers, signal.SIGTERM if action.kind is Kind.STOP else signal.SIGKILL)
        elif action.kind is Kind.RECONFIG:
            self.reconfigure(servers, action.members)
        else:
            for server in servers:
                self.change_files(index, action, server)
        if action.kind in (Kind.START, Kind.STOP, Kind.KILL, Kind.RECONFIG):
            time.sleep(0.5)  # the clients notice that their connections have ended
            self.settle(PATIENCE if index else 4 * FINAL_PATIENCE)
            self.cluster.mark_logs()
        if self.running:
            time.sleep(action.pause)

    def collect(self, archive: Path) -> None:
        """Copy the servers while their clients write."""
        for server in (each for each in self.servers.values() if each.start_offsets):
            copy_files(server, home := archive / f"s{server.sid}")
            (home / "srvr.txt").write_text(server.probe().format())

    def fail_over(self) -> None:
        """Go on as an operator who has noticed nothing: let the clients write, and replace the leader once."""
        self.settle(FINAL_PATIENCE)
        time.sleep(1)
        if leaders := tuple(client.server.sid for client in self.running if client.mode == "leader")[:1]:
            for kind in (self.rng.choice((Kind.STOP, Kind.KILL)), Kind.START):
                self.perform(len(self.actions), Action(kind, leaders, pause=1))

    def has_equal_trees(self) -> bool:
        running = self.running
        trees = [client.tree for client in running]
        return (
            tuple(client.server.sid for client in running) == self.plan.final_members
            and [client.mode for client in running].count("leader") == 1
            and all(tree is not None and tree == trees[0] for tree in trees)
        )

    def finish(self, evidence: Path) -> Run:
        """Fail over, end the writes, and copy the files while all servers are frozen, so that no election follows."""
        self.fail_over()
        self.settle(FINAL_PATIENCE)
        for client in self.clients.values():
            client.is_writing = False
        poll(self.has_equal_trees, PATIENCE)
        time.sleep(1)  # lets the servers finish their snapshots
        self.wait_for_readings()
        ends_equal = self.has_equal_trees()
        modes = {
            str(sid): (client.mode or "not serving") if client.server.is_running else "down"
            for sid, client in self.clients.items()
            if client.server.start_offsets
        }
        probes = {f"s{sid}": self.servers[int(sid)].probe() for sid in modes}
        for client in self.running:
            client.server.freeze()
        time.sleep(0.2)  # the clients read the responses that are already sent
        self.read_logs()
        for sid in modes:
            self.copy_evidence(self.servers[int(sid)], evidence / f"s{sid}")
        servers = {f"s{sid}": self.servers[int(sid)] for sid in modes}
        for view, offsets in {
            ROTATED_NAME: {name: server.settled_offset for name, server in servers.items()},
            LAST_START_NAME: {name: server.start_offsets[-1] for name, server in servers.items()},
        }.items():
            link_copy(evidence, folder := evidence.with_name(view))
            cut_logs(folder, offsets, is_split=False)
            for name, probe in probes.items():
                (folder / name / "srvr.txt").write_text(probe.format())
        applied: dict[str, float] = {}
        for client in self.clients.values():
            if client.error:
                raise HarnessError(f"the client of server {client.server.sid} failed: {client.error!r}")
            for name, seen in client.applied.copy().items():
                applied[name] = min(seen, applied.get(name, seen))
        epochs = self.list_epochs()
        return Run(
            self.plan.seed,
            self.release.version,
            self.actions,
            epochs,
            self.transactions,
            applied,
            modes,
            ends_equal,
        )

    def copy_evidence(self, server: Server, target: Path) -> None:
        """Copy a server's files, and note the transactions that they contain."""
        copy_files(server, target)
        for path in sorted(target.glob("version-2/*")):
            content = read_content(path)
            if path.name.startswith("log."):
                names = set(map(name_transaction, read_log(content)))
            else:
                names = {name for name in filter(is_tracked, self.transactions) if contains(content, name)}
            for name in names:
                self.transactions[name].copies.append(f"{target.name}/{path.name}")

    def run(self, evidence: Path) -> Run:
        try:
            for sid in ALL_IDS[: self.plan.size]:
                self.write_list(self.servers[sid], ALL_IDS[: self.plan.size])
            for client in self.clients.values():
                client.start()
            for index, action in enumerate(self.plan.actions):
                self.perform(index, action)
            return self.finish(evidence)
        finally:
            self.cluster.kill_all()


def main(job: Job) -> None:
    job.prepare_loopback()
    run = Runner(job).run(job.target / EVIDENCE_NAME)
    (job.target / SUMMARY_NAME).write_text("\n".join(format_run(run)) + "\n")
    save_observation(run, job.target)


if __name__ == "__main__":
    main(pickle.load(sys.stdin.buffer))  # noqa: S301 - written by the parent process
