"""``zabcheck releases`` and ``zabcheck bugs``."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING

import pytest

from tests.traces.outages import write
from zabcheck import validate
from zabcheck.model.zookeeper.catalog.bugs import Harm
from zabcheck.model.zookeeper.catalog.versions import version_key

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.slow
def test_release_lists_its_bugs_and_the_upgrade(zabcheck, golden_output) -> None:
    outcome = zabcheck("releases", "3.8.3")
    assert outcome.status == 0
    golden_output(outcome)
    (listed,) = json.loads(zabcheck("releases", "3.8.3", "--json", "-").out)
    assert (listed["name"], listed["same_as"], listed["upgrade_to"]) == ("3.8.3", "3.8.0", "3.9.4")
    rows = re.findall(r"^([\w-]+)\*?  ([\w ]+)", outcome.out, re.MULTILINE)
    data_bugs = [bug for bug in listed["all_bugs"] if bug["harms_data"]]
    assert rows == [(bug["name"], Harm(bug["harm"]).label) for bug in data_bugs]
    assert {bug["name"] for bug in listed["known_bugs"]} == set(listed["bugs"])
    assert {bug["name"] for bug in listed["all_bugs"]} == {*listed["bugs"], *listed["unmodeled_bugs"]}


@pytest.mark.slow
@pytest.mark.parametrize("release", ["3.4.14", "3.6.4", "3.8.4", "3.9.3"])
def test_upgrade_advice_says_what_it_fixes_and_adds(zabcheck, release: str) -> None:
    def describe(name):
        (listed,) = json.loads(zabcheck("releases", name, "--json", "-").out)
        return {*listed["bugs"], *listed["unmodeled_bugs"]}, listed["upgrade"]

    before, nearest = describe(release)
    for upgrade in (nearest, *nearest["later"]):
        after, _ = describe(upgrade["release"])
        assert (set(upgrade["fixes"]), set(upgrade["adds"])) == (before - after, after - before)
        assert upgrade["needs"] == ("Java 17" if upgrade["release"] == "3.10.0" else "")
    assert "It adds replay-unlinks-znode (lost write without a fault)" in " ".join(
        zabcheck("releases", release).out.split()
    )


@pytest.mark.slow
@pytest.mark.parametrize("release", ["3.8.99", "3.9.99", "3.10.0", "3.10.1", "3.11.0"])
def test_advice_names_no_older_release(zabcheck, tmp_path, release) -> None:
    (config := tmp_path / "zoo.cfg").write_text("dataDir=/data\nserver.1=zk1:2888:3888\n")
    for arguments in (("releases", release), ("check", "--release", release, "--quorum", config)):
        named = re.findall(r"[Uu]pgrade(?: to|:) +(\d[\d.]+\d)", zabcheck(*arguments).out)
        assert all(version_key(name) > version_key(release) for name in named)
        assert bool(named) == (version_key(release) < (3, 10))


def test_a_later_series_that_lacks_a_fix_does_not_claim_it(zabcheck) -> None:
    """Only the 3.4 line has the fix of ZOOKEEPER-1549."""
    assert "3.8.8 fixes" in zabcheck("releases", "3.4.5").out
    assert "3.8.8 also fixes" in zabcheck("releases", "3.6.0").out


@pytest.mark.slow
def test_the_loss_without_a_fault_is_the_first_row(zabcheck) -> None:
    for arguments in (("bugs",), ("releases", "3.9.5"), ("releases", "3.8.7")):
        rows = re.findall(r"^[\w-]+\*?  [\w ]+", zabcheck(*arguments).out, re.MULTILINE)
        assert rows[0] == "replay-unlinks-znode*  lost write"


@pytest.mark.slow
def test_newer_release_is_treated_as_the_last_cataloged_one(zabcheck, golden_output) -> None:
    golden_output(zabcheck("releases", "3.9.99"))
    golden_output(zabcheck("releases", "fixed"))


def test_rejects_unknown_release_line(zabcheck, golden_error) -> None:
    golden_error(zabcheck("releases", "4.0"))


@pytest.mark.slow
def test_compares_all_releases(zabcheck, golden_output) -> None:
    outcome = zabcheck("releases")
    golden_output(outcome)
    assert len(outcome.out.splitlines()) <= 30
    listed = {release["name"]: release for release in json.loads(zabcheck("releases", "--json", "-").out)}
    assert listed["3.8.0"]["differs"]["log_thread"] == "survives"
    assert listed["3.9.4"]["bugs"] == [
        "ZOOKEEPER-5094",
        "trunc-of-committed",
        "epoch-strands-server",
        "ZOOKEEPER-4882",
        "ZOOKEEPER-2354",
        "ZOOKEEPER-1549",
        "snapshot-during-shutdown",
        "trunc-after-snap",
        "overwritten-snapshot",
        "ZOOKEEPER-2846",
        "trunc-overwrites-snapshot",
        "stale-handler-lowers-epoch",
        "interrupted-trunc-leaves-gap",
        "failed-write-reuses-epoch",
        "reconfig-forgotten",
        "reconfig-old-quorum-epoch",
        "reconfig-activated-early",
        "reconfig-not-activated",
        "reconfig-stalls-writes",
        "reconfig-strands-server",
        "reconfig-leader-removed",
        "reconfig-stalls-election",
        "reconfig-stalls-promotion",
        "reconfig-promotes-unlogged",
        "reconfig-joiner-ahead",
    ]


def list_rows(text: str) -> list[str]:
    return sorted(re.findall(r"^([\w-]+)\*?  ", text, re.MULTILINE))


@pytest.mark.slow
def test_lists_the_bugs_of_the_newest_cataloged_release_on_one_screen(zabcheck, golden) -> None:
    text = zabcheck("bugs").out
    golden(text)
    (release,) = json.loads(zabcheck("releases", "3.10.0", "--json", "-").out)
    names = re.findall(r"(?:^|^  |[:,] )(\w+-[\w-]+)", text, re.MULTILINE)
    assert sorted(names) == sorted(release["bugs"] + release["unmodeled_bugs"])
    assert len(text.splitlines()) < 24


@pytest.mark.slow
def test_lists_all_bugs_by_severity(zabcheck, golden_output) -> None:
    outcome = zabcheck("bugs", "--all")
    assert outcome.status == 0
    golden_output(outcome)
    assert list_rows(outcome.out) == sorted(zabcheck("bugs", "--quiet").out.split())
    for bug in json.loads(zabcheck("bugs", "--json", "-").out):
        assert bug["affects"]
        assert bool(bug["caught_by"]) == bool(bug["command"]) == (not bug["not_modeled"])


def test_describes_one_bug_by_name_or_number(zabcheck, golden_output) -> None:
    outcome = zabcheck("bugs", "ZOOKEEPER-4643")
    golden_output(outcome)
    assert zabcheck("bugs", "4643") == outcome


def test_duplicate_issue_resolves_to_the_same_bug(zabcheck) -> None:
    assert zabcheck("bugs", "ZOOKEEPER-4541").out.startswith("ZOOKEEPER-4712  ")


def test_issue_that_fixed_two_bugs_describes_both(zabcheck) -> None:
    outcome = zabcheck("bugs", "ZOOKEEPER-4785")
    assert (outcome.status, re.findall(r"^\S+", outcome.out, re.MULTILINE)) == (
        0,
        ["ZOOKEEPER-4643", "ZOOKEEPER-4646"],
    )
    assert zabcheck("bugs", "zookeeper-4785") == zabcheck("bugs", "4785") == outcome


# The first tag of each release line that contains the fix commit.
FIRST_TAGS_WITH_FIX = {
    "2325": ["3.5.3"],
    "2332": ["3.9.3"],
    "2623": ["3.8.5", "3.9.3"],
    "2959": ["3.4.13", "3.5.4"],
    "3104": ["3.5.5"],
    "3127": ["3.5.5"],
    "3144": ["3.6.0"],
    "3306": ["3.6.0"],
    "4409": ["3.9.3"],
    "4846": ["3.8.5", "3.9.4"],
}


@pytest.mark.parametrize(("number", "fixed_in"), FIRST_TAGS_WITH_FIX.items())
def test_unmodeled_bug_has_its_fix_releases(zabcheck, number: str, fixed_in: list[str]) -> None:
    (bug,) = json.loads(zabcheck("bugs", number, "--json", "-").out)
    assert (bug["name"], bug["fixed_in"], bool(bug["not_modeled"])) == (f"ZOOKEEPER-{number}", fixed_in, True)


def test_describes_an_unmodeled_bug(zabcheck, golden_output) -> None:
    for name in ("4409", "replay-unlinks-znode", "4689", "4846"):
        golden_output(zabcheck("bugs", name))


@pytest.mark.parametrize(
    "arguments",
    [
        ("check", "zookeeper", "--bug", "ZOOKEEPER-3104"),
        ("check", "failover", "--bug", "4409"),
        ("check", "zookeeper", "--bug", "ZOOKEEPER-4785"),
        ("check", "zookeeper", "--bug", "replay-unlinks-znode"),
        ("simulate", "zookeeper", "--bug", "ZOOKEEPER-2746"),
    ],
    ids=" ".join,
)
def test_bug_that_is_no_variant_cannot_be_checked(zabcheck, golden_error, arguments: tuple[str, ...]) -> None:
    golden_error(zabcheck(*arguments))


def test_release_lists_open_and_unmodeled_bugs(zabcheck) -> None:
    (release,) = json.loads(zabcheck("releases", "3.8.6", "--json", "-").out)
    assert {"ZOOKEEPER-2354", "reconfig-leader-removed"} <= set(release["bugs"])
    assert release["unmodeled_bugs"] == [
        *("replay-unlinks-znode", "replay-fails-on-acl", "replay-breaks-acl"),
        *("power-loss", "read-only-serves-discarded", "ZOOKEEPER-5088"),
        *("ZOOKEEPER-4409", "ZOOKEEPER-2332", "ZOOKEEPER-4708"),
    ]


def test_unknown_bug_gets_no_suggestion(zabcheck, golden_error) -> None:
    golden_error(zabcheck("bugs", "ZOOKEEPER-9999"))


@pytest.mark.slow
@pytest.mark.parametrize("release", ["3.9.99", "4.0.0", "3.8.3"])
def test_validation_remarks_on_unknown_release_in_logs(release: str, tmp_path: Path, golden) -> None:
    folder = write("healthy", tmp_path)
    for log in folder.rglob("*.log"):
        log.write_text(log.read_text().replace("zookeeper.version=3.8.0", f"zookeeper.version={release}"))
    golden("\n".join(validate(folder).remarks))


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments", [("bugs",), ("releases",), ("releases", "3.9.5"), ("releases", "fixed")]
)
def test_listings_state_that_the_catalog_is_partial(zabcheck, arguments: tuple[str, ...]) -> None:
    assert "not every ZooKeeper bug" in " ".join(zabcheck(*arguments).out.split())


@pytest.mark.parametrize("name", ["trunc-of-committed", "ZOOKEEPER-2354"])
def test_bug_names_the_releases_on_which_it_was_reproduced(zabcheck, golden_output, name: str) -> None:
    golden_output(zabcheck("bugs", name))


@pytest.mark.parametrize("name", ["2746", "1783", "trunc-of-commited", "replay-unlinks-node"])
def test_name_outside_the_catalog_gets_a_hint(zabcheck, golden_error, name: str) -> None:
    golden_error(zabcheck("bugs", name))
