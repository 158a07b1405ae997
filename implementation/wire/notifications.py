"""Notifications of the model, as the messages that carry them (`zabcheck.formats.wire.election_messages`)."""

from __future__ import annotations

from contextlib import suppress

from zabcheck.formats.config import config_string
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.election_messages import VoteMessage, encode_vote
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.model.zookeeper.protocol.election import NULL_VOTE
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote

UNSET = 2**63
"""The numbers in the vote of an observer, which may not vote: the smallest ``long`` of Java."""
NO_DATABASE = 2**64 - 1
"""The zxid -1: of a server whose empty database was not expected; such a vote is ignored."""


def encode_notification(notification: Notification, config: str) -> bytes:
    """A notification with its length in front."""
    vote, role = notification.vote, notification.role
    if notification.configuration:
        config = config_string.encode_configuration(notification.configuration)
    if vote == NULL_VOTE:
        return encode_vote(VoteMessage(role.value, -UNSET, UNSET, notification.round, -UNSET, config))
    last = pack_zxid(vote.zxid)
    return encode_vote(VoteMessage(role.value, vote.leader, last, notification.round, vote.epoch, config))


def decode_notification(vote: VoteMessage, *, with_configuration: bool = False) -> Notification | None:
    """The notification of the model, or ``None`` if it can neither be counted nor answered."""
    if vote.zxid == NO_DATABASE:
        return None
    configuration = None
    with suppress(DecodeError):
        configuration = config_string.decode_configuration(vote.config) if with_configuration else None
    cast = NULL_VOTE if vote.leader < 0 else Vote(vote.leader, unpack_zxid(vote.zxid), vote.epoch)
    round_ = -1 if vote.round >= UNSET else vote.round  # a designated leader has none
    return Notification(cast, round_, Role(vote.state), configuration=configuration)
