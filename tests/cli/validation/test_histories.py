"""``zabcheck validate`` on Jepsen histories, and on client histories that are declared complete."""

import gzip
import io
import json
from pathlib import Path
from types import SimpleNamespace
from xml.etree import ElementTree as ET

import pytest

import zabcheck as api
from tests.traces.readers.test_jepsen import write_edn
from zabcheck.checker import UsageError

pytestmark = pytest.mark.usefixtures("in_tmp_path")

WRITES = (
    "0 invoke write 1",
    "0 ok write 1",
    "3 invoke write 9",
    "3 info write 9",
    "0 invoke cas [1 2]",
    "0 ok cas [1 2]",
)
STALE = write_edn(*WRITES, "1 invoke read nil", "1 ok read 1")
VALID = write_edn(*WRITES, "1 invoke read nil", "1 ok read 9")
WRITES_5 = ("0 invoke write 5", "0 ok write 5")
WRITES_6 = ("0 invoke write 6", "0 ok write 6")
FAILS_6 = ("1 invoke write 6", "1 fail write 6")
READS_6 = ("2 invoke read nil", "2 ok read 6")
HARD = write_edn(
    *(f"{n} invoke write {n}" for n in range(40)),
    "40 invoke read nil",
    "40 ok read :x",
    *(f"{n} ok write {n}" for n in range(40)),
)


def write(text, name="history.edn"):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text, encoding="utf-8")
    return name


@pytest.mark.parametrize(
    ("text", "options", "status"),
    [
        pytest.param(VALID, (), 0, id="valid"),
        pytest.param(STALE, (), 1, id="stale"),
        pytest.param(STALE, ("--consistency", "zookeeper"), 0, id="stale-zookeeper"),
        pytest.param(write_edn("0 invoke read nil", "0 ok read 0"), (), 1, id="other-initial"),
        pytest.param(write_edn("0 invoke read nil", "0 ok read 0"), ("--initial", 0), 0, id="initial"),
        pytest.param(write_edn("0 invoke write 1", "0 ok write 1"), (), 0, id="unobserved"),
        pytest.param(write_edn("0 invoke write 1", "0 fail write 1"), (), 3, id="no-success"),
        pytest.param(HARD, ("--max-states", 100), 3, id="state-limit"),
        pytest.param(write_edn(*WRITES_5, *FAILS_6, *READS_6), (), 1, id="failed-write"),
    ],
)
def test_output(zabcheck, golden_output, text, options, status):
    outcome = zabcheck("validate", write(text), *options)
    assert outcome.status == status
    golden_output(outcome)


@pytest.mark.parametrize(
    ("entries", "line"),
    [
        pytest.param((*WRITES_5, "1 invoke cas [5 6]", "1 fail cas :timeout", *READS_6), 4, id="failed cas"),
        pytest.param((*FAILS_6, "2 invoke cas [6 7]", "2 ok cas [6 7]"), 2, id="observed by a cas"),
        pytest.param((FAILS_6[0], *READS_6, FAILS_6[1]), 4, id="concurrent"),
        pytest.param((*WRITES_6, *WRITES_5, *FAILS_6, *READS_6), 6, id="repeated value"),
        pytest.param((*READS_6, *FAILS_6), None, id="too late"),
        pytest.param((*FAILS_6, *WRITES_6, *WRITES_5, *READS_6), None, id="before a successful one"),
        pytest.param(
            (*WRITES_6, *WRITES_5, "1 invoke cas [4 6]", "1 fail cas [4 6]", *READS_6),
            None,
            id="rightly failed",
        ),
        pytest.param(
            ("1 invoke write [:a 6]", "1 fail write [:a 6]", "2 invoke read [:b nil]", "2 ok read [:b 6]"),
            None,
            id="other key",
        ),
    ],
)
def test_a_violation_names_the_failed_write_that_has_the_value(entries, line):
    (finding,) = api.validate(write(write_edn(*entries))).findings
    assert finding.detail.failed_write == (f"history.edn:{line}" if line else "")


def test_unknown_outcomes_alone_are_no_pass():
    assert api.validate(write(write_edn("0 invoke write 1", "0 info write 1"))).verdict == "inconclusive"


@pytest.mark.slow
def test_a_time_limit_is_inconclusive(zabcheck):
    outcome = zabcheck("validate", write(HARD), "--max-seconds", 0.2, "--max-states", 10**9)
    assert outcome.status == 3
    assert "time limit" in outcome.out


@pytest.mark.slow
def test_reports_have_the_prefix_and_keep_text_as_text(zabcheck):
    value = '"</text><script>&\\u001b"'
    text = STALE.replace("[1 2]", f"[1 {value}]")
    options = ("--json", "r.json", "--html", "r.html", "--junit", "r.xml", "--sarif", "r.sarif", "--verbose")
    outcome = zabcheck("validate", write(text), *options)
    assert outcome.status == 1
    assert "\x1b" not in outcome.out
    document = json.loads(Path("r.json").read_bytes())
    (violation,) = document["history"]["violations"]
    assert [(each["function"], each["written"]) for each in violation["prefix"]] == [
        ("write", "1"),
        ("cas", value),
    ]
    assert violation["blocked"]["at"] == "history.edn:8"
    assert (document["status"], document["properties"]) == ("violation", {"Linearizability": "violated"})
    assert "process 1: read 1 cannot follow" in ET.parse("r.xml").find(".//failure").text  # noqa: S314
    page = Path("r.html").read_text(encoding="utf-8")
    svg = ET.fromstring(page[page.index("<svg") : page.index("</svg>") + 6])  # noqa: S314
    bars = [each for each in svg if each.tag.endswith("rect") and len(each)]
    assert [each.get("class") for each in bars] == ["ordered", "ordered", "blocked"]
    assert bars[0].get("y") == bars[1].get("y") != bars[2].get("y")
    assert float(bars[1].get("x")) + float(bars[1].get("width")) < float(bars[2].get("x"))
    assert "</text><script>&" in bars[1][0].text


@pytest.mark.slow
def test_a_compressed_history_on_standard_input(zabcheck, monkeypatch):
    monkeypatch.setattr("sys.stdin", SimpleNamespace(buffer=io.BytesIO(gzip.compress(STALE.encode()))))
    assert "read 1 cannot follow" in zabcheck("validate", "-").out


@pytest.mark.slow
def test_the_folder_of_a_test_is_one_history(zabcheck):
    write(STALE, "store/history.edn")
    write("0\t:invoke\t:write\t1\n", "store/history.txt")
    write("INFO [main] jepsen.core: Running test\n", "store/jepsen.log")
    write("{:valid? false, :op {:process 1, :type :ok, :f :read, :value 1}}", "store/results.edn")
    assert "history.edn:8" in zabcheck("validate", "store").out
    write(VALID, "store/other/history.edn")
    assert "separate Jepsen histories" in zabcheck("validate", "store").err
    assert zabcheck("validate", "--each", "store/other", "store/history.edn").status == 1


@pytest.mark.slow
def test_a_run_without_a_readable_history_is_not_left_out(zabcheck):
    write(VALID, "store/first/history.edn")
    write("binary", "store/first/test.jepsen")
    assert zabcheck("validate", "store").status == 0
    write("binary", "store/second/test.jepsen")
    assert "store/second/test.jepsen" in zabcheck("validate", "store").err


@pytest.mark.slow
@pytest.mark.parametrize("consistency", ["zookeeper", "linearizable"])
def test_only_a_pass_of_zookeepers_model_disclaims_durability(zabcheck, consistency):
    for text, is_pass in ((VALID, True), (write_edn("0 invoke read nil", "0 ok read 0"), False)):
        options = ("--consistency", consistency, "--json", "r.json", "--html", "r.html", "--junit", "r.xml")
        outputs = (
            zabcheck("validate", write(text), *options).out,
            str(json.loads(Path("r.json").read_bytes())["not_covered"]),
            *(Path(name).read_text(encoding="utf-8") for name in ("r.html", "r.xml")),
        )
        assert {"durability, since" in each for each in outputs} == {is_pass and consistency == "zookeeper"}


def test_an_unreadable_file_beside_the_history_is_no_pass():
    write(VALID, "store/history.edn")
    Path("store/history.txt.gz").write_bytes(b"\x1f\x8bdamaged")
    assert api.validate("store").verdict == "inconclusive"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("validate", "history.edn", "--model", "zab"), "is a Jepsen history"),
        (("validate", "history.edn", "--redact"), "is a Jepsen history"),
        (("trace", "history.edn"), "is a Jepsen history"),
        (("validate", "history.edn", "--complete-history"), "needs a client history"),
        (("validate", "client.jsonl", "--consistency", "zookeeper"), "add `--complete-history`"),
        (("validate", "client.jsonl", "--complete-history", "--redact"), "--redact cannot be combined"),
        (("validate", "client.jsonl", "--complete-history", "--model", "zab"), "--model cannot be combined"),
        (("validate", "client.jsonl", "--initial", "0", "--follow"), "--follow cannot"),
    ],
)
def test_options_that_do_not_apply_are_errors(zabcheck, arguments, message):
    write(VALID)
    write_client_history(("a", "create", "1"))
    outcome = zabcheck(*arguments)
    assert outcome.status == 2
    assert message in " ".join(outcome.err.split())


def write_client_history(*requests):
    """Write consecutive requests for one znode: the client, operation and value, and optionally other fields."""
    lines = (
        {
            "client": client,
            "op": op,
            "path": "/a",
            "value": value,
            "ok": True,
            "start": 2 * n,
            "end": 2 * n + 1,
        }
        | dict(*fields)
        for n, (client, op, value, *fields) in enumerate(requests)
    )
    return write("\n".join(map(json.dumps, lines)), "client.jsonl")


NO_NODE = {"ok": False, "error": "NoNodeError"}
SETS = (("a", "create", "0"), ("a", "set", "1"))
EPHEMERAL = {"args": {"ephemeral": True}}
NUMBERED = {"path": "/a0000000001"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("requests", "is_linearizable", "is_zookeeper"),
    [
        pytest.param((*SETS, ("b", "get", "1")), True, True, id="current"),
        pytest.param((*SETS, ("b", "get", "0")), False, True, id="stale"),
        pytest.param((*SETS, ("b", "get", "7")), False, False, id="invented"),
        pytest.param((*SETS, ("a", "get", "0")), False, False, id="own write"),
        pytest.param((*SETS, ("a", "get", "0", {"session": 2})), False, True, id="other session"),
        pytest.param(
            (*SETS, ("a", "state", None, {"state": "LOST"}), ("a", "get", "0")), False, True, id="expired"
        ),
        pytest.param((*SETS, ("a", "exists", None, NO_NODE)), False, False, id="lost znode"),
        pytest.param((*SETS, ("a", "delete", None), ("b", "get", None, NO_NODE)), True, True, id="deleted"),
        pytest.param((*SETS, ("a", "close", None), ("a", "get", "0")), False, True, id="closed"),
        pytest.param((*SETS, ("a", "connect", None), ("a", "get", "0")), False, True, id="reconnected"),
        pytest.param(
            (("a", "create", "0"), ("a", "set", "1", {"session": 2}), ("a", "get", "0")),
            False,
            False,
            id="session on some lines",
        ),
        pytest.param((*SETS[:1], ("b", "create", "2", EPHEMERAL)), False, False, id="ephemeral over another"),
        pytest.param(
            (
                ("a", "create", "0", EPHEMERAL),
                ("a", "set", "1"),
                ("b", "create", "5"),
                ("b", "set", "6", {"version": 1}),
            ),
            True,
            True,
            id="versions repeat after an ephemeral",
        ),
        pytest.param(
            (("a", "create", "0", EPHEMERAL), ("a", "set", "1", {"version": 1}), ("b", "create", "5")),
            True,
            True,
            id="version 0 repeats after an ephemeral",
        ),
        pytest.param(
            (
                ("a", "create", "0", EPHEMERAL | {"ok": None}),
                ("b", "set", "1", NUMBERED | {"version": 1}),
                ("b", "create", "5", NUMBERED),
            ),
            True,
            True,
            id="version 0 repeats after an unanswered sequential ephemeral",
        ),
        pytest.param(
            (*SETS[:1], ("b", "create", "2", {"ok": None}), ("a", "set", "1", {"version": 1})),
            True,
            True,
            id="unknown create",
        ),
        pytest.param(
            (*SETS, ("b", "set", "2", {"ok": None, "args": {"version": 0}}), ("a", "get", "2")),
            False,
            False,
            id="unknown set of an old version",
        ),
        pytest.param(
            (*SETS, ("b", "set", "2", {"ok": False, "error": "EOF"}), ("a", "get", "2")),
            True,
            True,
            id="other error",
        ),
        pytest.param((*SETS, ("b", "create", "2")), False, False, id="created twice"),
        pytest.param(
            (("a", "create", "0", EPHEMERAL), ("b", "create", "1")),
            True,
            True,
            id="ephemeral",
        ),
        pytest.param((*SETS, ("b", "set", "2", {"args": {"version": 0}})), False, False, id="lost update"),
        pytest.param((*SETS, ("b", "set", "2", {"args": {"version": -1}})), True, True, id="any version"),
        pytest.param(
            (
                ("a", "create", "0"),
                ("a", "set", "1", {"version": 1}),
                ("a", "delete", None),
                ("a", "create", "5"),
                ("a", "set", "6"),
                ("a", "set", "7", {"version": 2}),
            ),
            True,
            True,
            id="versions repeat",
        ),
        pytest.param(
            (*SETS, ("b", "set", "2", {"ok": None, "end": None}), ("a", "get", "2")), True, True, id="unknown"
        ),
        pytest.param(
            (*SETS, ("b", "set", "2", {"ok": False, "error": "ConnectionLoss"}), ("a", "get", "2")),
            True,
            True,
            id="connection loss",
        ),
        pytest.param(
            (*SETS, ("b", "set", "2", {"ok": False, "error": "BadVersion"}), ("a", "get", "2")),
            False,
            False,
            id="failed",
        ),
        pytest.param(
            (("a", "create", "0", {"ok": None}), ("b", "get", "0", NUMBERED)), True, True, id="sequential"
        ),
    ],
)
def test_a_complete_client_history(requests, is_linearizable, is_zookeeper):
    path = write_client_history(*requests)
    assert api.validate(path).history is None
    assert api.validate(path, complete_history=True).verdict == ("conforms" if is_zookeeper else "violates")
    strict = api.validate(path, complete_history=True, consistency="linearizable")
    assert strict.status == ("healthy" if is_linearizable else "violation")


@pytest.mark.parametrize(("fields", "location"), [({}, "client.jsonl:3"), ({"start": None}, "")])
def test_a_violation_names_the_failed_request_that_has_the_value(fields, location):
    path = write_client_history(*SETS, ("a", "set", "7", {"ok": False, **fields}), ("b", "get", "7"))
    (finding,) = api.validate(path, complete_history=True).findings
    assert finding.detail.failed_write == location


def test_an_unchecked_jepsen_history_beside_a_complete_one_is_no_pass():
    outcome = api.validate([write_client_history(*SETS), write(STALE)], complete_history=True)
    assert (outcome.status, outcome.verdict) == ("inconclusive", "inconclusive")
    assert "Jepsen history was not checked" in outcome.reason


def test_exported_events_are_part_of_a_complete_history(zabcheck):
    assert zabcheck("trace", write_client_history(*SETS, ("b", "get", "7")), "-o", "events.jsonl").status == 0
    config = write("server.1=localhost:2888:3888", "zoo.cfg")
    assert api.validate(["events.jsonl", config], complete_history=True).violates("ZooKeeperConsistency")


def test_a_later_create_does_not_give_the_first_version_of_an_initial_znode():
    path = write_client_history(
        ("a", "set", "1", NUMBERED | {"version": 1}),
        ("b", "create", "1", EPHEMERAL | {"ok": None}),  # its deletion lets the next create succeed
        ("a", "create", "0", NUMBERED),
    )
    assert api.validate(path, complete_history=True, initial="x").verdict == "conforms"


def test_a_znode_may_exist_before_the_history():
    path = write_client_history(("a", "get", "x"))
    assert [api.validate(path, complete_history=True, initial=data).verdict for data in ("x", None)] == [
        "conforms",
        "violates",
    ]


@pytest.mark.parametrize(
    ("request_", "message"),
    [
        (("a", "multi", None), "'multi' is not supported"),
        (("a", "set", None), "the set has no 'value'"),
        (("a", "get", "1", {"start": None}), "the get has no 'start'"),
        (("a", "get", "1", {"end": 0}), "'end' is before 'start'"),
    ],
)
def test_a_client_history_that_cannot_be_checked_is_refused(request_, message):
    with pytest.raises(UsageError, match=f"client.jsonl:3: .*{message}"):
        api.validate(write_client_history(*SETS, request_), complete_history=True)
