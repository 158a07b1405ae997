"""Replays each known bug in docs/guides/replay.md on releases of Apache ZooKeeper with and without the bug.

``ZOOKEEPER_JARS`` lists the jar directories of further releases, separated like ``PATH``. PyPI's pyspark 3.3,
3.5, 4.0 and 4.1 ship the jars of 3.6.2, 3.6.3, 3.9.3 and 3.9.4.
"""

from __future__ import annotations

import json
import re
import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.real.ensemble import folders

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

PAGE = Path(__file__).parents[3] / "docs/guides/replay.md"
# One bug that Debian's release has, and one that it has fixed.
QUICK = {"ZOOKEEPER-4685", "ZOOKEEPER-3642"}
pytestmark = pytest.mark.servers


def parse_rows() -> Iterator[Any]:
    """Yield (bug, search options, affected releases, fixed release, diverging transition) for each table row."""
    for row in PAGE.read_text(encoding="utf-8").splitlines():
        if match := re.fullmatch(
            r"\| (\S+) \| `(--.*?)` \| ([\d., ]+) \| [^|]+ \| (?:([\d.]+), `(\w+)` )?\|",
            row,
        ):
            yield pytest.param(
                *match.groups(), id=match[1], marks=() if match[1] in QUICK else pytest.mark.slow
            )


def test_the_page_has_rows() -> None:
    """A row that the pattern misses would go untested."""
    assert len(list(parse_rows())) == PAGE.read_text(encoding="utf-8").count(" | `--") > len(QUICK)


@pytest.mark.parametrize(("bug", "options", "affected", "fixed", "diverging_step"), [*parse_rows()])
def test_only_affected_releases_reproduce_the_bug(
    bug: str,
    options: str,
    affected: str,
    fixed: str | None,
    diverging_step: str | None,
    zabcheck: Callable[..., Any],
    tmp_path: Path,
) -> None:
    """A fixed release must diverge at the transition that the page names."""
    jars = folders()
    releases = jars.keys() & {*affected.split(", "), fixed}
    if not releases:
        pytest.skip(f"no jars of a release for {bug}")
    run = tmp_path / "run.json"
    search = zabcheck("check", "zookeeper", *shlex.split(options), "--storage", "fine", "--json", run)
    assert search.status == 1
    for release in releases:
        outcome = zabcheck("replay", run, "--on", "apache", "--jars", jars[release], "--json", "-")
        servers = json.loads(outcome.out)["servers"]
        if release == fixed:
            assert outcome.status == 3
            assert f", {diverging_step}(" in servers["difference"]
        else:
            assert servers["agree"] is True, servers["difference"]
