"""The values of a model state that a replay compares with Apache ZooKeeper, as in `state_comparison`."""

from zabcheck.conformance.apache.packets import list_expected_packets
from zabcheck.conformance.apache.state_comparison import format_outstanding
from zabcheck.model.configuration import get_proposed_configuration
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.state.messages import End, Role


def observe(evaluator, values):
    """Return the compared values of each server, as JSON data."""
    state = evaluator.load_proxy(values)
    return [[*_observe_disk(me), *_observe_memory(state, me)] for me in state.servers.values()]


def _observe_disk(me):
    files = me.disk.value.files
    yield me.accepted_epoch, me.current_epoch, _list_writes(me.disk.log)
    yield [str(txn.zxid) for txn in files.records], str(files.snapshot_zxid), _list_writes(files.snapshot)
    if membership := me.membership:
        yield _describe_configuration(membership.committed)
        if membership.committed.version != ZERO_ZXID:
            yield _describe_configuration(me.configuration if membership.is_unsaved else membership.last_seen)


def _observe_memory(state, me):
    has_lost_leader = me.connected and me.leader is not None and state.links[me.sid][me.leader].next_is(End)
    if me.role is Role.DOWN or has_lost_leader:
        return
    yield me.role.name, str(me.tree.zxid), [str(txn.zxid) for txn in me.committed_log.value]
    if vote := me.proposal:
        yield me.round, vote.leader, str(vote.zxid), vote.epoch, me.finalizing
    if me.is_leading:
        yield format_outstanding(me.outstanding.value), me.may_commit
        for learner, links in state.links.items():
            if learner != me.sid and links[me.sid].is_open:
                yield learner, list_expected_packets(links[me.sid].value)


def _list_writes(log):
    return [(str(txn.zxid), txn.value) for txn in dict.fromkeys(log) if not get_proposed_configuration(txn)]


def _describe_configuration(configuration):
    return str(configuration.version), sorted(configuration.voters), sorted(configuration.observers)
