"""One run: clients use an ensemble during a plan's faults, and then the ensemble must recover completely."""

import asyncio
import json
from collections import Counter
from typing import NamedTuple, get_args

from tests.simulation import system_calls
from tests.simulation.checks import check_run
from tests.simulation.clients import SESSION_SECONDS
from tests.simulation.disk import TRACE_DIRECTORY
from tests.simulation.ensemble import Ensemble
from tests.simulation.history import write_history
from tests.simulation.machine import TICK_SECONDS, Machine
from tests.simulation.messages import EPHEMERAL, Request
from tests.simulation.plans import ClientFault
from tests.simulation.scheduler import Process, Scheduler, Thread, call_outside
from tests.simulation.workload import BOX, KEPT, SHARED, Workload
from zabcheck.implementation.clients.opcodes import OpCode

RECOVERY_SECONDS = 30
"""How long an ensemble without faults may take to reach a required state."""
MEAN_SECONDS_BETWEEN_BURSTS = 0.35


class Report(NamedTuple):
    failures: list
    # How often each fault and each notable event occurred.
    counts: Counter


def simulate(plan, folder, release):
    """Run a plan and write its recording to ``folder``. The calling process is unusable afterwards."""
    scheduler = Scheduler(plan.seed)
    system_calls.install(scheduler)
    ensemble = Ensemble(scheduler, plan.setup, folder, release)
    scenario = Scenario(ensemble)
    process = ensemble.add_process(Process(Machine(0, ensemble.network)))
    task = process.loop.create_task(scenario.run(plan.faults))
    Thread(process, process.loop.run_forever)
    scheduler.run_until(lambda: task.done() or ensemble.failures)
    try:
        if not ensemble.failures:
            task.result()
            check_run(ensemble.transactions, scenario.workload.clients, ensemble.established)
    except AssertionError as error:
        ensemble.fail(str(error))
    write_history(folder / "history.jsonl", scenario.workload.clients)
    (folder / "../simulation.log").write_text("\n".join(ensemble.lines) + "\n")
    return Report(ensemble.failures, scenario.counts)


class Scenario:
    def __init__(self, ensemble):
        self._ensemble, self._scheduler, self._random = (
            ensemble,
            ensemble.scheduler,
            ensemble.scheduler.random,
        )
        self.workload, self.counts = Workload(self._random, ensemble.durability.check_visible), Counter()
        self._server_ids = [machine.id for machine in ensemble.machines]

    async def run(self, faults):
        for machine in self._ensemble.machines:
            machine.start()
        clients = [self.workload.add_client(name, self._server_ids) for name in "abc"]
        await self._run_faults(faults, clients)
        await self._wait_until_all_serve(self._ensemble.machines)
        call_outside(self._count_events)
        await self._check_old_sessions(clients)
        await self._check_minority_outage(clients)
        for client in clients:
            client.stop()
        await self._check_service()
        await self._check_restart()

    async def _run_faults(self, faults, clients):
        ensemble, workload = self._ensemble, self.workload
        traffic = asyncio.create_task(self._send_traffic(clients))
        await asyncio.sleep(self._random.choice((0, 0.2, 0.8, 0.8)))  # some faults hit the first start
        for fault in faults:
            # Requests are in flight when the fault begins, and more arrive before anyone notices it.
            workload.send_burst(self._random.choice(clients), self._random.choice((1, 2, 6)))
            await asyncio.sleep(self._scheduler.draw_delay(0.002))
            if fault.kind in get_args(ClientFault):
                await self._disturb_client(clients[int(fault.target) - 1], fault)
            else:
                ensemble.inject(fault)
            is_leader_cut_off = fault.kind in ("isolate", "drop outgoing") and fault.target == "leader"
            for client in clients:
                workload.send_burst(client, self._random.choice((0, 1, 2, 8 if is_leader_cut_off else 0)))
            await asyncio.sleep(fault.wait)
        ensemble.disarm()
        await asyncio.sleep(max(ensemble.healthy_at - self._scheduler.now, 0))
        for machine in ensemble.machines:
            # A failed snapshot would stop the server only when the next one is due.
            if machine.has_seen_full_disk:
                machine.kill(0)
        traffic.cancel()

    async def _send_traffic(self, clients):
        while True:
            await asyncio.sleep(self._random.expovariate(1 / MEAN_SECONDS_BETWEEN_BURSTS))
            self.workload.send_burst(self._random.choice(clients), self._random.choice((1, 1, 4)))

    async def _disturb_client(self, client, fault):
        ensemble = self._ensemble
        ensemble.log(f"fault: {fault.kind}: client {client.name}")
        ensemble.counts[fault.kind] += 1
        match fault.kind:
            case "move session":
                client.disconnect()
            case "stall and move session":  # requests reach the old server after the session has moved
                client.stall(min(fault.seconds, 0.5))
                self.workload.send_burst(client, 3)
                client.disconnect()
            case "pause client":  # the session expires on a connection that may have replaced a half-open one
                client.stall(0.5)
                client.disconnect()
                await asyncio.sleep(0.4)
                client.pause(SESSION_SECONDS + 2 * TICK_SECONDS)
                ensemble.healthy_at = max(ensemble.healthy_at, self._scheduler.now + 2 * SESSION_SECONDS)
            case "abandon session":
                client.abandon_session()
            case "close session":
                client.send(Request(OpCode.CLOSE_SESSION))
            case "race":  # the session ends while requests for its ephemeral znode are in flight
                path = self._random.choice(SHARED)
                client.send(Request(OpCode.DELETE, path))
                client.send(Request(OpCode.CREATE, path, flags=EPHEMERAL))
                await asyncio.sleep(0.05)
                self.workload.send_conflicts(path)
                await asyncio.sleep(self._random.choice((0, 0.001)))
                client.send(Request(OpCode.CLOSE_SESSION))

    async def _wait_until(self, condition, description):
        deadline = self._scheduler.now + RECOVERY_SECONDS
        while not condition():
            assert self._scheduler.now < deadline, (
                f"{RECOVERY_SECONDS} s without faults, and not {description}; "
                f"{self._ensemble.describe_complaints()}"
            )
            await asyncio.sleep(0.1)

    async def _wait_until_all_serve(self, machines):
        """Wait until these servers have served for longer than a timeout that a fault may have started."""
        since = self._scheduler.now

        def have_served():
            nonlocal since
            if not all(machine.role for machine in machines):
                since = self._scheduler.now
            return self._scheduler.now - since > 3 * TICK_SECONDS

        await self._wait_until(have_served, "all running servers serve")

    def _count_events(self):
        ensemble = self._ensemble
        self.counts += ensemble.counts + Counter(failover=len(ensemble.established) - 1)
        for machine in ensemble.machines:
            for path in (machine.disk.root / "data" / TRACE_DIRECTORY).iterdir():
                lines = (line for line in path.read_text().splitlines() if '"sync_received"' in line)
                self.counts.update(json.loads(line)["mode"].upper() for line in lines)

    async def _check_old_sessions(self, clients):
        """Check that each server answers the sessions that went through the faults, at the first attempt."""

        async def visit_servers(client):
            for server in self._random.sample(self._server_ids, len(self._server_ids)):
                client.servers = [server]
                client.disconnect()
                await self._check_answers(client, Request(OpCode.EXISTS, KEPT), Request(OpCode.SYNC, "/"))

        await asyncio.gather(*map(visit_servers, clients))

    async def _check_answers(self, client, *requests):
        """Wait until a client is connected to one of its servers, and check that it gets all replies there."""
        await self._wait_until(lambda: client.is_connected, f"client {client.name} is connected")
        connection = client.connections[-1]
        for request in requests:
            client.send(request)
        await self._wait_until(lambda: not client.is_waiting, f"client {client.name} has its replies")
        assert connection.operations[-1].end, f"{connection.operations[-1]} got no reply without a fault"

    async def _check_minority_outage(self, clients):
        """Check that a quorum commits writes while the other voters are down, and that those catch up later."""
        ensemble = self._ensemble
        down = self._random.sample(ensemble.voters, ensemble.quorum - 1)
        up = [machine for machine in ensemble.machines if machine not in down]
        ensemble.log(f"servers {', '.join(str(machine.id) for machine in down)} stay down")
        for machine in down:
            machine.switch_off()
        for client in clients:
            client.servers = [machine.id for machine in up]
            client.disconnect()
        await self._wait_until_all_serve(up)
        await asyncio.gather(
            *(self._check_answers(each, self.workload.make_kept_write()) for each in clients)
        )
        for machine in down:
            machine.switch_on()
        await self._wait_until_all_serve(ensemble.machines)

    async def _check_service(self):
        """Check that every server answers all requests and keeps an idle session, while abandoned sessions expire."""
        machines, workload = self._ensemble.machines, self.workload
        clients = [workload.add_client(f"final{machine.id}", [machine.id]) for machine in machines]
        await asyncio.gather(*map(self._check_answers, clients))
        ahead = workload.add_client("ahead", self._server_ids)
        ahead.last_zxid = max(client.last_zxid for client in clients) + 1000
        for client in clients:
            client.send(workload.make_kept_write())
            client.send(Request(OpCode.SYNC, "/"))
            workload.send_burst(client, 2)
        await asyncio.sleep(TICK_SECONDS)
        ahead.stop()
        assert not any(each.answered for each in ahead.connections), (
            "a server accepts a client that is ahead of it"
        )
        await asyncio.sleep(SESSION_SECONDS + TICK_SECONDS)
        for client in clients:
            connection, *later = client.connections
            unanswered = [
                op for op in connection.operations if not op.end and op.request.op is not OpCode.PING
            ]
            assert not later, f"{connection} was disconnected without a fault"
            assert not unanswered, f"{unanswered[0]} got no reply without a fault"
        sessions = {client.connections[0].session for client in clients}
        for machine in machines:
            assert machine.role, f"server {machine.id} stopped serving without a fault"
            assert machine.server.database.sessions.keys() == sessions, (
                f"server {machine.id} has other sessions"
            )
            self._ensemble.transactions.record_tree(machine.id, machine.server.database)

        def has_no_emptied_box():
            box = machines[0].server.database.tree.nodes.get(BOX)
            return not box or box.children or not box.stat.cversion

        await self._wait_until(has_no_emptied_box, "the emptied container is deleted")
        for client in clients:
            client.stop()

    async def _check_restart(self):
        """Cut the power of all machines, so that the final trees are built from durable files alone."""
        machines = self._ensemble.machines
        self._ensemble.log("all machines lose power, and all that is not synced")
        for machine in machines:
            machine.lose_power(0.01, lambda _: [])
        await self._wait_until(lambda: all(machine.role for machine in machines), "all servers serve again")
