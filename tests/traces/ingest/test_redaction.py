"""Redaction replaces identifying data and preserves the relations that rules compare."""

from __future__ import annotations

import pytest

from zabcheck.formats.transactions import fingerprint_bytes
from zabcheck.traces.event import Alarm, Hex, Operation, Record
from zabcheck.traces.ingest.redaction import Redactor, redact_error_message


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("Connection refused: zk-1.prod.example.com/10.1.2.3:2888", "Connection refused: host-1:2888"),
        ("Exception: /10.1.2.3:2888 and 10.1.2.3", "Exception: host-1:2888 and host-1"),
        ("java.net.UnknownHostException: zk-2.internal", "java.net.UnknownHostException: host-1"),
        ("cannot reach zk-3:3888, [fe80::1%eth0]:3888", "cannot reach host-1:3888, host-2:3888"),
        ("/fe80:0:0:0:1cc0:3e8c:119f:c2e1%eth0:3888 is gone", "host-1:3888 is gone"),
        ("server.3: '2001:db8::42:2888:3888' at 16:04:35", "server.3: 'host-1' at 16:04:35"),
        ("zk-2.prod.example.com: Name or service not known", "host-1: Name or service not known"),
        ("not valid for *.zk.example.de.", "not valid for host-1."),
        ("cannot connect to zk-2/<unresolved>:3888", "cannot connect to host-1/<unresolved>:3888"),
        ("No name matching zk-2 found", "No name matching host-1 found"),
        (
            "Certificate for <zk-2> doesn't match any of the subject alternative names: [10.0.0.9, zk-3, zk-2]",
            "Certificate for <host-1> doesn't match any of the subject alternative names: [host-2, host-3, host-1]",
        ),
        ("common name of the certificate subject: zk-3", "common name of the certificate subject: host-1"),
        ("untrusted: CN=zk-3, O=Acme Inc", "untrusted: subject-1, subject-2"),
        (
            "java.io.IOException: see zookeeper.snapshot.trust.empty, n.sid, zoo.cfg and zkServer.sh",
            "java.io.IOException: see zookeeper.snapshot.trust.empty, n.sid, zoo.cfg and zkServer.sh",
        ),
        ("authenticated zkclient/web-1.example.com@EXAMPLE.COM", "authenticated account-1"),
        ("session 0x10000c5d1a80001 ended at 0x100000003", "session 0x1 ended at 0x100000003"),
        ("cannot write /data/alice/version-2: disk full", "cannot write /path-1/path-2/path-3: disk full"),
        (
            "at Learner.java:1204, release 3.9.4, localhost:2181",
            "at Learner.java:1204, release 3.9.4, localhost:2181",
        ),
    ],
)
def test_redacts_only_identifying_text(text: str, shown: str) -> None:
    assert Redactor().redact_text(text) == shown


def test_host_name_and_address_share_a_pseudonym() -> None:
    redactor = Redactor()
    assert redactor.redact_text("zk1.example.com/10.0.0.1:2888 left") == "host-1:2888 left"
    assert redactor.redact_address("10.0.0.1:3888") == "host-1:3888"
    assert redactor.redact_address("ZK1.example.com:2181") == "host-1:2181"
    assert redactor.redact_text("where is zk1.example.com?") == "where is host-1?"
    assert (
        redactor.redact_text("/10.0.0.2:2888, which is zk2/10.0.0.2:2888")
        == "host-2:2888, which is host-2:2888"
    )
    assert redactor.redact_text("where is zk2?") == "where is host-2?"


def test_znodes_keep_parents_and_sequence_numbers() -> None:
    redactor = Redactor()
    first, second = "/locks/printer/alice-0000000007", "/locks/printer/alice-0000000012"
    assert redactor.redact_znode_path(first) == "/path-1/path-2/path-3-0000000007"
    assert redactor.redact_znode_path(second) == "/path-1/path-2/path-3-0000000012"
    assert redactor.redact_znode_path("/locks") == "/path-1"
    assert [redactor.redact_znode_path(path) for path in ("/", "/zookeeper/config")] == [
        "/",
        "/zookeeper/config",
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


def test_unlisted_field_is_redacted_as_free_text() -> None:
    (alarm,) = Redactor().redact_events(
        [Alarm(track="s1/log", seq=0, what="replay failed", text="from 10.0.0.1")]
    )
    assert isinstance(alarm, Alarm)
    assert (alarm.what, alarm.text) == ("replay failed", "from host-1")


def test_redacts_paths_in_error_messages() -> None:
    message = redact_error_message("/home/alice/x.log: no such file", ["/home/alice/x.log", "--redact"])
    assert message == "folder-1/file-1.log: no such file"
