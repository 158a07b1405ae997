"""The differences between releases that clients notice: what a server answers them, not what servers agree on.

Beside each stand the releases that do so, by the tags of ZooKeeper's repository. `releases` has the switches of the
protocol.
"""

from __future__ import annotations

from dataclasses import dataclass

from zabcheck.model.zookeeper.catalog.versions import FIXED, MASTER, is_in_ranges

BEHAVIOR_RELEASES = {
    "exists_needs_read": "3.8.4-3.8.6, since 3.9.2",
    "events_need_read": "3.8.4-3.8.6, since 3.9.2",
    "events_have_zxid": "since 3.9.0",
    "watches_keep_modes": "since 3.9.0",
    "multi_creates_with_stat": "3.7.2, since 3.8.2",
    "versions_skip_minus_one": "since master",
}

REQUEST_RELEASES = {
    "CREATE_2 RECONFIG CHECK_WATCHES REMOVE_WATCHES": "since 3.5.0",
    "CREATE_CONTAINER DELETE_CONTAINER": "since 3.5.1",
    "CREATE_TTL": "since 3.5.3",
    "MULTI_READ SET_WATCHES_2 ADD_WATCH GET_EPHEMERALS GET_ALL_CHILDREN_NUMBER": "since 3.6.0",
    "WHO_AM_I": "since 3.7.0",
}
"""Requests that not every release knows (``Request.isValid``)."""


@dataclass(frozen=True)
class Answers:
    """The answers of one release, where releases differ."""

    exists_needs_read: bool
    """``exists`` of a node that the client may not read is refused (ZOOKEEPER-2590)"""
    events_need_read: bool
    """no event is told of a node that the client may not read (ZOOKEEPER-4799)"""
    events_have_zxid: bool
    """the header of an event has the zxid of the change, else -1 (ZOOKEEPER-4655)"""
    watches_keep_modes: bool
    """watches of several modes at one node stand side by side, else the last one counts (ZOOKEEPER-4466)"""
    multi_creates_with_stat: bool
    """``create2`` stays what it is inside of a multi, else it becomes ``create`` (ZOOKEEPER-4026)"""
    versions_skip_minus_one: bool
    """the version after -2 is 0, since -1 means any (ZOOKEEPER-4743)"""
    unknown: frozenset[str]
    """types of requests, by the names in `KNOWN_SINCE`, that are refused and end the connection"""


def get_client_behavior(release: str) -> Answers:
    """The answers of a release; one with every known bug fixed answers as ``master`` does."""
    release = MASTER if release == FIXED else release
    unknown = (
        kinds.split() for kinds, ranges in REQUEST_RELEASES.items() if not is_in_ranges(release, ranges)
    )
    return Answers(
        **{name: is_in_ranges(release, ranges) for name, ranges in BEHAVIOR_RELEASES.items()},
        unknown=frozenset(kind for kinds in unknown for kind in kinds),
    )
