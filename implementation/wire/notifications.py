"""Converts between the model's `Notification` and the `VoteMessage` of the election port."""

from contextlib import suppress

from zabcheck.formats.config import config_string
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.election_messages import VoteMessage, encode_vote
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.model.zookeeper.protocol.election import NULL_VOTE
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote

# Long.MIN_VALUE as an unsigned value. An observer, which cannot vote, sends it in every field of its vote.
UNSET = 2**63
# Zxid -1, sent by a server that unexpectedly has no database. Such votes are ignored.
NO_DATABASE = 2**64 - 1


def encode_notification(notification: Notification, config: str) -> bytes:
    """Encode a length-prefixed notification. ``config`` is sent unless the notification has its own configuration."""
    vote, role = notification.vote, notification.role
    if notification.configuration:
        config = config_string.encode_configuration(notification.configuration)
    if vote == NULL_VOTE:
        return encode_vote(VoteMessage(role.value, -UNSET, UNSET, notification.round, -UNSET, config))
    last_zxid = pack_zxid(vote.zxid)
    return encode_vote(
        VoteMessage(role.value, vote.leader, last_zxid, notification.round, vote.epoch, config)
    )


def decode_notification(vote: VoteMessage, *, with_configuration: bool = False) -> Notification | None:
    """Convert a received vote to the model's notification; return ``None`` if it must be ignored.

    The sender's configuration is parsed only if ``with_configuration`` is set, and is dropped if it is invalid.
    """
    if vote.zxid == NO_DATABASE:
        return None
    configuration = None
    with suppress(DecodeError):
        configuration = config_string.decode_configuration(vote.config) if with_configuration else None
    model_vote = NULL_VOTE if vote.leader < 0 else Vote(vote.leader, unpack_zxid(vote.zxid), vote.epoch)
    round_ = -1 if vote.round >= UNSET else vote.round  # a leader designated by reconfig has round -1
    return Notification(model_vote, round_, Role(vote.state), configuration=configuration)
