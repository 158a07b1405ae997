"""Spelling suggestions for unknown names."""

from __future__ import annotations

import pytest

from zabcheck.checker.suggestions import format_suggestion


@pytest.mark.parametrize(
    ("typed", "known", "guess"),
    [
        ("server", ["servers", "rounds"], "servers"),
        ("P1", ["P1s", "P2"], "P1s"),
        ("ZOOKEPER-4643", ["ZOOKEEPER-4646", "ZOOKEEPER-4643"], "ZOOKEEPER-4643"),
        ("ZOOKEEPER-9999", ["ZOOKEEPER-975", "newleader=zookeeper-3911", "zookeeper-999"], None),
    ],
)
def test_suggests_similar_names_but_not_other_issue_numbers(
    typed: str, known: list[str], guess: str | None, golden
) -> None:
    suggestion = format_suggestion(typed, known)
    assert guess in suggestion if guess else not suggestion
    golden(suggestion)
