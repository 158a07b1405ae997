"""The evidence that a kind of finding needs before it counts as a violation.

Logs lose lines, and a ``zoo.cfg`` shows only the last server list. Each `FindingDetail` class therefore declares what
its check assumes, and `traces/rules/logs/missing_evidence.py` tests those assumptions against the recording.
"""

from enum import Enum, auto
from typing import NamedTuple


class Basis(Enum):
    """The evidence for a failed check in a text log, which can lose or reorder lines undetectably."""

    PRESENT_EVENTS = auto()  # no further line could make them legal
    ABSENT_LINE = auto()  # so the finding is at most inconclusive
    LINE_ORDER = auto()  # of its first and last event, which only their timestamps prove
    WEIGHED = auto()  # it depends on other lines; see `lost_lines.WEIGHERS`


class Span(Enum):
    """The part of the logs that must have no known gap. With one, the check is skipped unless noted otherwise."""

    NONE = auto()
    # For all three, the log of the finding's last event must have no omission.
    OWN_LOG = auto()
    # Nor may its segment begin within the election, because the lines of other threads may precede that of the role.
    ELECTION = auto()
    # Nor may a gap separate the events, because it can hide a replaced disk or newer inputs.
    BETWEEN_EVENTS = auto()
    # The logs must not be filtered. The finding then remains as inconclusive, since it would violate a guarantee.
    UNFILTERED_LOGS = auto()
    # The absent line is in the log of the learner that the finding names, or in that of an unknown server.
    LEARNER_LOG = auto()
    ANY_LOG = auto()


class ServerList(Enum):
    """How a check uses the recording's server list, which a rolling restart may have changed."""

    UNUSED = auto()
    # These two apply the quorums to the server of the last event. Only the first is skipped without a configuration.
    VOTER_QUORUM = auto()  # it only compares logged votes or supporters with the voters
    ACK_QUORUM = auto()
    PACKET_QUORUM = auto()  # it applies the quorums to the leader that sent a packet
    RECEIVER = auto()  # it assumes that the receiver of a vote is in the sender's list


class NeededEvidence(NamedTuple):
    """The assumptions of one kind of finding. No field has a default, since a default would accuse."""

    basis: Basis
    span: Span
    server_list: ServerList


# For a finding that its events prove, whatever the text logs lack. Its rule reports gaps in other sources.
CITED_EVENTS = NeededEvidence(Basis.PRESENT_EVENTS, Span.NONE, ServerList.UNUSED)
