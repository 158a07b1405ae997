"""Checks that what a server promises is durable at that moment, without waiting for a power loss to show it."""

from collections import defaultdict
from functools import partial

from tests.simulation.machine import is_quorum_port
from zabcheck.formats.wire.quorum_packets import QuorumDecoder
from zabcheck.formats.zxids import get_counter, get_epoch


class DurabilityChecks:
    def __init__(self, voters, fail):
        self._voters, self._fail = voters, fail
        self._decoders = defaultdict(partial(QuorumDecoder, keep_payloads=False))
        # The epoch in the LEADERINFO that each leader's socket has sent.
        self._epochs = {}

    def check_visible(self, *paths):
        """Check that a quorum would keep these znodes, which clients can see, if all machines lost power now."""
        contents = [machine.disk.read_durable() for machine in self._voters]
        for path in paths:
            if (copies := sum(path.encode() in content for content in contents)) <= len(contents) // 2:
                self._fail(f"clients can see {path}, but it is durable on only {copies} of the voters")
                return

    def check_snapshots(self, machine):
        """Check that a server that starts to serve has no snapshot of discarded transactions."""
        for path in machine.disk.root.glob("data/version-2/snapshot.*"):
            zxid = int(path.suffix[1:], 16)
            if get_counter(zxid) and zxid > machine.server.database.last_zxid:
                self._fail(f"server {machine.id} serves, but {path.name} is ahead of its tree")

    def check_sent(self, socket, data):
        """Check a learner's acknowledgements, and the epoch that a leader proposes."""
        if not is_quorum_port(socket.port) or socket in self._epochs:
            return
        for packet in self._decoders[socket].feed(data):
            machine, epoch, counter = socket.machine, get_epoch(packet.zxid), get_counter(packet.zxid)
            if packet.type == "LEADERINFO":
                self._epochs[socket] = epoch
                self._check_epoch(machine, packet, "acceptedEpoch", epoch)
            elif packet.type == "ACKEPOCH":
                self._check_epoch(machine, packet, "acceptedEpoch", self._epochs[socket.peer])
            elif packet.type == "ACK" and not counter:
                self._check_epoch(machine, packet, "currentEpoch", epoch)
            elif packet.type == "ACK" and packet.zxid.to_bytes(8) not in machine.disk.read_durable("log."):
                self._fail(f"server {machine.id} acknowledges {packet.zxid:#x}, which is not durable")

    def _check_epoch(self, machine, packet, name, epoch):
        if (durable := int(machine.disk.read_durable(name) or 0)) < epoch:
            self._fail(
                f"server {machine.id} sends {packet.type} in epoch {epoch}, but its durable {name} is {durable}"
            )
