"""The packets that a leader has queued for a learner, in the model and in the JVM, as comparable summaries."""

from typing import TYPE_CHECKING

from zabcheck.conformance.apache.server import IGNORED_PACKETS
from zabcheck.formats.wire.quorum_packets import TYPE_NAMES
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.state.messages import Commit, Diff, Inform, NewLeader, Proposal, Trunc, UpToDate

if TYPE_CHECKING:
    from zabcheck.conformance.apache.server import DebuggedServer
    from zabcheck.model.zookeeper.state.messages import End, Packet


def list_expected_packets(link: tuple[Packet | End, ...]) -> list[str]:
    """Summarize the packets on a model link that must be in the leader's send queue, such as ``TRUNC 2.1``."""
    return [summary for packet in link if (summary := _summarize_packet(packet))]


def _summarize_packet(packet: Packet | End) -> str:
    """Return a packet's type and zxid; empty for LEADERINFO and SNAP, which a leader writes without queueing them."""
    name = type(packet).__name__.upper()
    if isinstance(packet, (Commit, Inform)) and packet.designated is not None:
        name += "ANDACTIVATE"
    match packet:
        case Diff() | Trunc() | Commit():
            return f"{name} {packet.zxid}"
        case Proposal() | Inform():
            return f"{name} {packet.txn.zxid}"
        case NewLeader():
            return f"{name} {Zxid(packet.epoch, 0)}"
        case UpToDate():
            return name
    return ""


def read_queued_packets(server: DebuggedServer, learner: int) -> list[str]:
    """Summarize the packet that the sender thread for ``learner`` holds, then ``LearnerHandler.queuedPackets``."""
    vm = server.vm
    handler = next((handler for handler, sid in server.learner_by_handler.items() if sid == learner), 0)
    held = server.find_hit("send", learner)
    packets = [held.read_argument("p")] if held else []
    node = vm.read_field(handler, "queuedPackets.head.next")
    while node:
        packets.append(vm.read_field(node, "item"))
        following = vm.read_field(node, "next")
        node = 0 if following == node else following  # a node that was just dequeued links to itself
    names = ((TYPE_NAMES.get(vm.read_field(packet, "type"), ""), packet) for packet in packets)
    return [
        name if name == "UPTODATE" else f"{name} {unpack_zxid(vm.read_field(packet, 'zxid'))}"
        for name, packet in names
        if name not in IGNORED_PACKETS
    ]
