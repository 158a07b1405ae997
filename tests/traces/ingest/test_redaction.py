"""Redaction replaces identifying data and preserves the relations that rules compare."""

from __future__ import annotations

import re
from itertools import product
from types import UnionType
from typing import Any, get_args, get_origin, get_type_hints

import pytest

from tests.traces.markers import MARKER_FORMS, MARKERS, find_markers
from zabcheck.formats.transactions import fingerprint_bytes
from zabcheck.traces.disruptions.known_errors import REMEDIES
from zabcheck.traces.disruptions.snapshots import NEWLEADER_TIMEOUT_PATTERN
from zabcheck.traces.event import Base, Event, Hex, Left, Operation, Record, Unreached
from zabcheck.traces.history.errors import parse_error_message
from zabcheck.traces.incidents.only_copy import STALE_LEADER_PATTERN
from zabcheck.traces.ingest.redaction import Redactor, redact_error_message
from zabcheck.traces.ingest.redaction.known_text import LIBRARY_PHRASES, SERVER_PHRASES
from zabcheck.traces.ingest.redaction.own_text import MESSAGE_SOURCES, extract_phrases
from zabcheck.traces.ingest.redaction.phrases import Slot
from zabcheck.traces.ingest.redaction.redactor import _list_field_redactors
from zabcheck.traces.results.incident import (
    CLOSED_BY_PEER_PATTERN,
    LOST_CONNECTION_PATTERN,
    NO_QUORUM_PATTERN,
    TIMEOUT_MESSAGE,
)
from zabcheck.traces.rules.logs.anomalies import ROLLOVER_MESSAGE

NUMERIC_SLOTS = (Slot.NUMBER, Slot.HEX, Slot.SIDS, Slot.OWN_NUMBER)


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("Connection refused: zk-1.prod.example.com/10.1.2.3:2888", "Connection refused: host-1:2888"),
        ("Exception: /10.1.2.3:2888 and 10.1.2.3", "Exception: host-1:2888 and host-1"),
        ("java.net.UnknownHostException: zk-2", "java.net.UnknownHostException: host-1"),
        ("Failed connect to [fe80::1%eth0]:3888", "Failed connect to host-1:3888"),
        ("Failed to bind to /fe80:0:0:0:1cc0:3e8c:119f:c2e1%eth0:3888", "Failed to bind to host-1:3888"),
        ("zk-2.prod.example.com: Name or service not known", "host-1: Name or service not known"),
        ("Unresolved address 1zk/<unresolved>:3888", "Unresolved address host-1/<unresolved>:3888"),
        ("Failed connect to 2001:db8::4242", "Failed connect to host-1"),
        ("Failed connect to 2001:db8:0:0:0:0:0:4242", "Failed connect to host-1"),
        ("acme (payroll)", "reason-1"),
        ("No name matching zk-2 found", "No name matching host-1 found"),
        (
            "Certificate for <zk-2> doesn't match any of the subject alternative names: [10.0.0.9, zk-3, ZK-2]",
            "Certificate for <host-1> doesn't match any of the subject alternative names: [host-2, reason-1, host-1]",
        ),
        ("untrusted: CN=zk-3, O=Acme Inc", "reason-1"),
        ("authenticated zkclient/web-1.example.com@EXAMPLE.COM", "reason-1"),
        ("call 5551234567 or 555-123-4567", "reason-1"),
        ("Expiring session 0x10000c5d1a80001, timeout of 4000ms exceeded",
         "Expiring session 0x1, timeout of 4000ms exceeded"),
        (r"D:\acme\version-2\currentEpoch (Access is denied)", "folder-1/currentEpoch (Access is denied)"),
        ("/srv/Big acme/myid (Permission denied)", "folder-1/myid (Permission denied)"),
        ("Unable to create data directory Broken pipe", "Unable to create data directory folder-1"),
        ("/srv/Broken pipe/x (Permission denied)", "folder-1 (Permission denied)"),
        ("org.apache.acme.PayrollException: Broken pipe", "class-1-Exception: Broken pipe"),
        ("com.acme.EOFException", "package-1.EOFException"),
        ("java.io.IOException: the payroll query timed out", "java.io.IOException: reason-1 (timed out)"),
    ],
)  # fmt: skip
def test_keeps_only_known_phrases_of_a_server(text: str, shown: str) -> None:
    assert Redactor().redact_reason(text) == shown


@pytest.mark.parametrize(
    "text",
    [
        "java.io.IOException: Leaders epoch, 1a is less than accepted epoch, 2b",
        "java.io.IOException: The current epoch, 1, is older than the last zxid, 8589934593",
        "java.io.IOException: No snapshot found, but there are log entries. Something is broken!",
        "java.io.IOException: Unreasonable length = 2000043",
        "java.lang.RuntimeException: My id 4 not in the peer list",
        "java.net.BindException: Address already in use (Bind failed)",
        "Not sufficient followers synced, only synced with sids: [ [1, 3],[1] ]",
        "org.apache.zookeeper.server.quorum.QuorumPeerConfig$ConfigException: dataDir is not set",
        "java.lang.OutOfMemoryError: Java heap space",
    ],
)
def test_keeps_an_error_without_user_data(text: str) -> None:
    assert Redactor().redact_reason(text) == text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("no zoo.cfg was found; assuming the voters 1, 2, 3 and the observer 4", None),
        ("3.8.9 is newer than the catalog and is treated as 3.8.6", None),
        (
            "a/version-2/log.1 at byte 16: invalid record length 77",
            "folder-1/log.1 at byte 16: invalid record length 77",
        ),
        ("a.jsonl, line 3: 5551234567 does not fit in 64 bits", "file-1.jsonl, line 3: text-1 does not fit in 64 bits"),
        ("z.cfg:2: acme: expected true or false, got 'the file is missing'",
         "file-1.cfg:2: text-1: expected true or false, got 'text-2'"),
        ("cannot determine the payroll", "text-1"),
    ],
)  # fmt: skip
def test_keeps_own_messages_without_the_inserted_data(text: str, shown: str | None) -> None:
    assert Redactor().redact_text(text) == (shown or text)


def test_host_name_and_address_share_a_pseudonym() -> None:
    redactor = Redactor()
    assert redactor.redact_address("zk1.example.com/10.0.0.1:2888") == "host-1:2888"
    assert redactor.redact_address("10.0.0.1:3888") == "host-1:3888"
    assert redactor.redact_address("ZK1.example.com:2181") == "host-1:2181"
    assert redactor.redact_reason("/10.0.0.2:2888, zk2/10.0.0.2:2888") == "host-2:2888, host-2:2888"
    assert redactor.redact_reason("Connection refused: zk2") == "Connection refused: host-2"


def test_znodes_keep_parents_and_get_new_sequence_numbers() -> None:
    redactor = Redactor()
    paths = [
        "/locks/alice-0000000007",
        "/locks/alice-2125551234",
        "/locks",
        "/",
        "/zookeeper/config",
        "/a/config",
    ]
    assert list(map(redactor.redact_znode_path, paths)) == [
        "/path-1/path-2-0000000001",
        "/path-1/path-2-0000000002",
        "/path-1",
        "/",
        "/zookeeper/config",
        "/path-3/path-4",
    ]


def test_locations_keep_standard_file_names_and_positions() -> None:
    redactor = Redactor()
    assert (
        redactor.redact_location("/home/alice/prod/version-2/log.100000001 at byte 77")
        == "folder-1/log.100000001 at byte 77"
    )
    assert redactor.redact_location("/home/alice/prod/zookeeper-alice.log:626") == "folder-2/file-1.log:626"
    assert redactor.redact_location("standard input:12") == "standard input:12"


def test_redacted_checksum_matches_redacted_value() -> None:
    """A record's redacted checksum must match the client's redacted value."""
    written, read = (
        Operation(track="client/alice", seq=0, client="alice", op="set", path="/a", value="pin 1234"),
        Record(track="s1/disk", seq=0, zxid=Hex(1), body=Hex(1), value=Hex(fingerprint_bytes(b"pin 1234"))),
    )
    one, other = Redactor().redact_events([written, read])
    assert isinstance(one, Operation)
    assert isinstance(other, Record)
    assert one.value
    assert (one.track, one.client, one.path, one.value) == (
        "client/client-1",
        "client-1",
        "/path-1",
        "value-1",
    )
    assert other.value == fingerprint_bytes(one.value.encode())
    assert written.value == "pin 1234"


@pytest.mark.parametrize(("written", "logged"), [("121", "121"), ("202", "202"), ("121", "7"), ("7", "202")])
def test_values_with_colliding_checksums_keep_their_comparisons(written: str, logged: str) -> None:
    assert fingerprint_bytes(b"121") == fingerprint_bytes(b"202")
    redactor = Redactor()
    assert redactor.redact_value("121") != redactor.redact_value("202")
    write, record = redactor.redact_events(
        [
            Operation(track="client/a", seq=0, client="a", op="set", value=written, zxid=Hex(1)),
            Record(
                track="s1/disk",
                seq=0,
                zxid=Hex(1),
                body=Hex(1),
                value=Hex(fingerprint_bytes(logged.encode())),
            ),
        ]
    )
    assert isinstance(write, Operation)
    assert isinstance(record, Record)
    assert (record.value == fingerprint_bytes(str(write.value).encode())) == (written == logged)


class FutureEvent(Base, tag="future"):
    """An event for which no policy exists."""

    text: str
    account: int
    zxid: str
    nested: dict[str, tuple[str, int]]


def test_a_field_without_a_policy_is_replaced() -> None:
    event = FutureEvent("Broken pipe", 5551234567, "acme", {"acme": ("pin", 1234)}, track="s1/log", seq=7)
    assert list(Redactor().redact_events([event])) == [
        FutureEvent("text-1", 1, "text-2", {"text-2": ("text-3", 2)}, track="s1/log", seq=7)
    ]


@pytest.mark.parametrize("kind", get_args(Event))
def test_every_event_field_has_a_deliberate_policy(kind: type[Base]) -> None:
    """The default policy is safe, but it changes values that a rule may need."""
    policies = _list_field_redactors(kind)
    assert [name for name, redact in policies if redact is Redactor.redact_unlisted] == []


@pytest.mark.slow
@pytest.mark.long_cases("qzmarker", "QZMARKER")
@pytest.mark.parametrize("marker", MARKERS)
def test_no_text_field_of_any_event_keeps_a_marker(marker: str) -> None:
    def plant(annotation: Any, text: str) -> Any:
        options = get_args(annotation)
        if annotation is str or get_origin(annotation) is UnionType:
            return text if str in (annotation, *options) else None
        if get_origin(annotation) is dict and options[0] is str:
            return {text: text}
        return (text,) if options == (str, ...) else None

    hints_by_kind = {kind: get_type_hints(kind) for kind in get_args(Event)}
    for form in MARKER_FORMS:
        text, redactor, events = form.format(marker), Redactor(), []
        for kind, hints in hints_by_kind.items():
            events.append(kind(**{name: plant(hints[name], text) for name in kind.__struct_fields__}))
        assert find_markers(repr(events), marker)
        for redactor.has_model_steps in (False, True):
            assert find_markers(repr(list(redactor.redact_events(events))), marker) == []


@pytest.mark.slow
@pytest.mark.parametrize("marker", MARKERS)
def test_no_slot_of_a_phrase_keeps_a_marker(marker: str) -> None:
    """Only the slots that hold protocol numbers keep digits."""
    own_phrases = (*extract_phrases(MESSAGE_SOURCES), *LIBRARY_PHRASES)
    for phrases, redact in (
        (SERVER_PHRASES, Redactor().redact_reason),
        (own_phrases, Redactor().redact_text),
    ):
        for phrase in (phrase for phrase in phrases if phrase.slots):
            values = {slot: "1" if slot in NUMERIC_SLOTS else marker for slot in phrase.slots}
            text = "".join(values[part] if isinstance(part, Slot) else part for part in phrase.parts)
            assert find_markers(redact(text), marker) == [], text


RULE_PATTERNS = (
    *(remedy.pattern for remedy in REMEDIES if remedy.pattern),
    *(
        pattern.pattern
        for pattern in (
            NO_QUORUM_PATTERN,
            STALE_LEADER_PATTERN,
            NEWLEADER_TIMEOUT_PATTERN,
            CLOSED_BY_PEER_PATTERN,
        )
    ),
    *(TIMEOUT_MESSAGE, ROLLOVER_MESSAGE, "No snapshot found"),
)


@pytest.mark.slow
def test_rules_and_advice_read_the_same_from_a_redacted_error() -> None:
    known = ["".join("1" if isinstance(part, Slot) else part for part in p.parts) for p in SERVER_PHRASES]
    others = [
        "acme cannot connect",
        "acme refused",
        "the quorum of acme",
        "/etc/acme_jaas.conf (No such file)",
    ]
    texts = [
        *known,
        *others,
        "com.acme.SocketError",
        "com.acme.SocketException: acme",
        "acme.UnknownHostException: a",
    ]
    redactor, differences = Redactor(), []
    for text in texts:
        left, unreached = redactor.redact_events(
            [Left(reason=text, track="s1/log", seq=0), Unreached(reason=text, track="s1/log", seq=1)]
        )
        for event, about, pattern in (
            (left, "join", LOST_CONNECTION_PATTERN.pattern),
            (unreached, "reach", "refused"),
        ):
            assert isinstance(event, (Left, Unreached))
            before, after = parse_error_message(text), parse_error_message(event.reason)
            differences += [
                (text, event.reason, rule)
                for activity, rule in product(("start", "listen", about), (pattern, *RULE_PATTERNS))
                if bool(re.search(rule, f"{activity} {before}"))
                != bool(re.search(rule, f"{activity} {after}"))
            ]
    assert differences == []


@pytest.mark.slow
def test_redacts_paths_in_error_messages() -> None:
    message = redact_error_message("/home/alice/x.log: Permission denied", ["/home/alice/x.log", "--redact"])
    assert message == "folder-1/file-1.log: Permission denied"
