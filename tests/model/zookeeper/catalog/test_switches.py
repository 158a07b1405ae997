"""Parsing of switch settings."""

from zabcheck.model.zookeeper.catalog.switches import Sync, VoteOrder, parse_switch_settings


def test_settings_parse_to_field_values():
    assert parse_switch_settings("checks-round=no vote-order=sid newleader=EPOCH,ACK_NEWLEADER") == {
        "checks_round": False,
        "vote_order": VoteOrder.SID,
        "newleader": (Sync.EPOCH, Sync.ACK_NEWLEADER),
    }
