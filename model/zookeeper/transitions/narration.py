"""Descriptions of the steps of discovery, synchronization and broadcast.

Each function takes the `Effect` of a step that has just run, so that the description states the outcome.
"""

from collections.abc import Iterable, Iterator
from itertools import takewhile
from typing import TYPE_CHECKING

from zabcheck.model.formatting import format_zxid_list, join_with_and
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.protocol.leader import has_later_configuration, has_later_history
from zabcheck.model.zookeeper.state.messages import (
    Ack,
    AckEpoch,
    Commit,
    Diff,
    FollowerInfo,
    Inform,
    LeaderInfo,
    NewLeader,
    Proposal,
    Snap,
    Trunc,
    UpToDate,
)
from zabcheck.model.zookeeper.state.server import Phase, Stage
from zabcheck.model.zookeeper.transitions.effects import list_unwritten, subtract

if TYPE_CHECKING:
    from zabcheck.model.configuration import Change
    from zabcheck.model.zookeeper.state.messages import End, Packet
    from zabcheck.model.zookeeper.state.server import Server
    from zabcheck.model.zookeeper.transitions.effects import Effect


def describe_packet(effect: Effect, sender: int, packet: Packet) -> str:
    """Describe how a server has handled a packet."""
    me = effect.me
    match packet:
        case FollowerInfo():
            return effect.describe(*_list_followerinfo_phrases(effect, sender, packet))
        case LeaderInfo(epoch) if effect.role_change:
            return effect.describe(f"has accepted epoch {me.promised_epoch}", f"rejects epoch {epoch}")
        case LeaderInfo(epoch):
            verb = "has already accepted" if epoch == effect.before.promised_epoch else "accepts"
            acceptance = effect.describe_writes() or f"{verb} epoch {epoch}"
            return effect.describe(acceptance, f"sends ACKEPOCH with last zxid {me.tree.zxid}")
        case AckEpoch():
            return effect.describe(*_list_ackepoch_phrases(effect, sender, packet))
        case Diff():
            contents = _list_synced(effect.state.links[me.sid][sender].value)
            return effect.describe(f"receives {_describe_sync(packet, contents)} from server {sender}")
        case Trunc(zxid):
            kept = [txn.zxid for txn in me.disk.records if txn.zxid > zxid]
            keeps = f"keeps {effect.name(*kept)} in its log" if kept else ""
            return effect.describe(f"receives TRUNC {zxid}", _describe_drop(effect), keeps)
        case Snap():
            return effect.describe(f"loads {_describe_sync(packet, ())} into memory", _describe_drop(effect))
        case NewLeader(epoch) if me.steps:
            return effect.describe(f"receives NEWLEADER for epoch {epoch}")
        case NewLeader():
            return effect.describe(acknowledges_newleader=True)
        case UpToDate():
            return effect.describe("receives UPTODATE", _describe_activation(effect))
        case Proposal(txn):
            return effect.describe(_describe_proposal(effect, sender, txn.zxid))
        case Commit() | Inform():
            return effect.describe(*_list_commit_phrases(effect, packet), commits=True)
        case Ack(zxid):
            return effect.describe(describe_ack(effect, sender, zxid))


def describe_discovery_outcome(effect: Effect, sender: int, packet: Packet) -> str:
    """Describe a packet of coarse discovery only if it has ended a role or connection, or started a sync."""
    me = effect.me
    is_rejected = me.is_leading and me.handlers[sender].stage is Stage.ABSENT
    starts_sync = isinstance(packet, AckEpoch) and effect.list_sent(sender)
    return describe_packet(effect, sender, packet) if effect.role_change or is_rejected or starts_sync else ""


def _list_followerinfo_phrases(effect: Effect, learner: int, packet: FollowerInfo) -> Iterator[str]:
    """Describe a leader's response to FOLLOWERINFO."""
    me = effect.me
    if effect.role_change and packet.epoch > effect.before.promised_epoch:
        yield f"learns that server {learner} has accepted the later epoch {packet.epoch}"
        return
    if has_later_configuration(me, packet):
        yield f"rejects server {learner}, which has a later configuration"
        return
    if informed := [sid for sid in me.handlers if LeaderInfo(me.epoch) in effect.list_sent(sid)]:
        yield effect.describe_writes()
        yield f"sends LEADERINFO for epoch {me.epoch} to server{'s' * bool(informed[1:])} {join_with_and(informed)}"
    else:
        yield f"receives FOLLOWERINFO from server {learner}"
    if me.is_leading and me.handlers[learner].stage is Stage.ABSENT:
        yield f"disconnects server {learner}"


def _list_ackepoch_phrases(effect: Effect, learner: int, packet: AckEpoch) -> Iterator[str]:
    """Describe a leader's response to ACKEPOCH: dropping the learner, waiting, or what it sends to each learner."""
    me = effect.me
    if me.handlers[learner].stage is Stage.ABSENT:
        is_ahead = has_later_history(me, packet.epoch, packet.zxid)
        yield f"rejects server {learner}" + (", which has a more recent history" if is_ahead else "")
        return
    if effect.before.phase is Phase.DISCOVERY and me.phase is not Phase.DISCOVERY:
        yield f"leads epoch {me.epoch}"
        yield effect.describe_writes()
    if not effect.list_sent(learner):
        yield f"receives ACKEPOCH from server {learner}"
    for sid in me.handlers:
        sent = effect.list_sent(sid)
        for index, first in enumerate(sent):
            if isinstance(first, Diff | Trunc | Snap):
                yield f"sends server {sid} {_describe_sync(first, _list_synced(sent[index:]))}"


def _list_synced(packets: Iterable[Packet | End]) -> list[Zxid]:
    """Return the committed transactions among the packets that precede NEWLEADER."""
    before_newleader = takewhile(lambda packet: not isinstance(packet, NewLeader), packets)
    return [packet.zxid for packet in before_newleader if isinstance(packet, Commit)]


def _describe_sync(packet: Diff | Trunc | Snap, following: Iterable[Zxid]) -> str:
    """Describe the first packet of a synchronization, with the transactions that it carries or that follow it."""
    zxids = [txn.zxid for txn in packet.tree.log] if isinstance(packet, Snap) else list(following)
    if isinstance(packet, Trunc):
        return f"TRUNC {packet.zxid}" + (f" followed by {format_zxid_list(zxids)}" if zxids else "")
    kind = type(packet).__name__.upper()
    return f"a {kind} with {format_zxid_list(zxids)}" if zxids else f"an empty {kind}"


def _describe_drop(effect: Effect) -> str:
    """Describe the transactions that TRUNC or SNAP removed from the tree, unless it removed them from disk too."""
    before, after = effect.before, effect.after
    removed = subtract(before.disk, after.disk)
    dropped = [zxid for zxid in subtract(before.tree, after.tree) if zxid not in removed]
    return f"drops {effect.name(*dropped)} from memory" if dropped else ""


def _describe_activation(effect: Effect) -> str:
    """Describe the configuration that a learner has activated, if any."""
    configuration = effect.me.configuration
    is_new = configuration.version != effect.before.configuration.version
    return f"uses configuration {configuration.describe()}" if is_new else ""


def _describe_proposal(effect: Effect, leader: int, zxid: Zxid) -> str:
    """Describe a proposal that a learner has buffered or queued. If it is logged, the effect says so."""
    if len(effect.after.not_logged) > len(effect.before.not_logged):
        return f"buffers proposal {effect.name(zxid)} in memory"
    if len(effect.after.to_log) > len(effect.before.to_log):
        return f"queues proposal {effect.name(zxid)} for its log thread"
    return "" if Ack(zxid) in effect.list_sent(leader) else f"receives proposal {effect.name(zxid)}"


def _list_commit_phrases(effect: Effect, packet: Commit | Inform) -> Iterator[str]:
    """Describe how a learner has handled COMMIT or INFORM, or their variants that activate a configuration."""
    kind = type(packet).__name__.upper() + ("" if packet.designated is None else "ANDACTIVATE")
    zxid = packet.zxid if isinstance(packet, Commit) else packet.txn.zxid
    if effect.role_change and packet.designated is None:
        yield f"has no proposal for {kind} {effect.name(zxid)}"
        return
    yield f"receives {kind} {effect.name(zxid)}"
    yield _describe_activation(effect)


def describe_ack(effect: Effect, learner: int, zxid: Zxid) -> str:
    """Describe an ACK that a leader has handled. The outbox reports what it commits."""
    subject = str(zxid)
    if zxid == Zxid(effect.me.epoch, 0):
        subject = "of UPTODATE" if effect.before.stages[learner] is Stage.ACTIVE else "of NEWLEADER"
    return f"receives ACK {subject} from server {learner}"


def describe_sync_step(effect: Effect) -> str:
    """Describe a learner's step in handling NEWLEADER or UPTODATE."""
    me, before = effect.me, effect.before
    match before.steps[0]:
        case Sync.ACK_NEWLEADER:
            return effect.describe(acknowledges_newleader=True)
        case Sync.EPOCH:
            phrase = effect.describe_writes() or f"keeps currentEpoch {me.current_epoch}"
        case Sync.ACK_UPTODATE:
            phrase = "acknowledges UPTODATE"
        case Sync.SNAPSHOT if me.disk.value != before.stored:
            phrase = f"takes a snapshot at {me.tree.zxid}"
        case Sync.COMMIT_REST if before.packets_committed:
            phrase = f"handles COMMIT {effect.name(*before.packets_committed)}"
        case _ if queued := subtract(effect.after.to_log, before.to_log):
            phrase = f"queues {effect.name(*queued)} for its log thread"
        case _:
            phrase = ""
    return effect.describe(phrase, commits=True)


def describe_request(effect: Effect, change: Change | None = None) -> str:
    """Describe the outcome of a client write, or of a request for a ``change`` of membership."""
    if effect.role_change:
        return effect.describe("has exhausted its zxid counter")
    zxid = effect.me.last_proposed
    subject = f"reconfig {effect.name(zxid)} to {change.describe()}" if change else effect.name(zxid)
    return _describe_logging(effect, zxid, f"proposes {subject}")


def describe_log_write(effect: Effect) -> str:
    """Describe the log thread's step."""
    return _describe_logging(effect, effect.before.to_log[0].zxid)


def _describe_logging(effect: Effect, zxid: Zxid, *phrases: str) -> str:
    """Describe a step in which the log thread may have handled ``zxid``. A leader then counts its own ACK."""
    me, before, after = effect.me, effect.before, effect.after
    phrases = (*phrases, *effect.list_disk_phrases())
    has_own_ack = any(pending.txn.zxid == zxid and me.sid in pending.acks for pending in after.outstanding)
    if has_own_ack or before.last_committed < zxid <= after.last_committed:
        subject = "" if phrases else f" of {effect.name(zxid)}"
        phrases += (f"counts its own ACK{subject}{effect.describe_missing_write(zxid)}",)
    return f"server {me.sid} {join_with_and(phrases) or f'does not write {zxid} to disk'}"


def describe_orphan_write(me: Server) -> str:
    """Describe the next write of a log thread that outlived its server."""
    return f"the old log thread of server {me.sid} writes {me.orphans[0].zxid} to disk"


def describe_apply(effect: Effect) -> str:
    """Describe the commit thread's step."""
    return effect.describe(commits=True)


def describe_crash(me: Server) -> str:
    """Describe a crash that is about to happen, with the transactions that the server has only in memory."""
    lost = list_unwritten(me)
    return f"server {me.sid} crashes" + (f" and loses {format_zxid_list(lost)}" if lost else "")
