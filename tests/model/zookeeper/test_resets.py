"""A reset election connection duplicates the last vote, or truncates it and can kill the receiver thread."""

from __future__ import annotations

from typing import Any

import pytest

from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check
from zabcheck.model.zookeeper import Scope, model

pytestmark = pytest.mark.slow

SMALL: dict[str, Any] = {"election": "fine", "phases": "election", "servers": 2, "history": 0, "crashes": 0}


@pytest.mark.parametrize("resets", [0, 1])
def test_resets_occur_only_within_their_bound(resets: int) -> None:
    result = check(model, Scope(release="fixed", **SMALL, resets=resets), Options(workers=1))
    assert ignore_vacuity(result) == "holds"
    assert bool(result.transitions["election_connection_reset"].fired) == bool(resets)


@pytest.mark.parametrize(("release", "verdict"), [("3.6.0", "violated"), ("3.6.1", "holds")])
def test_truncated_vote_blocks_joining_before_3_6_1(release: str, verdict: str) -> None:
    scope = Scope(release=release, **SMALL, resets=1)
    result = check(model, scope, Options(properties=("Join",), workers=1))
    assert result.properties["Join"].verdict == verdict
