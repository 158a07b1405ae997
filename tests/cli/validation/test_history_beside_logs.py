"""``zabcheck validate`` on the folder of a Jepsen test that also has the servers' logs."""

import gzip
import html
import json
import re
import shutil
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

import zabcheck as api
from tests.cli.validation.test_histories import HARD, STALE, VALID, write
from tests.traces.readers.test_jepsen import FORMS, write_edn
from zabcheck.traces.ingest.bundled import read_bundled

pytestmark = pytest.mark.usefixtures("in_tmp_path")

OWN_WRITES = ("0 invoke write 1", "0 ok write 1", "0 invoke write 2", "0 ok write 2")
MISSED_WRITE = (*OWN_WRITES, "0 invoke read nil", "0 ok read 1")
READS_ZERO = ("5 invoke read nil", "5 ok read 0")
INVALID = write_edn(*MISSED_WRITE)
UNSUPPORTED = write_edn("0 invoke add 1", "0 ok add 1")
STATUS_BY_VERDICT = {
    "conforms": ("healthy", 0),
    "violates": ("violation", 1),
    "inconclusive": ("inconclusive", 3),
}


def write_store(files, recording="healthy"):
    for source in read_bundled(recording):
        path = Path("store", source.name.partition("/")[2])
        path.parent.mkdir(parents=True, exist_ok=True)
        with source.open() as stream:
            path.write_bytes(stream.read())
    for name, text in files.items():
        write(text, f"store/{name}")
    return "store"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "verdict", "reason"),
    [
        pytest.param({"history.edn": STALE}, "conforms", "", id="stale read"),
        pytest.param({"history.edn": VALID, "test.fressian": "\0"}, "conforms", "", id="binary copy"),
        pytest.param({"history.edn": INVALID}, "violates", "", id="missed write"),
        pytest.param({"history.edn": write_edn(*READS_ZERO)}, "inconclusive", "--initial 0", id="initial"),
        pytest.param({"history.edn": write_edn(*READS_ZERO, *MISSED_WRITE)}, "violates", "", id="both"),
        pytest.param({"history.edn": UNSUPPORTED}, "inconclusive", ":add is not supported", id="set"),
        pytest.param({"history.edn": VALID.rstrip()[:-5]}, "inconclusive", "invalid EDN", id="cut"),
        pytest.param({"a.edn": VALID, "b.edn": VALID}, "inconclusive", "--each", id="several"),
        pytest.param(
            {"jepsen.log": "INFO [main] jepsen.core: Run\n"}, "inconclusive", "no operations", id="log"
        ),
        pytest.param(
            {"history.edn": "", "independent/0/history.edn": VALID}, "inconclusive", "empty", id="one key"
        ),
        *(
            pytest.param({name: text}, "inconclusive", f"store/{name}: ", id=name)
            for name, text in (
                ("history.edn", ""),
                ("history.txt", "\n"),
                ("history.jsonl", '{"process": 0, "ty'),
                ("history.fressian", "\0\1"),
                ("test.jepsen", "JEPSEN\0"),
            )
        ),
    ],
)
def test_all_reports_have_the_verdict_of_the_history(zabcheck, files, verdict, reason):
    options = ("--json", "r.json", "--html", "r.html", "--junit", "r.xml")
    run, outcome = zabcheck("validate", write_store(files), *options), api.validate("store")
    document, junit = json.loads(Path("r.json").read_bytes()), ET.parse("r.xml").getroot()  # noqa: S314
    assert (document["status"], run.status) == (outcome.status, run.status) == STATUS_BY_VERDICT[verdict]
    assert document["verdict"] == document["history"]["verdict"] == outcome.history.verdict == verdict
    assert document["history"]["consistency"] == "zookeeper"
    assert (junit.get("failures"), junit.get("errors")) == (
        str(int(verdict == "violates")),
        str(int(verdict == "inconclusive")),
    )
    page = html.unescape(re.sub("<[^>]*>", " ", Path("r.html").read_text(encoding="utf-8")))
    for text in (" ".join(run.out.split()), " ".join(page.split())):
        assert re.search(f"History:? {verdict}", text)
        assert reason in text
    assert reason in document["reason"]


@pytest.mark.slow
@pytest.mark.parametrize("form", FORMS)
def test_each_form_is_checked(form):
    assert api.validate(write_store({"history": FORMS[form]})).history.history.operations


@pytest.mark.slow
def test_the_gate_fails_unless_the_history_conforms(zabcheck, monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    write('[[validate]]\nrecordings = "run*"\nexpect = "conforms"\n', "zabcheck.toml")
    for number, text in enumerate((VALID, INVALID, "")):
        Path(write_store({"history.edn": text})).rename(f"run{number}")
    run = zabcheck("gate", "--json", "r.json")
    cells = json.loads(Path("r.json").read_bytes())["cells"]
    assert (run.status, [cell["status"] for cell in cells]) == (1, ["passed", "failed", "undecided"])
    assert "durability" in cells[0]["not_covered"][0]


@pytest.mark.slow
def test_the_options_replace_the_defaults(zabcheck):
    write_store({"history.edn": write_edn(*READS_ZERO)})
    assert [zabcheck("validate", "store", "--initial", each).status for each in ("0", "nil", "[")] == [
        0,
        1,
        2,
    ]
    write_store({"history.edn": STALE})
    assert api.validate("store", consistency="linearizable").violates("Linearizability")


@pytest.mark.slow
def test_a_violation_is_shown_instead_of_the_read_of_the_initial_value(zabcheck):
    run = zabcheck("validate", write_store({"history.edn": write_edn(*READS_ZERO, *MISSED_WRITE)}))
    assert "read 1 cannot follow" in run.out
    assert "no initial value makes the history valid" in run.out


@pytest.mark.slow
@pytest.mark.parametrize("recording", ["lost-write", "no-quorum"])
@pytest.mark.parametrize("text", [VALID, UNSUPPORTED, HARD], ids=["valid", "unsupported", "hard"])
def test_the_history_does_not_hide_the_result_of_the_logs(recording, text):
    alone = api.validate(write_store({}, recording))
    write(text, "store/history.edn")
    outcome = api.validate("store", limits=api.Limits(states=100))
    assert outcome.status == alone.status in ("data loss", "outage")
    assert (outcome.findings, outcome.advice) == (alone.findings, alone.advice)
    assert outcome.properties[:-1] == alone.properties
    assert outcome.history.verdict == ("conforms" if text == VALID else "inconclusive")


@pytest.mark.slow
def test_the_logs_are_validated_before_the_history_uses_up_the_time():
    write_store({"history.edn": HARD}, "no-quorum")
    outcome = api.validate("store", initial="nil", limits=api.Limits(seconds=1, states=10**9))
    assert outcome.status == "outage"
    assert "time limit" in outcome.history.unfinished


def test_logs_of_unknown_servers_select_zookeepers_model_too(zabcheck):
    for host in ("alpha", "beta"):
        write(
            "2026-03-01 04:00:00,000 [myid:] - INFO  [main:QuorumPeerMain@1] - Starting\n",
            f"store/{host}/zk.log",
        )
    write(STALE, "store/history.edn")
    run = zabcheck("validate", "store")
    assert run.status == 3
    assert re.search("History: +conforms", run.out)


@pytest.mark.slow
def test_a_compressed_history_in_an_archive():
    Path(write_store({}), "history.edn.gz").write_bytes(gzip.compress(INVALID.encode()))
    assert api.validate(shutil.make_archive("run", "gztar", "store")).violates("ZooKeeperConsistency")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["history.edn", "jepsen.log"])
def test_a_broken_link_to_the_history_is_no_pass(name):
    Path(write_store({}), name).symlink_to("missing")
    assert api.validate("store").status == "inconclusive"


@pytest.mark.slow
def test_following_the_logs_is_no_pass(zabcheck):
    run = zabcheck("validate", write_store({"history.edn": INVALID}), "--follow", "--max-seconds", 0.5)
    assert run.status == 3
    assert "`--follow` does not check the Jepsen history" in run.out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("entries", "status"),
    [
        (("0 invoke write [:secret :secret]", "0 ok write [:secret :secret]"), 0),
        (("0 invoke read [:secret nil]", "0 ok read [:secret :secret]"), 3),
        (("0 invoke write :secret", "0 ok write :secret", "0 invoke read nil", "0 ok read nil"), 1),
        (("0 invoke secret 1",), 3),
        (
            (
                *OWN_WRITES,
                "0 invoke write :secret",
                "0 fail write :secret",
                "0 invoke read nil",
                "0 ok read :secret",
            ),
            1,
        ),
    ],
)
def test_redaction_keeps_the_status_and_hides_the_history(zabcheck, entries, status):
    write_store({"secret/history.edn": write_edn(*entries).replace(":process 0", ":process :secret")})
    run = zabcheck("validate", "store", "--redact", "--verbose", "--json", "r.json", "--html", "r.html")
    assert run.status == zabcheck("validate", "store").status == status
    for text in (
        run.out,
        run.err,
        *(Path(name).read_text(encoding="utf-8") for name in ("r.json", "r.html")),
    ):
        assert "secret" not in text
