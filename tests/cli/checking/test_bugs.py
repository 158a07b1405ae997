"""``zabcheck bugs --jars``: selection, exit codes, reports and errors. Only the ``servers`` tests start Java."""

import json
import os
import signal
import socket
from pathlib import Path
from xml.etree import ElementTree as ET
from zipfile import ZipFile

import pytest

from tests.errors import is_one_error
from tests.real.jars import is_installed
from zabcheck.conformance.builds.fuzzy_snapshots import SNAPSHOT_SCHEDULES
from zabcheck.conformance.builds.result import Departure, Evidence, EvidenceKind, Outcome, ScheduleResult
from zabcheck.conformance.builds.schedule import load_schedules
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR
from zabcheck.implementation.local.jars import JUTE_CLASS_ENTRY, MAIN_CLASS_ENTRY
from zabcheck.implementation.local.layout import HOST, free_ports
from zabcheck.reports.text.build_evidence import TEMPLATES

pytestmark = pytest.mark.usefixtures("in_tmp_path")
needs_servers = pytest.mark.skipif(not is_installed(), reason="Apache ZooKeeper is not installed")

LOST_WRITE = "trunc-of-committed"
ACKNOWLEDGED = Evidence(EvidenceKind.WRITE_ACKNOWLEDGED, path="/write-1")
EVIDENCE = {
    Outcome.REPRODUCED: (ACKNOWLEDGED, Evidence(EvidenceKind.ZNODE_MISSING, (1, 2, 3), "/write-1")),
    Outcome.NOT_REPRODUCED: (ACKNOWLEDGED, Evidence(EvidenceKind.ZNODE_PRESENT, (1,), "/write-1")),
    Outcome.UNDECIDED: (),
}


def write_jar(path, *entries):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    with ZipFile(path, "w") as jar:
        for entry in entries:
            jar.writestr(entry, b"class file")


@pytest.fixture
def run_build(zabcheck, monkeypatch):
    """Run the command with given results in place of servers. A result may be a function of the folder."""

    def run(results, *arguments):
        remaining = iter(results)

        def run_schedule(schedule, _jars, folder, on_step):
            result = next(remaining)
            outcome = result(folder) if callable(result) else result
            on_step(0, 20)
            error = "server 2 was killed by SIGKILL" if outcome is Outcome.UNDECIDED else ""
            departure = Departure(19, "crash(3)", "no TRUNC") if outcome is Outcome.NOT_REPRODUCED else None
            return ScheduleResult(
                schedule.bug, schedule.variant, outcome, EVIDENCE[outcome], 19, 20, departure, error, 2.0
            )

        write_jar("lib/zookeeper-3.9.5.jar", MAIN_CLASS_ENTRY)
        monkeypatch.setattr("zabcheck.conformance.builds.runner.run_schedule", run_schedule)
        monkeypatch.setattr("zabcheck.conformance.apache.smoke_test.require_working_build", lambda _: None)
        return zabcheck("bugs", "--jars", "lib", *arguments)

    return run


def read_outcomes(text):
    return {bug["name"]: bug["outcome"] for bug in json.loads(text)["bugs"]}


@pytest.mark.parametrize(
    ("first", "second", "verdict", "status"),
    [
        ("not-reproduced", "not-reproduced", "not-reproduced", 0),
        ("not-reproduced", "reproduced", "reproduced", 1),
        ("undecided", "reproduced", "reproduced", 1),
        ("not-reproduced", "undecided", "undecided", 3),
    ],
)
@pytest.mark.parametrize("bugs", [(LOST_WRITE,), ("4643", "4646")], ids=["variants", "bugs"])
def test_worst_outcome_sets_the_exit_code(run_build, bugs, first, second, verdict, status):
    result = run_build([Outcome(first), Outcome(second)], *bugs, "--json", "-")
    assert (result.status, json.loads(result.out)["verdict"]) == (status, verdict)


MIXED = [Outcome.NOT_REPRODUCED, Outcome.REPRODUCED, Outcome.NOT_REPRODUCED, Outcome.UNDECIDED]


@pytest.mark.parametrize(
    ("columns", "options"), [(80, ()), (120, ()), (80, ("--verbose",)), (80, ("--quiet",))], ids=str
)
def test_output(run_build, golden_output, monkeypatch, columns, options):
    monkeypatch.setenv("COLUMNS", str(columns))
    golden_output(run_build(MIXED, LOST_WRITE, "4643", "4646", *options))


def test_junit_has_one_case_per_bug(run_build):
    run_build(MIXED, LOST_WRITE, "4643", "4646", "--junit", "bugs.xml")
    report = ET.parse("bugs.xml")  # noqa: S314 - our own output
    cases = {case.get("name"): [child.tag for child in case] for case in report.iter("testcase")}
    assert cases == {LOST_WRITE: ["failure"], "ZOOKEEPER-4643": [], "ZOOKEEPER-4646": ["error"]}


def test_names_and_aliases_select_each_bug_once(run_build):
    names = ("4646", "zookeeper-4646", "4785", "ZOOKEEPER-4541", "4689", "replay-breaks-acl")
    result = run_build([Outcome.REPRODUCED] * 5, *names, "--json", "-")
    assert list(read_outcomes(result.out)) == [
        *("ZOOKEEPER-4646", "ZOOKEEPER-4643", "ZOOKEEPER-4712"),
        *("replay-fails-on-acl", "replay-breaks-acl"),
    ]


@pytest.mark.slow
def test_runs_every_schedule_by_default_and_lists_the_other_bugs(run_build, zabcheck):
    schedules = (*load_schedules(), *SNAPSHOT_SCHEDULES)
    report = json.loads(run_build([Outcome.NOT_REPRODUCED] * len(schedules), "--json", "-").out)
    assert sum(len(bug["variants"]) for bug in report["bugs"]) == len(schedules)
    catalog = [bug["name"] for bug in json.loads(zabcheck("bugs", "--json", "-").out)]
    assert sorted([*report["untested"], *(bug["name"] for bug in report["bugs"])]) == sorted(catalog)


@pytest.mark.parametrize("signum", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.parametrize(("first", "status"), [(Outcome.REPRODUCED, 1), (Outcome.NOT_REPRODUCED, 3)])
def test_interrupt_keeps_the_finished_results(run_build, signum, first, status):
    result = run_build([first, lambda _: signal.raise_signal(signum)], "4643", "4646", "4685", "--json", "-")
    assert (result.status, json.loads(result.out)["is_interrupted"]) == (status, True)
    assert list(read_outcomes(result.out).values()) == [first, "undecided", "undecided"]


def fail_to_start(_):
    raise ServerError("127.0.0.1:2181 is in use by another process")


@pytest.mark.slow
def test_failure_to_start_is_an_error_unless_there_are_results(run_build, golden_error):
    golden_error(run_build([fail_to_start], "4643", "--quiet"))
    result = run_build([Outcome.NOT_REPRODUCED, fail_to_start], "4643", "4646", "--json", "-")
    assert (result.status, list(read_outcomes(result.out).values())) == (3, ["not-reproduced", "undecided"])


def test_a_class_that_is_missing_later_is_not_a_bug(run_build, golden_error):
    def lack_a_class(folder):
        (folder / "s1").mkdir()
        (folder / "s1/zookeeper.log").write_text(
            "java.lang.NoClassDefFoundError: org/apache/commons/io/IOUtils\n"
        )
        return Outcome.REPRODUCED

    golden_error(run_build([lack_a_class], "4643", "--quiet"))


@pytest.mark.slow
def test_keeps_data_only_on_request(run_build):
    folders = []

    def record(folder):
        folders.append(folder)
        return Outcome.REPRODUCED

    run_build([record], "4643")
    run_build([record], "4643", "--data", "kept")
    assert not folders[0].exists()
    assert [*Path("kept").resolve().glob("ZOOKEEPER-4643/*")] == folders[1:]
    assert run_build([], "4643", "--data", "kept").status == 2


def test_every_kind_of_evidence_has_a_sentence():
    assert TEMPLATES.keys() == set(EvidenceKind)


@pytest.mark.parametrize(
    "arguments",
    [("4643", "--junit", "bugs.xml"), ("4643", "4646"), ("--jars", ""), ("--jars", ".", "4634")],
    ids=str,
)
def test_usage_errors(zabcheck, golden_error, arguments):
    golden_error(zabcheck("bugs", *arguments))


@pytest.mark.parametrize("number", ["1419", "4409"], ids=["modeled", "not modeled"])
def test_rejects_a_bug_without_a_schedule(zabcheck, number):
    result = zabcheck("bugs", "--jars", ".", number)
    assert result.status == 2
    assert f"ZOOKEEPER-{number} has no schedule" in result.err
    assert "4643" in result.err


SERVER = "zookeeper-3.9.5.jar"
# By test id: the entries of each jar, or the content of a file that is not a jar.
WRONG_JARS = {
    "empty": {},
    "client only": {SERVER: [JUTE_CLASS_ENTRY]},
    "truncated": {SERVER: b"PK\3\4"},
    "corrupt dependency": {SERVER: [MAIN_CLASS_ENTRY], "snappy.jar": b"<html>"},
    "too old": {"zookeeper-3.5.10.jar": [MAIN_CLASS_ENTRY]},
    "two servers": {SERVER: [MAIN_CLASS_ENTRY], "zookeeper-3.8.0.jar": [MAIN_CLASS_ENTRY]},
    "renamed second server": {SERVER: [MAIN_CLASS_ENTRY], "patch.jar": [MAIN_CLASS_ENTRY]},
    "two jutes": {
        SERVER: [MAIN_CLASS_ENTRY],
        "jute-1.jar": [JUTE_CLASS_ENTRY],
        "jute-2.jar": [JUTE_CLASS_ENTRY],
    },
    "no version": {"zookeeper.jar": [MAIN_CLASS_ENTRY]},
}


@pytest.fixture
def java(tmp_path, monkeypatch):
    """The only ``java`` on the PATH, a script that fails like a JVM which is older than the jars."""
    path = tmp_path / "java"
    path.write_text(
        "#!/bin/sh\nprintf 'Error\\n\\tjava.lang.UnsupportedClassVersionError: 65.0\\n\\tat Main\\n'\nexit 1\n"
    )
    path.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    return path


@pytest.mark.usefixtures("java")
@pytest.mark.parametrize("case", WRONG_JARS)
def test_rejects_wrong_jars(zabcheck, golden_error, case):
    Path("lib").mkdir()
    for name, content in WRONG_JARS[case].items():
        if isinstance(content, bytes):
            Path("lib", name).write_bytes(content)
        else:
            write_jar(f"lib/{name}", *content)
    golden_error(zabcheck("bugs", "--jars", "lib"))


@pytest.mark.slow
def test_reports_a_damaged_entry_and_a_failing_or_missing_java(zabcheck, golden, java):
    jar = Path("lib", SERVER)
    write_jar(jar, MAIN_CLASS_ENTRY)
    results = [zabcheck("bugs", "--jars", "lib")]
    java.unlink()
    results.append(zabcheck("bugs", "--jars", "lib"))
    jar.write_bytes(jar.read_bytes().replace(b"class file", b"flipped it"))
    results.append(zabcheck("bugs", "--jars", "lib"))
    assert all(result.status == 2 and is_one_error(result.err) for result in results)
    golden("".join(result.err for result in results))


@pytest.mark.usefixtures("java")
def test_reports_ports_in_use(zabcheck, monkeypatch):
    write_jar(f"lib/{SERVER}", MAIN_CLASS_ENTRY)
    first, last = free_ports(2)
    monkeypatch.setenv("ZABCHECK_PORTS", f"{first}-{last}")
    with socket.create_server((HOST, first)):
        result = zabcheck("bugs", "--jars", "lib")
    assert (result.status, is_one_error(result.err), "free ports" in result.err) == (2, True, True)


def list_children():
    return {
        pid
        for task in Path(f"/proc/{os.getpid()}/task").iterdir()
        for pid in (task / "children").read_text().split()
    }


@pytest.mark.servers
@needs_servers
def test_reports_a_missing_dependency_and_leaves_no_process(zabcheck):
    Path("lib").mkdir()
    for name in ("zookeeper-jute", "slf4j-api", "slf4j-log4j12", "log4j-1.2"):
        Path("lib", f"{name}.jar").symlink_to(DEBIAN_JAR_DIR / f"{name}.jar")
    # Without its manifest, Debian's jar does not name its dependencies.
    with ZipFile(DEBIAN_JAR_DIR / "zookeeper.jar") as source, ZipFile("lib/zookeeper-3.8.0.jar", "w") as copy:
        for name in set(source.namelist()) - {"META-INF/MANIFEST.MF"}:
            copy.writestr(name, source.read(name))
    before = list_children()
    result = zabcheck("bugs", "--jars", "lib")
    assert (result.status, is_one_error(result.err), "metrics-core" in result.err) == (2, True, True)
    assert list_children() <= before
