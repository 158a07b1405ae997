"""The simulated ensemble: it injects a plan's faults, and records what the checks need."""

import re
import sys
import time
import traceback
from collections import Counter
from itertools import product

from tests.simulation.contact import ContactCheck
from tests.simulation.durability import DurabilityChecks
from tests.simulation.machine import FSYNC_SECONDS, NETWORK_DELAY, ServerMachine, patch_server
from tests.simulation.network import RST, Network
from tests.simulation.plans import Fault
from tests.simulation.scheduler import MAX_DELAY_FACTOR
from tests.simulation.transactions import AppliedTransactions
from tests.simulation.workload import KEPT

RANDOM_CRASHES = (
    "kill",
    "power loss",
    "power loss",
    "power loss",
    "kill, then power loss",
    "stop",
    "full disk",
)
# Clients retry throughout an outage, so these lines would be most of the log.
REFUSED_CLIENTS = re.compile(r"the server is not serving clients$|connections that were not logged")


def find_call_site():
    """Return the two innermost lines of the server's code on the stack."""
    lines, frame = [], sys._getframe()
    while frame and len(lines) < 2:
        if frame.f_globals["__name__"].startswith("zabcheck.implementation"):
            lines.append((frame.f_code.co_name, frame.f_lineno))
        frame = frame.f_back
    return tuple(lines)


class Ensemble:
    def __init__(self, scheduler, setup, folder, release):
        self.scheduler, self.setup, self.release = scheduler, setup, release
        self.network = Network(scheduler, setup.socket_buffer_bytes)
        self.network.rejects, self.network.reset_rate = setup.rejects, setup.reset_rate
        self.failures, self.lines, self.counts = [], [], Counter()
        # By server id: its latest log line about an exit or a dropped connection to another server.
        self._complaints = {}
        self.transactions = AppliedTransactions(self.fail)
        # The time at which each epoch's leader began to serve.
        self.established = {}
        # The time at which the last fault so far ends.
        self.healthy_at = 0.0
        # Faults that wait for a system call, and those that count down the later calls of one machine.
        self._armed, self._countdowns = [], []
        self._crash_rate, self._calls_by_site = setup.crash_rate, Counter()
        self._random, self._processes = scheduler.random, []
        patch_server(setup)
        sids = range(1, setup.voters + setup.observers + 1)
        self.machines = [ServerMachine(sid, self, folder / f"s{sid}") for sid in sids]
        self.voters, self.quorum = self.machines[: setup.voters], setup.voters // 2 + 1
        self.durability = DurabilityChecks(self.voters, self.fail)
        self.network.on_sent = self.durability.check_sent
        ContactCheck(self)

    def log(self, line):
        self.lines.append(f"{self.scheduler.now:10.6f} {line}")

    def log_complaint(self, machine, line):
        self.log(line)
        self._complaints[machine.id] = self.lines[-1].lstrip()

    def describe_complaints(self):
        lines = (self._complaints.get(each.id, f"server {each.id}: none") for each in self.machines)
        return "\n    ".join([f"each server's last complaint, as of {self.scheduler.now:.6f}:", *lines])

    def fail(self, reason):
        self.log(f"FAILURE: {reason}")
        self.failures.append(reason)

    # Observation

    def add_process(self, process):
        """Keep a process, whose ``finally`` blocks would run if it were freed, and report its unhandled errors."""

        def on_error(_, context):
            if process.is_alive:
                details = traceback.format_exception(context["exception"]) if "exception" in context else ()
                self.fail(f"machine {process.machine.id}: {context['message']}\n{''.join(details)}")

        process.loop.set_exception_handler(on_error)
        self._processes.append(process)
        return process

    def on_started(self, machine, server):
        self.log(f"server {machine.id} starts")
        self.transactions.observe(machine.id, server)

    def on_logged(self, machine, line):
        text = f"server {machine.id}: {line.partition(': ')[2]}"
        if re.search(r"dropped the (?!client)", text):
            self.log_complaint(machine, text)
        elif not REFUSED_CLIENTS.search(text):
            self.log(text)
        if "overtook" in line:  # the server's last resort against a client that would wait forever
            self.fail(f"server {machine.id} mixes up the requests of a session: {line}")
        if " in epoch " in line:
            tree = self.transactions.record_tree(machine.id, machine.server.database)
            self.durability.check_visible(*(path for path in tree if path.startswith(f"{KEPT}/")))
            self.durability.check_snapshots(machine)
            if machine.role == "leader":
                self.established[machine.server.peer.epoch] = time.time()

    # Faults

    def inject(self, fault):
        if fault.call:
            self._armed.append(fault)
        else:
            self._apply(fault, None)

    def disarm(self):
        self._armed, self._countdowns, self._crash_rate = [], [], 0
        self.network.reset_rate = 0

    def on_system_call(self, machine, name):
        if self._crash_rate:
            self._calls_by_site[site := find_call_site()] += 1
            if self._random.random() < self._crash_rate / self._calls_by_site[site] ** 1.5:
                kind, seconds = self._random.choice(RANDOM_CRASHES), self._random.choice((0.001, 0.05))
                fault = Fault(kind, "caller", seconds, call=name)
                self._countdowns.append([machine, self._random.randrange(3), fault])
        if fault := next((fault for fault in self._armed if fault.call == name), None):
            self._armed.remove(fault)
            self._countdowns.append([machine, fault.skip, fault])
        for countdown in [countdown for countdown in self._countdowns if countdown[0] is machine]:
            countdown[1] -= 1
            if countdown[1] < 0:
                self._countdowns.remove(countdown)
                self.log(f"server {machine.id} calls {name}")
                self._apply(countdown[2], machine)

    def select(self, target, caller):
        """Return the machines that a target names now. Without a leader, a random voter takes its place."""
        leaders = [machine for machine in self.voters if machine.role == "leader"] or self.voters
        leader = self._random.choice(leaders)
        others = self._random.sample([m for m in self.voters if m is not leader], len(self.voters) - 1)
        if target.isdigit():
            return [self.machines[(int(target) - 1) % len(self.machines)]]
        return {
            "leader": [leader],
            "follower": others[:1],
            "followers": others,
            "spare": [*others[: self.quorum - 1], *self.machines[len(self.voters) :]],
            "minority": [leader, *others[: self.quorum - 2]],
            "quorum": self._random.sample(self.voters, self.quorum),
            "all": self.machines,
            "caller": [caller],
            "caller and leader": list(dict.fromkeys([caller, leader])),
        }[target]

    def _apply(self, fault, caller):
        machines = self.select(fault.target, caller)
        others = self._list_others(machines)
        self.log(f"fault: {fault.kind} for {fault.seconds} s: {', '.join(str(m.id) for m in machines)}")
        self.counts[fault.kind] += 1
        self.healthy_at = max(self.healthy_at, self.scheduler.now + 1.5 * fault.seconds)
        match fault.kind:
            case "isolate":
                self._isolate(machines, fault.seconds)
            case "drop outgoing":
                self._block(product(machines, others), fault.seconds)
            case "drop incoming":
                self._block(product(others, machines), fault.seconds)
            case "lag":
                # A server that has just caught up may have to lead one that is as far behind as it was.
                self._isolate(machines[:1], fault.seconds)
                self._isolate(machines[1:], fault.seconds + 2.5)
                self.scheduler.call_later(fault.seconds + 1, self._apply, Fault("kill", "leader", 1.3), None)
                self.healthy_at = max(self.healthy_at, self.scheduler.now + fault.seconds + 2.5)
            case "cut one link":
                pair = machines[0], self._random.choice([m for m in self.machines if m is not machines[0]])
                self._block([pair, pair[::-1]], fault.seconds)
            case _:
                for machine in machines:
                    self._apply_to(machine, fault.kind, fault.seconds * self._random.uniform(0.5, 1.5))

    def _apply_to(self, machine, kind, seconds):
        match kind:
            case "kill":
                machine.kill(seconds)
            case "stop":
                machine.stop(seconds)
            case "power loss":
                self._cut_power(machine, seconds)
            case "kill, then power loss":  # what the restarted server reads may be only in the page cache
                machine.kill(min(seconds, 0.1))
                delay = self._random.uniform(0.1, 1.5)
                self.scheduler.call_later(delay, self._cut_power, machine, seconds)
                self.healthy_at = max(self.healthy_at, self.scheduler.now + delay + seconds)
            case "pause":
                machine.pause(seconds)
            case "full disk":
                machine.fill_disk(seconds)
            case "reset":
                for socket in self.network.list_sockets(machine):
                    if self._random.random() < 0.6:
                        socket.receive(RST)
            case "stall":
                for socket in self.network.list_sockets(machine):
                    if self._random.random() < 0.4:
                        self._random.choice((socket, socket.peer)).stall(seconds)
            case "slow network":
                self._slow_down(machine, "network_delay", NETWORK_DELAY, seconds)
            case "slow disk":
                self._slow_down(machine, "fsync_seconds", FSYNC_SECONDS, seconds)

    def _cut_power(self, machine, seconds):
        machine.lose_power(seconds, self._choose_survivors)
        if sum(not voter.has_power for voter in self.voters) == self.quorum:
            self.counts["power loss of a quorum"] += 1

    def _choose_survivors(self, changes):
        match self._random.randrange(6 if self.setup.reorders_writes else 4):
            case 0 | 1:
                return []
            case 2:
                return changes
            case 3:
                return changes[: self._random.randint(0, len(changes))]
        return [change for change in changes if self._random.random() < 0.6]

    def _slow_down(self, machine, field, normal, seconds):
        setattr(machine, field, mean := normal * self._random.choice((10, 50)))
        self.scheduler.call_later(seconds + 1, setattr, machine, field, normal)
        machine.slow_until = max(
            machine.slow_until, self.scheduler.now + seconds + 1 + mean * MAX_DELAY_FACTOR
        )
        self.healthy_at = max(self.healthy_at, machine.slow_until)

    def _list_others(self, machines):
        return [machine for machine in self.machines if machine not in machines]

    def _isolate(self, machines, seconds):
        others = self._list_others(machines)
        self._block([*product(machines, others), *product(others, machines)], seconds)

    def _block(self, pairs, seconds):
        links = [(sender.id, receiver.id) for sender, receiver in pairs]
        self.network.blocked.update(links)
        for socket in list(self.network.sockets) if self.network.rejects else ():
            if (socket.machine.id, socket.peer.machine.id) in links:
                socket.receive(RST)
        self.scheduler.call_later(seconds, self.network.blocked.subtract, links)
