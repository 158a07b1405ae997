"""Every report starts with the overall status, and agrees with the exit code. The oracle is the planted fault."""

from __future__ import annotations

import json
import re
import struct
import zipfile
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree as ET

import pytest

from tests.traces import outages
from zabcheck import validate
from zabcheck.explorer.recording_endpoints import RecordingEndpoints
from zabcheck.reports.diagram.page import PAGE_STYLE
from zabcheck.reports.text.status import CLAUSES_BY_KIND
from zabcheck.testing.recording_fixture import RecordingFixture
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.results.status import EFFECT_BY_PROBLEM_KIND, Problem, ProblemKind, Status

pytestmark = pytest.mark.usefixtures("in_tmp_path")

BUNDLED = Path(__file__).parents[3] / "src/zabcheck/recordings"
EMPTY_CAPTURE = struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 1)
DIGEST_MISMATCH = (
    "First digest mismatch on txn: 72057594037927936,3,4294967298,1772337660000,1\n"
    ", '/secret,,v{s{31,s{'world,'anyone}}},F,1\n"
    ", expected digest is 2,7371563219\n"
    ", actual digest is 5112379842, "
)


class Expected(NamedTuple):
    status: str
    exit_code: int
    first_words: str  # with the recording's name "r"


EXPECTED = {
    "healthy": Expected("healthy", 0, "conforms: r: healthy, "),
    "unusable-capture": Expected("inconclusive", 3, "inconclusive: r: "),
    "first-election": Expected("inconclusive", 3, "inconclusive: r: "),
    "no-quorum": Expected("outage", 4, "outage: r: "),
    "full-disk": Expected("outage", 4, "outage: r: "),
    "minority-leader": Expected("violation", 1, "violates: r: ActivationSupport "),
    "standalone": Expected("violation", 1, "violates: r: split brain"),
    "digest-mismatch": Expected("diverged", 1, "diverged: r: "),
    "returned-write": Expected("diverged", 1, "violates: r: diverged: "),
    "emptied": Expected("data loss", 1, "data loss: r: "),
    "lost-write": Expected("data loss", 1, "violates: r: data loss: "),
}
REAL = ("returned-write", "lost-write")
# The real recordings take about a second per validation.
every_case = pytest.mark.parametrize("case", EXPECTED)


def write_recording(case: str, name: str = "r") -> Path:
    folder = Path(name)
    if case in REAL:
        with zipfile.ZipFile(BUNDLED / f"{case}.zip") as archive:
            archive.extractall(folder)
        return folder
    logs = outages.CASES.get(case, outages.serving)()
    if case == "digest-mismatch":
        logs[1].say("DataTree", DIGEST_MISMATCH)
    elif case == "minority-leader":
        logs[3].lines[-1] = logs[3].lines[-1].replace("[2,3]", "[3]")
    elif case == "standalone":
        logs[3].lines = [line for line in logs[3].lines if "Follower sid: 1" not in line]
        logs[1] = standalone = outages.ServerLog(1)
        standalone.say(
            "QuorumPeerMain", "Either no config or no quorum defined in config, running in standalone mode"
        )
        standalone.say("ZooKeeperServerMain", "Starting server")
        standalone.say("NIOServerCnxnFactory", "binding to port 0.0.0.0/0.0.0.0:2181")
        standalone.say("FileTxnLog", "Creating new log file: log.1")
    elif case == "first-election":
        logs = {1: outages.ServerLog(1)}
        logs[1].start()
        logs[1].vote(1)
    outages.save(logs, folder)
    if case == "unusable-capture":
        (folder / "peers.pcap").write_bytes(EMPTY_CAPTURE)
    return folder


def test_the_cases_cover_every_status():
    assert {expected.status for expected in EXPECTED.values()} == set(Status)


def test_every_problem_has_a_clause_and_rules_out_healthy():
    healthy = validate(write_recording("healthy"))
    assert CLAUSES_BY_KIND.keys() == EFFECT_BY_PROBLEM_KIND.keys() == set(ProblemKind)
    for kind in ProblemKind:
        assert (
            healthy.add_problems(Problem(kind)).status
            is EFFECT_BY_PROBLEM_KIND[kind].status
            is not Status.HEALTHY
        )


def test_the_most_severe_status_applies():
    outcome = validate(write_recording("no-quorum"))
    for kind, status in (
        (ProblemKind.UNUSABLE_FILE, "outage"),
        (ProblemKind.TWO_LEADERS, "violation"),
        (ProblemKind.TREES_DIFFER, "diverged"),
        (ProblemKind.ONLY_COPY, "data loss"),
        (ProblemKind.FATAL_EXIT, "data loss"),
    ):
        outcome = outcome.add_problems(Problem(kind, (1,)))
        assert outcome.status == status


@pytest.mark.slow
@every_case
def test_terminal_starts_with_the_status(zabcheck, case):
    write_recording(case)
    for options in ((), ("--quiet",), ("--verbose",)):
        result = zabcheck("validate", "r", *options)
        assert result.status == EXPECTED[case].exit_code
        assert result.out.startswith(EXPECTED[case].first_words)


@pytest.mark.slow
@pytest.mark.parametrize("case", [case for case in EXPECTED if case not in (*REAL, "unusable-capture")])
def test_follow_starts_and_ends_with_the_status(zabcheck, monkeypatch, case):
    monkeypatch.setattr("zabcheck.cli.validation.follow._FollowedPaths.has_ended", True)
    write_recording(case)
    result, expected = zabcheck("validate", "r", "--follow"), EXPECTED[case]
    assert result.status == expected.exit_code
    assert result.out.startswith(f"{expected.status}: ")
    assert result.out.splitlines()[-1].startswith(expected.first_words)


@pytest.mark.parametrize("case", ["healthy", "no-quorum", "emptied"])
def test_demo_prints_the_status(zabcheck, case):
    result = zabcheck("demo", case, "--quiet")
    assert result.status == 0
    assert result.out.startswith(EXPECTED[case].first_words.replace(" r: ", f" {case}: "))


@pytest.mark.slow
@every_case
def test_report_files_start_with_the_status(zabcheck, case):
    write_recording(case)
    status, exit_code, _ = EXPECTED[case]
    files = (
        "--json",
        "r.json",
        "--junit",
        "r.xml",
        "--sarif",
        "r.sarif",
        "--markdown",
        "r.md",
        "--html",
        "r.html",
    )
    result = zabcheck("validate", "r", "--github", *files)
    assert result.status == exit_code
    level = {0: None, 3: "warning"}.get(exit_code, "error")

    assert next(iter(json.loads(Path("r.json").read_bytes()).items())) == ("status", status)

    page = Path("r.html").read_text(encoding="utf-8")
    assert f"<title>{status}: " in page
    style, label = re.search(r'<span class="verdict ([\w-]+)">([^<]+)<', page).groups()
    colour = re.search(rf"\.{style}\b[^{{}}]*\{{ color: var\(--(\w+)\)", PAGE_STYLE)[1]
    assert (label, colour) == (status, {None: "good", "warning": "doubt", "error": "bad"}[level])

    suite = ET.parse("r.xml").find("testsuite")  # noqa: S314 - written by this test
    assert suite.find("properties/property").attrib == {"name": "status", "value": status}
    assert (suite.get("failures") != "0") == (level == "error")
    if level:
        first = suite.find("testcase").find("failure" if level == "error" else "error")
        assert first.get("message").startswith(f"{status}: ")
    else:
        assert suite.get("errors") == "0"

    (run,) = json.loads(Path("r.sarif").read_bytes())["runs"]
    assert run["properties"]["recordings"] == [{"status": status, "recording": "r"}]
    leading = [(level, status)] if level else []
    assert [(r["level"], r["message"]["text"].partition(":")[0]) for r in run["results"][:1]] == leading
    assert re.findall(r"(?m)^::(\w+) .*?::([\w ]+):", result.err)[:1] == leading

    assert Path("r.md").read_text(encoding="utf-8").startswith(f"### r\n\n**{status}**: ")


@pytest.mark.slow
@every_case
def test_explorer_shows_the_status(case):
    folder = write_recording(case)
    about = RecordingEndpoints("r", open_recording([str(folder)]), validate(folder)).dispatch("about", {})
    assert about["status"] == EXPECTED[case].status
    assert (about["story"] is not None) == (EXPECTED[case].exit_code in (1, 4))


@pytest.mark.slow
@every_case
@pytest.mark.parametrize("assertion", ["healthy", "conforms"])
def test_pytest_assertions_follow_the_status(case, assertion):
    check, status = getattr(RecordingFixture(write_recording(case), {}), assertion), EXPECTED[case].status
    if status == "healthy" or (case, assertion) == ("first-election", "conforms"):
        assert check().status == status
    elif (status, assertion) == ("outage", "conforms"):
        with pytest.warns(UserWarning, match="^r: outage: "):
            check()
    else:
        with pytest.raises(
            pytest.fail.Exception, match=f"^expected [^\n]*(actual:|the result is) {status}: "
        ):
            check()


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize(
    "cases",
    [
        ["first-election", "no-quorum", "minority-leader"],
        [case for case in EXPECTED if case not in ("full-disk", *REAL)],
    ],
    ids=["small", "large"],
)
def test_gate_follows_the_status_with_and_without_its_cache(zabcheck, cases):
    Path("all").mkdir()
    for case in cases:
        write_recording(case, f"all/{case}")
    by_exit_code = {0: "passed", 1: "failed", 3: "undecided", 4: "failed"}
    healthy = {case: by_exit_code[EXPECTED[case].exit_code] for case in cases}
    conforms = healthy | {"no-quorum": "passed", "first-election": "passed"}
    for expect, wanted in (("conforms", conforms), ("healthy", healthy)):
        Path("zabcheck.toml").write_text(f'[[validate]]\nrecordings = "all/*"\nexpect = "{expect}"\n')
        result = zabcheck("gate", "--json", "gate.json")
        cells = {
            cell["cell"].rpartition("/")[2]: cell
            for cell in json.loads(Path("gate.json").read_bytes())["cells"]
        }
        assert result.status == 1
        assert ("(cached)" in result.out) == (expect == "healthy")
        assert {case: cell["status"] for case, cell in cells.items()} == wanted
        for case, cell in cells.items():
            assert cell["status"] == "undecided" or cell["reason"].startswith(f"{EXPECTED[case].status}: ")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("secret.pcap", EMPTY_CAPTURE),
        ("secret.pcapng", b"\x00\x01 not a capture"),
        ("secret.pcap", EMPTY_CAPTURE + bytes(8) + struct.pack("<II", 60, 60) + bytes(10)),
        ("secret/version-2/snapshot.100000000", b"ZKSN"),
        ("s1/secret/version-2/log.100000001", b"\x00\x01 not a transaction log"),
    ],
    ids=["no-packets", "not-a-capture", "truncated-capture", "unknown-server", "not-a-log"],
)
def test_unusable_file_is_named_and_rules_out_healthy(zabcheck, name, content):
    file = write_recording("healthy") / name
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content)
    result = zabcheck("validate", "r", "--html", "r.html")
    assert result.status == 3
    assert file.name in result.out
    assert file.name in Path("r.html").read_text(encoding="utf-8")

    redacted = zabcheck(
        "validate", "r", "--redact", "--json", "r.json", "--junit", "r.xml", "--html", "r.html"
    )
    assert redacted.status == 3
    assert "secret" not in redacted.out + "".join(
        Path(f"r.{suffix}").read_text("utf-8") for suffix in ("json", "xml", "html")
    )


@pytest.mark.slow
def test_every_unusable_capture_is_named_during_an_outage(zabcheck):
    captures = [f"r/peers{number}.pcap" for number in range(6)]
    write_recording("no-quorum")
    for capture in captures:
        Path(capture).write_bytes(EMPTY_CAPTURE)
    result = zabcheck("validate", "r")
    assert result.status == 4
    assert [capture for capture in captures if capture in result.out] == captures


@pytest.mark.slow
def test_headline_names_an_unavailable_server_once(zabcheck):
    folder = write_recording("emptied")
    (folder / "s1/srvr.txt").write_text("This ZooKeeper instance is not currently serving requests\n")
    result = zabcheck("validate", "r", "--quiet")
    assert result.out.startswith("data loss: ")
    assert result.out.count("server 1") == 1


@pytest.mark.slow
def test_unrelated_file_is_named_and_leaves_the_status(zabcheck):
    (write_recording("healthy") / "heap.hprof").write_bytes(b"JAVA PROFILE 1.0.2\x00")
    result = zabcheck("validate", "r")
    assert result.status == 0
    assert "heap.hprof" in result.out
