"""No history is left unchecked as a copy or as an unrecognized file, and no other file is taken for a history."""

import bz2
import itertools
import lzma
from pathlib import Path

import pytest

import zabcheck as api
from tests.cli.validation.test_history_beside_logs import INVALID, MISSED_WRITE, OWN_WRITES, write_store
from tests.traces.readers.test_jepsen import FORMS, write_edn

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]

PREFIX = write_edn(*OWN_WRITES)
KEYED = write_edn(*(f"0 {kind} write [{key} 1]" for key in (1, 2) for kind in ("invoke", "ok")))
ONE_KEY = write_edn(*OWN_WRITES[:2])
LFS_POINTER = "version https://git-lfs.github.com/spec/v1\n"
XZ = lzma.compress(INVALID.encode())


def write_lines(entries, prefix=""):
    return "".join(prefix + "{}\t:{}\t:{}\t{}\n".format(*each.split(" ", 3)) for each in entries)


def write_json(entries):
    line = '{{"process": {}, "type": "{}", "f": "{}", "value": {}}}\n'
    return "".join(line.format(*each.replace("nil", "null").split()) for each in entries)


def write_log(entries):
    return write_lines(entries, "INFO  jepsen.util - ")


WRITERS = {
    "history.edn": lambda entries: write_edn(*entries),
    "history.jsonl": write_json,
    "history.txt": write_lines,
    "jepsen.log": write_log,
}


def write_files(files):
    folder = write_store({})
    for name, content in files.items():
        path = Path(folder, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return folder


@pytest.mark.parametrize(("exact", "other"), list(itertools.combinations(WRITERS, 2)))
def test_a_longer_form_is_no_copy(exact, other):
    def validate(first, second):
        return api.validate(write_files({exact: WRITERS[exact](first), other: WRITERS[other](second)}))

    assert validate(OWN_WRITES, OWN_WRITES).verdict == "conforms"
    assert validate(MISSED_WRITE, OWN_WRITES).verdict == "violates"
    assert other in validate(MISSED_WRITE[:-1], MISSED_WRITE).history.unfinished


@pytest.mark.parametrize(
    "files",
    [
        {"history.edn": PREFIX, "history.run2.jsonl": write_json(MISSED_WRITE[2:])},
        {"history.edn": PREFIX, "independent/1/history.edn": write_edn(*MISSED_WRITE[2:])},
        {"history.edn": KEYED, **{f"independent/{key}/history.edn": ONE_KEY for key in (1, 2, 3)}},
        {"history.edn": KEYED, "independent/1/history.edn.xz": XZ},
        {"history.edn": PREFIX, "history.txt": "# run 7\n" + write_lines(MISSED_WRITE)},
        {"jepsen.log": write_log(OWN_WRITES), "history.edn.xz": XZ},
        {"jepsen.log": write_log(OWN_WRITES), "history.edn": LFS_POINTER},
        {"other.edn": PREFIX, "test.fressian": "\0"},
        {"history-1.edn.xz": XZ},
        {"ops.xz": XZ},
        {"jepsen-store.tar.bz2": bz2.compress(b"\0" * 1024)},
        {"history.csv": "process,type,f,value\n0,invoke,write,1\n"},
        {"ops.ndjson": write_json(MISSED_WRITE).replace("invoke", "INVOKE")},
        {"zk-history.edn": ""},
        {"register.edn": LFS_POINTER},
        {"run-7.txt": "# run 7\n" + write_lines(MISSED_WRITE)},
        {"lein-test.log": "Retrieving a.jar from clojars\n" * 40_000 + write_log(MISSED_WRITE)},
    ],
    ids=" ".join,
)
def test_an_unchecked_history_is_no_pass(files):
    outcome = api.validate(write_files(files))
    assert outcome.status == outcome.history.verdict == "inconclusive"
    assert list(files)[-1] in outcome.reason


def test_an_unchecked_history_that_is_named_as_a_path_is_no_pass(zabcheck):
    Path("h.edn.xz").write_bytes(XZ)
    assert zabcheck("validate", write_store({}), "h.edn.xz").status == 3
    write_files({"history.edn": PREFIX, "history.run2.jsonl": write_json(MISSED_WRITE)})
    assert zabcheck("validate", "store/history.edn", "store/history.run2.jsonl").status == 2


def test_a_complete_store_has_the_verdict_of_its_history():
    lines = [f"0 {kind} write [{key} 1]" for key in (1, 2) for kind in ("invoke", "ok")]
    files = {name: write(lines) for name, write in WRITERS.items()} | {"test.jepsen": "JEPSEN\0"}
    files["jepsen.log"] += write_lines(lines)  # an analysis repeats operations
    for key in (1, 2):
        files[f"independent/{key}/history.edn"] = ONE_KEY
        files[f"independent/{key}/history.txt"] = write_lines(OWN_WRITES[:2])
        files[f"independent/{key}/results.edn"] = "{:valid? true :op {:process 0 :type :invoke}}"
    assert api.validate(write_files(files)).history.verdict == "conforms"


@pytest.mark.parametrize("form", FORMS)
def test_each_layout_is_a_copy_of_the_same_history(form):
    name = "jepsen.log" if "log" in form or form == "history.txt" else "history.json"
    exact, other = (FORMS["lines"], FORMS[form])
    if name == "history.json" and "JSON" not in form:
        exact, other, name = FORMS[form], FORMS["history.txt"], "history.txt"
    assert not api.validate(write_files({"history.edn": exact, name: other})).history.unfinished


def test_utf_16_without_a_byte_order_mark_is_refused():
    outcome = api.validate(write_files({"ops.edn": INVALID.encode("utf-16-le")}))
    assert outcome.verdict == "inconclusive"
    assert any("UTF-16" in each.detail for each in outcome.problems)


def test_other_files_are_not_histories(zabcheck):
    quoting = ("results.edn", "timeline.html", "history.svg", "jepsen/core.clj", ".history.edn.swp")
    named = (".bash_history", "bash_history.txt", "apt/history.log", "jepsen-n1.out", "history-report.txt")
    write_files(dict.fromkeys(quoting, "(def op {:process 0 :type :invoke})") | dict.fromkeys(named, "ls\n"))
    write_files({"rpc.txt": 'got {"type": "invoke"}', "client-history.jsonl": ""})
    reports = ("--json", "store/history.json", "--html", "store/history.html", "--junit", "store/history.xml")
    assert zabcheck("validate", "store", *reports).status == 0
    outcome = api.validate("store")
    assert (outcome.status, outcome.history) == ("healthy", None)
