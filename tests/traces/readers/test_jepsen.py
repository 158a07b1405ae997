"""Every form of a Jepsen history gives the same operations, and anything else is refused with its line."""

import json
import math

import pytest

from zabcheck.checker import UsageError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.readers.jepsen import read_jepsen_history
from zabcheck.traces.readers.jepsen_format import decode_text, detect_jepsen_format

# The process, type, function, value as EDN, and value as JSON.
ENTRIES = (
    (0, "invoke", "write", "1", 1),
    (1, "invoke", "read", "nil", None),
    (0, "ok", "write", "1", 1),
    (":nemesis", "info", "start", '[:isolated {"n1" #{"n2"}}]', ["isolated", {}]),
    (1, "ok", "read", "1", 1),
    (0, "invoke", "cas", "[1 2]", [1, 2]),
    (0, "info", "cas", ":timed-out", "timed-out"),
    (1, "invoke", "cas", "[3 4]", [3, 4]),
    (1, "fail", "cas", "[3 4]", [3, 4]),
    (1, "invoke", "read", "nil", None),
    (1, "info", "read", "nil", None),
    (5, "invoke", "write", "7", 7),
)
OPERATIONS = [
    ("process 0", None, "1", True),
    ("process 1", "1", None, True),
    ("process 0", "1", "2", False),
    ("process 5", None, "7", False),
]
MAPS = [
    f"{{:process {p}, :type :{t}, :f :{f}, :value {v}, :index {n}}}"
    for n, (p, t, f, v, _) in enumerate(ENTRIES)
]
OBJECTS = [{"process": p, "type": t, "f": f, "value": v} for p, t, f, _, v in ENTRIES]
LINES = [f"{p}\t:{t}\t:{f}\t{v}" for p, t, f, v, _ in ENTRIES]
FORMS = {
    "lines": "\n".join(MAPS),
    "vector": "; a comment\n[" + "\n ".join(MAPS) + "]",
    "list on one line": "(" + " ".join(MAPS) + ")",
    "pretty-printed": "[" + "\n".join(MAPS).replace(", ", ",\n  ") + "]\n",
    "records": "\n".join(f"#jepsen.history.Op{each}" for each in MAPS),
    "errors": "\n".join(each[:-1] + ' :error #object[java.lang.Error 0x1f "}"] #_ :x}' for each in MAPS),
    "Clojure in errors": "\n".join(
        each[:-1] + """ :error ["is it valid?" #"a+" #'b/c d'] :key nil}""" for each in MAPS
    ),
    "unassigned indices": "\n".join(each.replace(":index 2", ":index -1") for each in MAPS),
    "reversed, with indices": "\n".join(reversed(MAPS)),
    "JSON Lines": "\n".join(map(json.dumps, OBJECTS)),
    "JSON array": json.dumps(OBJECTS, indent=2),
    "history.txt": "\n".join(f"{line}\tan error (unbalanced\nof two lines" for line in LINES),
    "log of 2014": "\n".join(f"INFO  jepsen.util - {line}" for line in LINES) + "\nPrefix:\n" + LINES[0],
    "log of 2017": "\n".join(
        f"INFO [2017-03-30 15:28:17,423] jepsen worker 2 - jepsen.util {line}" for line in LINES
    ),
    "jepsen.log": "2026-01-01 00:00:00,000{GMT}\tINFO\t[main] jepsen.cli: Test options:\n"
    + "setup\n" * 20_000
    + "\n".join(
        f"2026-01-01 00:00:01,000{{GMT}}\tINFO\t[jepsen worker 0] jepsen.print: {line}" for line in LINES
    ),
}


def read(text, initial=None, encoding="utf-8"):
    return read_jepsen_history(source_from_bytes("h", text.encode(encoding)), initial)


def write_edn(*entries):
    return "\n".join(
        "{{:process {}, :type :{}, :f :{}, :value {}}}".format(*each.split(" ", 3)) for each in entries
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("encoding", "line_end"),
    [("utf-8", "\n"), ("utf-8-sig", "\r\n"), ("utf-8", "\r")],
)
@pytest.mark.parametrize("form", FORMS)
def test_every_form_gives_the_same_operations(form, encoding, line_end):
    text = FORMS[form].replace("\n", line_end)
    assert detect_jepsen_format(decode_text(text.encode(encoding)))
    history = read(text, encoding=encoding)
    assert [(o.client, o.expected, o.written, o.is_acknowledged) for o in history.operations] == OPERATIONS
    assert [(o.invoked, o.returned) for o in history.operations] == [
        (0, 2),
        (1, 3),
        (4, math.inf),
        (10, math.inf),
    ]
    assert (history.initial, history.ignored) == ("nil", 2)
    assert [(o.expected, o.written, o.invoked) for o in history.failed_writes] == [("3", "4", 6)]


@pytest.mark.parametrize(
    ("form", "lines"),
    [("vector", [4, 6, 7, 13]), ("JSON array", [14, 29, 35, 80]), ("history.txt", [5, 9, 11, 23])],
)
def test_an_operation_has_the_line_of_its_result_or_else_of_its_invocation(form, lines):
    assert [each.at for each in read(FORMS[form]).operations] == [f"h:{line}" for line in lines]


@pytest.mark.parametrize(
    "text",
    [
        '{"client": "a", "op": "get", "process": 1, "type": "read"}',
        "{:valid? false, :op {:f :read}}",
        "2026-01-01 00:00:00,000 [myid:1] - INFO  [main:QuorumPeer@1] - resolved jepsen.db to 10.0.0.1",
    ],
)
def test_other_files_are_not_histories(text):
    assert detect_jepsen_format(text) is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("entries", "operations"),
    [
        (
            ("0 invoke read [:x nil]", "0 ok read [:x 1]", "1 invoke cas [7 [1 2]]"),
            ["read :x: 1", "cas 7: 1 → 2"],
        ),
        (("0 invoke write [:x 1]", "0 info write :timeout"), ["write :x: 1"]),
        (("0 invoke write [1 2]", "1 invoke read nil", "1 ok read [1 2]"), ["read [1 2]", "write [1 2]"]),
        (("0 invoke read [1 2]", "0 ok read [1 2]", "1 invoke read nil"), ["read [1 2]"]),
        (("0 invoke write [1 2] :key 7",), ["write 7: [1 2]"]),
        (("0 invoke write [1 2] :key 0",), ["write 0: [1 2]"]),
        (("0 invoke write [1 2] :key nil",), ["write 1: 2"]),
        (("0 invoke cas [1 2]", "0 ok cas nil"), ["cas 1 → 2"]),
        (('0 invoke write 1 :key "a"', "0 ok write 1"), ['write "a": 1']),
    ],
)
def test_independent_keys(entries, operations):
    assert [each.describe() for each in read(write_edn(*entries)).operations] == operations


def test_values_are_equal_only_if_they_are_equal_in_clojure():
    def read_values(*values):
        entries = (f"{n} invoke write {value}" for n, value in enumerate(values))
        return {each.written for each in read(write_edn(*entries)).operations}

    distinct = (
        "1",
        "1.0",
        "true",
        '"1"',
        "nil",
        '"nil"',
        ":a",
        '":a"',
        "a",
        "[1]",
        "#{1}",
        "{1 1}",
        "0",
        "false",
    )
    assert len(read_values(*distinct)) == len(distinct)
    assert (
        len(read_values("1", "1N", "[1 2 3]", "(1, 2, 3)", "{:a 1 :b 2}", "{:b 2 :a 1}", "#{8 0}", "#{0 8}"))
        == 4
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "message"),
    [
        (write_edn("0 invoke read nil", "1 invoke add 1"), "h:2: the operation :add is not supported"),
        (write_edn("0 invoke read nil", "0 okay read 1"), "h:2: unknown :type :okay"),
        (
            write_edn("0 invoke read nil", "0 invoke read nil"),
            "h:2: process 0 invokes an operation before that of h:1",
        ),
        (
            write_edn("0 invoke read nil", "1 ok read 1"),
            "h:2: process 1 completes an operation that it did not",
        ),
        (write_edn("0 invoke read nil", "0 ok write 1"), "h:2: the function, key or value differs"),
        (write_edn("0 invoke write 1", "0 ok write 2"), "h:2: the function, key or value differs"),
        (write_edn("0 invoke read [1 nil]", "0 ok read [2 1]"), "h:2: the function, key or value differs"),
        (write_edn("0 invoke read [1 nil]", "1 invoke write 1"), "h:2: the value has no key"),
        (write_edn("0 invoke cas 1"), "h:1: the value of :cas is not a pair"),
        (write_edn("0 invoke write " + "[" * 5000 + "]" * 5000), "nested too deeply"),
        (write_edn("0 invoke write 1 2"), "h:1: invalid EDN"),
        (write_edn("0 invoke write 1", "0 ok write ~"), "h:2: invalid EDN"),
        (MAPS[1] + "\n{:process 1, :type :ok, :f :read}", "h:2: the entry has no :value"),
        (MAPS[0] + "\n{:type :ok, :f :write}", "h:2: the entry has no :process"),
        (MAPS[0] + "\n42", "h:2: the entry is not a map"),
        (FORMS["lines"][:-5], "h:12: invalid EDN: a bracket is not closed"),
        (FORMS["vector"][:-1], "h:13: invalid EDN: a bracket is not closed"),
        (FORMS["JSON Lines"][:-5], "h:12: invalid JSON"),
        (FORMS["JSON array"][:-1], "invalid JSON"),
        (FORMS["JSON array"] * 2, "invalid JSON"),
        ("\n".join(LINES)[:-2], "h:12: invalid EDN: the line lacks the function or the value"),
        ("INFO [main] jepsen.core: Running test", "h: the log has no operations"),
    ],
    ids=lambda value: value[-30:],
)
def test_anything_else_is_refused_with_its_line(text, message):
    with pytest.raises(UsageError, match=message):
        read(text)


@pytest.mark.slow
def test_the_initial_value_is_edn():
    assert read(FORMS["lines"], "(1, 2)").initial == "[1 2]"
    assert read(FORMS["JSON Lines"], "true").initial == "true"
    for text in ("", "1 2", "[1"):
        with pytest.raises(UsageError, match="--initial"):
            read(FORMS["lines"], text)


def test_a_process_of_a_text_history_may_have_a_name():
    history = read("0\t:invoke\t:write\t1\nc1\t:invoke\t:write\t2\n")
    assert [each.client for each in history.operations] == ["process 0", "process c1"]


def test_bytes_that_are_not_utf_8_stay_distinct():
    history = read(write_edn('0 invoke write "é"', '1 invoke write "è"'), encoding="latin-1")
    assert len({each.written for each in history.operations}) == 2


@pytest.mark.parametrize("other", ['0 invoke read ["x" nil]', '0 invoke write ["x" 1]'])
def test_a_flat_cas_with_a_key_gets_a_hint_with_its_form(other):
    with pytest.raises(UsageError, match="h:2: the value of :cas") as caught:
        read(write_edn(other, '1 invoke cas ["x" 1 2]'))
    assert "[key [expected new]]" in caught.value.hint
