"""Client-visible differences between releases, including examples observed on real servers."""

from __future__ import annotations

from dataclasses import fields

import pytest

from zabcheck.model.zookeeper.catalog.client_behavior import REQUEST_RELEASES, get_client_behavior
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES
from zabcheck.model.zookeeper.catalog.versions import FIXED, MASTER


@pytest.mark.parametrize(
    ("release", "refuses"), [("3.8.0", False), ("3.8.4", True), ("3.9.1", False), ("3.9.5", True)]
)
def test_exists_needs_permission_to_read_since_zookeeper_2590(release: str, refuses: bool) -> None:  # noqa: FBT001
    assert get_client_behavior(release).exists_needs_read is refuses


def test_every_flag_differs_between_releases() -> None:
    behaviors = [get_client_behavior(release) for release in RELEASE_SWITCHES]
    assert [
        field.name
        for field in fields(behaviors[0])
        if len({getattr(behavior, field.name) for behavior in behaviors}) < 2
    ] == []
    assert get_client_behavior(FIXED) == get_client_behavior(MASTER)
    assert not get_client_behavior(MASTER).unknown
    assert get_client_behavior("3.4.14").unknown == frozenset(REQUEST_RELEASES)
