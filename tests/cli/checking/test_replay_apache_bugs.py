"""Known bugs of ZooKeeper on unmodified servers that have them, and on those that do not any more: docs/apache.md.

A campaign: ``ZOOKEEPER_JARS`` names folders with the jars of further releases, as ``PATH`` does.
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

PAGE = Path(__file__).parents[3] / "docs/apache.md"
QUICK = {"ZOOKEEPER-4685", "ZOOKEEPER-3642"}
"""One that Debian's servers have, and one that they refuse."""
pytestmark = pytest.mark.servers


def rows() -> Iterator[Any]:
    """The rows of the page: bug, options of the search, releases that have it, and the refusal."""
    for row in PAGE.read_text(encoding="utf-8").splitlines():
        if found := re.fullmatch(
            r"\| (\S+) \| `(--.*?)` \| ([\d., ]+) \| \d+ \| [^|]+ \| (?:([\d.]+), step \d+, `(\w+)`.*|none yet) \|",
            row,
        ):
            yield pytest.param(
                *found.groups(), id=found[1], marks=() if found[1] in QUICK else pytest.mark.slow
            )


def test_the_page_has_rows() -> None:
    assert len(list(rows())) > len(QUICK)


@pytest.mark.parametrize(("bug", "options", "having", "without", "refused"), [*rows()])
def test_servers_take_the_run_if_they_have_the_bug(
    bug: str,
    options: str,
    having: str,
    without: str | None,
    refused: str | None,
    zabcheck: Callable[..., Any],
    tmp_path: Path,
) -> None:
    """A step that is refused is the one that the page names."""
    there = folders()
    releases = there.keys() & {*having.split(", "), without}
    if not releases:
        pytest.skip(f"no jars of a release for {bug}")
    run = tmp_path / "run.json"
    search = zabcheck("check", "zookeeper", *shlex.split(options), "--storage", "fine", "--json", run)
    assert search.status == 1
    for release in releases:
        outcome = zabcheck("replay", run, "--on", "apache", "--jars", there[release], "--json", "-")
        said = json.loads(outcome.out)["servers"]
        if release == without:
            assert outcome.status == 3
            assert f", {refused}(" in said["difference"]
        else:
            assert said["agree"] is True, said["difference"]
